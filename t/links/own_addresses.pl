# Members may reach each other at different addresses.  In particular, the
# address that a member has for itself may be valid on its own machine only, such
# as localhost.  Nothing that the members tell each other replaces the addresses
# in a member's configuration, until member_update() does.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/own_addresses.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Waits qw(await_trim);

Psql::keep_all_sessions();

{
	package OwnAddresses;
	our @ISA = ('QuorumCluster');

	sub peer_conninfo
	{
		my ($self, $from, $to) = @_;
		return 'host=127.0.0.1 port=1' if $from == $to;
		return $self->SUPER::peer_conninfo($from, $to);
	}
}

# With a gateway, each member publishes its URLs, which changes its record.
my $cluster = OwnAddresses->new('own', plain => [ 1 .. 3 ], gateway => 1, conf => "pg_quorum.catchup_entries = 100\n")->start;

sub works
{
	my ($what) = @_;
	for my $i (1 .. 3)
	{
		ok($cluster->wait_until("a write on n$i", sub { defined $cluster->try_sql($i, "SELECT quorum.put('key', 'x')") }),
			"$what: n$i works");
	}
	is($cluster->differences, '', "$what: the members are equal");
	return;
}

ok( $cluster->wait_until('the URLs of all members',
		sub { ($cluster->try_sql(1, "SELECT count(*) FROM quorum.members WHERE client_urls <> '{}'") // 0) == 3 }),
	'all members publish their URLs');
works('after that');
for my $i (1 .. 3)
{
	$cluster->node($i)->restart;
	works("after a restart of n$i");
}

# A member that is too far behind gets the leader's records with a snapshot.
my $leader = $cluster->leader;
my ($behind) = grep { $_ != $leader } $cluster->members;
$cluster->node($behind)->stop('fast');
my $index = $cluster->sql($leader, 'SELECT max(index) FROM quorum.raft_log');
$cluster->sql($leader, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('key' || i, 'x') FROM generate_series(1, 400) i");
await_trim($cluster, $leader, $index);
$cluster->node($behind)->start;
works('after a snapshot');
like(slurp_file($cluster->node($behind)->logfile), qr/state at index \d+ installed/, 'there was one');

for my $i (1 .. 3)
{
	is($cluster->sql($i, "SELECT string_agg(conninfo, ',' ORDER BY name) FROM quorum.members"),
		join(',', map { $cluster->peer_conninfo($i, $_) } 1 .. 3), "n$i shows the addresses that it uses");
}

$cluster->stop;
done_testing();
