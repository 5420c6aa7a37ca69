
# ---- Time limits ------------------------------------------------------------------------------------------

# `timeout` signals only its process group, which su, setsid and apt leave. This program runs between `timeout` and the
# command: GRACE COMMAND…. As a subreaper it adopts the command's orphans, so on SIGTERM it finds all that the command has
# started, and kills what is left after GRACE seconds. What systemd has started for the command is not among them.
# It is Perl, which every Debian has, because a shell cannot call prctl.
# shellcheck disable=SC2016
supervisor='
my ($grace, @command) = @ARGV;
$0 = "windlass-limit";
# The number of prctl by ELF machine: amd64, arm64, riscv64, armhf, i386. 36 is PR_SET_CHILD_SUBREAPER.
open my $program, "<", $^X;
read $program, my $header, 20;
my $prctl = {62 => 157, 183 => 167, 243 => 167, 40 => 172, 3 => 172}->{unpack "x18 v", $header};
syscall($prctl, 36, 1, 0, 0, 0) if $prctl;

sub descendants {
	my (%children, %group);
	opendir my $proc, "/proc";
	for my $pid (grep /^\d+$/, readdir $proc) {
		open my $stat, "<", "/proc/$pid/stat" or next;
		join("", <$stat>) =~ /.*\) \S (\d+) (\d+)/s or next;
		push @{$children{$1}}, $pid;
		$group{$pid} = $2;
	}
	my @found = ($$);
	for (my $next = 0; $next < @found; $next++) { push @found, @{delete $children{$found[$next]} or []} }
	map { $_ => $group{$_} } @found[1 .. $#found];
}

sub end_all {
	# A second SIGTERM would interrupt the cleanup of those that `timeout` has reached.
	my $reached = getpgrp == getppid ? getpgrp : -1;
	my %group = descendants;
	kill $_, grep { $group{$_} != $reached } keys %group for "TERM", "CONT";
	my $is_late;
	local $SIG{ALRM} = sub { $is_late = 1 };
	alarm $grace;
	while ((my $ended = waitpid -1, 1) >= 0) {
		next if $ended;
		kill "KILL", keys %{{descendants}} if $is_late;
		select undef, undef, undef, 0.05;
	}
	exit 143;
}

my $child = fork // die "cannot fork: $!\n";
if (!$child) {
	exec { $command[0] } @command;
	print STDERR "$command[0]: $!\n";
	exit 127;
}
$SIG{$_} = "IGNORE" for qw(HUP INT QUIT);
$SIG{TERM} = \&end_all;
while ((my $ended = wait) != $child) { exit 125 if $ended < 0 }
exit($? & 127 ? 128 + ($? & 127) : $? >> 8);
'

limited() { # limited GRACE SECONDS COMMAND…: as `timeout -k`, but it ends all processes of the command
	limited_grace=$1 limited_seconds=$2
	shift 2
	timeout -k $((limited_grace + 5)) "$limited_seconds" perl -e "$supervisor" "$limited_grace" "$@"
}
