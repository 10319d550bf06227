# A cluster of the first version is upgraded member by member, under load: clients lose
# nothing and notice nothing.  What it is upgraded to calls itself the next version, so that
# the cluster version rises.
#
# The test builds the first version from the history of the repository, and installs it into
# a copy of the PostgreSQL installation.  Without the history it is skipped.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/291_upgrade.pl

use strict;
use warnings;
use Cwd 'abs_path';
use File::Basename 'dirname';
use FindBin;
use lib "$FindBin::RealBin/lib";
use IPC::Run;
use Lockers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep);

use constant ELECTION_TIMEOUT => 2;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;

my $top    = abs_path("$FindBin::RealBin/..");
my $commit = slurp_file("$top/test/first-version") =~ s/\s+\z//r;
my $source = "$top/build/$commit";

sub run_quietly
{
	my (@command) = @_;
	my $output = '';
	delete local @ENV{qw(MAKEFLAGS MAKELEVEL MFLAGS)};
	IPC::Run::run(\@command, '<', \undef, '>', \$output, '2>&1') or die "@command: $output";
	return $output;
}

# In a clone; scripts/test has done the same in its copy of the sources.
if (!-d "$source/src" && system("git -C '$top' cat-file -e '$commit^{commit}' 2>/dev/null") == 0)
{
	run_quietly('mkdir', '-p', $source);
	run_quietly('sh', '-c', "git -C '$top' archive $commit | tar -C '$source' -xf -");
}
plan skip_all => "the history of this repository does not reach back to commit $commit" unless -d "$source/src";

# PostgreSQL finds its files by their place relative to its program, so the copy has the same folders.
my $root = PostgreSQL::Test::Utils::tempdir();
my %folder = map { my $which = $_; ($which => run_quietly('pg_config', "--$which") =~ s/\s+\z//r) } qw(bindir pkglibdir sharedir);
for (values %folder)
{
	run_quietly('mkdir', '-p', dirname("$root$_"));
	run_quietly('cp', '-a', $_, dirname("$root$_")) unless -d "$root$_";
}
run_quietly('make', '-C', $source, '-j2', 'WERROR=', 'COPT=-O0 -g0', "DESTDIR=$root", 'PG_CONFIG=pg_config', 'install');
my $first = dirname("$root$folder{bindir}");

my $cluster = QuorumCluster->new('upgrade',
	gateway => 1,
	conf    => "pg_quorum.election_timeout = '" . ELECTION_TIMEOUT . "s'");

# Restart a member with another library: that of the first version, if its path is given.
sub restart
{
	my ($i, $path) = @_;
	my $file = $cluster->node($i)->data_dir . '/fault.next_version';
	$cluster->node($i)->stop;
	$cluster->node($i)->{_install_path} = $path;
	$path ? unlink($file) : append_to_file($file, '');
	$cluster->start_member($i);
	return;
}

sub install
{
	my ($i, $path) = @_;
	restart($i, $path);
	$cluster->agreed or die "n$i does not take part";
	$cluster->await_gateways;
	return;
}

sub log_of { return slurp_file($cluster->node($_[0])->logfile) }
sub problem { return $cluster->sql($_[0], 'SELECT reason FROM quorum.status') }

$cluster->node($_)->{_install_path} = $first for $cluster->members;
$cluster->start;
unlike(log_of($_), qr/cluster version/, "n$_ runs the first version") for $cluster->members;

# ---------------------------------------------------------------------------
# Clients
# ---------------------------------------------------------------------------

# puts, reads, watches and renewals of a lease through etcd's API
my $steady = { out => '', err => '' };
$steady->{run} = IPC::Run::start([ "$top/test/etcd/steady", $cluster->endpoints ], '<', \undef, '>', \$steady->{out}, '2>', \$steady->{err}, IPC::Run::timeout(600));
$cluster->wait_until('clients', sub { $steady->{run}->pump_nb; $steady->{out} =~ /ready/ });

my %lockers = map { my ($name, @options) = @$_; ($name => Lockers->new($cluster, name => $name, sessions => 3, duration => 500, limit => 600, @options)) }
  [ 'session', ttl => 5 ], [ 'named', ttl => 5, named => 1 ];
my $token = $cluster->sql(1, "SELECT quorum.acquire('held', 'worker', ttl => '10min')");
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('10min')");
$cluster->sql(1, "SELECT quorum.put('leased', 'x', lease => $lease)");

# ---------------------------------------------------------------------------
# The upgrade
# ---------------------------------------------------------------------------

my ($b, $c);
$cluster->under_load('upgrade', sub {
	my $leader = $cluster->leader;
	($b, $c) = $cluster->followers;
	install($b, undef);
	$cluster->wait_until('both links', sub { problem($b) =~ /older pg_quorum: n\d, n\d/ });
	like(problem($b), qr/^Members have an older pg_quorum: n\d, n\d\.  The cluster version is 1\.$/, "n$b names the older ones");
	install($b, $first);
	pass("n$b has gone back");
	install($b, undef);
	install($c, undef);
	sleep(1);
	unlike(log_of($_), qr/cluster version raised/, "n$_ works as the oldest member does") for $b, $c;
	install($leader, undef);
	ok($cluster->wait_until("the new cluster version on n$_", sub { log_of($_) =~ /cluster version raised from 1 to 2/ }), "n$_ has the new cluster version")
	  for $cluster->members;
}, rate => 20);

is($cluster->sql(2, "SELECT quorum.acquire('held', 'other') IS NULL"), 't', 'the lock that was held is held');
is($cluster->sql(3, "SELECT quorum.release('held', $token)"), 't', 'by its holder');
is($cluster->sql(1, "SELECT quorum.get('leased')"), 'x', 'the lease lives');
is(problem($_), '', "n$_ has no problem") for $cluster->members;

for my $name (sort keys %lockers)
{
	$lockers{$name}->stop;
	my %count = $lockers{$name}->finish;
	note("$name: ", join(', ', map { "$_=$count{$_}" } sort keys %count));
	cmp_ok($count{locked}, '>', 20, "$name: the lock goes round");
	is("$count{twice} $count{false_assert} $count{hung}", '0 0 0', "$name: no token was used twice");

	# A session ends with its member, and its lock with it, a moment before the client notices.
	is($count{overlaps}, 0, "$name: never two holders") if $name eq 'named';
}

$steady->{run}->signal('TERM');
$steady->{run}->finish;
note($steady->{out});
my %count = $steady->{out} =~ /(\w+)=(\d+)/g;
cmp_ok($count{$_} // 0, '>', 20, "the clients had $_") for qw(puts reads renewals events);
is("$count{failed} $count{missed}", '0 0', 'no call failed twice, and no watch missed an event') or diag($steady->{out}, $steady->{err});
cmp_ok($count{worst_ms}, '<', 2000 * ELECTION_TIMEOUT, 'no call took longer than an election');

# ---------------------------------------------------------------------------
# The old SQL, and the way back
# ---------------------------------------------------------------------------

$cluster->sql($_, 'ALTER EXTENSION pg_quorum UPDATE') for $cluster->members;
is($cluster->sql($b, "SELECT quorum.put('updated', 'yes') > 0"), 't', 'the extension is updated');

restart($b, $first);
ok($cluster->wait_until('a refusal', sub { log_of($b) =~ /the cluster version is 2, this pg_quorum knows versions 1 to 1/ }), 'the first version refuses to take part, and says why');
is($cluster->sql($c, "SELECT quorum.put('without', 'it') > 0"), 't', 'the others work');
install($b, undef);
is($cluster->differences, '', 'with the new version it takes part again');

$cluster->stop;
done_testing();
