# What a release has stored opens whole, and each kind of its backups restores whole.
#
# Without PGQ_SOAK, one snapshot file of each format is damaged, and etcd gets only the first new one.
#
# Tier: all
# Needs: etcd, releases
# Short tier: ci
# Short needs: etcd, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/stored_data.pl

use strict;
use warnings;
use Digest::SHA 'sha256';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcdctl';
use HTTP::Tiny;
use IPC::Run;
use MIME::Base64 'encode_base64';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Releases;
use Test::More;

Psql::keep_all_sessions();

my $top = "$FindBin::RealBin/../..";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my $long = 'p' x 80;
my $conf = "pg_quorum.request_timeout = '60s'";

# ---------------------------------------------------------------------------
# The contents
# ---------------------------------------------------------------------------

my $FIRST = <<'SQL';
SELECT count(quorum.put('many/' || n % 150, repeat('v', n))) FROM generate_series(1, 200) n;
SELECT quorum.delete('many/1', prefix => true);
SELECT quorum.compact(120, physical => true);
SELECT quorum.put('\x00ff00'::bytea, '\x00fffe'::bytea), quorum.put('empty', ''), quorum.put('json', '{"a": [1]}'::jsonb);
SELECT quorum.put('large'::bytea, string_agg(sha256(n::text::bytea), '')) FROM generate_series(1, 20000) n;
SELECT quorum.lease_grant('1h', 7), quorum.lease_grant('2h', 8), quorum.lease_grant('3h', 9);
SELECT quorum.put('leased/7', 'x', lease => 7), quorum.put('leased/9', 'x', lease => 9);
SELECT quorum.user_add('root', 'of-root'), quorum.user_grant_role('root', 'root');
SELECT quorum.create_watch('changes', 'many/', prefix => true);
SQL

my $LATER = <<"SQL";
SELECT quorum.put('many/2', 'again'), quorum.increment('counter', 5), quorum.put_sequential('queue/', 'job', lease => 8);
SELECT quorum.txn(ARRAY[quorum.if_value('counter', '=', '5')], ARRAY[quorum.op_put('a', '1'), quorum.op_delete('many/3')]);
SELECT quorum.lease_revoke(9);
SELECT quorum.role_add('readers'), quorum.role_grant_permission('readers', 'read', 'many/', prefix => true);
SELECT quorum.user_add('alice', 'of-alice'), quorum.user_add('long', '$long'), quorum.user_grant_role('alice', 'readers');
CREATE ROLE app;
SELECT quorum.user_map('app', 'alice');
SQL

# Not every release can do these.
my @OPTIONAL = (
	q{SELECT quorum.acquire('job', 'worker', ttl => '1h')},
	q{SELECT quorum.once('mail', '1h')},
	q{SELECT quorum.put('negative', 'x', lease => -5), quorum.put_sequential('negative/', 'x', lease => -5)},
	q{SELECT quorum.delete('many/4', 'many/4' || repeat('9', 5000))});

my %PARTS = (
	keys =>
	  q{SELECT key, md5(value), create_revision, mod_revision, version, lease FROM quorum.range(''::bytea, prefix => true)},
	revision => q{SELECT quorum.revision()},
	leases => q{SELECT id, granted, keys FROM quorum.leases},
	locks => q{SELECT name, holder, token, waiters FROM quorum.locks},
	users => q{SELECT name, roles, has_password FROM quorum.users},
	roles => q{SELECT name, permission, key, range_end, users FROM quorum.roles},
	auth => q{SELECT enabled FROM quorum.auth_status()},
	passwords =>
	  qq{SELECT quorum.user_check_password('root', 'of-root'), quorum.user_check_password('alice', 'of-alice'),
		quorum.user_check_password('long', '$long'), quorum.user_check_password('alice', 'other')},
	user_map => q{SELECT name, mapped_roles FROM quorum.users},
	history =>
	  q{SELECT quorum.compacted_revision(), md5(string_agg((to_jsonb(h) - 'lease')::text, ''))
		FROM quorum.history(''::bytea, prefix => true, since => 121) h},
	alarms => q{SELECT member_id, alarm FROM quorum.alarms},
	members => q{SELECT id, name, is_learner FROM quorum.members});
my @IN_EVERY_BACKUP = qw(keys revision leases locks users roles auth passwords);

sub contents
{
	my ($node, @parts) = @_;
	@parts = sort keys %PARTS unless @parts;
	my $barrier = "SET pg_quorum.request_timeout = '60s'; SELECT FROM quorum.read_barrier()";
	my $rows = $node->safe_psql('postgres',
		join(";\n", $barrier, map { "SELECT '$_', r FROM ($PARTS{$_}) r ORDER BY r::text" } @parts)
	);
	return { map { $_ => join("\n", $rows =~ /^$_\|(.*)/mg) } @parts };
}

sub has_contents
{
	my ($what, $node, $expected, @parts) = @_;
	my $found = contents($node, @parts);
	is($found->{$_}, $expected->{$_}, "$what: $_") for sort keys %$found;
	return;
}

sub post
{
	my ($cluster, $route, $body) = @_;
	return HTTP::Tiny->new->post('http://' . $cluster->endpoint(1) . $route, { content => $body });
}

# ---------------------------------------------------------------------------
# Backups
# ---------------------------------------------------------------------------

sub output_of
{
	my (@command) = @_;
	IPC::Run::run(\@command, '<', \undef, '>&', \my $output);
	return $output;
}

sub save_snapshot
{
	my ($cluster, $file) = @_;
	my $saved = etcdctl($cluster->endpoint(1), '--user=root:of-root', 'snapshot', 'save', $file);
	$saved->{code} == 0 or die $saved->{err};
	return $file;
}

sub import_file
{
	my ($file) = @_;
	return
	  "SELECT quorum.import(\$\$SELECT pg_read_binary_file('$file', n * 1000, 1000) FROM generate_series(0, 2000) n\$\$)";
}

my $target = QuorumCluster->new('target', members => 1, conf => $conf)->start;

# Restore into a new cluster, and compare.
sub restores
{
	my ($name, $restore, $expected, @parts) = @_;
	$restore->();
	has_contents($name, $target->node(1), $expected, @IN_EVERY_BACKUP, @parts);
	$target->sql(1, 'DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum');
	$target->wait_until('a new cluster',
		sub { ($target->try_sql(1, 'SELECT quorum.revision()') // 0) == 1 })
	  or die 'no new cluster';
	return;
}

# Nothing is imported from a snapshot file that is cut or changed.
sub refuses_damage
{
	my ($file) = @_;
	open(my $in, '<:raw', $file) or die "$file: $!";
	read($in, my $whole, -s $file);
	close($in);
	my $body = substr($whole, 0, -32);
	my %damage = (changed => $whole ^ ("\0" x 5000 . "\1"), cut => substr($whole, 0, 8192));
	if ($whole =~ /^PGQSNAP/)
	{
		my %with_digest =
		  (short => substr($body, 0, 8192), no_chunks => pack('a512', "PGQSNAP\001"));
		$damage{$_} = $with_digest{$_} . sha256($with_digest{$_}) for keys %with_digest;
		$damage{no_digest} = $body;
	}
	for my $kind (sort keys %damage)
	{
		append_to_file("$file.$kind", $damage{$kind});
		like(
			($target->sql_error(1, import_file("$file.$kind")))[1],
			qr/22P03: .* is damaged/,
			"import refuses the file: $kind");
		like(
			output_of("$top/scripts/restore", '--check', "$file.$kind"),
			qr/is damaged|not a complete snapshot/,
			"so does the check: $kind") if $kind =~ /changed|cut|no_digest/;
	}
	is($target->sql(1, 'SELECT quorum.revision()'), 1, 'nothing was imported');
	return;
}

# For a release without the command.  t/upgrades/command_upgrade.pl has the others.
sub command_restores
{
	my ($name, $file, $expected) = @_;
	local $ENV{PG_QUORUM_HOME} = "$folder/$name";
	my ($program, $port) = ("$top/cli/pg_quorum", PostgreSQL::Test::Cluster::get_free_port());
	output_of($program, 'create', '--name', 'n1', '--address', '127.0.0.1', '--port', $port,
		'--bin', (run_command([ 'pg_config', '--bindir' ]))[0]);
	like(
		output_of($program, 'restore', $file),
		qr/the store is at revision/,
		"$name: the command takes the snapshot");
	is(output_of($program, 'psql', '-XAtc', "SELECT r FROM ($PARTS{keys}) r ORDER BY r::text"),
		"$expected->{keys}\n", "$name: and restores the keys");
	output_of($program, 'destroy', '--name', 'n1', '--yes');
	return;
}

sub etcd_restores
{
	my ($name, $file) = @_;

	# With its alarm, this etcd never calls itself healthy.
	my $etcd = Etcd->new(snapshot => $file);
	$etcd->start_member(1);
	ok( $target->wait_until(
			'an answer',
			sub {
				etcdctl($etcd->endpoints, "--user=long:$long", 'get', 'a')->{err} =~
				  /invalid user ID or password/;
			}),
		"$name: etcd takes the file, but not that user");
	$etcd->stop;
	return;
}

my %tried;
for my $release (releases())
{
	my $name = $release->{name};

	# The settings of a member name only itself and n1, so the others are known from the store alone.
	my $cluster = QuorumCluster->new(
		$name,
		postgres => $release->{postgres},
		founders => 1,
		gateway => 1,
		conf => $conf,
		login => '',
		options => 'user=quorum_peer');
	$cluster->make_member(1);
	$cluster->agreed or die 'no leader';
	$cluster->sql(1, $FIRST);
	$cluster->add_members(1, 2, 3);
	$cluster->change_members(1,
			"quorum.member_add('gone', 'host=127.0.0.1 port="
		  . PostgreSQL::Test::Cluster::get_free_port()
		  . "', learner => true)");
	$cluster->change_members(1, "quorum.member_remove('gone')");
	$cluster->try_sql(1,
			"SELECT quorum.member_update('n2', '"
		  . $cluster->peer_conninfo(1, 2)
		  . " user=quorum_peer password=hush')");
	$cluster->await_gateways;

	# n3 gets the rest from the log, after the upgrade.
	$cluster->current_sql(3, 'SELECT 1');
	$cluster->node(3)->stop;
	$cluster->sql(1, $LATER);
	post($cluster, '/v3/lease/grant', '{"ID": -5, "TTL": 3600}');
	note(defined $cluster->try_sql(1, $_) ? "$name does" : "$name cannot", ": $_") for @OPTIONAL;
	post($cluster, '/v3/lock/lock', '{"lease": 8, "name": "' . encode_base64('held', '') . '"}');

	# An import whose query ends too early in its second run leaves its first chunks.
	$cluster->try_sql(
		1,
		q{CREATE TEMP TABLE c AS SELECT row_number() OVER () AS n, chunk FROM (SELECT quorum.export() AS chunk) e;
		CREATE TEMP SEQUENCE run;
		SELECT quorum.import($$SELECT chunk FROM c ORDER BY n LIMIT CASE nextval('run') WHEN 2 THEN 3 END$$, 'bump', true)}
	);
	my $id = unpack('Q>', pack('H*', $cluster->sql(1, 'SELECT member_id FROM quorum.status')));
	post($cluster, '/v3/maintenance/alarm',
		qq({"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": "$id"}));
	$cluster->sql(1, 'SELECT quorum.auth_enable()');

	my $expected = contents($cluster->node(1));
	is(join(' ', grep { $expected->{$_} eq '' } sort keys %PARTS),
		'', "$name has stored something of each kind");
	like($expected->{locks}, qr/held/, "$name has a lock");
	is($expected->{passwords}, '(t,t,t,f)', "$name knows the passwords");
	my $watches = 'SELECT channel, key, range_end, events, payload FROM quorum.watches WHERE named';
	my $watch = $cluster->sql(1, $watches);

	$cluster->sql(1, "COPY (SELECT quorum.export()) TO '$folder/$name.copy' WITH (FORMAT binary)");
	my $snapshot = save_snapshot($cluster, "$folder/$name.snapshot");
	$cluster->node(1)->backup('base');

	# n1 crashes, with changes of pages that are only in its WAL.
	$cluster->sql(1, "SELECT quorum.delete('many/5', prefix => true)");
	my $last = contents($cluster->node(2));
	$cluster->node(1)->stop('immediate');
	$cluster->node(2)->stop;

	use_release($cluster->node($_), undef) for $cluster->members;
	$cluster->start_member($_) for $cluster->members;
	ok($cluster->agreed, "$name: the upgraded members have a leader");
	has_contents("$name after a crash", $cluster->node(1), $last);
	has_contents("$name after a clean stop", $cluster->node(2), $last);
	has_contents("$name from its log entries", $cluster->node(3), $last);
	is($cluster->sql(3, 'SELECT snapshots_received FROM quorum.pg_stat_quorum'),
		0, "$name: n3 has applied them itself");

	$cluster->sql($_, 'ALTER EXTENSION pg_quorum UPDATE') for $cluster->members;
	has_contents("$name after the update", $cluster->node(1), $last);
	ok( $cluster->wait_until(
			'the named watch',
			sub { $cluster->sql(1, $watches) =~ /^changes/ && $cluster->sql(1, $watches) eq $watch }
		),
		"$name: the named watch");
	unlike($cluster->sql(1, 'SELECT * FROM quorum.members; SELECT * FROM quorum.raft_log'),
		qr/hush/, "$name: no view shows the password of an address");
	is($cluster->differences, '', "$name: all members are equal");
	is($cluster->findings, '', "$name: all pages are sound");

	$cluster->await_gateways;
	my $again = save_snapshot($cluster, "$folder/$name.again");
	my $unhashed =
	  qr/WARNING:  .*cannot log in if this snapshot file is restored into etcd\n.*no bcrypt hash for .*"long"/;
	like(slurp_file($cluster->node(1)->logfile),
		$unhashed, "$name: a snapshot names the users that etcd would not let in");
	like(
		($cluster->sql_error(1, "SELECT count(*) FROM quorum.export(format => 'etcd')"))[1] =~
		  s/01000: //r,
		$unhashed,
		"$name: in SQL too");

	$cluster->sql(2, 'SELECT quorum.alarm_disarm()');
	is($cluster->sql(2, 'SELECT quorum.discard_import()'),
		't', "$name: the unfinished import can be discarded");
	is($cluster->sql(3, "SELECT quorum.put('new', 'x', lease => 7) > 0"),
		't', "$name: the cluster takes writes");

	# New values are stored in another form, beside the old ones and then in their place.
	my $values =
	  q{SELECT md5(string_agg(value, ',' ORDER BY key)) FROM quorum.range('many/', prefix => true, revision => %d)};
	my $at = $cluster->sql(1, 'SELECT quorum.revision()');
	my $before = $cluster->sql(1, sprintf($values, $at));
	$cluster->sql(1,
		q{SELECT count(quorum.put(key, value)) FROM quorum.range('many/', prefix => true)});
	is($cluster->sql(2, sprintf($values, $at)),
		$before, "$name: old values are read beside new ones");
	$cluster->sql(1, 'SELECT quorum.compact(quorum.revision(), physical => true)');
	is($cluster->sql(1, sprintf($values, 0)), $before, "$name: new values have replaced them");
	is($cluster->differences . $cluster->findings,
		'', "$name: all members are still equal and sound");
	$cluster->stop('immediate');

	restores(
		"${name}_export",
		sub {
			$target->sql(
				1, "CREATE TEMP TABLE copy (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
				COPY copy (chunk) FROM '$folder/$name.copy' WITH (FORMAT binary);
				SELECT quorum.import('SELECT chunk FROM copy ORDER BY n')");
		},
		$expected,
		'user_map');

	# etcd's format has the history.  The releases that wrote it left out passwords without a hash.
	my $is_etcd = slurp_file($snapshot) !~ /^PGQSNAP/;
	my %saved = %$expected;
	@saved{qw(users passwords)} = ($saved{users} =~ s/^\(long,\{\},\Kt/f/mr, '(t,t,f,f)')
	  if $is_etcd && slurp_file($snapshot) !~ /SCRAM-SHA-256/;
	restores(
		"${name}_snapshot",
		sub {
			refuses_damage($snapshot)
			  if $ENV{PGQ_SOAK} || !$tried{ $is_etcd ? "etcd's format" : 'own format' }++;
			my $said = ($target->sql_error(1, import_file($snapshot)))[1];
			like(
				$said,
				$saved{users} eq $expected->{users} ? qr/\A\z/ : qr/1 users? .*imported without/,
				"$name: import tells of lost passwords");
		},
		\%saved,
		$is_etcd ? 'history' : 'user_map');
	like(output_of("$top/scripts/restore", '--check', $snapshot),
		qr/is whole/, "$name: the check finds the snapshot whole");
	like(
		(run_command([ "$top/cli/pg_quorum", qw(restore --check --name none), $_ ]))[1],
		qr/^The backup: .*revision \d+, [1-9]\d* keys, 3 users/,
		"$name: the command describes a backup") for $snapshot, "$folder/$name.copy";
	command_restores($name, $snapshot, $expected) unless -e "$release->{source}/cli";

	restores("${name}_upgraded_snapshot",
		sub { note(output_of("$top/scripts/restore", $again, $target->conninfo(1))) },
		$last, 'history');
	etcd_restores($name, $again) if $ENV{PGQ_SOAK} || !$tried{etcd}++;

	my $restored = QuorumNode->new("${name}_base");
	$restored->init_from_backup($cluster->node(1), 'base');
	$restored->start;
	ok($restored->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status"),
		"$name: a base backup is quarantined");
	$restored->safe_psql('postgres', 'SELECT quorum.new_cluster()');
	ok($restored->poll_query_until('postgres', "SELECT role = 'leader' FROM quorum.status"),
		"$name: and becomes a new cluster");
	has_contents("${name}_base", $restored, $expected, @IN_EVERY_BACKUP, qw(user_map history));
	$restored->stop('immediate');
}

$target->stop;
done_testing();
