# See probe-agent.sh: perl -e PROGRAM TOKEN ADDRESS MOST.

use strict; use Socket; use POSIX (); use Fcntl; use Errno;
$| = 1; alarm 30;
my ($token, $own, $most) = @ARGV;
my $hz = POSIX::sysconf(POSIX::_SC_CLK_TCK());
sub now { return (POSIX::times())[0] / $hz }
my (%in, %out, %raw, %seen, @queue, @grams, $sender);
my ($input, $rounds, $next, $going) = ("", 0, 0, 0);
$in{0} = ["input", \*STDIN];
sub nonblocking { fcntl($_[0], F_SETFL, fcntl($_[0], F_GETFL, 0) | O_NONBLOCK) }
sub udp_socket {
  socket(my $s, PF_INET, SOCK_DGRAM, 0) or return;
  # SO_SNDBUFFORCE and SO_RCVBUFFORCE: the datagrams to and from all other hosts come in one burst.
  setsockopt($s, SOL_SOCKET, $_, pack("i", 4194304)) for 32, 33;
  nonblocking($s);
  bind($s, sockaddr_in($_[0], inet_aton($own))) or return;
  return $s;
}
sub listen_tcp {
  my ($port, $s) = @_;
  my $ok = socket($s, PF_INET, SOCK_STREAM, 0) && setsockopt($s, SOL_SOCKET, SO_REUSEADDR, pack("i", 1))
    && bind($s, sockaddr_in($port, inet_aton($own))) && listen($s, 1024);
  if ($ok) { nonblocking($s); $in{fileno $s} = ["tcp", $s] }
  elsif (!$!{EADDRINUSE}) { print "deaf tcp $port $!\n" }
}
sub listen_udp {
  my $port = shift;
  my $s = udp_socket($port);
  if ($s) { $in{fileno $s} = ["udp", $s]; return }
  if (!$!{EADDRINUSE}) { print "deaf udp $port $!\n"; return }
  if (!%raw) {
    my $ok = socket(my $r, PF_INET, SOCK_RAW, 17);
    if (!$ok) { print "deaf udp $port $!\n"; return }
    setsockopt($r, SOL_SOCKET, 33, pack("i", 4194304));
    nonblocking($r);
    bind($r, sockaddr_in(0, inet_aton($own)));
    $in{fileno $r} = ["raw", $r];
  }
  $raw{$port} = 1;
}
sub heard {
  my $text = shift;
  if ($text =~ /^slipway (\w+) (\d+) / && $1 eq $token && !$seen{$2}++) { print "got $2\n" }
}
sub readable {
  my ($kind, $s) = @{$_[0]};
  if ($kind eq "input") {
    my $n = sysread($s, my $part, 65536);
    exit 0 if !$n;
    $input .= $part;
    while ($input =~ s/^([^\n]*)\n//) { command(split / /, $1) }
  } elsif ($kind eq "tcp") {
    while (accept(my $c, $s)) { close $c }
  } else {
    my $n = 0;
    while ($n++ < 1000 && defined recv($s, my $data, 65535, 0)) {
      if ($kind eq "raw") {
        my $head = 4 * (ord($data) & 15);
        next if length($data) < $head + 8 || !$raw{unpack "n", substr($data, $head + 2, 2)};
        $data = substr($data, $head + 8, 100);
      }
      heard(substr($data, 0, 100));
    }
  }
}
sub command {
  my ($what, @words) = @_;
  if ($what eq "listen") { $words[0] eq "tcp" ? listen_tcp($words[1]) : listen_udp($words[1]) }
  elsif ($what eq "ready") { print "ready\n" }
  elsif ($what eq "tcp") { push @queue, [@words] }
  elsif ($what eq "udp") { push @grams, [@words] }
  elsif ($what eq "go") {
    if (@grams && !$sender) {
      $sender = udp_socket(0);
      setsockopt($sender, 0, 10, pack("i", 3)) if $sender;
    }
    ($going, $rounds, $next) = (1, @grams ? 3 : 0, now());
  }
}
sub finish {
  my ($id, $error) = @_;
  print $error ? "failed $id " . do { local $! = $error; "$!" } . "\n" : "ok $id\n";
}
sub dial {
  my ($id, $address, $port) = @_;
  if (!socket(my $s, PF_INET, SOCK_STREAM, 0)) { finish($id, $! + 0) }
  else {
    nonblocking($s);
    setsockopt($s, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
    if (connect($s, sockaddr_in($port, inet_aton($address)))) { finish($id, 0) }
    elsif ($!{EINPROGRESS}) { $out{fileno $s} = [$id, $s, now() + 2] }
    else { finish($id, $! + 0) }
  }
}
sub shoot {
  for my $gram (@grams) {
    my ($id, $address, $port, $size, $told) = @$gram;
    my $text = "slipway $token $id ";
    $text .= "x" x ($size - 28 - length $text) if $size - 28 > length $text;
    next if $sender && defined send($sender, $text, 0, sockaddr_in($port, inet_aton($address)));
    next if $told || $!{EAGAIN} || $!{ENOBUFS};
    $gram->[4] = 1;
    finish($id, $! + 0);
  }
}
while (1) {
  while (@queue && $going && keys(%out) < $most) { dial(@{shift @queue}) }
  if ($rounds && now() >= $next) { shoot(); $rounds--; $next = now() + 0.25 }
  if ($going && !@queue && !%out && !$rounds) { print "sent\n"; $going = 0; @grams = () }
  my ($r, $w) = ("", "");
  vec($r, $_, 1) = 1 for keys %in;
  vec($w, $_, 1) = 1 for keys %out;
  select($r, $w, undef, $going ? 0.05 : undef);
  for my $fd (keys %out) {
    my ($id, $s, $until) = @{$out{$fd}};
    if (vec($w, $fd, 1)) { finish($id, unpack "i", getsockopt($s, SOL_SOCKET, SO_ERROR)) }
    elsif (now() >= $until) { finish($id, POSIX::ETIMEDOUT()) }
    else { next }
    delete $out{$fd};
    close $s;
  }
  for my $fd (keys %in) { readable($in{$fd}) if vec($r, $fd, 1) }
}
