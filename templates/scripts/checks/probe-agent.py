# See probe-agent.sh: python3 -c PROGRAM TOKEN ADDRESS MOST.

import errno, os, select, signal, socket, struct, sys, time
signal.signal(signal.SIGALRM, signal.SIG_DFL)
signal.alarm(30)
token, own, most = sys.argv[1], sys.argv[2], int(sys.argv[3])
readers, calls, raw, seen, queue, grams = {}, {}, set(), set(), [], []
state = {'input': b'', 'rounds': 0, 'next': 0, 'going': False, 'sender': None}

def say(text):
    os.write(1, (text + '\n').encode())

def finish(ident, error):
    say('failed %s %s' % (ident, os.strerror(error)) if error else 'ok ' + ident)

def udp_socket(port):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    try:
        # SO_SNDBUFFORCE and SO_RCVBUFFORCE: the datagrams to and from all other hosts come in one burst.
        for option in 32, 33:
            s.setsockopt(socket.SOL_SOCKET, option, 4194304)
    except OSError:
        pass
    s.setblocking(False)
    try:
        s.bind((own, port))
    except OSError:
        s.close()
        raise
    return s

def listen_tcp(port):
    s = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    try:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind((own, port))
        s.listen(1024)
    except OSError as e:
        s.close()
        if e.errno != errno.EADDRINUSE:
            say('deaf tcp %d %s' % (port, e.strerror))
        return
    s.setblocking(False)
    readers[s] = 'tcp'

def listen_udp(port):
    try:
        readers[udp_socket(port)] = 'udp'
        return
    except OSError as e:
        if e.errno != errno.EADDRINUSE:
            say('deaf udp %d %s' % (port, e.strerror))
            return
    try:
        if not raw:
            s = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
            s.setsockopt(socket.SOL_SOCKET, 33, 4194304)
            s.setblocking(False)
            s.bind((own, 0))
            readers[s] = 'raw'
        raw.add(port)
    except OSError as e:
        say('deaf udp %d %s' % (port, e.strerror))

def command(words):
    what = words[0]
    if what == 'listen':
        (listen_tcp if words[1] == 'tcp' else listen_udp)(int(words[2]))
    elif what == 'ready':
        say('ready')
    elif what == 'tcp':
        queue.append(words[1:])
    elif what == 'udp':
        grams.append(words[1:] + [False])
    elif what == 'go':
        state.update(going=True, rounds=3 if grams else 0, next=time.monotonic())
        if grams and state['sender'] is None:
            state['sender'] = udp_socket(0)
            state['sender'].setsockopt(0, 10, 3)

def heard(data):
    words = data[:100].split(b' ')
    if len(words) > 2 and words[0] == b'slipway' and words[1] == token.encode() and words[2].isdigit() and words[2] not in seen:
        seen.add(words[2])
        say('got ' + words[2].decode())

def readable(s):
    kind = readers[s]
    if kind == 'input':
        part = os.read(0, 65536)
        if not part:
            sys.exit(0)
        *lines, state['input'] = (state['input'] + part).split(b'\n')
        for line in lines:
            command(line.decode().split(' '))
        return
    for _ in range(1000):
        try:
            if kind == 'tcp':
                s.accept()[0].close()
                continue
            data = s.recv(65535)
        except OSError:
            return
        if kind == 'raw':
            head = 4 * (data[0] & 15)
            if len(data) < head + 8 or struct.unpack('!H', data[head + 2:head + 4])[0] not in raw:
                continue
            data = data[head + 8:]
        heard(data)

def dial(ident, address, port):
    s = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    s.setblocking(False)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    error = s.connect_ex((address, int(port)))
    if error == errno.EINPROGRESS:
        calls[s] = (ident, time.monotonic() + 2)
        return
    s.close()
    finish(ident, error)

def shoot():
    for gram in grams:
        ident, address, port, size, told = gram
        text = ('slipway %s %s ' % (token, ident)).encode()
        try:
            state['sender'].sendto(text.ljust(int(size) - 28, b'x'), (address, int(port)))
        except OSError as e:
            if not told and e.errno not in (errno.EAGAIN, errno.ENOBUFS):
                gram[4] = True
                finish(ident, e.errno)

readers[sys.stdin] = 'input'
while True:
    while queue and state['going'] and len(calls) < most:
        dial(*queue.pop(0))
    if state['rounds'] and time.monotonic() >= state['next']:
        shoot()
        state['rounds'] -= 1
        state['next'] = time.monotonic() + 0.25
    if state['going'] and not queue and not calls and not state['rounds']:
        say('sent')
        state['going'] = False
        del grams[:]
    r, w, _ = select.select(list(readers), list(calls), [], 0.05 if state['going'] else None)
    for s in list(calls):
        ident, until = calls[s]
        if s in w:
            finish(ident, s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
        elif time.monotonic() >= until:
            finish(ident, errno.ETIMEDOUT)
        else:
            continue
        del calls[s]
        s.close()
    for s in r:
        readable(s)
