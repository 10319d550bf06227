# rejoin() works on every member, and discards nothing before the cluster has taken the member in.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/ways_out.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient pg_ctl);
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(volatile_disks => 1);
my ($n1, $n2, $n3) = $bed->cluster(3);
be_patient($n1, $n2, $n3);
$n1->sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('k/' || i, 'v')) FROM generate_series(1, 100) i");

sub status_is
{
	my ($host, $column, $pattern, $what) = @_;
	my $value;
	$bed->wait_until($what,
		sub { ($value = $host->try_sql("SELECT $column FROM quorum.status") // '') =~ $pattern });
	return like($value, $pattern, $what);
}

# Move the data directory, as to another disk.
sub move_data
{
	my ($host) = @_;
	my $data = $host->data_dir;
	$host->sql('SELECT quorum.read_barrier()');
	pg_ctl($host, 'stop');
	$host->must("cp -a $data $data.new && rm -r $data && mv $data.new $data && sync -f $data");
	pg_ctl($host, 'start');
	return status_is($host, 'role', qr/^quarantined$/, $host->name . ' is quarantined');
}

sub has_data
{
	my ($host, $what) = @_;
	return is($host->try_sql("SELECT quorum.count('k/', prefix => true, serializable => true)"),
		100, $what);
}

sub votes_again
{
	my ($host, $what) = @_;
	status_is($host, 'role', qr/^(?:follower|leader)$/, $what) or die 'the cluster is not complete';
	return has_data($host, 'it has the data');
}

# Call rejoin() until the status shows this.  The instance goes on asking when the call has ended.
sub begin_rejoin
{
	my ($host, @status) = @_;
	my $call = $host->session;
	$call->send_line('SELECT quorum.rejoin();');
	status_is($host, @status);
	$host->sql(
		"SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT quorum.rejoin%'"
	);
	$call->finish;
	return;
}

sub address_of
{
	my ($host) = @_;
	return $n3->sql(
		"SELECT quorum.read_barrier() \\g /dev/null\nSELECT conninfo FROM quorum.members WHERE name = '"
		  . $host->name
		  . "'");
}

# The setting of the first member names no other one, and an address that is not its present one.
$n1->sql("SELECT quorum.member_update('n1', '" . (address_of($n1) . ' sslmode=verify-ca') . "')");
my $address =
  $bed->wait_until('the new address', sub { address_of($n1) =~ /(.*verify-ca.*)/ && $1 });
move_data($n1);
like(($n1->run('pg_quorum doctor'))[1], qr/^ +pg_quorum rejoin$/m, 'doctor names the way out');
my ($follower) = $bed->followers($n2, $n3);
ok( $bed->wait_until(
		'a refusal',
		sub {
			$follower->sql("SELECT state FROM quorum.members WHERE name = 'n1'") eq 'disconnected';
		}),
	'a follower does not count on it');
is(($n1->psql('SELECT quorum.rejoin()'))[2], '', 'the first member rejoins');
votes_again($n1, 'and votes');
is(address_of($n1), $address, 'at the address that member_update() gave it');

# The leader takes n2 in, but cannot connect to it.  Its setting names only n1.
move_data($n2);
$bed->leader($n1, $n3);
my $old_id = $n2->sql('SELECT member_id FROM quorum.status');
$bed->drop([ $n1, $n3 ], $n2, only => 'new');
$bed->drop($n2, $n1, only => 'new');
pg_ctl($n2, 'restart');
begin_rejoin($n2, 'role', qr/^joining$/, 'n2 asks to join');
ok( $bed->wait_until(
		'a learner',
		sub { $n3->sql("SELECT is_learner FROM quorum.members WHERE name = 'n2'") eq 't' }),
	'a member asks one that its setting does not name');
status_is(
	$n2, 'reason',
	qr/their leader and this instance cannot reach each other/,
	'the status says what is missing');
has_data($n2, 'it keeps its data while the leader does not reach it');
$n2->power_cut;
$n2->power_on;
status_is($n2, 'role', qr/^joining$/, 'it asks again after a power cut');
has_data($n2, 'and still has its data');
$bed->heal;
votes_again($n2, 'it joins when the network is mended');
isnt($n2->sql('SELECT member_id FROM quorum.status'), $old_id, 'under a new id');

# The power fails after n1 has discarded its data.  A lack of disk space keeps the new state away until then.
move_data($n1);
$bed->leader($n2, $n3);
$n1->sql("ALTER SYSTEM SET pg_quorum.disk_reserve = '1TB'; SELECT pg_reload_conf()");
begin_rejoin($n1, 'keys', qr/^0$/, 'n1 discards its data');
$n1->sql('ALTER SYSTEM RESET pg_quorum.disk_reserve');
$n1->power_cut;
$n1->power_on;
votes_again($n1, 'it finishes by itself after a power cut');

# One of the others is dead, and one refuses the login.
move_data($n1);
$n2->power_cut;
$n3->sql('ALTER ROLE quorum_peer NOLOGIN');
my (undef, undef, $error) =
  $n1->psql("SET pg_quorum.request_timeout = '30s'; SELECT quorum.rejoin()");
like($error, qr/57P03/, 'without a quorum, rejoin() fails');
like($error, qr/Member "n3":[^\n]*not permitted to log in/, 'it names a refused login');
like($error, qr/Member "n2":/, 'and a member that does not answer');
has_data($n1, 'the member has its data');
cmp_ok($n1->sql('SELECT count(*) FROM quorum.export(serializable => true)'),
	'>', 2, 'which can be exported');
is($n1->sql('SELECT quorum.new_cluster()'), 't', 'it founds a new cluster');
is($n1->sql("SELECT quorum.count('k/', prefix => true)"), 100, 'with that data');
is($n1->sql('SELECT name, conninfo FROM quorum.members'), "n1|$address", 'and at its address');

done_testing();
