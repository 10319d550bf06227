# Named watches belong to the cluster: they work on each member, obey transactions and the rights
# of their listeners, and come back from a backup.  On a proxy they are rows of a database.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/named_watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly
local $ENV{PGQ_FAULTS} = 1;

my $conf = "pg_quorum.request_timeout = '120s'\n";
my $cluster = QuorumCluster->new('named', members => 4, founders => 3, conf => $conf)->start;
my $written = 0;

sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sub state_of { my ($sql) = @_; return ($cluster->sql_error(1, $sql))[0] }
sub listener { my ($conninfo, $sql) = @_; return Watchers->new($conninfo, 1, $sql) }
sub on_member { my ($n, $channel) = @_; return listener($cluster->conninfo($n), "LISTEN $channel") }
sub as_role { my ($role) = @_; return $cluster->conninfo(1) =~ s/user=\S+/user=$role/r }

sub defined_on
{
	my ($n) = @_;
	return $cluster->current_sql($n,
		"SELECT string_agg(channel || '=' || key, ' ' ORDER BY channel) FROM quorum.watches WHERE named"
	);
}

# Give a key a new value, which is returned
sub put
{
	my ($key) = @_;
	my $value = 'value ' . ++$written;
	sql("SELECT quorum.put('$key', '$value')");
	return $value;
}

# The listener hears these values or types, and no more.  Ends it.
sub hears
{
	my ($listener, $expected, $name) = @_;
	$listener->settles_at(scalar @$expected);
	is_deeply([ map { $_->{value} // $_->{type} } $listener->events ], $expected, $name);
	$listener->finish;
	return;
}

# Run statements in an open session, and return what it has said
sub step
{
	my ($session, $statements) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$statements;\n\\echo the end");
	$cluster->hear($session, qr/the end/);
	return $session->{out};
}

subtest 'each member' => sub {
	$cluster->node(3)->stop;
	$cluster->agreed;
	my $early = on_member(2, 'app');
	put('app/before');
	sql("SELECT quorum.create_watch('app', 'app/', prefix => true)");
	hears($early, [ put('app/a') ], 'a session of another member that listened before the creation');

	$cluster->start_member(3);
	$cluster->add_members(1, 4);
	is(defined_on($_), 'app=app/', "n$_ has the watch") for 1 .. 4;
	my @listeners = map { on_member($_, 'app') } 1 .. 4;
	my $value = put('app/a');
	hears($listeners[ $_ - 1 ], [$value], "n$_ hears the events since its LISTEN") for 1 .. 4;
	is(sql('SELECT count(*) FROM quorum.named_watch'), 0, 'there is no row');

	$cluster->sql(2, "SELECT quorum.create_watch('failover', 'f')");
	$cluster->stop_immediately(2);
	$cluster->agreed;
	my $next = on_member(3, 'failover');
	hears($next, [ put('f') ], 'the watch outlives the member that has created it');

	my $listener = on_member(3, 'failover');
	$cluster->sql(4, "SELECT quorum.drop_watch('failover')");
	$cluster->start_member(2);
	is(defined_on($_), 'app=app/', "n$_ has lost a watch that n4 has dropped") for 1 .. 4;
	sql("SELECT quorum.create_watch('failover', 'g')");
	put('f');
	$listener->settles_at(1);
	hears($listener, [ 'CANCELED', put('g') ], 'a listener is told, and follows a new definition');
	$listener = on_member(3, 'failover');
	sql("SELECT quorum.put('g', 'last'); SELECT quorum.drop_watch('failover'); SELECT quorum.put('g', 'late')");
	hears($listener, [qw(last CANCELED)], 'and hears the events up to a drop on another member');

	$listener = on_member(3, 'brief');
	sql("SELECT quorum.create_watch('brief', 'b'); SELECT quorum.put('b', 'between'); SELECT pg_sleep(0.5);
		SELECT quorum.drop_watch('brief')");
	hears($listener, [qw(between CANCELED)], 'also of a watch that lasts less than a second');
	is(($listener->events)[-1]{reason}, 'watch was dropped', 'the notification names the cause');
};

subtest 'a channel that is taken' => sub {
	my $listener = on_member(1, 'app');
	my $value = put('app/a');
	is( $cluster->sql(2, "SELECT quorum.create_watch('app', 'app/', prefix => true)"),
		sql('SELECT quorum.revision()'),
		'the same definition succeeds, with the present revision');
	hears($listener, [ $value, put('app/a') ], 'and repeats no event');
	is(state_of("SELECT quorum.create_watch('app', 'app/'$_)"), '42710', "another one fails: $_")
	  for '', map { ", prefix => true, $_" } "events => 'PUT'", "payload => 'revision'",
	  'prev_value => true';

	my $session = $cluster->session(2);
	step($session, "BEGIN; SELECT quorum.create_watch('race', 'a'), quorum.put('raced', '1')");
	sql("SELECT quorum.create_watch('race', 'b')");
	$cluster->current_sql(2, 'SELECT 1');
	like(step($session, 'COMMIT'), qr/watch "race" already exists/, 'the later commit fails');
	is(sql("SELECT quorum.get('raced')"), '', 'and writes no key');

	step($session, "BEGIN; SELECT quorum.drop_watch('race')");
	sql("SELECT quorum.drop_watch('race'); SELECT quorum.create_watch('race', 'c')");
	step($session, 'COMMIT');
	is(defined_on(1), 'app=app/ race=c', 'a drop spares a definition that it has not seen');
	sql("SELECT quorum.drop_watch('race')");
	$cluster->close_session($session);
};

subtest 'a channel that is taken after the keys were written' => sub {
	my $session = $cluster->session(1);
	my ($pid) = step($session, 'SELECT pg_backend_pid()') =~ /(\d+)/;
	append_to_file($cluster->node(1)->data_dir . '/fault.keys_committed', 'stop');
	$cluster->send_to($session,
		"\\set VERBOSITY sqlstate\nSELECT quorum.create_watch('race', 'a'), quorum.put('raced', '1');");
	$cluster->wait_until('its stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	$cluster->sql(2, "SELECT quorum.create_watch('race', 'b')");
	kill('CONT', $pid);
	ok($cluster->hear($session, qr/ERROR:  08007/), 'the error does not invite a repetition');
	sql("SELECT quorum.drop_watch('race')");
	$cluster->close_session($session);
};

subtest 'transactions' => sub {
	my $session = $cluster->session(1);
	my $listener = on_member(2, 'late');
	step($session, "BEGIN; SELECT quorum.create_watch('late', 'late'), quorum.drop_watch('app')");
	is(defined_on(1), 'app=app/', 'others see no change before the commit');
	step($session, 'ROLLBACK');
	is(defined_on(1), 'app=app/', 'nor after a rollback');
	put('late');

	step($session, "BEGIN; SELECT quorum.create_watch('late', 'late');
		SAVEPOINT s; SELECT quorum.drop_watch('late'), quorum.create_watch('undone', 'x'); ROLLBACK TO s");
	my $value = put('late');
	step($session, "SELECT quorum.put('late', 'own'); COMMIT");
	is(defined_on(2), 'app=app/ late=late', 'a savepoint undoes its part');
	hears($listener, [ $value, 'own' ], 'events begin at the call');

	$listener = listener($cluster->conninfo(1),
		"BEGIN; SELECT quorum.create_watch('own', 'own'); LISTEN own; SELECT quorum.put('own', 'first'); COMMIT"
	);
	hears($listener, [ 'first', put('own') ], 'one transaction creates, listens and writes');
	sql("SELECT quorum.drop_watch('own')");
	is(state_of('BEGIN; LISTEN app; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'),
		'', 'LISTEN takes no snapshot');

	step($session, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT quorum.get('read')");
	put('read');
	like(step($session, "SELECT quorum.put('read', 'x'), quorum.drop_watch('late'); COMMIT"),
		qr/could not (serialize|commit)/, 'a commit is refused for its keys');
	is(defined_on(1), 'app=app/ late=late', 'and drops nothing');
	sql("SELECT quorum.drop_watch('late')");
	$cluster->close_session($session);
};

subtest 'the limit' => sub {
	my $full = QuorumCluster->new('full', members => 1, conf => $conf)->start;
	$full->sql(1, "SELECT count(quorum.create_watch('w' || n, 'k')) FROM generate_series(1, 10000) n");
	like(
		($full->sql_error(1, "SELECT quorum.create_watch('more', 'k')"))[1],
		qr/53400.*at most 10000/s,
		'the cluster takes no more');
	$full->sql(1, "SELECT quorum.drop_watch('w2'), quorum.create_watch('other', 'k')");
	is($full->sql(1, "SELECT count(*), min(channel) FROM quorum.watches"),
		'10000|other', 'but one in the place of another');
	$full->stop;
};

subtest 'backups' => sub {
	my $file = PostgreSQL::Test::Utils::tempdir() . '/backup';
	my $import = "CREATE TEMP TABLE c (n serial, chunk bytea); COPY c (chunk) FROM '$file';
		SELECT quorum.import('SELECT chunk FROM c ORDER BY n'";
	sql("SELECT quorum.create_watch('lost', 'lost'), quorum.create_watch('changed', 'old')");
	put('lost');
	sql("COPY (SELECT quorum.export(format => 'etcd')) TO '$file'");

	my $restored = QuorumCluster->new('restored', members => 1, conf => $conf);
	$restored->make_member(1, "pg_quorum.initial_cluster_state = restore\n");
	$restored->sql(1, "$import)");
	my $listener = listener($restored->conninfo(1), 'LISTEN lost');
	$restored->sql(1, "SELECT quorum.put('lost', 'restored')");
	hears($listener, ['restored'], 'a restored cluster has the watch, and repeats no event');
	$restored->stop;

	sql("SELECT quorum.drop_watch('lost'), quorum.drop_watch('changed');
		SELECT quorum.create_watch('changed', 'new'), quorum.create_watch('later', 'later')");
	$listener = listener($cluster->conninfo(2), 'SELECT quorum.read_barrier(); LISTEN lost');
	like(
		($cluster->sql_error(1, "$import, 'bump', true)"))[1],
		qr/"changed" keeps its present definition/,
		'an import names a watch that differs');
	is(defined_on(2), 'app=app/ changed=new later=later lost=lost', 'and adds the missing one');
	hears($listener, [ put('lost') ], 'which begins after the import');
	sql("SELECT quorum.drop_watch(c) FROM unnest('{lost,changed,later}'::name[]) c");
};

subtest 'a proxy' => sub {
	my $proxy = $cluster->start_proxy($conf);
	$proxy->safe_psql('postgres', "CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = ''");
	$proxy->safe_psql('other', 'CREATE EXTENSION pg_quorum');
	for my $database (qw(postgres other))
	{
		my $create = "SELECT quorum.create_watch('local', '$database')";
		my $early = listener($proxy->connstr($database), 'LISTEN local');
		$proxy->safe_psql($database, "BEGIN; SELECT quorum.create_watch('local', 'x'); ROLLBACK");
		$proxy->safe_psql($database, $create) for 1, 2;
		my %value = map { $_ => put($_) } qw(postgres other);
		hears($early, [ $value{$database} ], "\"$database\" has a watch of its own");
	}
	is(defined_on(1), 'app=app/', 'the cluster does not have it');
	$proxy->restart;
	my $listener = listener($proxy->connstr('other'), 'LISTEN local');
	hears($listener, [ put('other') ], 'it outlives a restart');
	$listener = listener($proxy->connstr('other'), 'LISTEN local');
	$proxy->safe_psql('other', "SELECT quorum.drop_watch('local')");
	hears($listener, ['CANCELED'], 'its listener is told of a drop');
	$proxy->stop;

	sql('CREATE DATABASE other');
	my (undef, undef, $error) = $cluster->node(1)->psql('other',
		"CREATE EXTENSION pg_quorum; SET quorum.prefix = 'o/'; SELECT quorum.create_watch('w', 'k')");
	like($error, qr/named watches are possible only in/, "a member's other database has none");
};

subtest 'rows of a member' => sub {
	my $insert = 'INSERT INTO quorum.named_watch
		(channel, key, range_end, puts, deletes, payload, prev_value, start_revision, created_by)';
	my $rest = "'', true, true, 'event', false, 0, 'postgres'";
	sql('CREATE ROLE writes_all LOGIN IN ROLE pg_write_all_data');
	is(state_of("SET ROLE writes_all; $insert VALUES ('w', 'a', $rest)"),
		'42501', 'a role that writes all tables adds none');

	sql("$insert VALUES ('', 'a', $rest), ('long', repeat('k', 100000)::bytea, $rest)");
	is(defined_on(1), 'app=app/', 'those of a superuser are ignored unless they are valid');
	is(sql("SELECT quorum.drop_watch(''), quorum.drop_watch('long')"), 't|t', 'and can be dropped');
};

subtest 'the rights of listeners' => sub {
	my $listen = sub {
		my ($role, $statement) = @_;
		my $error = '';
		$cluster->node(1)->psql('postgres', $statement, connstr => as_role($role), stderr => \$error,
			extra_params => [ '-v', 'VERBOSITY=sqlstate' ]);
		return $error =~ /ERROR:\s+(\w+)/ ? $1 : 'listens';
	};
	sql("CREATE ROLE nobody LOGIN; CREATE ROLE reader LOGIN IN ROLE quorum_reader;
		CREATE ROLE tenant LOGIN IN ROLE quorum_reader; ALTER ROLE tenant SET quorum.prefix = 'tenant/';
		SELECT quorum.create_watch('revisions', 'app/', prefix => true, payload => 'revision');
		SET quorum.prefix = 'tenant/'; SELECT quorum.create_watch('inside', 'k'); RESET quorum.prefix");
	is($listen->('nobody', 'LISTEN app'), '42501', 'a role that may read no key does not listen');
	is($listen->('nobody', 'LISTEN own'), 'listens', 'but it does to other channels');
	is($listen->('tenant', 'LISTEN app'), '42501', 'nor does a role outside of its prefix');
	is(state_of("SET quorum.prefix = 'tenant/'; SELECT quorum.drop_watch('app')"),
		'42704', 'which also limits drop_watch()');

	my $tenant = listener(as_role('tenant'), 'LISTEN inside');
	hears($tenant, [ put('tenant/k') ], 'within the prefix it hears');
	is(($tenant->events)[0]{key}, 'k', 'keys without the prefix');

	my $early = listener(as_role('nobody'), 'LISTEN secrets');
	my $revisions = listener(as_role('nobody'), 'LISTEN revisions');
	sql("SELECT quorum.create_watch('secrets', 'app/', prefix => true)");
	put('app/a');
	hears($early, ['CANCELED'], 'a LISTEN before the creation gains nothing');
	$revisions->settles_at(1);
	is_deeply([ $revisions->events ], [ { revision => sql('SELECT quorum.revision()') } ],
		'anybody hears revisions');
	$revisions->finish;

	sql("SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.role_add('r'),
		quorum.role_grant_permission('r', 'read', 'app/', prefix => true), quorum.user_add('reader'),
		quorum.user_grant_role('reader', 'r'), quorum.auth_enable();
		SELECT quorum.create_watch('closed', 'closed')");
	is($listen->('reader', 'LISTEN closed'), '42501', "the store's permissions count");
	my $reader = listener(as_role('reader'), 'LISTEN app');
	my $value = put('app/a');
	$reader->settles_at(1);
	sql("SELECT quorum.user_revoke_role('reader', 'r')");
	put('app/a');
	hears($reader, [ $value, 'CANCELED' ], 'a listener hears events until it loses the permission');
};

$cluster->stop;
done_testing();
