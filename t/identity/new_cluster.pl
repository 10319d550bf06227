# A majority is lost for good: a survivor founds a new cluster from its data, as
# docs/operate/recovery.md describes it, and two other members join it.
#
# Also a crash half way, a worker that fails at each start, a survivor with an empty log, and a backup.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/new_cluster.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use SteadyCluster;
use Test::More;

Psql::keep_all_sessions();

# The statements of the procedure in the manual, in their order.
sub manual
{
	my $text = slurp_file("$FindBin::RealBin/../../docs/operate/recovery.md");
	my ($section) = $text =~ /^## Recover with SQL\n(.*?)^## /ms;
	return $section =~ /^ {7}(SELECT .*;)$/mg;
}

# Members 4 and 5 take the places of the lost members 2 and 3.
my $cluster = SteadyCluster->new('new_cluster', plain => [ 1 .. 5 ], members => 5, founders => 3)->start;
my $leader = $cluster->leader;
my ($survivor, $other) = grep { $_ != $leader } 1 .. 3;
my @new = (4, 5);

sub role { return $cluster->try_sql($survivor, 'SELECT role FROM quorum.status') // '' }

sub leads
{
	my ($what) = @_;
	ok($cluster->wait_until('leadership', sub { role() eq 'leader' }), "$what: it leads");
	is($cluster->sql($survivor, "SELECT string_agg(name, ',') FROM quorum.members"),
		"n$survivor", "$what: a cluster of one member");
	return;
}

$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('old/' || i, 'x')) FROM generate_series(1, 100) i");
$cluster->sql(1, "SELECT quorum.user_add('somebody', 'secret')");
my $first = $cluster->sql(1, "SELECT quorum.put('history', 'first')");
my ($state, $message) = $cluster->sql_error($survivor, 'SELECT quorum.new_cluster()');
is($state, '55000', 'refused while there is a leader');
like($message, qr/leader, member "n$leader"/, 'and says which');

# The survivor acknowledges the last write, but perhaps never learns that it was
# committed.
$cluster->node($other)->stop('immediate');
my $revision = $cluster->sql($leader, "SELECT quorum.put('history', 'last')");
$cluster->node($leader)->stop('immediate');
allow_elections($cluster);
my $address = $cluster->sql($survivor, 'SELECT conninfo FROM quorum.members WHERE is_self');

# A folder in the place of a temporary file stops the member half way through.
my $obstacle = $cluster->node($survivor)->data_dir . '/pg_quorum.identity.tmp';
mkdir($obstacle) or die "could not create folder \"$obstacle\": $!";
$cluster->wait_until('loss of the leader',
	sub { ($cluster->try_sql($survivor, 'SELECT leader IS NULL FROM quorum.status') // '') eq 't' });
my $session = $cluster->session($survivor);
$cluster->send_to($session, 'SELECT quorum.new_cluster(0);');
ok($cluster->wait_until('a failed start', sub { slurp_file($cluster->node($survivor)->logfile) =~ /could not create file "pg_quorum.identity.tmp"/ }),
	'the worker fails while it founds the cluster');
is($cluster->sql($survivor, "SELECT quorum.get('old/1', serializable => true)"), 'x', 'serializable reads work meanwhile');
is($cluster->sql($survivor, 'SELECT count(*) > 2 FROM quorum.export(serializable => true)'), 't', 'and exports');
($state, $message) = $cluster->sql_error($survivor, "SET pg_quorum.request_timeout = '1s'; SET statement_timeout = '50s'; SELECT quorum.new_cluster(0)");
like($state, qr/^(?:57P03|08007)$/, 'a call that waits fails') or diag($message);
unlike($message, qr/statement timeout/, 'after pg_quorum.request_timeout');
$cluster->node($survivor)->stop('immediate');
rmdir($obstacle);
$cluster->node($survivor)->start;
$cluster->close_session($session);
leads('after a crash half way');
is($cluster->sql($survivor, "SELECT quorum.get('history'), quorum.revision()"),
	"last|$revision", 'the last acknowledged write is there');

# The whole procedure, on a survivor that has no leader.
my ($choose, $found, @add) = manual();
like($found, qr/new_cluster/, 'the manual has the procedure');
is(scalar(@add), 2, 'with two new members');
like($cluster->sql($survivor, $choose), qr/^\d+\|\d+$/, "the manual's query works");
($state) = $cluster->sql_error($survivor, $found);
is($state, '55000', 'the new cluster has a leader too');

$cluster->{size} = 1;
for my $i (@new)
{
	my ($call) = shift(@add) =~ /SELECT (.*);/;
	my $conninfo = $cluster->peer_conninfo($survivor, $i);
	$call =~ s/'n\d', '.*'/'n$i', '$conninfo'/;
	$cluster->change_members($survivor, $call);
}
$cluster->{founders} = [$survivor];
for my $i (@new)
{
	$cluster->make_member($i, "pg_quorum.initial_cluster_state = existing\n");
	ok($cluster->wait_until("n$i votes", sub {
				($cluster->try_sql($i, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
		"n$i joins and votes");
}
$cluster->{size} = 3;

is($cluster->sql($survivor, 'SELECT conninfo FROM quorum.members WHERE is_self'), $address, 'the survivor keeps its address');
for my $i ($survivor, @new)
{
	is( $cluster->sql($i,
			"SELECT quorum.count('old/', prefix => true), quorum.get('history'), quorum.revision(), "
			  . "(SELECT string_agg(name, ',') FROM quorum.users)"),
		"100|last|$revision|somebody",
		"n$i has the data, the revision and the users");
	is($cluster->sql($i, "SELECT value FROM quorum.range('history', revision => $first)"), 'first', "n$i has the history");
}
is($cluster->differences, '', 'the members are equal');
is($cluster->findings, '', 'all pages are sound');

# The old majority comes back at once.  The two meet first, and still do not go on as the old cluster.
$cluster->node($_)->append_conf('postgresql.conf', "pg_quorum.election_timeout = '50s'") for $leader, $other;
kill('STOP', $cluster->node($survivor)->{_pid});
$cluster->node($_)->start for $leader, $other;
for my $i ($leader, $other)
{
	$cluster->wait_until('a majority', sub { ($cluster->try_sql($i, 'SELECT quorum.diagnose()') // '') =~ /"contact": "answers"/ });
}
kill('CONT', $cluster->node($survivor)->{_pid});
for my $i ($leader, $other)
{
	ok($cluster->wait_until('its end', sub { ($cluster->try_sql($i, 'SELECT quarantined FROM quorum.status') // '') =~ /recovered without it/ }), "n$i stops");
}
is($cluster->differences($survivor, @new), '', 'the new cluster is in order');
$cluster->node($_)->stop('fast') for $leader, $other;

# A member that cannot start because a part of the log is damaged.
# An entry begins on one of these pages, since each takes 13.
my $broken = $new[0];
my $node = $cluster->node($broken);
$cluster->sql($survivor, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('fill', repeat('x', 100000))) FROM generate_series(1, 15)");
is($cluster->differences($survivor, @new), '', 'equal before the damage');
my $file = $node->data_dir . '/' . $cluster->sql($broken, "SELECT pg_relation_filepath('quorum.raft_log')");
$cluster->node($new[1])->stop('fast');
my $logged = -s $node->logfile;
$node->stop('fast');
open(my $fh, '+<', $file) or die "could not open \"$file\": $!";
binmode($fh);
seek($fh, 8192 * 40, 0);
print $fh "\0" x (8192 * 24);
close($fh);
$node->start;
ok($cluster->wait_until('the note', sub { ($cluster->try_sql($broken, 'SELECT reason FROM quorum.status') // '') =~ /The log of this member is damaged/ }),
	'the status says why');
is($cluster->sql($broken, "SELECT quorum.get('history', serializable => true)"), 'last', 'serializable reads work');
like($cluster->sql($broken, $choose), qr/^\d*\|\d*$/, "and the manual's query");
$cluster->start_member($new[1]);
ok($cluster->wait_until('the repair', sub { $node->log_contains(qr/discarded its old data.*joined the cluster/s, $logged) }), 'the member joins again by itself');
is($cluster->differences($survivor, @new), '', 'and becomes equal');

$cluster->stop;

# Of two survivors, one was stopped long ago.  The other one has everything, but it
# was brought up by a snapshot, so its log has no entry.
$cluster = SteadyCluster->new('survivors', plain => [ 1 .. 5 ], members => 5, conf => 'pg_quorum.catchup_entries = 100')->start;
$cluster->node($_)->stop('fast') for 4, 5;
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('k', repeat('x', i))) FROM generate_series(1, 200) i");

# The leader keeps more for a follower until it misses it.
$cluster->wait_until('a shorter log', sub {
		$cluster->sql(1, "SELECT quorum.put('k', 'more')");
		return $cluster->sql(1, 'SELECT min(index) FROM quorum.raft_log') > 50;
	}) or die "the log stays\n";
$cluster->sql(1, "SELECT quorum.put('acknowledged', 'yes')");
$cluster->start_member(4);
is($cluster->sql(4, "SELECT quorum.get('acknowledged')"), 'yes', 'a member comes back');
is($cluster->sql(4, 'SELECT count(*) FROM quorum.raft_log'), 0, 'by a snapshot');
$cluster->node($_)->stop('immediate') for 1 .. 3;
allow_elections($cluster);
$cluster->start_member(5);
my %last = map { $_ => [ split(/\|/, $cluster->sql($_, $choose)) ] } 4, 5;
note("n$_: @{ $last{$_} }") for 4, 5;
my ($chosen) = sort { $last{$b}[0] <=> $last{$a}[0] || $last{$b}[1] <=> $last{$a}[1] } 4, 5;
is($chosen, 4, "the manual's query chooses it");
$cluster->wait_until('loss of the leader',
	sub { ($cluster->try_sql($chosen, 'SELECT leader IS NULL FROM quorum.status') // '') eq 't' });
$cluster->sql($chosen, $found);
is($cluster->sql($chosen, "SELECT quorum.get('acknowledged')"), 'yes', 'the new cluster has the acknowledged write');

$cluster->stop;

# What is left of a cluster is a backup.  It is quarantined, and founds a new one.
$cluster = QuorumCluster->new('backup', members => 1)->start;
$cluster->sql(1, "SELECT quorum.put('k', 'saved')");
$revision = $cluster->sql(1, 'SELECT quorum.revision()');
$cluster->node(1)->backup('base');
$cluster->stop;
my $restored = QuorumNode->new('restored');
$restored->init_from_backup($cluster->node(1), 'base');
$restored->append_conf('postgresql.conf', "pg_quorum.request_timeout = '120s'");
$restored->start;
ok($restored->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status"), 'a restored backup is quarantined');
my (undef, $founded, $warning) = $restored->psql('postgres', 'SELECT quorum.new_cluster()');
is($founded, 't', 'it founds a new cluster');
is($warning, '', 'without a warning');
is($restored->safe_psql('postgres', "SELECT value, mod_revision FROM quorum.get_kv('k')"), "saved|$revision", 'with its data');
cmp_ok($restored->safe_psql('postgres', "SELECT quorum.put('k', 'new')"), '>', $revision + 10**9, 'far beyond the writes that may be missing');
$restored->stop;
done_testing();
