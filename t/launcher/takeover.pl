# Members are founded from the data directories of etcd, and serve no client before
# they have the contents of the newest one.
#
# Tier: all
# Needs: etcd, etcd-3.5
# Short tier: ci
# Short needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl etcd_tool);
use EtcdFiles qw(contents);
use File::Path 'rmtree';
use Grpc qw(b64 key_of);
use JSON::XS;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGQ_FAULTS} = 1;
Psql::keep_all_sessions();

# Only the directories say who the members are.
my $cluster = QuorumCluster->new('takeover', gateway => 1, conf => <<'CONF');
pg_quorum.initial_cluster = ''
pg_quorum.request_timeout = '120s'
CONF
my $etcd = Etcd->new(members => 3);
$etcd->{peer} = [ map { $cluster->port($_) } 1 .. 3 ];
$etcd->start;

sub ctl
{
	my ($endpoint, @arguments) = @_;
	my $run;
	$cluster->wait_until("etcdctl $arguments[0]",
		sub { ($run = etcdctl($endpoint, @arguments))->{code} == 0 }, 120)
	  or die $run->{err};
	return $run->{out};
}

sub shows
{
	my ($i, $query, $expected, $what) = @_;
	my $got;
	$cluster->wait_until($what, sub { ($got = $cluster->try_sql($i, $query) // '') =~ $expected },
		120);
	return like($got, $expected, $what);
}

sub says { my ($i, @rest) = @_; return shows($i, 'SELECT reason FROM quorum.status', @rest) }
sub directory { my ($path) = @_; return "pg_quorum.etcd_data_dir = '$path'" }
sub hold { my ($i) = @_; return $cluster->node($i)->data_dir . '/fault.hold_takeover' }
sub header { my ($endpoint) = @_; return decode_json(ctl($endpoint, qw(get a -w json)))->{header} }

# The ids, names and peer URLs
sub members
{
	my ($endpoint) = @_;
	return join("\n",
		sort map { join(',', (split(/, /))[ 0, 2, 3 ]) }
		  split(/\n/, ctl($endpoint, qw(member list))));
}

sub restart
{
	my ($i, @settings) = @_;
	$cluster->node($i)->append_conf('postgresql.conf', $_) for @settings;
	$cluster->node($i)->restart;
	return;
}

# A member is added that never runs.
my $old = $etcd->endpoint(2);
my $fourth = 'http://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();
$cluster->wait_until(
	'a fourth member',
	sub {
		etcdctl($old, qw(member add n4 --learner), "--peer-urls=$fourth");
		members($etcd->endpoint(1)) =~ /\Q$fourth\E/;
	},
	120) or die 'etcd has not added a member';

# Member 1 misses the last write.  The large values make a load of several commands.
my ($lease) = ctl($old, qw(lease grant 36000)) =~ /lease (\w+)/;
ctl($old, qw(put a), $_, "--lease=$lease") for qw(first second);
my $early = header($old)->{revision} - 1;
ctl($old, 'put', "large$_", { input => $_ x 300_000 }) for 1 .. 3;
$cluster->wait_until('a user',
	sub { etcdctl($old, qw(user add alice:secret)); ctl($old, qw(user list)) }, 120);
ctl($old, qw(snapshot save), "$etcd->{folder}/snapshot");
my $saved = contents($old);
ctl($etcd->endpoint(1), qw(get a));
$etcd->stop_member(1);
ctl($old, qw(put late yes));
my %expected = (
	now => contents($old),
	early => contents($old, $early),
	members => members($old),
	%{ header($old) });
$etcd->shut_down;

# --- Members that do not fit

$cluster->make_member($_, directory($etcd->data_folder($_))) for 1, 2;
$cluster->make_member(3, "pg_quorum.initial_cluster = '" . $cluster->initial_cluster(3) . "'");
append_to_file(hold($_), '') for 1 .. 3;
says(
	1,
	qr/"n3" belongs to another cluster\.  It has no data directory of etcd.*A takeover of etcd/,
	'a member without a directory is named');
says(3, qr/a data directory of etcd, which this member lacks/, 'and says what it lacks');
restart(3, directory("$etcd->{folder}/none"));
says(3, qr/cannot be taken over.*none/, 'a directory that does not exist is refused');
restart(3, directory($etcd->data_folder(1)));
says(
	3,
	qr/cannot be taken over.*belongs to member "n1", not to "n3"/,
	'and so is that of another member');

# --- The load stops in the middle

restart(3, directory($etcd->data_folder(3)), 'pg_quorum.initial_cluster_state = existing');
says($_, qr/has loaded [1-9]\d* changes/, "n$_ shows the progress") for 1 .. 3;
for my $call (
	"get('a')",
	"get('a', serializable => true)",
	"put('a', 'early')",
	"import('SELECT quorum.export()')")
{
	like(
		($cluster->sql_error(1, "SELECT quorum.$call"))[1],
		qr/57P03.*not loaded yet/,
		"$call is refused");
}

my $logged = -s $cluster->node(1)->logfile;
ok( $cluster->wait_until(
		'a handover',
		sub {
			$cluster->try_sql(2,
				"SET pg_quorum.request_timeout = '2s'; SELECT quorum.move_leader('n1')");
			slurp_file($cluster->node(1)->logfile, $logged) =~
			  /It has a newer data directory of etcd/;
		},
		120),
	'a leader with an older directory hands over');

$cluster->stop_immediately($_) for 1 .. 3;
$cluster->start_member($_) for 1, 3;
says(1, qr/has loaded|is taking etcd over/, 'after a crash the cluster still waits');
$cluster->await_gateways;
my $grpc = Grpc->new($cluster->endpoint(1));
$grpc->send_call('KV/Range', key_of('late', serializable => \1));
unlink(hold($_)) for 1 .. 3;
is($grpc->answer->{responses}[0]{kvs}[0]{value},
	b64('yes'), 'a call waits for the load, which has the last write');

# --- Clients continue

$cluster->start_member(2);
$cluster->await_gateways;
my $new = $cluster->endpoint(2);
my $header = header($new);
is($header->{$_}, $expected{$_}, "the same $_") for qw(cluster_id member_id revision);
cmp_ok($header->{raft_term}, '>', $expected{raft_term}, 'a higher term');
is(members($new), $expected{members}, 'the same members');
ok(contents($new) eq $expected{now}, 'the same keys');
is(contents($new, $early), $expected{early}, 'the same history');
like(ctl($new, qw(lease timetolive --keys), $lease), qr/TTL\(36000s\).*\[a\]/, 'the same lease');
is(ctl($new, qw(user list)), "alice\n", 'the same user');
is($cluster->differences, '', 'on all members');

rmtree($etcd->data_folder(2));
restart(2);
shows(2, "SELECT quorum.get('late')", qr/yes/, 'the directory is not needed again');

# --- A directory that was made from a snapshot

$cluster->node($_)->stop for 2, 3;
SKIP:
{
	my $etcdutl = etcd_tool('etcdutl-3.5') // skip('etcdutl is not built', 1);
	my $restored = Etcd->new(snapshot => "$etcd->{folder}/snapshot", restore => $etcdutl);
	$cluster->sql(1, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
	restart(1, directory($restored->data_folder(1)));
	$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
	ctl($cluster->endpoint(1), qw(get a));
	ok(contents($cluster->endpoint(1)) eq $saved, 'a restored directory is taken over');
}

# --- One member of three, which drops the others

$cluster->sql(1, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
restart(1, directory($etcd->data_folder(1)), 'pg_quorum.force_new_cluster = on');
$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
shows(
	1, "SELECT quorum.get('a'), count(*) FROM quorum.members",
	qr/^second\|1$/, 'one directory is enough with force_new_cluster');

$cluster->stop;
done_testing();
