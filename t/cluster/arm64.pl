# A member for arm64 works beside members for x86-64: it joins, gets and sends a snapshot, leads and
# follows.  Backups cross both ways, and each kind continues with the files of the other.
#
# Random writes go to all members through SQL, gRPC and JSON.  Each answer, and the contents of each
# member, must be those of Mixed::Model, and all members must have the same hashes.  The member runs
# under qemu-user, which keeps the memory order of x86-64: test/interleave tests weaker ones.
#
# Tier: all
# Needs: arm64
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/arm64.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp;
use Dice;
use Digest::MD5 'md5_hex';
use FaultSeed 'fault_seed';
use Grpc 'key_of';
use LocalMembers;
use Mixed::Api;
use Mixed::Draw 'draw_write';
use Mixed::Model;
use Mixed::Sql;
use POSIX 'uname';
use PostgreSQL::Test::Utils;
use Psql;
use Storable 'dclone';
use Test::More;
use Timeout 'wait_until';

use constant WRITES_OF_A_PHASE => 90;

my $machine = (uname())[4];
plan skip_all => "it emulates arm64 beside x86-64, and this machine is $machine"
  if $machine ne 'x86_64';
plan skip_all => 'it needs the build that scripts/test makes with scripts/build-arm64'
  if !$ENV{PGQ_BUILD_DIR} || !-e "$ENV{PGQ_BUILD_DIR}/arm64/bin";

# A new process of qemu translates all code again.
Psql::keep_all_sessions();
note('seed ', fault_seed());

my %bin = (x86_64 => $ENV{PG_BIN}, aarch64 => "$ENV{PGQ_BUILD_DIR}/arm64/bin");
my $members = LocalMembers->new;
my $model = Mixed::Model->new;

# For each member that runs, its clients by the name of their interface
my %clients;

sub sql { my ($name, $script) = @_; return $clients{$name}{SQL}->run($script) }
sub folder_of { my ($name) = @_; return $members->home($name) . "/$name" }
sub endpoint_of { my ($name) = @_; return '127.0.0.1:' . $members->port("API of $name") }

sub succeeds
{
	my ($result, $what) = @_;
	like($result, qr/\A0: /, $what) or croak "cannot go on without this: $what";
	return;
}

sub options_for
{
	my ($name, $kind) = @_;
	return ('--bin', $bin{$kind}, '--client-url', 'http://' . endpoint_of($name), '--anonymous');
}

# Connect to a member that has just started.  The long timeouts keep the leader in its place, and
# the short log lets a new member get a snapshot.
sub attach
{
	my ($name, $kind) = @_;
	my $conninfo = sprintf('host=%s/data port=%d user=postgres dbname=postgres',
		folder_of($name), $members->port($name));
	$clients{$name} = {
		SQL => Mixed::Sql->new($conninfo),
		gRPC => Mixed::Api->by_grpc(endpoint_of($name)),
		JSON => Mixed::Api->by_json(endpoint_of($name))
	};
	like(sql($name, 'SELECT version()'), qr/ on $kind-/, "$name is $kind");
	$members->sql(
		$name, "ALTER SYSTEM SET pg_quorum.election_timeout = '20s';
		ALTER SYSTEM SET pg_quorum.request_timeout = '2min';
		ALTER SYSTEM SET pg_quorum.catchup_entries = 10;
		SELECT pg_reload_conf();
		SELECT quorum.read_barrier()");
	return;
}

sub add_member
{
	my ($name, $kind, $leader) = @_;
	my $snapshots = 'SELECT snapshots_sent FROM quorum.pg_stat_quorum';
	my $before = sql($leader, $snapshots);
	succeeds($members->join_to($name, 'n1', options_for($name, $kind)), "$name joins");
	attach($name, $kind);
	cmp_ok(sql($leader, $snapshots), '>', $before, "with a snapshot of $leader");
	like(sql($name, 'SHOW pg_quorum.peer_conninfo'), qr/sslmode=verify-/, 'and with TLS');
	return;
}

sub make_leader
{
	my ($name) = @_;
	my $is_learner = "SELECT is_learner FROM quorum.members WHERE name = '$name'";
	wait_until("$name has a vote", sub { sql($name, $is_learner) eq 'f' });
	succeeds($members->command($name, 'transfer', $name), "$name takes the lead");
	is(sql($name, 'SELECT role FROM quorum.status'), 'leader', 'and says so');
	return;
}

# Crash a member, so that the other kind has to replay its WAL.
sub continue_as
{
	my ($name, $kind) = @_;
	my $folder = folder_of($name);
	system_or_bail(qw(pg_ctl stop -m immediate -D), "$folder/data");
	my $description = slurp_file("$folder/member");
	$description =~ s/^bin = .*/bin = $bin{$kind}/m or croak "$folder/member names no programs";
	truncate("$folder/member", 0) or croak "could not truncate $folder/member: $!";
	append_to_file("$folder/member", $description);
	succeeds($members->command($name, 'start'), "$name starts on its files as $kind");
	attach($name, $kind);
	return;
}

sub write_at_random
{
	my ($phase) = @_;
	my $dice = Dice->new(fault_seed(), $phase);
	for my $step (1 .. WRITES_OF_A_PHASE)
	{
		my $name = $dice->one_of(sort keys %clients);
		my $interface = $dice->one_of(qw(SQL gRPC JSON));
		my ($method, @arguments) = draw_write($dice, $model);
		my $expected = $model->$method(@arguments);
		my $answer = $clients{$name}{$interface}->$method(@arguments);
		next if $answer eq $expected;
		is($answer, $expected, "$phase: write $step, $method through $interface of $name");
		croak 'the store and the model have parted';
	}
	pass("$phase: each write has the model's answer");
	return;
}

sub listing
{
	my (@kvs) = @_;
	my @numbers = qw(create_revision mod_revision version lease);
	return [ map { join(' ', unpack('H*', $_->{key}), md5_hex($_->{value}), @$_{@numbers}) } @kvs ];
}

sub check_keys
{
	my ($name) = @_;
	for my $interface (qw(SQL gRPC JSON))
	{
		is_deeply(
			listing($clients{$name}{$interface}->kvs_by($_)),
			listing($model->kvs_by($_)),
			"$name lists the keys by $_ through $interface") for qw(key value);
	}
	return;
}

sub check_leases_and_locks
{
	my ($name) = @_;

	# The leases of locks, whose ids the members choose, live longer.
	my @leases = sort { $a <=> $b } keys %{ $model->{leases} };
	my $leases = "SELECT id FROM quorum.leases WHERE granted = '1 day' ORDER BY id";
	is(sql($name, $leases), join("\n", @leases), "$name has the leases");

	my @locks = sort keys %{ $model->{locks} };
	is( sql($name, 'SELECT name, token FROM quorum.locks ORDER BY name'),
		join("\n", map { "$_|$model->{locks}{$_}" } @locks),
		"$name has the locks");
	is(sql($name, "SELECT quorum.acquire('$_', 'rival')"), '', 'and refuses a rival') for @locks;
	return;
}

sub hashes_of
{
	my ($name) = @_;
	my $of_history = sql($name, 'SELECT * FROM quorum.hash_kv()');
	my $of_keys = $clients{$name}{gRPC}->call('Maintenance/HashKV', {})->{hash};
	return "$of_history $of_keys";
}

# Passwords can be checked only while authentication is on.
sub check_passwords
{
	my ($phase) = @_;
	my $dice = Dice->new(fault_seed(), $phase, 'passwords');
	sql('n1', 'SELECT quorum.auth_enable()');
	for my $name (sort keys %clients)
	{
		sql($name, 'SELECT quorum.read_barrier()');
		for my $user (sort keys %{ $model->{passwords} })
		{
			my $interface = $dice->one_of(qw(SQL gRPC JSON));
			my $password = $model->{passwords}{$user};
			my @verdicts =
			  map { $clients{$name}{$interface}->accepts($user, $_) } $password, "$password!";
			is("@verdicts", '1 0', "$name takes only the right password through $interface");
		}
	}
	sql('n1', 'SELECT quorum.auth_disable()');
	return;
}

sub check_members
{
	my ($phase) = @_;
	subtest "$phase: the members agree with the model" => sub {
		for my $name (sort keys %clients)
		{
			is(sql($name, 'SELECT quorum.revision()'), $model->{revision},
				"$name has the revision");
			check_keys($name);
			check_leases_and_locks($name);
			is(hashes_of($name), hashes_of('n1'), "$name has the hashes of n1") if $name ne 'n1';
			is(sql($name, 'SELECT * FROM quorum.check()'), '', "$name has sound pages");
		}
		check_passwords($phase);
	};
	return;
}

sub play
{
	my ($phase) = @_;
	write_at_random($phase);
	check_members($phase);
	return;
}

# A gateway ends its connections when the store is replaced.  JSON has a new one for each call.
sub reconnect
{
	my ($name) = @_;
	sql($name, 'SELECT quorum.read_barrier()');
	my $answers = sub {
		return eval { $clients{$name}{JSON}->call('KV/Range', key_of('any')) };
	};
	wait_until("the gateway of $name serves the new store", $answers);
	$clients{$name}{gRPC} = Mixed::Api->by_grpc(endpoint_of($name));
	return;
}

sub restore_across
{
	my ($from, $to) = @_;
	my $file = $members->home($from) . '/backup';
	succeeds($members->command($from, 'backup', $file), "$from makes a backup");
	my $saved = dclone($model);
	write_at_random("after the backup of $from");
	succeeds($members->command($to, 'restore', $file, qw(--replace --everything --yes)),
		"$to restores it");
	my $revision = sql($to, 'SELECT quorum.revision()');
	cmp_ok($revision, '>', $model->{revision}, 'with a higher revision');
	$model->restore($saved, $revision);
	reconnect($_) for sort keys %clients;
	check_members("the backup of $from");
	return;
}

succeeds($members->create('n1', options_for('n1', 'x86_64')), 'n1 founds a cluster');
attach('n1', 'x86_64');
sql('n1', "SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root')");
write_at_random('x86-64 is alone');

add_member('n2', 'aarch64', 'n1');
check_members('arm64 has joined');
make_leader('n2');
write_at_random('arm64 leads one');
add_member('n3', 'x86_64', 'n2');
play('arm64 leads two');
restore_across('n1', 'n2');

make_leader('n1');
restore_across('n2', 'n1');
play('arm64 follows');

continue_as('n2', 'x86_64');
continue_as('n3', 'aarch64');
check_members('the files are exchanged');
make_leader('n3');
play('arm64 leads on the files of x86-64');

done_testing();
