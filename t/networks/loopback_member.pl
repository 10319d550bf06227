# A member on the loopback listens only there: when it is new, after a move, and if the last release
# has made it.
#
# Tier: ci
# Needs: hosts, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/loopback_member.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Releases;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
my $bin = Hosts::Member::bin();

# The addresses at which something listens on these ports
sub listening
{
	my (@ports) = @_;
	my $filter = join(' or ', map { "sport = $_" } @ports);
	return join(' ', sort split(' ', $host->must("ss -Hltn '$filter' | awk '{ print \$4 }'")));
}

sub move { my ($name, $to) = @_; return $host->pg_quorum(qw(move --name), $name, '--address', $to) }

my $everywhere = '0.0.0.0:5440 [::]:5440';
$host->create(qw(--address 127.0.0.1 --client-url https://127.0.0.1:2379));
is(listening(5440, 2379), '127.0.0.1:2379 127.0.0.1:5440', 'a new member');
move('n1', $host->address);
is(listening(5440), $everywhere, 'after a move away from the loopback');
move('n1', '127.0.0.2');
is(listening(5440, 2379), '127.0.0.2:2379 127.0.0.2:5440', 'and back');

# With a second member, the former address stays in use until the new one has answered.
$host->must("pg_quorum join --name n2 --address 127.0.0.1 --port 5441 --bin $bin 127.0.0.2",
	stdin => $host->token);
is(listening(5441), '127.0.0.1:5441', 'a member that joins');
my @move = qw(move --name n1 --yes --address);
$host->pg_quorum(@move, $host->address);
is(listening(5440), $everywhere, 'one of two moves away');
$host->pg_quorum(@move, '127.0.0.3');
is(listening(5440), '127.0.0.3:5440', 'and back');
$host->pg_quorum(qw(leave --name n2));

$host->must(q{sed -i "s/^listen_addresses.*/listen_addresses = '127.0.0.3,}
	  . $host->address . q{'/" }
	  . $host->config_dir
	  . '/pg_quorum.conf');
$host->pg_quorum(qw(renew --name n1));
is(listening(5440), $host->address . ':5440 127.0.0.3:5440', "an operator's own value stays");

my $old = last_release()->{source} . '/cli/pg_quorum';
my $old_bin = last_release()->{postgres} . '/bin';
$host->must("$old create --standalone --name old --address 127.0.0.1 --port 5442 --bin $old_bin");
is(listening(5442), '0.0.0.0:5442 [::]:5442', 'the last release listens everywhere');
$host->must("$old stop --name old && sed -i 's|$old_bin|$bin|' /etc/pg_quorum/old/member");
$host->pg_quorum(qw(start --name old));
is(listening(5442), '127.0.0.1:5442', 'its member does not after the upgrade');
$host->pg_quorum(qw(psql --name old -c), q{ALTER SYSTEM SET listen_addresses = '*'});
$host->pg_quorum(qw(restart --name old));
is(listening(5442), '0.0.0.0:5442 [::]:5442', 'unless ALTER SYSTEM says so');

done_testing();
