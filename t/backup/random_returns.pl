# Random keys, leases, locks and access, before and after backups to which the cluster returns.
#
# An import must bring back the keys without a lease.  Keys with a lease, and so all locks, must stay
# as they are, and so must access.  Only "everything", or a new cluster, takes those of the backup.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/random_returns.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use Psql;
use QuorumCluster;
use Storable 'dclone';
use Test::More;

Psql::keep_all_sessions();
note('seed ' . fault_seed());
my $dice = Dice->new(fault_seed());
my $cluster = QuorumCluster->new(
	'returns',
	members => 2,
	conf => "pg_quorum.request_timeout = '2min'",
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate')->start;

my @KEYS = map { "k$_" } 1 .. 8;
my @LOCKS = map { "job$_" } 1 .. 4;

# The model.  A key has a value and a lease, which may be 0.  A lock has a token.
my $model = { keys => {}, leases => {}, locks => {} };
my (%users, %logins, @backups);
my $serial = 0;

sub sql { my ($sql) = @_; return $cluster->current_sql(1, $sql) }

# Users, roles and whether they count, as an export has them
sub users
{
	my ($member) = @_;
	return $cluster->current_sql($member, <<'SQL');
SELECT enabled FROM quorum.auth_status();
SELECT * FROM quorum.users ORDER BY name;
SELECT name, permission, key FROM quorum.roles ORDER BY 1, 3
SQL
}

# The auth revision also tells of a changed password.
sub access
{
	my ($member) = @_;
	return users($member) . $cluster->current_sql($member, <<'SQL');
SELECT auth_revision FROM quorum.auth_status();
SELECT * FROM quorum.logins() ORDER BY name;
SELECT * FROM quorum.login_revocations() ORDER BY name
SQL
}

sub put_key
{
	my ($lease) = @_;
	my $key = $dice->one_of(@KEYS);
	my $value = "v$serial" x $dice->one_of(1, 40);
	sql("SELECT quorum.put('$key', '$value', lease => $lease)");
	$model->{keys}{$key} = { value => $value, lease => $lease };
	return;
}

sub put_leased_key
{
	my $lease = $dice->one_of(1 .. 3);
	sql("SELECT quorum.lease_grant(interval '1h', id => $lease)") if !$model->{leases}{$lease}++;
	return put_key($lease);
}

sub delete_key
{
	my $key = $dice->one_of(@KEYS);
	delete $model->{keys}{$key};
	return sql("SELECT quorum.delete('$key')");
}

sub revoke_lease
{
	my $lease = $dice->one_of(1 .. 3);
	return if !delete $model->{leases}{$lease};
	my $keys = $model->{keys};
	delete @$keys{ grep { $keys->{$_}{lease} == $lease } keys %$keys };
	return sql("SELECT quorum.lease_revoke($lease)");
}

sub take_or_release_lock
{
	my $name = $dice->one_of(@LOCKS);
	if (my $token = delete $model->{locks}{$name})
	{
		is(sql("SELECT quorum.release('$name', $token)"), 't', "the holder releases $name");
		return;
	}
	$model->{locks}{$name} = sql("SELECT quorum.acquire('$name', 'holder$serial', ttl => '1h')");
	like($model->{locks}{$name}, qr/^\d+$/, "$name is free");
	return;
}

sub change_user
{
	my $name = $dice->one_of(qw(ann bob));
	return sql("SELECT quorum.user_delete('$name'), quorum.role_delete('$name')")
	  if delete $users{$name};
	$users{$name} = 1;
	return sql(<<"SQL");
SELECT quorum.user_add('$name'), quorum.role_add('$name'), quorum.user_grant_role('$name', '$name'),
	quorum.role_grant_permission('$name', 'read', 'k$serial')
SQL
}

sub switch_authentication
{
	my $is_on = sql('SELECT enabled FROM quorum.auth_status()') eq 't';
	return sql($is_on ? 'SELECT quorum.auth_disable()' : 'SELECT quorum.auth_enable()');
}

sub change_login
{
	my $name = $dice->one_of(qw(shop mail));
	return sql("SELECT quorum.login_drop('$name')") if delete $logins{$name};
	$logins{$name} = 1;
	return sql("SELECT quorum.login_set('$name', certificate => true)");
}

my @CHANGES = (
	(sub { put_key(0) }, \&put_leased_key, \&take_or_release_lock) x 3,
	\&delete_key, \&revoke_lease, \&change_user, \&switch_authentication, \&change_login);

sub change_much
{
	for my $change ($dice->shuffled(@CHANGES))
	{
		$serial++;
		$change->();
	}
	return;
}

sub back_up
{
	my ($format) = @_;
	my $table = 'backup' . @backups;
	sql(    "CREATE TABLE $table AS "
		  . "SELECT * FROM quorum.export(format => '$format') WITH ORDINALITY AS e (chunk, n)");
	push(@backups, { table => $table, model => dclone($model), users => users(1) });
	return;
}

sub import_call
{
	my ($backup, @arguments) = @_;
	my $query = "'SELECT chunk FROM $backup->{table} ORDER BY n'";
	return 'SELECT quorum.import(' . join(', ', $query, "revision => 'bump'", @arguments) . ')';
}

sub check_keys
{
	my ($member) = @_;
	my $keys = $model->{keys};
	is( $cluster->current_sql(
			$member, q{SELECT key, value, lease FROM quorum.keys WHERE key ~ '^k' ORDER BY key}),
		join("\n", map { "$_|$keys->{$_}{value}|$keys->{$_}{lease}" } sort keys %$keys),
		"member $member has the keys of the model");
	return;
}

sub check_locks
{
	my ($member) = @_;
	my $locks = $model->{locks};
	is( $cluster->current_sql(
			$member,
			q{SELECT name, token, waiters FROM quorum.locks WHERE name ~ '^job' ORDER BY 1}),
		join("\n", map { "$_|$locks->{$_}|0" } sort keys %$locks),
		"member $member has the locks of the model, with their tokens");
	is($cluster->sql($member, "SELECT quorum.acquire('$_', 'second')"),
		'', "$_ has no second holder")
	  for sort keys %$locks;
	return;
}

sub return_to
{
	my ($backup) = @_;
	my $leases = 'SELECT id, granted, keys FROM quorum.leases ORDER BY id';
	my ($access, $leased) = (access(1), sql($leases));
	sql(import_call($backup, 'replace => true'));

	my ($old, $present) = ($backup->{model}{keys}, $model->{keys});
	$model->{keys} = {
		(map { $_ => $old->{$_} } grep { !$old->{$_}{lease} } keys %$old),
		(map { $_ => $present->{$_} } grep { $present->{$_}{lease} } keys %$present)
	};
	is(sql($leases), $leased, 'the leases are the same');
	for my $member ($cluster->members)
	{
		check_keys($member);
		check_locks($member);
		is(access($member), $access, "access is the same on member $member");
	}
	return;
}

# ---------------------------------------------------------------------------
# The keys alone come back
# ---------------------------------------------------------------------------

sql(q{SELECT quorum.user_add('root', 'secret'), quorum.user_grant_role('root', 'root')});

# Sessions hold a lock and wait for it, on a member and through a proxy.
my $holder = $cluster->session(2);
my $remote = $cluster->session_on($cluster->start_proxy);
my $waiter = $cluster->session(1);
$cluster->send_to($_, q{SELECT quorum.session_lease('10 min');}) for $holder, $remote, $waiter;
$cluster->send_to($holder, q{SELECT 'has', quorum.lock('session');});
$cluster->send_to($remote, q{SELECT 'has', quorum.campaign('election', 'remote');});
$cluster->hear($_, qr/has\|\d+/) for $holder, $remote;
$cluster->send_to($waiter, q{SELECT 'has', quorum.lock('session');});
my $queues = q{SELECT name, token, waiters FROM quorum.locks WHERE name !~ '^job' ORDER BY 1};
$cluster->wait_until('the waiter', sub { sql($queues) =~ /^session\|\d+\|1$/m });
my $queued = sql($queues);

for my $round (1 .. ($ENV{PGQ_SOAK} ? 60 : 6))
{
	change_much();
	back_up($round % 2 ? 'etcd' : 'copy');
	change_much();
	return_to($dice->one_of($backups[-1], $dice->one_of(@backups)));
}

sql('SELECT quorum.auth_disable()');
is(sql($queues), $queued, 'the sessions have kept their places');
$cluster->send_to($remote, q{SELECT 'resigns', quorum.resign('election');});
ok($cluster->hear($remote, qr/resigns\|t/), 'the leader at the proxy has not lost its session');
$cluster->send_to($holder, q{SELECT 'unlocks', quorum.unlock('session');});
ok($cluster->hear($holder, qr/unlocks\|t/), 'nor has the holder');
ok($cluster->hear($waiter, qr/has\|\d+/), 'the waiter is the next');
$cluster->close_session($waiter);
sql(q{SELECT count(quorum.lease_revoke(id)) FROM quorum.leases WHERE id NOT BETWEEN 1 AND 3 AND id > 0}
);

# ---------------------------------------------------------------------------
# The full return
# ---------------------------------------------------------------------------

my $backup = $dice->one_of(@backups);
sql(import_call($backup, 'replace => true', 'everything => true'));
$model = dclone($backup->{model});
check_keys($_) for $cluster->members;

# The users of applications stay with their logins.
my ($present, $saved) = map { s/^.*login:.*\n?//mgr =~ s/\n\z//r } users(2), $backup->{users};
is($present, $saved, '"everything" brings the other users of the backup');
is( sql(q{SELECT name FROM quorum.locks WHERE name ~ '^job' ORDER BY 1}),
	join("\n", sort keys %{ $model->{locks} }),
	'and its locks');
is($cluster->differences . $cluster->findings, '', 'the members agree, and are sound');

# ---------------------------------------------------------------------------
# Empty stores
# ---------------------------------------------------------------------------

sql(q{SELECT quorum.auth_enable(), quorum.login_set('app', certificate => true)});
back_up('etcd');
$backup = $backups[-1];
my $rows =
  sql("SELECT string_agg(format('(%s, %L::bytea)', n, chunk), ', ') FROM $backup->{table}");

sub use_new_cluster
{
	my ($name) = @_;
	$cluster->stop;
	$cluster = QuorumCluster->new(
		$name,
		members => 1,
		conf => "pg_quorum.request_timeout = '2min'",
		setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate')->start;
	sql("CREATE TABLE $backup->{table} (n, chunk) AS VALUES $rows");
	return;
}

sub refusal { my ($sql) = @_; return join(' ', $cluster->sql_error(1, $sql)) }

use_new_cluster('new');
sql("CREATE ROLE keeper IN ROLE quorum_admin; GRANT SELECT ON $backup->{table} TO keeper");
like(
	refusal('SET ROLE keeper; ' . import_call($backup)),
	qr/^42501 .*role "app"/s,
	'who cannot make the roles of a backup cannot import it');
is(sql('SELECT quorum.revision()'), 1, 'nothing has changed');
sql(import_call($backup, 'replace => true'));
is(users(1), $backup->{users}, 'a new cluster gets the protection of the keys with them');
check_keys(1);

use_new_cluster('prepared');
sql(q{SELECT quorum.login_set('own', certificate => true)});
my $access = access(1);
like(
	refusal(import_call($backup)),
	qr/^55000 .*import_not_empty/s,
	'a cluster with roles of its own does not leave out those of a backup unasked');
is(sql('SELECT quorum.revision()'), 1, 'nothing has changed');
$model = { keys => {}, locks => {} };
return_to($backup);
is(access(1), $access, '"replace" leaves its access');

done_testing();
