"""A client that writes down what it misses: ten rounds a second with a timeout of one second each, until a file appears.

Arguments: what it asks, a name, the file that ends it, and for `service` the address.

new      writes and reads a ConfigMap of that name through the node's own endpoint of the Kubernetes API, with a connection for each request
kept     the same with one connection, as long as it lasts
service  asks http://ADDRESS/health, with a connection for each request
watch    watches the ConfigMaps, from where it was whenever its server goes, as an informer does; each event counts as a request, and one that it cannot have as failed
gate     opens the readiness gates of pods whose containers are ready, as the controller of a load balancer does

Makes FILE.NAME when it is under way. At the end prints one JSON object: requests; failed (when each was sent, in seconds since 1970, its method, and
why); gap (the longest time without an answer, in seconds); sentOn (how often an API server that was ending had not taken a request. It said so by 429, or
it closed a kept connection just when the request was sent, which HTTP/1.1 cannot avoid: RFC 9112, 9.5. Only such a one is sent again, and without a pause).
"""

import http.client
import json
import os
import select
import ssl
import sys
import time

mode, name, end = sys.argv[1:4]
connection = None
sent_on = 0
# With one beside it, it is a ServiceAccount; otherwise it has a certificate.
token = open('/root/client/token').read().strip() if os.path.exists('/root/client/token') else None
headers = {'Content-Type': 'application/json', **({'Authorization': f'Bearer {token}'} if token else {})}
patching = {'Content-Type': 'application/strategic-merge-patch+json'}

if mode == 'service':
    def connect():
        return http.client.HTTPConnection(sys.argv[4], timeout=1)
else:
    context = ssl.create_default_context(cafile='/root/client/ca.crt')
    if not token:
        context.load_cert_chain('/root/client/client.crt', '/root/client/client.key')

    def connect():
        return http.client.HTTPSConnection('127.0.0.1', 6444, timeout=1, context=context)


def is_closed(kept):
    """Whether the server has ended a connection between two requests. Libraries look before they use one again."""
    return kept.sock is None or bool(select.select([kept.sock], [], [], 0)[0])


def was_taken(target, body):
    """Whether a write has happened though no answer came: then its connection was cut while the server worked."""
    return body is not None and json.loads(request('GET', target, again=True)).get('data') == body['data']


def request(method, target, body=None, again=False):
    global connection, sent_on
    kept = connection is not None and mode == 'kept' and not is_closed(connection)
    if not kept:
        connection = connect()
    try:
        connection.request(method, target, json.dumps(body) if body else None, {**headers, **(patching if method == 'PATCH' else {})})
        answer = connection.getresponse()
        text = answer.read()
        leaves = answer.status == 429 and answer.will_close and not again
        if answer.status >= 300 and not leaves:
            raise OSError(f'{answer.status} {text[:200]}')
    except Exception as error:
        connection.close()
        connection = None
        leaves = kept and not again and isinstance(error, ConnectionError) and not was_taken(target, body)
        if not leaves:
            raise
    sent_on += leaves
    return request(method, target, body, again=True) if leaves else text


path = '/api/v1/namespaces/default/configmaps'
made = {'metadata': {'name': name}, 'data': {'n': '0'}}
written = 0


def write(n):
    global written
    answer = json.loads(request('PUT', f'{path}/{name}', {**made, 'data': {'n': str(n)}}))
    written = int(answer['data']['n'])


def read(_):
    if int(json.loads(request('GET', f'{path}/{name}'))['data']['n']) < written:
        raise OSError('read an older value than was written')


def ask(_):
    request('GET', '/health')


def events():
    since = json.loads(request('GET', path))['metadata']['resourceVersion']
    while not os.path.exists(end):
        try:
            watching = connect()
            watching.request('GET', f'{path}?watch=1&resourceVersion={since}', None, headers)
            answer = watching.getresponse()
            for line in answer if answer.status == 200 else []:
                event = json.loads(line)
                since = event['object']['metadata'].get('resourceVersion', '')
                yield event
        except (OSError, ValueError, http.client.HTTPException):
            pass
        time.sleep(0.1)


watched = events()


def watch(_):
    event = next(watched, {})
    if event.get('type') == 'ERROR':
        raise OSError(event['object']['message'])


def open_gates(_):
    pods = '/api/v1/namespaces/default/pods'
    for pod in json.loads(request('GET', pods))['items']:
        true = [each['type'] for each in pod['status'].get('conditions', []) if each['status'] == 'True']
        closed = [gate['conditionType'] for gate in pod['spec'].get('readinessGates', []) if gate['conditionType'] not in true]
        if closed and 'ContainersReady' in true:
            request('PATCH', f"{pods}/{pod['metadata']['name']}/status", {'status': {'conditions': [{'type': gate, 'status': 'True'} for gate in closed]}})


# What a round is, and how many seconds it takes at least.
works, pace = {'service': ([ask], 0.1), 'watch': ([watch], 0), 'gate': ([open_gates], 1)}.get(mode, ([write, read], 0.1))

while True:
    try:
        if mode == 'service':
            ask(0)
        else:
            request('POST', path, made)
        break
    except OSError as error:
        if '409' in str(error):
            break
        time.sleep(0.1)

open(f'{end}.{name}', 'w').close()
requests, failed, gap, last, n = 0, [], 0.0, time.time(), 0
while not os.path.exists(end):
    begun = time.time()
    n += 1
    for work in works:
        requests += 1
        asked = time.time()
        try:
            work(n)
            gap, last = max(gap, time.time() - last), time.time()
        except Exception as error:
            failed.append([asked, work.__name__, str(error)[:120]])
    time.sleep(max(0, pace - (time.time() - begun)))
print(json.dumps({'requests': requests, 'failed': failed, 'gap': gap, 'sentOn': sent_on}))
