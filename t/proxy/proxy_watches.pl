# Watches of sessions whose database is no member: every event once and in order,
# while members fail in turn; named watches exist after a failover of that database.
# A database with another encoding.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;
use Watchers;

use constant SESSIONS => 30;
use constant PREFIXES => 10;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('watched3', conf => 'max_connections = 100')->start;
my $proxy = QuorumNode->new('proxy');
$proxy->init(allows_streaming => 1);
$proxy->append_conf('postgresql.conf', "max_connections = 100\nshared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" .
	join('; ', map { $cluster->conninfo($_) } $cluster->members) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');

my $conninfo = $proxy->connstr('postgres');
sub px { my ($sql) = @_; return $proxy->safe_psql('postgres', $sql) }
my $healthy = 1;    # a member that has no fault at present
sub sql { my ($sql) = @_; return $cluster->sql($healthy, $sql) }

# Does this session know exactly the history of its keys?
sub is_complete
{
	my ($watchers, $session, $prefix, $since) = @_;
	my $want = sql("SELECT coalesce(string_agg(format('%s %s %s', mod_revision, type, key), E'\\n' ORDER BY n), '')
		FROM (SELECT *, row_number() OVER () AS n FROM quorum.history('$prefix', prefix => true, since => $since)) h");
	my $got = join("\n", map { "$_->{mod_revision} $_->{type} $_->{key}" } $watchers->events($session));
	return 1 if $want eq $got;
	my @want = split(/\n/, $want);
	my @got = split(/\n/, $got);
	my $n = 0;
	$n++ while $n < @want && $n < @got && $want[$n] eq $got[$n];
	diag("session $session: " . @want . ' events, heard ' . @got . "; number $n is \""
		  . ($want[$n] // 'none') . '", heard "' . ($got[$n] // 'none') . '"');
	return 0;
}

# ---------------------------------------------------------------------------
# Members fail, and the relay too, while sessions watch
# ---------------------------------------------------------------------------

my $since = sql('SELECT quorum.revision()');
px("SELECT quorum.create_watch('config', 'w/3/', prefix => true)");
px("SELECT quorum.create_watch('pulse', 'w/', prefix => true, payload => 'revision')");
my $watchers = Watchers->new($conninfo, SESSIONS, "SELECT quorum.watch('w/' || mod(%d, " . PREFIXES . ") || '/', prefix => true)");
my $named = Watchers->new($conninfo, 1, 'LISTEN config');
my $pulse = Watchers->new($conninfo, 1, 'LISTEN pulse');
is(px('SELECT count(*) FROM quorum.watches'), SESSIONS + 2, 'the view shows them');

my $script = "$PostgreSQL::Test::Utils::tmp_check/load.sql";
append_to_file($script, <<'SQL');
\set a random(0, 9)
\set b random(0, 9)
SET pg_quorum.commit_mode = immediate;
DO $$ BEGIN PERFORM FROM quorum.txn(NULL, ARRAY[quorum.op_put('w/:a/t1', 'x'), quorum.op_put('w/:a/t2', 'y'), quorum.op_put('w/:b/t3', 'z')], NULL);
EXCEPTION WHEN OTHERS THEN NULL; END $$;
DO $$ BEGIN PERFORM quorum.delete('w/:a/', prefix => true); EXCEPTION WHEN OTHERS THEN NULL; END $$;
SQL
my ($out, $err) = ('', '');
my $load = IPC::Run::start([ 'pgbench', '-n', '-M', 'simple', '-f', $script, '-c', 4, '-T', 900, '-R', 30, '-L', 1000, $conninfo ],
	'>', \$out, '2>', \$err, IPC::Run::timeout(1200));

sub await_events
{
	my $before = $named->payloads;
	return $named->heard_until(sub { $named->payloads >= $before + 15 });
}

for my $i ($ENV{PGQ_SOAK} ? $cluster->members : (1, 2))
{
	await_events();
	$cluster->kill_postmaster($i);
	await_events();
	$cluster->start_member($i);
	$cluster->leader;
}
my $relay = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum relay'";
px("SELECT pg_terminate_backend(pid) FROM ($relay) r");
await_events();
$load->signal('ALRM');    # tells pgbench that its time is over
$load->finish;
sql("SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put(format('w/%s/end', n), 'end') FROM generate_series(0, " . (PREFIXES - 1) . ') n');

my $complete = 0;
my $total = 0;
for my $s (0 .. SESSIONS - 1)
{
	$watchers->heard_until(sub { my @p = $watchers->payloads($s); @p && $p[-1] =~ m{/end"} });
	$complete += is_complete($watchers, $s, 'w/' . ($s % PREFIXES) . '/', $since);
	$total += $watchers->payloads($s);
}
is($complete, SESSIONS, "each session has each event once and in order ($total notifications)");
cmp_ok($total, '>', 1000, 'and that was something');
$named->heard_until(sub { my @p = $named->payloads; @p && $p[-1] =~ m{/end"} });
ok(is_complete($named, 0, 'w/3/', $since), 'so has the named watch');
my $last = sql("SELECT max(mod_revision) FROM quorum.keys WHERE key ^@ 'w/'");
ok($pulse->heard_until(sub { my @p = $pulse->events; @p && $p[-1]{revision} == $last }), 'a watch of revisions has the last one');

# ---------------------------------------------------------------------------
# The end of watches
# ---------------------------------------------------------------------------

$watchers->finish;
ok($proxy->poll_query_until('postgres', 'SELECT count(*) = 2 FROM quorum.watches'), 'watches end with their sessions');
is(join('', map { $cluster->sql($_, 'SELECT count(*) FROM quorum.watches') } $cluster->members), '000', 'none takes a place on a member');

my $one = Watchers->new($conninfo, 1, "SELECT quorum.watch('c/', prefix => true, start_revision => 2, prev_value => true, events => 'PUT')");
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('c/1', 'a'), quorum.put('c/1', 'b'), quorum.delete('c/1')");
ok($one->heard_until(sub { $one->payloads >= 2 }), 'options are those of a member');
is(join(' ', map { "$_->{value}:" . ($_->{prev_value} // '') } $one->events), 'a: b:a', 'values, and previous ones');
$_->finish for $one, $named, $pulse;

# ---------------------------------------------------------------------------
# The member that watches for the proxy gets no events any more, but its server runs on
# ---------------------------------------------------------------------------

sub set_reserve
{
	my ($i, $value) = @_;
	$cluster->sql($i, "ALTER SYSTEM SET pg_quorum.disk_reserve = $value");
	$cluster->sql($i, 'SELECT pg_reload_conf()');
	return;
}

for my $case (
	[ 'suspended', sub { set_reserve($_[0], "'1000TB'") }, sub { set_reserve($_[0], 'DEFAULT') } ],
	[ 'frozen', sub { kill('STOP', $_[1]) }, sub { kill('CONT', $_[1]) } ])
{
	my ($what, $begin, $end) = @$case;
	my $moved = Watchers->new($conninfo, 1, "SELECT quorum.watch('m/', prefix => true)");
	$since = sql('SELECT quorum.revision()');
	sql("SELECT quorum.put('m/0', 'x')");
	is($moved->settles_at(1), 1, "$what: a watch");
	my $silent;
	$cluster->wait_until('the relay', sub {
		($silent) = grep { $cluster->sql($_, "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query ^@ 'SELECT quorum.pull'") } $cluster->members;
		$silent });
	my $worker = $cluster->worker_pid($silent, 'pg_quorum raft');
	($healthy) = grep { $_ != $silent } $cluster->members;
	my $writer = $cluster->session($healthy);
	$cluster->send_to($writer, "SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('m/' || i, 'x'), pg_sleep(0.02) FROM generate_series(1, 100) i;\n\\echo written");
	$begin->($silent, $worker);
	ok($cluster->wait_until('its state', sub { $cluster->sql($silent, 'SELECT role FROM quorum.status') eq 'suspended' }), "$what: its member");
	$cluster->hear($writer, qr/written/);
	sql("SELECT quorum.put('m/end', 'end')");
	ok($moved->heard_until(sub { my @p = $moved->payloads; @p && $p[-1] =~ m{/end"} }), "$what: the watch goes on with another member");
	ok(is_complete($moved, 0, 'm/', $since), "$what: and has each event once");
	$end->($silent, $worker);
	$moved->finish;
	$cluster->agreed;
}

# ---------------------------------------------------------------------------
# A proxy whose database lacks characters that keys and values have
# ---------------------------------------------------------------------------

my $latin = QuorumNode->new('latin');
$latin->init(extra => [ '-E', 'LATIN1', '--no-locale' ]);
$latin->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" . $cluster->conninfo(1) . "'\n");
$latin->start;
$latin->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
{
	local $ENV{PGCLIENTENCODING} = 'UTF8';
	my $euro = "\xe2\x82\xac";
	my $watcher = Watchers->new($latin->connstr('postgres'), 1, "SELECT quorum.watch('l/', prefix => true, prev_value => true)");
	sql("SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('l/\xc3\xa9', '\xc3\xa9'), quorum.put('l/1', E'$euro \"\\n'), quorum.put('l/1', 'b'), quorum.put('l/$euro', 'c'),
		quorum.put('l/2', repeat('$euro', 2500)), quorum.put('l/end', 'end')");
	$watcher->heard_until(sub { my @p = $watcher->payloads; @p && $p[-1] =~ m{/end"} });
	my @events = $watcher->events;
	is(scalar(@events), 6, 'all events come');
	is("$events[0]{key} $events[0]{value}", "l/\xe9 \xe9", 'as text where that is possible');
	is(decode_base64($events[1]{value_base64}), "$euro \"\n", 'otherwise in base64');
	is(decode_base64($events[2]{prev_value_base64}), "$euro \"\n", 'the previous value too');
	is($events[2]{value}, 'b', 'but not what is next to it');
	is(decode_base64($events[3]{key_base64}), "l/$euro", 'keys too');
	ok($events[4]{truncated} && !exists $events[4]{value_base64} && $events[4]{mod_revision}, 'what is too long then is left out');
	$watcher->finish;
	is($latin->psql('postgres', "SELECT quorum.get('l/2');", on_error_stop => 0, stderr => \my $message), 0, 'a read of such a value');
	like($message, qr/has no equivalent in encoding "LATIN1"/, 'fails');
	is($latin->safe_psql('postgres', "DO \$\$ BEGIN PERFORM quorum.get('l/2'); EXCEPTION WHEN OTHERS THEN NULL; END \$\$; SELECT quorum.get('l/1')"), 'b',
		'and the session goes on');
}
{
	my $watcher = Watchers->new($latin->connstr('postgres'), 1, 'SELECT quorum.watch(chr(233), prefix => true)');
	$latin->safe_psql('postgres', "SELECT quorum.put(chr(233) || '/1', 'v')");
	$watcher->heard_until(sub { scalar($watcher->payloads) });
	is(scalar($watcher->payloads), 1, 'a watch of a key that is not ASCII gets its events');
	$watcher->finish;
}
$latin->stop;

# ---------------------------------------------------------------------------
# A failover of the proxy's database
# ---------------------------------------------------------------------------

$proxy->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($proxy, 'base', has_streaming => 1);
$standby->start;
my ($rc, $stdout, $stderr) = $standby->psql('postgres', "SELECT quorum.watch('a')");
like($stderr, qr/recovery/, 'a hot standby cannot notify');
$proxy->stop('immediate');
$standby->promote;
$named = Watchers->new($standby->connstr('postgres'), 1, 'LISTEN config');
my $revision = sql("SELECT quorum.put('w/3/after', 'failover')");
ok($named->heard_until(sub { my @p = $named->events; @p && $p[-1]{mod_revision} == $revision }),
	'the named watch goes on after a failover');
$named->finish;

sql('SELECT quorum.compact(quorum.revision())');
my $late = Watchers->new($standby->connstr('postgres'), 1, "SELECT quorum.watch('c/', prefix => true, start_revision => 2)");
ok($late->heard_until(sub { $late->payloads >= 1 }), 'a watch that starts too early');
is(($late->events)[0]{type}, 'COMPACTED', 'is told so');
ok($standby->poll_query_until('postgres', 'SELECT count(*) = 2 FROM quorum.watches'), 'and ends');
$late->finish;

# ---------------------------------------------------------------------------
# Who may listen to a named watch, also while authentication is enabled
# ---------------------------------------------------------------------------

$named = Watchers->new($standby->connstr('postgres'), 1, 'LISTEN config');
sql("SELECT quorum.user_add('root', 'Secret1!'), quorum.user_grant_role('root', 'root')");
sql('SELECT quorum.auth_enable()');
$standby->safe_psql('postgres', "SELECT quorum.create_watch('late', 'w/', prefix => true); CREATE ROLE stranger");
$late = Watchers->new($standby->connstr('postgres'), 1, 'LISTEN late');
$pulse = Watchers->new($standby->connstr('postgres'), 1, 'SET ROLE stranger; LISTEN pulse');
$revision = sql("SELECT quorum.put('w/3/secret', 'v')");
for my $case ([ $named, 'an older watch' ], [ $late, 'a new one' ])
{
	my ($listener, $name) = @$case;
	$listener->settles_at(1);
	is(join(' ', map { $_->{key} // $_->{type} } $listener->events), 'w/3/secret', "a role that may read hears the events of $name");
}
$pulse->settles_at(1);
is_deeply([ $pulse->events ], [ { revision => $revision } ], 'another role hears revisions');
($rc, $stdout, $stderr) = $standby->psql('postgres', 'SET ROLE stranger; LISTEN config');
like($stderr, qr/permission denied to listen/, 'but no events');
$_->finish for $late, $pulse;
$named->finish;
$standby->stop;
$cluster->stop;
done_testing();
