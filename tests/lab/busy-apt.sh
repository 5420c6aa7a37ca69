#!/bin/sh
# On a machine of the lab: apt as after a first boot, with empty lists and its locks taken. Each lock
# is released after three further calls of apt-get, and then /run/apt-calls is removed.
set -eu
rm -rf /var/lib/apt/lists/*_* /var/cache/apt/*.bin
install /dev/stdin /usr/local/bin/apt-get <<'END'
#!/bin/sh
[ ! -e /run/apt-calls ] || echo >>/run/apt-calls
exec /usr/bin/apt-get "$@"
END
cat >/run/busy-apt.pl <<'END'
use Fcntl;
my @locks = map {
    open my $file, '>>', $_ or die $!;
    fcntl $file, F_SETLKW, my $whole = pack('s x30', F_WRLCK) or die $!;
    $file
} qw(/var/lib/dpkg/lock-frontend /var/lib/apt/lists/lock);
open my $calls, '>', '/run/apt-calls' or die $!;
for my $index (0, 1) {
    sleep 1 until (-s $calls || 0) >= 3 + 3 * $index;
    close $locks[$index];
}
unlink '/run/apt-calls';
END
systemd-run --quiet perl /run/busy-apt.pl
timeout 60 sh -c 'until [ -e /run/apt-calls ]; do sleep 0.1; done'
