# "pg_quorum revert": a prefix goes back to a time, a revision or a backup, or nothing changes.
# It also runs the commands of docs/use/recipes/undo.md.
#
# Tier: ci
# Needs: etcd, compressors
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/revert_command.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA 'sha256';
use Etcd 'etcdctl';
use IPC::Run;
use LocalMembers;
use Manual qw(TOP text_of section transcript fits);
use PostgreSQL::Test::Utils;
use Programs qw(start output status);
use Test::More;
use Timeout 'wait_until';

my $folder = PostgreSQL::Test::Utils::tempdir();
my $members = LocalMembers->new;
my $data = $members->home('n1') . '/n1/data';
local $ENV{PGQ_FAULTS} = 1;
like($members->create('n1'), qr/\A0: /, 'a member is made');
local @ENV{qw(PG_QUORUM_HOME PATH SHELL TZ LC_ALL)} =
  ($members->home('n1'), TOP . "/cli:$ENV{PATH}", '/bin/bash', 'CET-1', 'C.UTF-8');

sub sql { my ($sql) = @_; return $members->sql('n1', $sql) }
sub revert { my (@words) = @_; return $members->command('n1', 'revert', @words) }
sub revision { return sql('SELECT quorum.revision()') }

sub put
{
	my (%values) = @_;
	return sql(join('', map { "SELECT quorum.put('$_', '$values{$_}');" } sort keys %values));
}

sub keys_below
{
	my ($prefix) = @_;
	return sql(<<"SQL");
SELECT string_agg(encode(key, 'escape') || '=' || encode(value, 'escape'), ' ' ORDER BY key)
FROM quorum.range('$prefix'::bytea, prefix => true)
SQL
}

sub shell
{
	my ($line) = @_;
	IPC::Run::run([ 'bash', '-c', "cd $folder && $line" ], '<', \undef, '>&', \my $output);
	return ($? >> 8) . ": $output";
}

# Run a line at a terminal.  At its question, call a function, and then answer.
sub at_terminal
{
	my ($line, $answer, $meanwhile) = @_;
	my ($input, $screen) = ('', '');
	local $ENV{TERM} = 'dumb';
	my $run = IPC::Run::start([ qw(script -qec), $line, '/dev/null' ],
		'<', \$input, '>&', \$screen, IPC::Run::timeout(600));
	$run->pump until $screen =~ /to go on: |pg_quorum: /;
	$meanwhile->() if $meanwhile;
	$input = "$answer\n";
	$run->pump until $screen =~ /--revision \d+\r\n|pg_quorum: /;
	$run->finish;
	return ($run->full_result(0) >> 8) . ': ' . $screen =~ tr/\r//dr;
}

# Test that the command fails with this message, and writes nothing.
sub refuses
{
	my ($words, $message, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	my $before = revision();
	my $result = revert(@$words);
	return like(revision() == $before ? $result : "it has written: $result",
		qr/\A1: .*$message/s, $name);
}

sub file
{
	my ($name, $bytes) = @_;
	open(my $out, '>:raw', "$folder/$name") or die "could not create $name: $!\n";
	print $out $bytes;
	close($out) or die "could not write $name: $!\n";
	return "$folder/$name";
}

# ---------------------------------------------------------------------------
# The recipe

my ($to_time, $from_backup) =
  transcript(section(text_of('docs/use/recipes/undo.md'), 'With the command'));
put('config/pool' => 50, 'config/timeout' => '30s', 'config2/a' => 'old');
my ($right, $right_revision) = (keys_below('config/'), revision());
like(shell('pg_quorum backup store.snapshot'), qr/\A0: /, 'a backup is made');

# The recipe names a whole second, so the mistake must come after the next one.
my $time = sql(<<'SQL');
SELECT (date_trunc('second', clock_timestamp()) + '1s') AT TIME ZONE INTERVAL '+01:00'
SQL
sql("SELECT pg_sleep_until('$time+01'::timestamptz + '0.1s')");
put('config/pool' => 5, 'config/debug' => 'on', 'config2/a' => 'new');
sql("SELECT quorum.delete('config/timeout')");
my $wrong = keys_below('config/');

my $screen = at_terminal($to_time->{line} =~ s/'.*'/'$time'/r, 'yes');
ok(fits($screen, "0: $to_time->{output}"), 'the recipe prints what its page shows')
  or diag($screen);
like(
	$screen,
	qr/\Q$time\E\+01:00 \(the local zone\), which is revision $right_revision\./,
	'with the time as it was read');
is(keys_below('config'), "$right config2/a=new", 'the prefix is back, and its neighbour stays');
my ($undo) = $screen =~ /^  (pg_quorum revert .*)/m;
like(shell("$undo --yes"), qr/\A0: /, 'the command that it prints');
is(keys_below('config/'), $wrong, 'undoes the step');
like(
	shell("$from_backup->{line} --yes"),
	qr/\A0: (?!.*ANOTHER).*The backup: cluster \w{16}, revision $right_revision\./s,
	'the second command of the recipe');
is(keys_below('config/'), $right, 'takes the prefix from the backup');

# ---------------------------------------------------------------------------
# The question

my @back = ('config/', '--revision', $right_revision);
like(revert(@back), qr/\A0: No key .* differs/, 'without a difference there is no question');
my $unleased = sql("SELECT quorum.put('held/a', 'v')");
sql("SELECT quorum.put('held/a', 'w', lease => quorum.lease_grant('1h'))");
like(
	revert('held/', '--revision', $unleased),
	qr/\A0: .*skip "held.a".*to skip: 1/s,
	'nor if a key stays because of its lease, which is said');
put('config/pool' => 6);
like(revert(@back, '--check'), qr/\A0: .*"6" -> "50"/s, '--check shows the changes');
refuses(\@back, 'no terminal', 'without a terminal, the answer is no');
like(
	at_terminal("pg_quorum revert @back", 'yes', sub { put('config/pool' => 7) }),
	qr/\A1: .*nothing was changed: .*changed meanwhile.*Run the command again/s,
	'a key that is written during the question ends the command');
like(
	at_terminal("pg_quorum revert @back", 'yes', sub { put('config/unseen' => 1) }),
	qr/\A0: .*"7" -> "50"/s,
	'a key that was not shown does not');
is(keys_below('config/'), "$right config/unseen=1", 'and stays');

my $end_session = sub {
	sql(q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
		WHERE query LIKE '%quorum.diff(%' AND pid <> pg_backend_pid()});
};
like(
	at_terminal("pg_quorum revert @back", 'yes', $end_session),
	qr/\A1: .*it is not known whether the prefix has gone back/s,
	'a lost session is not taken for a success');

SKIP:
{
	skip('needs a build with FAULT_POINTS=1', 2) if !$ENV{FAULT_POINTS};
	append_to_file("$folder/fault", 'loop');
	system_or_bail('mv', "$folder/fault", "$data/fault.revert_last");
	my $command = start('pg_quorum', 'revert', @back, '--yes');
	wait_until('the call', sub { !-e "$data/fault.revert_last" });
	kill('TERM', $command->{pid});
	like(
		status($command) . ': ' . output($command),
		qr/\A1: .*canceling.*it is not known whether/s,
		'a signal cancels the call');
	is(keys_below('config/'), "$right config/unseen=1", 'which has changed nothing here');
}

# ---------------------------------------------------------------------------
# Slips

my $snapshot = "$folder/store.snapshot";
refuses(['config/'], 'needs one of --to', 'a state must be named');
refuses([ @back, '--from', $snapshot ], 'does not take --revision', 'and only one');
refuses([qw(config/ --revision keep)], '--revision is a number', 'a revision is a number');
refuses([qw(config/ --revision 999999 --yes)], 'in the future', 'that has been');
refuses([ 'config/', '--to', '2 days ago' ], 'does not reach back.*\+01.*--from', 'so has a time');
refuses([ '', '--revision', 1, '--yes' ], 'argument is empty', 'the prefix is not empty');
refuses([qw(confg/ --revision 2 --yes)], 'no key has this prefix', 'and has keys');

my @wide = ('config', '--revision', $right_revision, qw(--yes --name n1));
refuses(\@wide, 'also covers "config2/a"', 'neighbours are not covered by accident');
like(
	revert(@wide, '--force'),
	qr/\A0: .*revert config --revision \d+ --name n1 --force$/s,
	'but by --force');
is(keys_below('config'), "$right config2/a=old", 'which takes them back too');

put('later/a' => 1);
my @later = ('later/', '--from', $snapshot, '--yes');
refuses(\@later, 'backup has no key below "later/"', 'a backup without the prefix deletes nothing');
like(
	revert(@later, '--force'),
	qr/\A0: .*to delete: 1\.\nThat state has NO key/s,
	'except with --force');

# ---------------------------------------------------------------------------
# Each kind of backup, with keys of any bytes, a history, leases, and more keys than fit one entry

my $odd = "-o'd\\d \$(x) \e\xff/";
my $odd_sql = "'\\x" . unpack('H*', $odd) . "'::bytea";
my $digest = <<"SQL";
SELECT count(*), md5(string_agg(key::text || value::text, ' ' ORDER BY key))
FROM quorum.range($odd_sql, prefix => true) WHERE lease = 0
SQL
sql(<<"SQL");
SET pg_quorum.commit_mode = immediate;
SELECT quorum.txn('{}'::quorum.compare[], array_agg(quorum.op_put($odd_sql || int4send(i), int4send(i))), '{}')
FROM generate_series(1, 600) i GROUP BY i / 100;
SELECT quorum.put($odd_sql || '\\x00'::bytea, '\\x1b5b324a0a5c2e0a'::bytea);
SELECT quorum.put($odd_sql || 'empty', ''::bytea), quorum.put($odd_sql || 'long', repeat('secret', 200000)::bytea);
SELECT quorum.put($odd_sql || 'twice', 'first'::bytea), quorum.put($odd_sql || 'gone', ''::bytea);
SELECT quorum.put($odd_sql || 'twice', 'second'::bytea), quorum.delete($odd_sql || 'gone');
SELECT quorum.put($odd_sql || 'was held', ''::bytea, lease => quorum.lease_grant('1h'));
SQL
my $saved = sql($digest);
shell('pg_quorum backup odd.snapshot && gzip -k odd.snapshot');
my $export = 'pg_quorum psql -Xqc "COPY (SELECT quorum.export()) TO STDOUT';
shell(qq{$export (FORMAT binary)" >odd.binary && $export" >odd.text});

# Release 1.0.0 has saved the rows of an export in frames.
my @rows = map { pack('H*', $_) } slurp_file("$folder/odd.text") =~ /x(\w+)/g;
my $framed = pack('a8 (N/a*)* x!512', "PGQSNAP\001", @rows);
file('odd.framed', $framed . sha256($framed));

sub spoil
{
	return sql(<<"SQL");
SELECT quorum.delete($odd_sql, prefix => true);
SELECT quorum.put($odd_sql || 'is held', ''::bytea, lease => quorum.lease_grant('1h'));
SELECT quorum.put($odd_sql || 'gone', 'again'::bytea);
SQL
}

my $said;
for my $name (qw(odd.snapshot odd.binary odd.text odd.framed))
{
	spoil();
	$said = revert('--from', "$folder/$name", '--yes', '--', $odd);
	like($said, qr/\A0: .*and 585 more\nKeys to create: 604, to change: 0, to delete: 1\./s, $name);
	is(sql($digest), $saved, 'has brought all keys back');
}
is( sql(
		"SELECT encode(key, 'escape') FROM quorum.range($odd_sql, prefix => true) WHERE lease <> 0")
	  =~ s{.*/}{}r,
	'is held',
	'keys with a lease have neither come nor gone');
unlike($said, qr/[^\n -~]/, 'no odd byte reaches the terminal');
($undo) = $said =~ /^  pg_quorum revert (.*)/m;
like(
	shell("pg_quorum revert --yes $undo"),
	qr/\A0: .*to delete: 604\..*has gone back/s,
	'the shell reads the odd prefix in the command that undoes it');
like(
	$members->command_with_input(
		slurp_file("$folder/odd.snapshot.gz"),
		qw(n1 revert --from - --yes --), $odd),
	qr/\A0: /,
	'a compressed pipe');
is(sql($digest), $saved, 'has brought all keys back');

my $etcd = Etcd->new(members => 1)->start;
etcdctl($etcd->endpoints, @$_)
  for [qw(put config/pool 1)], [qw(put config/pool 2)], [qw(put config/gone 3)],
  [qw(del config/gone)], [ qw(snapshot save), "$folder/etcd.snapshot" ];
$etcd->shut_down;
like(
	revert('config/', '--from', "$folder/etcd.snapshot", '--yes'),
	qr/\A0: .*of ANOTHER cluster/s,
	"etcd's snapshot is of another cluster");
is(keys_below('config/'), 'config/pool=2', 'and has the last state of each key');

# ---------------------------------------------------------------------------
# What is no whole backup

my ($whole, $text) = map { slurp_file("$folder/odd.$_") } qw(snapshot text);
my %flaws = (
	'a changed snapshot' => [ $whole =~ s/secret/Secret/r, 'digest does not match' ],
	'a cut snapshot' => [ substr($whole, 0, 100_000), 'not a complete snapshot' ],
	'a snapshot cut between pages' => [ substr($whole, 0, 65_536), 'is damaged' ],
	'a snapshot without its digest' => [ substr($whole, 0, -32), 'has no digest' ],
	'a changed export' => [ $text =~ s/736563726574/536563726574/r, 'digest does not match' ],
	'an export without its last row' => [ $text =~ s/.*\n\z//r, 'not a complete copy' ],
	'another file' => [ "config/pool = 50\n" x 9, 'is not a snapshot' ]);
for my $name (sort keys %flaws)
{
	my ($bytes, $message) = @{ $flaws{$name} };
	refuses([ 'config/', '--yes', '--from', file('flawed', $bytes) ], $message, "$name is refused");
}
refuses([ qw(config/ --yes --from), $etcd->data_folder(1) ], 'data folder', "so is etcd's folder");

# The command asks df while it reads a large prefix.
{
	my @large = ('--yes', '--from', "$folder/odd.snapshot", '--', $odd);
	mkdir("$folder/bin") or die "could not create a folder: $!\n";
	local $ENV{PATH} = "$folder/bin:$ENV{PATH}";
	chmod(oct(755), file('bin/df', "#!/bin/sh\necho 'disk 100000 97000 3000 97% /'\n"));
	refuses(\@large, 'volume can spare', "the member's volume is not filled");
	file('bin/df', "#!/bin/sh\ntouch $folder/odd.snapshot\n");
	refuses(\@large, 'has changed while it was read', 'a file must stay as it was verified');
}

# The server refuses the rows, and would quote one of them in its log.
sql(<<'SQL');
CREATE FUNCTION public.refuse_rows() RETURNS event_trigger LANGUAGE plpgsql
AS 'BEGIN ALTER TABLE pg_temp.changes ADD CHECK (length(value) < 1000); END';
CREATE EVENT TRIGGER refuse_rows ON ddl_command_end WHEN TAG IN ('CREATE TABLE')
EXECUTE FUNCTION public.refuse_rows();
SQL
refuses(
	[ '--yes', '--from', "$folder/odd.snapshot", '--', $odd ],
	'nothing was changed: .*check constraint',
	'an error of the server is passed on');

sql('SELECT quorum.compact(quorum.revision())');
refuses([ @back, '--yes' ], 'has been compacted.*--from', 'a compacted revision is refused');
refuses([ qw(config/ --yes --to), $time ], 'does not reach back', 'and a compacted time');
unlike(slurp_file("$data/server.log"), qr/secret|736563726574/, "no value is in the server's log");

$etcd->stop;
done_testing();
