# signed.pl: whether the zones above expect signatures (DS records) for those on stdin that are new here. Resolvers would refuse
# one that we do not sign. For a line "ZONE signed" the look-up only has to work: the component dnssec compares the keys.
# In Perl, which every Debian has; dig comes with BIND. Changes nothing.
use strict;
use warnings;
use Socket;

my ($new, %new, @servers) = ($ENV{WINDLASS_NEW});
open(my $paths, '<', $new) or die "$new: $!\n";
m{^/etc/bind/zones/(.+)\.db$} and $new{$1 =~ tr{+}{/}r} = 1 while <$paths>;
if (open(my $conf, '<', '/etc/resolv.conf')) {
    /^nameserver\s+([0-9.]+)\s*$/ and push @servers, $1 while <$conf>;
}
# Without a name server nothing is to be found out here.
exit 0 unless @servers;

my %refusals = (1 => 'FORMERR', 2 => 'SERVFAIL', 4 => 'NOTIMP', 5 => 'REFUSED');

# The number of DS records; undef where nobody has answered. %$trouble gets what each resolver did instead.
sub ds_records {
    my ($zone, $trouble) = @_;
    my $name = join('', map { pack('C/a*', $_) } split(/\./, $zone)) . "\0";
    for my $try (1 .. 2) {
        for my $server (@servers) {
            $trouble->{$server} //= 'does not answer';
            socket(my $socket, PF_INET, SOCK_DGRAM, 0) or next;
            my $id = int(rand(65536));
            my $question = pack('nnnnnn', $id, 0x0100, 1, 0, 0, 0) . $name . pack('nn', 43, 1);
            send($socket, $question, 0, sockaddr_in(53, inet_aton($server))) or next;
            my ($ready, $answer) = ('');
            vec($ready, fileno($socket), 1) = 1;
            select($ready, undef, undef, 2) or next;
            defined(recv($socket, $answer, 4096, 0)) && length($answer) >= 12 or next;
            my ($back, $flags, undef, $count) = unpack('nnnn', $answer);
            next if $back != $id;
            # No such name is an answer, a server's trouble is none.
            my $code = $flags & 15;
            if ($code != 0 && $code != 3) {
                $trouble->{$server} = 'answers ' . ($refusals{$code} // "with error $code");
                next;
            }
            return $count if $flags & 0x0200;
            my ($found, $at) = (0, 12 + length($name) + 4);
            for (1 .. $count) {
                while (my $length = unpack('C', substr($answer, $at, 1) || "\0")) {
                    if ($length >= 192) { $at++; last }
                    $at += $length + 1;
                }
                my ($type, undef, undef, $size) = unpack('nnNn', substr($answer, $at + 1, 10));
                last unless defined $size;
                $found++ if $type == 43;
                $at += 11 + $size;
            }
            return $found;
        }
    }
    return undef;
}

while (<STDIN>) {
    my ($zone, $signed) = split;
    next unless $zone && $new{$zone};
    my $records = ds_records($zone, \my %trouble);
    if (!defined $records) {
        my $answers = join(', ', map { "$_ $trouble{$_}" } @servers);
        print "blocks: cannot look up DS records for $zone: the resolver $answers. Fix it first (/etc/resolv.conf). "
            . "If you know that there are none, list the zone in the variable `unsigned` of bind-primary\n";
    } elsif ($records && !$signed) {
        print "ends signatures of $zone: the zone above has DS records for it, and ours is not signed, so resolvers would refuse every name "
            . "in it. Have the registrar take them away, and wait until they are forgotten (a day or two). Or keep its key: `windlass help dnssec`\n";
    }
}
