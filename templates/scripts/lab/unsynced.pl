# Runs a program under a seccomp(2) filter that makes fsync, fdatasync, sync, syncfs, msync and sync_file_range succeed immediately: perl -e
# PROGRAM -- COMMAND... It is written in Perl because every Debian system has it. nspawn's --suppress-sync also rejects O_SYNC, which
# containerd needs.

chomp(my $machine = qx(uname -m));
my ($arch, $prctl, @calls) = @{{
  x86_64 => [0xC000003E, 157, 74, 75, 162, 306, 26, 277],
  aarch64 => [0xC00000B7, 167, 82, 83, 81, 267, 227, 84],
}->{$machine} or die "$machine is not known\n"};
my $n = @calls;
my @tests = map { (0x15, $n - $_, 0, $calls[$_]) } 0 .. $n - 1;
my $filter = pack '(SCCL)*', 0x20, 0, 0, 4, 0x15, 0, $n + 1, $arch, 0x20, 0, 0, 0, @tests, 0x06, 0, 0, 0x7fff0000, 0x06, 0, 0, 0x00050000;
syscall($prctl, 22, 2, pack 'Sx6P', $n + 5, $filter) == 0 or die "seccomp: $!\n";
exec @ARGV or die "$ARGV[0]: $!\n";
