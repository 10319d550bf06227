# put_sequential commits with its transaction, and its keys sort by age at any revision.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/sequential_keys.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use MIME::Base64 'encode_base64';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('sequential', members => 2)->start;
my ($follower) = $cluster->followers;
my $member = $cluster->node($follower);
my $proxy = $cluster->start_proxy;
my $node;

# The output of a script, which goes on after errors, and their SQLSTATEs
sub run
{
	my ($sql) = @_;
	my (undef, $out, $err) =
	  $node->psql('postgres', "\\set VERBOSITY sqlstate\n$sql", on_error_stop => 0);
	return join(' ', grep { length } split(/\n/, $out), $err =~ /ERROR:  (\w+)/g);
}

sub put
{
	my ($value, $prefix) = @_;
	return "SELECT quorum.put_sequential('${\($prefix // 'q/')}', '$value');";
}

# The values of the queue in the order of their keys.  The queue is empty afterwards.
sub take { return run("SELECT value FROM quorum.delete_returning('q/', prefix => true)") }

sub test_commit
{
	my ($name) = @_;
	run('CREATE TABLE orders (id int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED)');
	like(run(put('lone')), qr{^q/\d{10}$}, "$name: a lone call returns its key");
	is(run('BEGIN; INSERT INTO orders VALUES (1);' . put('kept') . 'COMMIT'),
		'', "$name: a call in a transaction returns NULL");
	run('BEGIN;' . put('rolled back') . 'ROLLBACK');
	is(run('BEGIN; INSERT INTO orders VALUES (1);' . put('duplicate') . 'COMMIT'),
		'23505', "$name: a commit fails");
	is(take(), 'lone kept', "$name: only committed transactions leave messages");

	run(    put('before')
		  . 'BEGIN;'
		  . join('', map { put($_) . put($_, 'other/') } 1 .. 12)
		  . 'COMMIT;'
		  . put('after'));
	is( run("SELECT bool_and(right(key, 10)::bigint = create_revision) FROM quorum.range('q/', prefix => true)"
		),
		't',
		"$name: each key has its own revision in its name");
	is(take(), "before @{[ 1 .. 12 ]} after", "$name: the calls keep their order");

	is( run(    "BEGIN; SELECT FROM quorum.put('k', '');"
			  . put('a')
			  . put('b')
			  . "COMMIT;
			 SELECT value FROM quorum.range('q/', prefix => true, descending => true, max_rows => 2,
				revision => quorum.last_commit_revision());
			 SELECT mod_revision = quorum.last_commit_revision() FROM quorum.get_kv('k')"),
		'b a t',
		"$name: the revision of the commit has the keys, and is that of the other writes");
	take();

	run(    'BEGIN;'
		  . put(1)
		  . 'SAVEPOINT a;'
		  . put(2)
		  . 'SAVEPOINT b;'
		  . put(3)
		  . 'RELEASE b;'
		  . 'ROLLBACK TO a;'
		  . put(4)
		  . 'SAVEPOINT c;'
		  . put(5)
		  . 'RELEASE c; COMMIT');
	is(take(), '1 4 5', "$name: savepoints");

	run("SET quorum.prefix = 'q/'; BEGIN;" . put('inside', 'p/') . 'COMMIT');
	is(run("SELECT value FROM quorum.range('q/p/', prefix => true)"), 'inside', "$name: a prefix");
	take();

	my $next = "'q/' || lpad((quorum.revision() + 1)::text, 10, '0')";
	run("BEGIN; SELECT FROM quorum.put($next, 'mine');" . put('new') . 'COMMIT');
	is(take(), 'mine new', "$name: a name that the transaction puts is skipped");
	return;
}

sub test_refused_commits
{
	my ($name) = @_;
	my $lease = run("SELECT quorum.lease_grant('1h')");
	my $leased = "SELECT quorum.put_sequential('q/', 'leased', $lease);";
	my $aside = "\\! psql -Xqo /dev/null \"${\$member->connstr('postgres')}\" -c";

	run("BEGIN; $leased COMMIT");
	is(run("SELECT lease FROM quorum.range('q/', prefix => true)"), $lease, "$name: a lease");
	like(
		run(    "BEGIN; SELECT FROM quorum.put('q/k', '');"
			  . put('first')
			  . "$leased\n$aside 'SELECT quorum.lease_revoke($lease)'\nCOMMIT"),
		qr/^\w{5}$/,
		"$name: a commit fails if the lease has ended");
	like(run("BEGIN; $leased ROLLBACK"), qr/^\w{5}$/, "$name: and so does the call");

	is( run(    "BEGIN; SELECT FROM quorum.txn(ARRAY[quorum.if_exists('k')], '{}');"
			  . put('stale')
			  . "\n$aside \"SELECT quorum.delete('k')\"\nCOMMIT"),
		'40001',
		"$name: a commit fails if a condition does");
	is(take(), '', "$name: these commits leave no key");
	return;
}

sub test_reads
{
	my ($name) = @_;
	my $old = run(put('old'));
	for my $read (
		"SELECT quorum.count('q/', prefix => true)",
		"SELECT quorum.range('p', 'r')",
		"SELECT quorum.delete('q/', prefix => true)",
		"SELECT quorum.txn('{}', ARRAY[quorum.op_range('q/', prefix => true)])",
		"SELECT quorum.txn(ARRAY[quorum.if_version('q/', '=', 1, prefix => true)], '{}')",
		'SELECT count(*) FROM quorum.keys',
		"SELECT key FROM quorum.keys WHERE key ^@ 'q/' ORDER BY key DESC LIMIT 1",
		"DELETE FROM quorum.keys WHERE key ^@ 'q/'")
	{
		is(run('BEGIN;' . put('new') . "$read; ROLLBACK"), '55000', "$name: refused: $read");
	}
	is( run(    'BEGIN; SAVEPOINT a;'
			  . put('gone')
			  . "ROLLBACK TO a;
			 SELECT quorum.count('q/', prefix => true);
			 SELECT quorum.put_sequential('q/', value || ' again') FROM quorum.keys WHERE key ^@ 'q/';
			 SELECT quorum.get('$old'), quorum.count('r/', prefix => true), quorum.count('q/', '$old' || '0');
			 SELECT quorum.delete('$old'); COMMIT"),
		'1 old|0|1 1',
		"$name: reads that cannot miss the key work");
	is(take(), 'old again', "$name: so a transaction can move a message to the end");

	like(
		run("BEGIN; SELECT count(quorum.put_sequential('q/', '')) FROM generate_series(1, 10001); COMMIT"
		),
		qr/54000$/,
		"$name: the calls count for the limit of a transaction");
	is(take(), '', "$name: and nothing is left");
	return;
}

# The writer stops between the commit of its keys and that of its row.
sub test_subscriber
{
	my ($name) = @_;
	return if !$ENV{FAULT_POINTS};
	my $since = run('SELECT quorum.revision()');
	my $writer = $cluster->session_on($node->connstr('postgres'));
	$cluster->send_to($writer, 'SELECT pg_backend_pid();');
	$cluster->hear($writer, qr/^\d+\n/);
	my ($pid) = $writer->{out} =~ /^(\d+)/;

	my $point = $name eq 'member' ? 'keys_committed' : 'member_committed';
	append_to_file($node->data_dir . "/fault.$point", 'stop');
	$cluster->send_to($writer,
		'BEGIN; INSERT INTO orders VALUES (2);' . put(1) . put(2) . 'COMMIT;');
	$cluster->wait_until('the stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });

	my $watch = encode_base64('q/', '');
	my $poll =
	  qq{{"items": [{"id": 1, "watch": {"key": "$watch", "prefix": true, "since": $since}}]}};
	my $events = sub { return scalar(() = run("SELECT quorum.poll('$poll')") =~ /"kv"/g) };
	is($events->(), 0, "$name: no message is reported before its row is visible");
	kill('CONT', $pid);
	ok($cluster->wait_until('the events', sub { $events->() == 2 }), "$name: then both are");
	$cluster->close_session($writer);
	take();
	return;
}

for my $server ([ member => $member ], [ proxy => $proxy ])
{
	(my $name, $node) = @$server;
	$_->($name) for \&test_commit, \&test_refused_commits, \&test_reads, \&test_subscriber;
}
$proxy->stop;
$node = $member;

# Across 10^10, the jump of a restore, and 10^16
my $count = 0;
for my $revision (9_999_999_996, 'bump', 9_999_999_999_999_996)
{
	run(put(++$count));
	is( run("CREATE TEMP TABLE saved AS SELECT * FROM quorum.export() WITH ORDINALITY AS e (chunk, n);
			 SELECT FROM quorum.import('SELECT chunk FROM saved ORDER BY n', '$revision', true)"),
		'',
		"an import with the revision $revision");
	run(    join('', map { put(++$count) } 1 .. 2)
		  . 'BEGIN;'
		  . join('', map { put(++$count) } 1 .. 3)
		  . 'COMMIT');
}
is(take(), "@{[ 1 .. $count ]}", 'the keys sort by age when revisions get more digits');

run(<<'SQL');
CREATE ROLE app IN ROLE quorum_writer;
SELECT quorum.user_add('root'), quorum.role_add('root'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('app'), quorum.role_add('app'), quorum.user_grant_role('app', 'app');
SELECT quorum.role_grant_permission('app', 'readwrite', 'q/', prefix => true);
SELECT quorum.auth_enable();
SQL
is(run('SET ROLE app; BEGIN;' . put('denied', 'other/') . 'ROLLBACK'),
	'42501', 'the call checks permissions');
run('SET ROLE app; BEGIN;' . put('allowed') . 'COMMIT');
is(take(), 'allowed', 'and works with them');

is($cluster->differences, '', 'the members are equal');
$cluster->stop;
done_testing();
