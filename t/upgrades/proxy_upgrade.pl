# Proxies of the last release and of the present tree, before, during and after the upgrade of
# their member.  Each kind of proxy works in full with each library and catalog of the member.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/proxy_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use RowLocker;
use Test::More;
use Watchers;

my $release = last_release();
my $update = 'ALTER EXTENSION pg_quorum UPDATE';
my $cluster = QuorumCluster->new(
	'upgraded',
	members => 1,
	postgres => $release->{postgres},
	conf => "pg_quorum.request_timeout = '60s'")->start;

sub upgrade
{
	my ($node) = @_;
	$node->stop;
	use_release($node, undef);
	$node->start;
	return;
}

# "old" stays at the last release, "restarted" gets only the library, and "updated" also the SQL.
my @names = qw(old restarted updated);
my %proxy =
  map { $_ => RowLocker::start_proxy($cluster, $_, 1, install_path => $release->{postgres}) }
  @names;
$proxy{$_}->safe_psql('postgres', "SELECT quorum.create_watch('named', 'watched')") for @names;
upgrade($proxy{$_}) for qw(restarted updated);
$proxy{updated}->safe_psql('postgres', $update);

sub listener
{
	my ($name, $statement) = @_;
	return Watchers->new($proxy{$name}->connstr('postgres'), 1, $statement);
}

my %listener = map {
	(   "the watch of $_" => listener($_, "SELECT quorum.watch('watched')"),
		"the named watch of $_" => listener($_, 'LISTEN named'))
} @names;

sub check_calls
{
	my ($session, $key) = @_;
	is( $session->run(
			qq{SELECT quorum.put('$key', 'a') > 0; SELECT quorum.get('$key'), quorum.count('$key');
			SELECT value FROM quorum.range('$key', prefix => true);
			SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_version('$key', '=', 1)],
				ARRAY[quorum.op_put('$key', 'b')]);
			SELECT quorum.lock('$key/lock') > 0; SELECT quorum.unlock('$key/lock');
			SET quorum.prefix = '$key/'; SELECT quorum.put('inner', 'c') > 0; RESET quorum.prefix;
			SELECT string_agg(value, '' ORDER BY key) FROM quorum.keys WHERE key ^@ '$key'}),
		't a|1 a t t t t bc',
		'calls, locks and prefixes');
	return;
}

sub check_transactions
{
	my ($session, $key) = @_;
	my $on_commit = 'SET LOCAL pg_quorum.commit_mode = on_commit';
	my $insert = "INSERT INTO quorum.keys (key, value) VALUES ('$key', 'x'), ('$key/new', 'x')";
	is( $session->run(
			"BEGIN; $on_commit; UPDATE quorum.keys SET value = 'undone' WHERE key = '$key'; ROLLBACK;
			BEGIN; $on_commit; $insert ON CONFLICT DO NOTHING RETURNING key; COMMIT;
			SELECT quorum.get('$key'), quorum.get('$key/new')"),
		"$key/new b|x",
		'a transaction commits or rolls back its changes');

	$session->run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT quorum.get('$key')");
	$cluster->sql(1, "SELECT quorum.put('$key', 'changed')");
	is($session->run("SELECT quorum.put('$key', 'lost') \\g /dev/null\nCOMMIT"),
		'40001', 'its reads are conditions of its writes');
	return;
}

sub check_row_locks
{
	my ($session, $key, $on_member) = @_;
	$session->lock_row($key);
	is($on_member->probe($key), 'locked', 'FOR UPDATE locks a row on the member');
	$session->run('COMMIT');
	$on_member->await_free($key);

	$on_member->lock_row($key);
	is( $session->run(
			"SET lock_timeout = 50; DELETE FROM quorum.keys WHERE key = '$key'; RESET lock_timeout"
		),
		'55P03',
		'a change waits for the lock of another until lock_timeout');
	$on_member->run('COMMIT');
	return;
}

sub check_poll
{
	my ($session, $key) = @_;
	my $poll =
	  sub { decode_json($session->run("SELECT quorum.poll('" . encode_json({@_}) . "')")) };
	my ($lock, $written) = map { encode_base64("$key/$_", '') } qw(polled written);
	my $item = $poll->(items => [ { id => 1, lock => $lock, holder => 'aA==' } ])->{items}[0];
	ok($item->{admitted}, 'a poll takes a lock');

	my $txn = { success => [ { request_put => { key => $written, value => 'dg==' } } ] };
	$poll->(write => { lock => $lock, token => $item->{token}, txn => $txn });
	is($cluster->sql(1, "SELECT quorum.get('$key/written')"), 'v', 'and writes with it');
	return;
}

my @stages;

sub check_stage
{
	my ($stage) = @_;
	my $on_member = RowLocker->new($cluster, $cluster->conninfo(1));
	for my $name (@names)
	{
		subtest "proxy \"$name\" with member \"$stage\"" => sub {
			my $session = RowLocker->new($cluster, $proxy{$name}->connstr('postgres'));
			$_->($session, "$stage-$name", $on_member)
			  for \&check_calls, \&check_transactions, \&check_row_locks, \&check_poll;
			unlike(slurp_file($proxy{$name}->logfile), qr/WARNING:/, 'nothing has warned');
		};
	}

	push @stages, $stage;
	$cluster->sql(1, "SELECT quorum.put('watched', '$stage')");
	for my $watch (sort keys %listener)
	{
		$listener{$watch}->settles_at(scalar @stages);
		is_deeply([ map { $_->{value} // $_->{type} } $listener{$watch}->events ],
			\@stages, "$watch has each event once");
	}
	return;
}

check_stage('old');

upgrade($cluster->node(1));
$cluster->leader;
check_stage('restarted');

$cluster->sql(1, $update);
check_stage('updated');

$_->finish for values %listener;
$_->stop for values %proxy, $cluster;
done_testing();
