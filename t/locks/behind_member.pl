# A member that is behind, but reaches its leader, costs no lock and no lease.  A holder still
# learns that it has lost one.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/behind_member.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdConsole;
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGQ_FAULTS} = 1;
local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $ALWAYS = "options='-c pg_quorum.require_leader=always'";

my $cluster = QuorumCluster->new(
	'behind',
	gateway => 1,
	proxies => 1,
	conf => "max_connections = 40\npg_quorum.catchup_entries = 100")->start;
my $leader = $cluster->leader;
my ($behind, $third) = $cluster->followers;
my $hold_file = $cluster->node($behind)->data_dir . '/fault.hold_apply';
$cluster->sql($behind, 'CREATE DATABASE other');
$cluster->node($behind)->safe_psql('other', 'CREATE EXTENSION pg_quorum');

# All that a session prints for these statements, or before it ends
sub ask
{
	my ($session, $statements) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$statements;\n\\echo END");
	$cluster->hear($session, qr/END|FATAL/);
	return $session->{out} =~ s/\s*END\n//r;
}

sub open_session
{
	my ($options, $statements) = @_;
	my $conninfo = $cluster->conninfo($behind) . " $options";
	my $session = $cluster->session_on($conninfo, '-v', 'VERBOSITY=verbose');
	$session->{pid} = ask($session, 'SELECT pg_backend_pid()');
	$session->{first} = ask($session, $statements);
	unlike($session->{first}, qr/ERROR|FATAL/, $statements);
	return $session;
}

sub ends
{
	my ($session) = @_;
	return $cluster->wait_until('the end of a session', sub { !kill(0, $session->{pid}) });
}

sub keys_below
{
	my ($name) = @_;
	return $cluster->sql($leader, "SELECT quorum.count('$name/', prefix => true)");
}

sub poll
{
	my ($session, @items) = @_;
	my $request = encode_json({ items => \@items, seen => '999999999999999' });
	my $response = ask($session, "SELECT quorum.poll('$request')");
	return $response =~ /^\{/ ? decode_json($response)->{items} // [] : [];
}

# A poll may stay without answers on a busy machine, and is then repeated.
sub answers
{
	my ($session, @items) = @_;
	my $all = sub { my $answers = poll($session, @items); @$answers == @items && $answers };
	return $cluster->wait_until('the answers', $all) || [];
}

# ---------- it does not apply what it gets ----------

$cluster->sql($leader, "SELECT quorum.put('row', 'v')");
my $taken = $cluster->session($leader);
ask($taken, "SELECT quorum.lock('taken')");

my %keeps = (
	'a lock' => open_session($ALWAYS, "SELECT quorum.lock('lock')"),
	'a leadership' => open_session($ALWAYS, "SELECT quorum.campaign('election', 'me')"),
	'a key with its lease' =>
	  open_session($ALWAYS, "SELECT quorum.put('alive/1', 'v', lease => quorum.session_lease())"),
	'a row lock' =>
	  open_session($ALWAYS, "BEGIN; SELECT key FROM quorum.keys WHERE key = 'row' FOR UPDATE"),
	'a lock in another database' =>
	  open_session("dbname=other $ALWAYS", "SET quorum.prefix = 'other/'; SELECT quorum.lock('a')")
);
my $waiter = $keeps{'a lock while it waits for another'} =
  open_session($ALWAYS, "SELECT quorum.session_lease('6s'), quorum.lock('first')");
my $unlocker = $keeps{'a lock after it has failed to release another'} = open_session($ALWAYS,
	"SELECT quorum.session_lease('6s'), quorum.lock('outer'), quorum.lock('inner')");
my $pooled = open_session($ALWAYS, "SELECT quorum.lock('done'), quorum.unlock('done')");
my $revoked = open_session($ALWAYS, "SELECT quorum.session_lease(), quorum.lock('revoked')");

my $client = open_session('', "SELECT quorum.acquire('leased', 'me', '1h')");
my $renew = "SELECT quorum.renew('leased', $client->{first}) > '30min'";
my @items = (
	{ id => 1, lock => encode_base64('polled', ''), holder => 'bWU=', ttl_ms => 3_600_000 },
	{ id => 2, key => encode_base64('service', ''), value => 'bWU=', ttl_ms => 3_600_000 });
$items[0] = { %{ $items[0] }, %{ answers($client, @items)->[0] } };

$cluster->send_to($waiter, "SELECT quorum.lock('taken');");
$cluster->wait_until('the waiter', sub { keys_below('taken') == 2 });
my $console = EtcdConsole->new;
my $renewals =
  $console->open($cluster->endpoint($behind), 'Lease/LeaseKeepAlive', 'hasleader=true');

my $writer = open_session($ALWAYS, "SET pg_quorum.request_timeout = '10min'");

append_to_file($hold_file, '');
$cluster->send_to($writer,
	"SELECT quorum.put('bulk', 'withheld') AS revision \\gset\n\\echo written");
ok(ends($pooled), 'a session that holds nothing any more is ended');

like(
	ask($unlocker, "SET pg_quorum.request_timeout = '1s'; SELECT quorum.unlock('inner')"),
	qr/ERROR:  08007/,
	'an unlock has no answer');
ok($cluster->wait_until('the unlock', sub { keys_below('inner') == 0 }), 'but takes effect');
ok($cluster->hear($waiter, qr/ERROR:  57P03: this member is too far behind/), 'a waiter gives up');
ok($cluster->wait_until('the leave', sub { keys_below('taken') == 1 }), 'and blocks nobody');

is(ask($client, $renew), 't', 'renew() works');
is_deeply(
	[ map { $_->{ttl_ms} } @{ answers($client, @items) } ],
	[ 3_600_000, 3_600_000 ],
	'and so do the renewals of a poll');
$cluster->sql($leader,
	"SELECT quorum.delete('leased/', prefix => true), quorum.delete('polled/', prefix => true)");
like(
	ask($client, "SET pg_quorum.request_timeout = '1s'; $renew"),
	qr/ERROR:  57P03/,
	'renew() does not confirm a key that was deleted');
is_deeply(poll($client, $items[0]), [], 'nor does a poll');

my ($lease) = split /\|/, $revoked->{first};
$cluster->sql($leader, "SELECT quorum.lease_revoke($lease)");
ok(ends($revoked), 'a holder ends whose lease was revoked');

# It outlasts any lease that is no longer renewed.
$cluster->sql($leader, "SELECT quorum.put('timer/1', 'v', lease => quorum.lease_grant('14s'))");
$cluster->wait_until('the expiry', sub { keys_below('timer') == 0 });
is(keys_below($_), 1, "the key below \"$_\" is still there")
  for qw(lock election alive other first outer);
ok(!$renewals->end(0), "and so is a stream of etcd's renewals");

unlink($hold_file) or die "could not remove $hold_file: $!\n";
ok($cluster->hear($writer, qr/written/) && $writer->{out} !~ /FATAL|ERROR/,
	'a write that was under way gets its answer');
is(ask($keeps{$_}, 'SELECT 1'), 1, "the session with $_ goes on") for sort keys %keeps;
is(ask($keeps{'a row lock'}, 'COMMIT'), '', 'the row lock has lasted');

# ---------- it needs a snapshot ----------

my %holders =
  map { $_ => open_session('', "SELECT quorum.session_lease('1h'), quorum.lock('$_')") }
  qw(stays deleted replaced overwritten);
my $always = open_session($ALWAYS, "SELECT quorum.session_lease('1h'), quorum.lock('cut')");
my $key_of = sub { "(SELECT key FROM quorum.range('$_[0]/', prefix => true))" };
my $replaced = $cluster->sql($leader, 'SELECT ' . $key_of->('replaced'));
$cluster->sql($behind, 'SELECT quorum.put(' . $key_of->('overwritten') . ", '')");
my $last = $cluster->sql($behind, 'SELECT max(index) FROM quorum.raft_log');

$cluster->set_links('cut', $cluster->links_between([$behind], [ $leader, $third ]));
ok(ends($always), 'a member that is cut off still ends a holder that requires a leader');
$cluster->sql($leader, "SELECT quorum.delete('$_/', prefix => true)")
  for qw(deleted replaced overwritten);
$cluster->sql($leader, "SELECT quorum.put('$replaced', '')");
$cluster->wait_until(
	'a shorter log',
	sub {
		$cluster->sql($leader, "SELECT quorum.put('fill', 'v');" x 200);
		$cluster->sql($leader, 'SELECT min(index) FROM quorum.raft_log') > $last + 100;
	});
$cluster->heal;
ok(ends($holders{$_}), "after the snapshot, a holder ends whose key was $_")
  for qw(deleted replaced overwritten);
like(slurp_file($cluster->node($behind)->logfile), qr/state at index \d+ installed/, 'it was one');
is(ask($holders{stays}, "SET pg_quorum.request_timeout = '1min'; SELECT quorum.unlock('stays')"),
	't', 'another keeps its lock');

$cluster->stop('immediate');
done_testing();
