# Random changes of the prefixes of roles, while members are down, crash, join and rejoin.
#
# The invariant: a write of a new session has the prefix that was last committed on any member, or
# is refused.  In the end no member refuses, and a cluster that is restored from a backup agrees.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/role_prefixes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $seed = fault_seed();
my $dice = Dice->with_generator(ansi_c => $seed);
note("PGQ_FAULT_SEED=$seed");

my @options = (
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate',
	conf => "pg_quorum.request_timeout = '60s'");
my $cluster = QuorumCluster->new('roles', members => 4, founders => 3, @options)->start;
my @roles = ('app', 'app two');
my %model;    # role => scope => prefix
my $writes = 0;

# The prefix that the model gives a new session of the role.  That of the database comes first.
sub expected
{
	my ($role) = @_;
	return $model{$role}{'IN DATABASE postgres'} // $model{$role}{''} // '';
}

# Write a new key as the role on member $i of cluster $on, and check its prefix in the store.
# Returns whether the member has taken the write.
sub writes
{
	my ($on, $i, $role) = @_;
	my $key = 'key' . ++$writes;
	my $psql = Psql->of($on->node($i)->connstr('postgres') . " user='$role'", 'psql');
	my ($failed, undef, $error) = $psql->run("SELECT quorum.put('$key', '')");
	$psql->leave unless $failed;
	note("n$i refuses $role: $error") if $failed;
	return 0 if $failed;
	is( $on->sql($i, "SELECT key FROM quorum.range('', prefix => true) WHERE key LIKE '%$key'"),
		expected($role) . $key,
		"$role on n$i");
	return 1;
}

# Each role must come to write on each running member.
sub all_write
{
	my ($on) = @_;
	for my $i ($on->running)
	{
		for my $role (@roles)
		{
			ok($on->wait_until('a write', sub { writes($on, $i, $role) }), "n$i admits $role");
		}
	}
	return;
}

# Make a login, which is a role that the cluster replicates.
sub make_role
{
	my ($i, $role) = @_;
	return $cluster->sql($i, "SELECT quorum.login_set('$role', certificate => true)");
}

# Put the old backup in place of a stopped member's data.  The member is quarantined for that.
sub go_back
{
	my ($node) = @_;
	system_or_bail('rm', '-r', $node->data_dir);
	system_or_bail('mv', $node->backup_dir . '/old', $node->data_dir);
	return;
}

# Do something random to the role on a random member, and update the model.
# The first two steps set a prefix.
sub change
{
	my ($role, $step) = @_;
	my $i = $dice->one_of($cluster->running);
	my $scope = $dice->one_of('', '', 'IN DATABASE postgres');
	my $prefix = $dice->one_of("p$step/", "p$step/", "it's$step:", '');
	my $alter = qq{ALTER ROLE "$role" $scope};
	my $assign = "$alter SET quorum.prefix = \$\$$prefix\$\$";
	my $kind =
	  $step < 2 ? 'set' : $dice->one_of(qw(set set set elsewhere reset rollback login drop));
	my %ways = (
		set => sub { $cluster->sql($i, $assign); $model{$role}{$scope} = $prefix },
		elsewhere => sub {
			$cluster->node($i)
			  ->safe_psql('template1', $assign,
				connstr => $cluster->node($i)->connstr('template1'));
			$model{$role}{$scope} = $prefix;
		},
		reset => sub {
			$cluster->sql($i,
				"$alter " . $dice->one_of('RESET quorum.prefix', 'SET quorum.prefix TO DEFAULT'));
			delete $model{$role}{$scope};
		},
		rollback => sub {
			$cluster->sql($i,
				"BEGIN; SAVEPOINT s; $assign; "
				  . $dice->one_of('ROLLBACK', 'ROLLBACK TO s; COMMIT'));
		},
		login => sub { make_role($i, $role) },
		drop => sub {
			$cluster->sql($i, "SELECT quorum.login_drop('$role')");
			make_role($i, $role);
			delete $model{$role};
		});
	note("$kind on n$i: $assign");

	# the role must exist there
	$cluster->sql($i, "SELECT quorum.get('barrier'); SELECT quorum.apply_logins()");
	return $ways{$kind}->();
}

make_role(1, $_) for @roles;
my $step = 0;
for my $event ($ENV{PGQ_SOAK} ? qw(nothing stop crash join rejoin) : qw(nothing crash join rejoin))
{
	my $victim = $dice->one_of(1 .. 3);
	$cluster->node($victim)->backup('old') if $event eq 'rejoin';
	$cluster->node($victim)->stop($event eq 'crash' ? 'immediate' : 'fast')
	  if $event =~ /stop|crash|rejoin/;
	$cluster->agreed;
	for (1 .. ($ENV{PGQ_SOAK} ? 5 : 3))
	{
		my $role = $dice->one_of(@roles);
		change($role, $step++);
		writes($cluster, $dice->one_of($cluster->running), $role);
	}
	go_back($cluster->node($victim)) if $event eq 'rejoin';
	$cluster->start_member($victim) if !$cluster->is_running($victim);
	$cluster->add_members(1, $victim = 4) if $event eq 'join';
	writes($cluster, $victim, $_) for @roles;
	if ($event eq 'rejoin')
	{
		$cluster->wait_until('a quarantine',
			sub { $cluster->try_sql($victim, 'SELECT quarantined FROM quorum.status') });
		$cluster->sql($victim, 'SELECT quorum.rejoin()');
		$cluster->await_vote($victim);
	}
}
all_write($cluster);

# A role that is made by hand and handed over keeps its prefix, also with the name of a dropped one.
$cluster->sql(1, "ALTER ROLE app SET quorum.prefix = 'dropped/'; SELECT quorum.login_drop('app')");
$cluster->sql(
	1, q{CREATE ROLE app; ALTER ROLE app SET quorum.prefix = 'by_hand/';
	BEGIN; SELECT quorum.apply_logins(); GRANT quorum_managed TO app; SELECT quorum.login_set('app', certificate => true); COMMIT}
);
$model{app} = { '' => 'by_hand/' };
all_write($cluster);

# The same if another member makes the login, in each order of the steps
my %steps = (
	prefix => sub { $cluster->sql(1, "ALTER ROLE app SET quorum.prefix = '$model{app}{''}'") },
	grant => sub { $cluster->sql(1, 'GRANT quorum_managed TO app') },
	login => sub { make_role(2, 'app') });
for my $order ([qw(prefix grant login)], [qw(grant prefix login)], [qw(prefix login grant)])
{
	# only the worker of n1 drops the role there, so none is due afterwards
	$cluster->sql(2, "SELECT quorum.login_drop('app')");
	$cluster->wait_until('the drop',
		sub { $cluster->sql(1, "SELECT to_regrole('app') IS NULL") eq 't' });
	my $oid = $cluster->sql(1, "CREATE ROLE app; SELECT 'app'::regrole::oid");
	$model{app} = { '' => join('_', @$order) . '/' };
	$steps{$_}->() for @$order;
	ok( $cluster->wait_until(
			'a write', sub { writes($cluster, 1, 'app') && writes($cluster, 3, 'app') }),
		"@$order: the role writes");
	is($cluster->sql(1, "SELECT 'app'::regrole::oid"),
		$oid, 'and is still the one that was made by hand');
}

my $other = $cluster->node(1)->connstr('postgres');
my (undef, undef, $conflict) = $cluster->node(1)->psql(
	'postgres', qq{
	BEGIN ISOLATION LEVEL SERIALIZABLE;
	SET LOCAL pg_quorum.commit_mode = on_commit;
	SELECT quorum.put('copy', coalesce(quorum.get('read'), ''));
	ALTER ROLE app SET quorum.prefix = 'refused/';
	\\! psql -X "$other" -c "SELECT quorum.put('read', 'changed')"
	COMMIT});
# line 7 of the script is the COMMIT
like($conflict, qr/:7: ERROR:  could not serialize/, 'a commit with a prefix fails for its keys');
all_write($cluster);
is($cluster->differences, '', 'all members are equal');

# An export carries the prefixes, also for a database that the new cluster does not have yet.
$cluster->sql(1,
	"CREATE DATABASE later; ALTER ROLE app IN DATABASE later SET quorum.prefix = 'later/'");
my $backup = $cluster->node(1)->basedir . '/snapshot';
$cluster->sql(1, "COPY (SELECT quorum.export(format => 'etcd')) TO '$backup'");
$cluster->stop;

my $restored = QuorumCluster->new('restored', members => 1, @options)->start;
$restored->sql(1,
	"CREATE TABLE chunks (n serial, chunk bytea); COPY chunks (chunk) FROM '$backup'; SELECT quorum.import('SELECT chunk FROM chunks ORDER BY n')"
);
all_write($restored);
$restored->sql(1, 'CREATE DATABASE later');
ok( $restored->wait_until(
		'a prefix',
		sub {
			$restored->node(1)
			  ->safe_psql('later', 'SHOW quorum.prefix', extra_params => [qw(-U app)]) eq 'later/';
		}),
	'a database that is made later gets its prefix');
$restored->stop;
done_testing();
