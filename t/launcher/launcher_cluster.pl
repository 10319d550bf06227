# "pg_quorum etcd" on three hosts, as etcd's manual describes it: a new cluster, a planned stop,
# a member that is replaced, the loss of the majority, and TLS between the members.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/launcher_cluster.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Certificates 'certificate_command';
use JSON::PP;
use Launched;
use List::Util 'first';
use Test::More;

my $bed = Hosts->new;
my @hosts = map { $bed->add("infra$_") } 1 .. 3;

sub value { my ($member, $key) = @_; return $member->insist('get', $key, '--print-value-only') }
sub put { my ($member, @pair) = @_; return $member->insist('put', @pair) }
sub list { my ($member) = @_; return [ sort split(/\n/, $member->insist(qw(member list))) ] }
sub id_of { my ($member) = @_; return sprintf('%x', status($member)->{header}{member_id}) }

sub status
{
	my ($member) = @_;
	return decode_json($member->insist(qw(endpoint status -w json)))->[0]{Status};
}

# The command of a finding on the first host.  A session waits until the server has it once, which costs less.
sub advice
{
	my ($id) = @_;
	$hosts[0]->pg_quorum(qw(psql -X -c), <<"SQL");
DO \$\$ BEGIN
	WHILE (SELECT count(*) FROM jsonb_array_elements(quorum.diagnose()->'findings') f WHERE f->>'id' = '$id') <> 1 LOOP
		PERFORM pg_sleep(0.25);
		COMMIT;
	END LOOP;
END \$\$
SQL
	return join("\n",
		map { $_->{command} }
		  grep { $_->{id} eq $id }
		  @{ decode_json(($hosts[0]->run('pg_quorum doctor --json'))[1])->{findings} });
}

# Returns what etcdctl has printed.  A call that has timed out may have added the member all the same.
sub add_member
{
	my ($member, $name, $url) = @_;
	return $bed->wait_until(
		'member add',
		sub {
			$member->try_etcdctl(qw(member remove), $_)
			  for map { /^(\w+), unstarted/ } @{ list($member) };
			my $printed = $member->try_etcdctl(qw(member add), $name, '--peer-urls', $url);
			sleep(1) if !$printed;    # the voters must have been connected for five seconds
			return $printed;
		},
		180);
}

sub leader
{
	my (@members) = @_;
	return $bed->wait_until(
		'a leader',
		sub {
			first
			{
				my $status = status($_);
				($status->{leader} // 0) eq $status->{header}{member_id}
			} @members;
		});
}

# ---------------------------------------------------------------------------
# A new cluster
# ---------------------------------------------------------------------------

# The leader stays until it is stopped.
sub start_founder
{
	my ($host) = @_;
	return Launched->start($host,
		[ Launched::cluster_flags($host, \@hosts), qw(--election-timeout 15000) ]);
}

my @members = start_founder($hosts[0]);
$members[0]->hear(qr{gateway listens on http://127\.0\.0\.1:2379}, 180);
$hosts[0]->must('curl -s http://127.0.0.1:2379/version');
unlike($members[0]->output, qr/ready to serve/, 'one member of three is not ready');
push @members, map { start_founder($_) } @hosts[ 1, 2 ];
$_->await_ready for @members;
put($members[0], qw(a 1));
is(value($members[2], 'a'), 1, 'three are a cluster');
is_deeply(
	[ sort map { s/^\w+, //r } @{ list($members[2]) } ],
	[
		map {
			sprintf('started, %s, http://%2$s:2380, http://%2$s:2379, false', $_->name, $_->address)
		} @hosts
	],
	'with the names and URLs of the flags');
is( $hosts[0]->must(q{ss -Hltn 'sport = 2380' | awk '{ print $4 }'}),
	$hosts[0]->address . ':2380',
	'a member listens for peers only where it is told to');

my $leader = leader(@members);
is($leader->stop, 0, 'a leader stops at SIGTERM');
like($leader->output, qr/handing leadership over/, 'and hands over');
@members = map { $_ == $leader ? $_->again->await_ready : $_ } @members;

# ---------------------------------------------------------------------------
# A member is replaced
# ---------------------------------------------------------------------------

my $id = id_of($members[2]);
$bed->wait_until('the removal',
	sub { $members[0]->try_etcdctl(qw(member remove), $id) || !$members[2]->is_running });
like(
	$members[2]->outcome,
	qr/^0: .*permanently removed from the cluster/s,
	'a member that is removed ends');
like(
	$members[2]->again->outcome,
	qr/^0: .*permanently removed from the cluster/s,
	'also when it is started again');

my $peer_url = 'http://' . $hosts[2]->address . ':2380';
my $client_url = 'http://' . $hosts[2]->address . ':2379';
my %printed = add_member($members[0], 'infra3.example.org', $peer_url) =~ /^(ETCD_\w+)="(.*)"$/mg;
is($printed{ETCD_INITIAL_CLUSTER_STATE}, 'existing', '"member add" prints variables');
$hosts[2]->must([ qw(rm -r), Launched::DATA_DIR ]);
$members[2] = Launched->start(
	$hosts[2],
	[
		'--data-dir', Launched::DATA_DIR,
		'--listen-peer-urls', $peer_url,
		'--listen-client-urls', "$client_url,http://127.0.0.1:2379",
		'--advertise-client-urls', $client_url
	],
	env => \%printed)->await_ready;
is(value($members[2], 'a'), 1, 'with which a new member joins');
ok( $bed->wait_until(
		'its vote',
		sub { $members[2]->sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 3 }),
	'and gets a vote');

# ---------------------------------------------------------------------------
# The majority is lost
# ---------------------------------------------------------------------------

put($members[0], qw(b 2));
$id = id_of($members[2]);
$members[2]->stop('KILL');
is( advice('lost-member'),
	"etcdctl member remove $id",
	'the doctor names the command of etcd for a lost member');
$id = id_of($members[0]);
$members[1]->stop('KILL');
is( advice('lost-majority'),
	'pg_quorum etcd --force-new-cluster',
	'and its flag for a lost majority');
$members[0]->stop('KILL');
my $first = $members[0]->again('--force-new-cluster')->await_ready;
is(value($first, 'b'), 2, '--force-new-cluster keeps the data');
like(
	join("\n", @{ list($first) }),
	qr/\A0*$id, started, infra1,[^\n]*\z/,
	'and only this member, with its id');

# ---------------------------------------------------------------------------
# TLS between the members
# ---------------------------------------------------------------------------

sub https { my ($host) = @_; return 'https://' . $host->address . ':2380' }

sub certificate_of
{
	my ($host) = @_;
	return (
		$host->run([ qw(openssl s_client -starttls postgres -connect), $host->address . ':2380' ]))
	  [1] =~ /^subject=(.*)/m ? $1 : '';
}

my @pair = @hosts[ 0, 1 ];

sub start_with_tls
{
	my ($host, @flags) = @_;
	return Launched->start($host,
		[ Launched::cluster_flags($host, \@pair, peer => 'https'), @flags ]);
}

$first->insist(qw(member update), $id, '--peer-urls', https($hosts[0]));
$first->stop;
$first = start_with_tls($hosts[0], '--peer-auto-tls')->await_ready;
add_member($first, 'infra2', https($hosts[1]));
$hosts[1]->must([ qw(rm -r), Launched::DATA_DIR ]);
@members = (
	$first,
	start_with_tls($hosts[1], qw(--peer-auto-tls --initial-cluster-state existing))->await_ready);
is(value($members[1], 'b'), 2, 'members connect with --peer-auto-tls');
like($bed->wait_until('a handshake', sub { certificate_of($hosts[1]) }),
	qr/O ?= ?etcd/, 'with certificates that they have made');
$_->stop for @members;

# Only root can read the files, and the authority is an intermediate one.
my %address_of = (renewed => $pair[0]->address, map { ($_->address => $_->address) } @pair);
my @commands = (certificate_command('root'), certificate_command('ca', issuer => 'root'));
for my $name (sort keys %address_of)
{
	push @commands,
	  certificate_command(
		$name,
		issuer => 'ca',
		extensions => [ 'basicConstraints=CA:false', "subjectAltName=IP:$address_of{$name}" ]);
}
$hosts[0]->must(join(' && ', 'mkdir -m 700 /srv/pki', 'cd /srv/pki', 'umask 077', @commands));
$hosts[1]->must('mkdir -m 700 /srv/pki');
$hosts[1]->write_file("/srv/pki/$_", $hosts[0]->read_file("/srv/pki/$_"))
  for 'ca.crt', map { $hosts[1]->address . ".$_" } qw(crt key);
@members = map {
	start_with_tls(
		$_, qw(--peer-client-cert-auth --peer-trusted-ca-file /srv/pki/ca.crt),
		'--peer-cert-file', '/srv/pki/' . $_->address . '.crt',
		'--peer-key-file', '/srv/pki/' . $_->address . '.key')
} @pair;
$_->await_ready for @members;
put($members[0], qw(c 3));
is(value($members[1], 'c'), 3, 'members connect with certificates from files');
my @login = (qw(psql -w -U quorum_peer -d postgres -p 2380 -h), $hosts[0]->address, '-c', '');
ok( $bed->wait_until(
		'a refusal', sub { ($hosts[2]->run(\@login))[2] =~ /requires a valid client certificate/ }),
	'and let nobody in who has none');

$hosts[0]->must([ 'cp', "/srv/pki/renewed.$_", '/srv/pki/' . $hosts[0]->address . ".$_" ])
  for qw(crt key);
ok($bed->wait_until('the new certificate', sub { certificate_of($hosts[0]) =~ /renewed/ }),
	'replaced files are used without a signal');

done_testing();
