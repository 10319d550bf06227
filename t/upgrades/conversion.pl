# "pg_quorum convert" for the members that releases have made in each of their layouts: alone and as
# one of three, by renaming and by copying, and with cuts of the power at steps that PGQ_FAULT_SEED
# draws.  PGQ_SOAK cuts it again and again until it is through.
#
# Tier: all
# Needs: hosts, releases, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/conversion.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed 'fault_seed';
use Findings 'causes';
use Hosts;
use List::Util 'first';
use Releases;
use Test::More;

my ($cli, $bin) = Hosts::Member::folders();
my ($version) = $bin =~ m{\A/usr/lib/postgresql/(\d+)/}
  or plan(skip_all => "the programs are not Debian's");
my $last = last_release();
my $oldest = first { -x "$_->{source}/cli/pg_quorum" } releases();
my $bed = Hosts->new(volatile_disks => 1);
my @hosts = my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;
note('PGQ_FAULT_SEED=' . fault_seed());
srand(fault_seed());

my @LIBRARY = ("/usr/lib/postgresql/$version/lib", "/usr/share/postgresql/$version");
my $SETTINGS = "/etc/postgresql/$version/quorum_n1";

# Who runs the commands
my $user = 'root';

sub outcome
{
	my ($host, @words) = @_;
	return join(' ', $host->run([ 'pg_quorum', @words ], user => $user));
}

sub sql
{
	my ($host, $sql) = @_;
	my @psql = (qw(pg_quorum psql -XqAt -c), "SET pg_quorum.request_timeout = '2min'", '-c', $sql);
	return $host->must(\@psql, user => $user);
}

sub runs { my ($host) = @_; return ($host->run('pg_isready -h 127.0.0.1 -p 5440'))[0] == 0 }

# Run the command of a release with that release's library.  Then the packages are upgraded.
sub as_release
{
	my ($release, $host, $words, %args) = @_;
	my $root = $release->{postgres} =~ s{/usr/lib/postgresql/\d+\z}{}r;
	$host->must([ qw(mount -n --bind), "$root$_", $_ ]) for @LIBRARY;
	my $output = $host->must([ "$release->{source}/cli/pg_quorum", @$words ], user => $user, %args);
	$host->must([ qw(umount -n --lazy), @LIBRARY ]);
	return $output;
}

# What a copy that the server has noticed would change
sub identity
{
	my ($host) = @_;
	return sql($host,
			"SELECT quorum.get_kv('kept'), quorum.revision(), cluster_id, member_id, "
		  . '(SELECT array_agg(id ORDER BY id) FROM quorum.members) FROM quorum.status');
}

sub make_sole
{
	my ($release, @options) = @_;
	as_release($release, $n1, [ 'create', $n1->own_options, @options ]);
	sql($n1, "SELECT quorum.put('kept', 'yes')");
	$n1->must('sync -f /srv');
	return identity($n1);
}

# The folders from which PostgreSQL would start
sub startable
{
	my ($host) = @_;
	my $find = q{find /srv -name base -prune -o -name PG_VERSION -printf '%h\n'};
	return map { s{\A/srv/\.system/lib}{/var/lib}r } split(/\n/, $host->must($find));
}

# Cut the power after so many steps of "convert", counted from its first change.  Returns false if
# the command has ended before that.
sub cut_after
{
	my ($host, $steps, @options) = @_;
	my @perl = ('perl', "-I$FindBin::RealBin/../lib", "-MCommandSteps=$steps,converting");
	my $job =
	  $host->start([ @perl, "$cli/pg_quorum", 'convert', @options ], user => $user, stdin => '');
	$bed->wait_until('the step', sub { !$job->is_running || $job->errors =~ /^halted$/m }, 240);
	if (!$job->is_running)
	{
		is($job->status, 0, 'the conversion has ended') or diag($job->errors);
		return 0;
	}
	my $step = ($job->errors =~ /^(step .*)/mg)[-1];

	# Any sync commits the journal.  New names then survive, but not the contents of their files.
	$host->must('echo >>/srv/other && sync /srv/other');
	$host->power_cut;
	$host->power_on;
	cmp_ok(scalar(startable($host)), '<=', 1, "at most one copy can start after a cut at $step");
	return 1;
}

sub convert_with_cuts
{
	my ($host, $what, @options) = @_;
	for my $cut (1 .. ($ENV{PGQ_SOAK} ? 60 : 3))
	{
		cut_after($host, 2 + int(rand($ENV{PGQ_SOAK} ? 5 + $cut : 24)), @options) or last;
	}
	return like(outcome($host, 'convert', @options), qr/\A0 /, "$what: the conversion is repeated");
}

sub is_converted
{
	my ($host, $place, $identity) = @_;
	my $owner = $user eq 'root' ? 'pg_quorum' : $user;
	is(identity($host), $identity, 'the member runs, with its data, ids and revision');
	is_deeply([ startable($host) ], ["$place/data"], 'in the new folder alone');
	is($host->must("find $place/data $place/tls ! -user $owner"), '', "as $owner");
	unlike($host->must("cat $place/data/server.log"), qr/copied|quarantin/, 'it is no copy');
	is( $host->must(
			"find /etc/postgresql /var/lib/postgresql /etc/pg_quorum -name 'quorum_*' -o -name '*.converting'"
		),
		'',
		'nothing old is left');
	return;
}

sub destroy { return like(outcome($n1, qw(destroy --yes)), qr/\A0 /, 'it can be destroyed') }

# ---------------------------------------------------------------------------
# One of Debian's clusters, with settings of its operator

my $identity = make_sole($last);
my $key = $n1->read_file('/etc/pg_quorum/n1/tls/ca.key');
$n1->must(<<"SHELL");
set -e
cd $SETTINGS
echo "work_mem = 5MB" >>postgresql.conf
echo "temp_buffers = 9MB" >conf.d/own.conf
echo "lock_timeout = 7min" >../shared.conf
echo "deadlock_timeout = 3s" >absolute.conf
printf "include '../shared.conf'\\ninclude '$SETTINGS/absolute.conf'\\n" >>postgresql.conf
echo "host shop all 192.0.2.0/24 reject" >>pg_hba.conf
SHELL
sql($n1, "ALTER SYSTEM SET maintenance_work_mem = '11MB'");

$n1->must('mv /etc/pg_quorum/n1 /etc/n1.away');
like(
	outcome($n1, 'create', $n1->own_options),
	qr/\A1 .*quorum_n1" has the data of an earlier member/s,
	'no new member takes the place of one that has lost its description');
$n1->must('mv /etc/n1.away /etc/pg_quorum/n1');

like(outcome($n1, @$_), qr/\A0 /, "\"$_->[0]\" works before the conversion")
  for ['status'], [qw(backup /srv/copy)], [qw(stop --yes)], ['start'];
is( causes('layout', ($n1->run('pg_quorum doctor --json'))[1])->{command},
	'pg_quorum convert',
	'the doctor names the step');
like(outcome($n1, @$_), qr/\A1 .*pg_quorum convert/s, "and so does \"$_->[0]\"")
  for ['restart'], ['renew'], [ 'create', $n1->own_options, '--if-needed' ];

my $server = sql($n1, 'SELECT pg_postmaster_start_time()');
$n1->must(<<'SHELL');
set -e
mkdir /srv/small /srv/papers /srv/shop && touch /srv/papers/thesis && chown postgres /srv/shop
mount -n -t tmpfs -o mode=755,size=20m small /srv/small
install -m 600 -o postgres /dev/null /srv/private.crl
SHELL
like(
	outcome($n1, qw(convert --data /srv/small)),
	qr/\A1 .*it needs \d+ MB/s,
	'a small volume is refused');
like(outcome($n1, qw(convert --data /srv/papers)), qr/\A1 .*is not empty/s,
	'so is a folder in use');
like(
	outcome($n1, qw(convert --data /srv/shop/n1)),
	qr/\A1 .*other users than root/s,
	'one of another user');
$n1->write_file("$SETTINGS/conf.d/private.conf", "ssl_crl_file = '/srv/private.crl'\n");
like(
	outcome($n1, 'convert'),
	qr/\A1 .*could not use "\S+private.crl"/s,
	'and a file that only postgres reads');
$n1->must("rm $SETTINGS/conf.d/private.conf");
is(sql($n1, 'SELECT pg_postmaster_start_time()'), $server, 'the server has run on');

like(outcome($n1, qw(convert --if-needed)), qr/\A0 .*^changed/ms, 'the member is converted');
is_converted($n1, '/var/lib/pg_quorum/n1', $identity);
my @settings = qw(work_mem temp_buffers lock_timeout deadlock_timeout maintenance_work_mem);
is(sql($n1, 'SELECT ' . join(', ', map { "current_setting('$_')" } @settings)),
	'5MB|9MB|7min|3s|11MB', "it has the operator's settings");
is(sql($n1, "SELECT auth_method FROM pg_hba_file_rules WHERE database = '{shop}'"),
	'reject', 'and rules');
is($n1->read_file('/etc/pg_quorum/n1/tls/ca.key'), $key, 'and its authority');
isnt(($n1->run("cat /etc/pg_quorum/n1/$_", user => 'postgres'))[0], 0, "postgres cannot read $_")
  for qw(tls/ca.key data/PG_VERSION);
unlike($n1->read_file('/etc/postgresql-common/user_clusters'),
	qr/pg_quorum/, "Debian's rule has gone");
$server = sql($n1, 'SELECT pg_postmaster_start_time()');
like(outcome($n1, 'convert'), qr/\A0 .*already/, 'a second conversion');
like(outcome($n1, qw(convert --if-needed)), qr/\A0 unchanged/, 'changes nothing');
is(sql($n1, 'SELECT pg_postmaster_start_time()'), $server, 'and does not restart');
destroy();

# ---------------------------------------------------------------------------
# Each layout, with cuts.  /srv and /var/lib are two mounts.

$n1->must("ln -s $bin /srv/bin && install -d -o postgres /srv/own");
for my $case (
	[ "Debian's, copied", $last, 'root', [], [qw(--data /srv/member)], '/srv/member' ],
	[ "Debian's of $oldest->{number}", $oldest, 'root', [], [], '/var/lib/pg_quorum/n1' ],
	[ "root's", $last, 'root', [qw(--bin /srv/bin)], [], '/var/lib/pg_quorum/n1' ],
	[ "a user's", $last, 'postgres', [qw(--data /srv/own/n1)], [], '/srv/own/n1' ])
{
	my ($what, $release, $owner, $creation, $options, $place) = @$case;
	$user = $owner;
	$identity = make_sole($release, @$creation);
	convert_with_cuts($n1, $what, @$options);
	sql($n1, 'ALTER EXTENSION pg_quorum UPDATE') if !$release->{rolling};
	is_converted($n1, $place, $identity);
	destroy();
}
$user = 'root';

# The WAL has a volume of its own, and the operator chooses again.
$identity = make_sole($last);
my $data = "/var/lib/postgresql/$version/quorum_n1";
$n1->must("pg_quorum stop --yes && mv $data/pg_wal /srv/wal && ln -s /srv/wal $data/pg_wal");
$n1->must('sync -f /srv');
cut_after($n1, 9, qw(--data /srv/first));
like(outcome($n1, qw(convert --data /srv/member)), qr/\A0 /, 'a conversion gets another folder');
$n1->pg_quorum('start');
is_converted($n1, '/srv/member', $identity);
is($n1->must('readlink /srv/member/data/pg_wal; ls -d /srv/first*/ 2>/dev/null; true'),
	'/srv/wal', 'the WAL has stayed, and the first folder has gone');
destroy();

$identity = make_sole($last);
$n1->pg_quorum(qw(stop --yes));
my $supervisor = $n1->start([qw(pg_quorum start --foreground)], stdin => '', merge => 1);
$bed->wait_until('the start', sub { outcome($n1, 'status') =~ /\A0 / });
like(outcome($n1, 'convert'), qr/\A0 /, 'a member is converted under a supervisor');
is_converted($n1, '/var/lib/pg_quorum/n1', $identity);
is($supervisor->stop, 0, 'which has stayed');
ok(!runs($n1), 'and has run the server');
destroy();

make_sole($last);
destroy();
is($n1->must("find /etc/postgresql /var/lib/postgresql /etc/pg_quorum/ -name '*n1'"),
	'', 'also without a conversion');

# ---------------------------------------------------------------------------
# A cluster of three

my ($token) = as_release($last, $n1, [ 'create', $n1->own_options ]) =~ /(\S+)\s*\z/;
as_release($last, $_, [ 'join', $_->own_options, $n1->address ], stdin => $token) for $n2, $n3;
$bed->wait_until('three voters',
	sub { sql($n1, 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 3 });
sql($n1, "SELECT quorum.put('kept', 'yes')");
my %identity = map { ($_->name => identity($_)) } @hosts;

$n3->pg_quorum(qw(stop --yes));
$bed->wait_until('the absence of n3', sub { outcome($n1, 'status') =~ /unreachable/ });
like(
	outcome($n1, 'convert'),
	qr/\A1 .*nothing was changed.*majority/s,
	'the majority is not put at risk');
like(outcome($n3, qw(convert --data /srv/member)), qr/\A0 /, 'a stopped member is converted');
ok(!runs($n3), 'and stays stopped');
$n3->pg_quorum('start');
is_converted($n3, '/srv/member', $identity{n3});

convert_with_cuts($n1, 'one of three', qw(--data /srv/member));
is_converted($n1, '/srv/member', $identity{n1});
like(
	outcome($n2, 'convert'),
	qr/\A0 (?!.*Waiting for the restart)/s,
	'the last has its turn at once');
is_converted($n2, '/var/lib/pg_quorum/n2', $identity{n2});
ok($bed->wait_until('a sound cluster', sub { outcome($n2, 'status') =~ /works, and survives/ }),
	'all three take part');

done_testing();
