# pg_quorum.auto_rejoin: who gets a fresh copy by itself, and who does not.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/auto_rejoin.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('auto_rejoin', conf => "pg_quorum.auto_rejoin = on\n")->start;
$cluster->sql($cluster->leader, "SELECT quorum.put('key', 'value')");

sub status
{
	my ($i, $columns) = @_;
	return $cluster->try_sql($i, "SELECT $columns FROM quorum.status") // '';
}
sub log_of { my ($node) = @_; return slurp_file($node->logfile) }

sub starts_and_refuses
{
	my ($what) = @_;
	my @logged = map { length(log_of($cluster->node($_))) } 1, 2;
	$cluster->start_member(3);
	ok( $cluster->wait_until(
			'a message to n3',
			sub {
				grep {
					substr(log_of($cluster->node($_)), $logged[ $_ - 1 ]) =~ /member is quarantined/
				} 1, 2;
			},
			120),
		"$what refuses messages");
	return;
}

sub is_back
{
	my ($i, $old, $what) = @_;
	ok( $cluster->wait_until(
			"n$i is back",
			sub {
				(   $cluster->try_sql($i,
						"SELECT id <> '$old' AND NOT is_learner AND quorum.get('key') = 'value' FROM quorum.members WHERE is_self"
					) // '') eq 't';
			},
			120),
		$what);
	return;
}

# ---------------------------------------------------------------------------
# A copy elsewhere, while the original does not answer
# ---------------------------------------------------------------------------

my $id = status(3, 'member_id');
$cluster->node(3)->stop('fast');
$cluster->node(3)->backup_fs_cold('cold');
my $copy = QuorumNode->new('auto_rejoin_copy');
$copy->init_from_backup($cluster->node(3), 'cold');
$copy->append_conf('postgresql.conf', "listen_addresses = '127.0.0.1'");
$copy->start;
ok($copy->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status"),
	'a copy at another address is quarantined');

# ---------------------------------------------------------------------------
# A quarantine that ends by itself
# ---------------------------------------------------------------------------

$cluster->node(3)->append_conf('postgresql.conf', 'full_page_writes = off');
starts_and_refuses('a member with an unsafe setting');
$cluster->node(3)->append_conf('postgresql.conf', 'full_page_writes = on');
$cluster->node(3)->reload;
ok($cluster->agreed(120), 'and takes part again');
is(status(3, 'member_id'), $id, 'as the same member');
unlike(log_of($copy), qr/gives up id/, 'the copy has not asked for its place');
$copy->stop('fast');

# ---------------------------------------------------------------------------
# Lost state
# ---------------------------------------------------------------------------

$cluster->node(3)->stop('fast');
unlink($cluster->node(3)->data_dir . '/pg_quorum.identity') or BAIL_OUT("unlink: $!");
$cluster->start_member(3);
is_back(3, $id, 'a member that may have been restored gets a fresh copy');

# It would ask to replace n2.
$id = status(3, 'member_id');
my $data = $cluster->node(3)->data_dir;
$cluster->node($_)->stop('fast') for 3, 2;
rename("$data/postgresql.conf", "$data.conf") or BAIL_OUT("rename: $!");
system_or_bail('rm', '-r', $data);
system_or_bail('cp', '-a', $cluster->node(2)->data_dir, $data);
rename("$data.conf", "$data/postgresql.conf") or BAIL_OUT("rename: $!");
$cluster->start_member(2);
my $before = length(log_of($cluster->node(3)));
starts_and_refuses('an instance with the data of another member');
$cluster->node(3)->stop('fast');
unlike(substr(log_of($cluster->node(3)), $before), qr/gives up id/, 'and does not rejoin');

# The founding id, with which it starts again, is not that of the member any more.
system_or_bail(
	'rm', '-r',
	$cluster->node(3)->data_dir,
	$cluster->node(3)->backup_dir,
	$cluster->node(3)->archive_dir);
$cluster->make_member(3);
is_back(3, $id, 'and so does a founding member with an empty disk');

# ---------------------------------------------------------------------------
# A removed member
# ---------------------------------------------------------------------------

$cluster->remove_member(1, 3);
ok($cluster->wait_until('the removal', sub { status(3, 'role') eq 'removed' }), 'a removed member');
$id = status(3, 'member_id');
$cluster->node(3)->restart;
ok($cluster->wait_until('the start', sub { status(3, 'role, member_id') eq "removed|$id" }),
	'stays removed');

$cluster->stop;
done_testing();
