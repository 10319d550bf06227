# A member has recovered by mistake, and has moved since.  Its former cluster lists it with
# another id and another address, and "rejoin" must not take that for another instance.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/moved_rejoin.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, undef, $n3) = map { $bed->add("n$_") } 1 .. 3;
$bed->cluster(3);

sub command { my ($host, @words) = @_; return join(': ', $host->run([ 'pg_quorum', @words ])) }

sub result
{
	my ($host, $sql) = @_;
	return $bed->wait_until($sql, sub { $host->try_sql($sql) });
}

$bed->isolate($n3);
result($n1, "SELECT quorum.put('k', 'of the majority')");
result($n3, 'SELECT quorum.new_cluster()');
result($n3, "SELECT quorum.put('k', 'of the recovery')");
like(
	command($n3, qw(move --address), $n3->new_address),
	qr/\A0: .*has moved/s,
	'the recovered member moves');

$bed->heal;
like(command($n3, qw(rejoin --yes), $n1->address), qr/\A0: .*has joined/s, 'and rejoins');
is(result($n3, "SELECT quorum.get('k')"), 'of the majority', 'with the data of that cluster');
is(result($n1, 'SELECT count(*) FROM quorum.members'), 3, 'in its former place');

done_testing();
