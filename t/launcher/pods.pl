# "pg_quorum etcd" in one pod after the other on a small volume, with drawn users and limits.
#
# Each pod serves with all keys, or ends and names what it lacks.  No process crashes.
# PGQ_FAULT_SEED chooses the draws.
#
# Tier: all
# Needs: hosts, releases, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/pods.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Container;
use Dice;
use FaultSeed 'fault_seed';
use IO::Socket::IP;
use JSON::XS;
use MIME::Base64;
use Releases;
use Test::More;
use Time::HiRes 'sleep';
use Timeout 'wait_until';

my $bed = Hosts->new;
my $host = $bed->add('node');
$host->must('mkdir /srv/volume && cp -r "$(dirname "$(command -v pg_quorum)")" /srv/cli');
my ($release) = grep { $_->{name} eq '751f9a5' } releases();
my $can_limit = Container::can_limit();
note('seed ' . fault_seed() . ($can_limit ? '' : ', without control groups'));
local $SIG{PIPE} = 'IGNORE';

my $CRASH = qr/by signal|PANIC|Segmentation|Bad system call|core dumped|starting it again/;

# With these a pod must serve.
my %TIGHT = (
	shm => [qw(absent ro size=4k size=1m)],
	huge_pages => [1],
	memory => [ 128, 192, 256 ],
	pids => [ 24, 32 ],
	rlimit => [
		qw(nofile=128 nofile=32:4096 stack=1048576 stack=262144:8388608 as=600000000 data=134217728 fsize=268435456)
	],
	sysctl => [ qw(shmmni=2 shmmax=65536 shmall=32), 'sem=0 0 0 0' ],
	meanwhile => [qw(load load blocks inodes)]);

# With one of these it must end, and say this.
my @LACKS = (
	[ memory => 48, qr/limit of memory.*resources\.limits\.memory/s ],
	[ pids => 8, qr/limit of processes.*podPidsLimit/s ],
	[ rlimit => 'nofile=40', qr/open files.*LimitNOFILE/s ],
	[ rlimit => 'stack=262144', qr/stack size.*LimitSTACK/s ],
	[ rlimit => 'fsize=999999', qr/file size.*LimitFSIZE/s ],
	[ rlimit => 'as=200000000', qr/address space.*LimitAS/s ],
	[ sysctl => 'shmmni=1', qr/shmmni.*securityContext\.sysctls/s ],
	[ read_only => 1, qr/read-only.*volumeMounts/s ],
	[ full => 'blocks', qr/free space.*resources\.requests\.storage/s ],
	[ full => 'inodes', qr/free inodes.*resources\.requests\.storage/s ]);

# ---------------------------------------------------------------------------
# The volume
# ---------------------------------------------------------------------------

my %VOLUMES = (
	fsGroup =>
	  { mode => 2775, fs_group => 2000, users => [ 'root', 'bare root', 1001, 1_000_650_000 ] },
	'group 0' => { mode => 775, users => [ 'root', 'bare root', 1_000_650_000, 1_000_720_000 ] },
	emptyDir => { mode => 777, users => [1001] },
	hostPath => { mode => 700, users => [ 'root', 'bare root' ] });

# Its kind, the keys that were acknowledged, and the user for whom a release has kept the files
my ($volume, @keys, $private_to);

sub new_volume
{
	my ($kind) = @_;
	note("a volume with $kind");
	$host->must('umount -n /srv/volume && rm /srv/image') if $volume;
	($volume, $private_to, @keys) = $VOLUMES{$kind};
	$host->must(
		'mkfs.ext4 -q -b 4096 -m 0 -N 4000 /srv/image 400M && mount -n -o loop /srv/image /srv/volume'
		  . ' && chgrp '
		  . ($volume->{fs_group} // 0)
		  . " /srv/volume && chmod $volume->{mode} /srv/volume");
	return;
}

sub change_as_kubelet
{
	$host->must('cd /srv/volume && chgrp -hR '
		  . ($volume->{fs_group} // 0)
		  . ' . && chmod -R g+rwX . && find . -type d -exec chmod g+s {} +');
	undef $private_to;
	return;
}

# Take all "blocks" or "inodes" but so many.
sub fill
{
	my ($what, $left) = @_;
	$host->must('mkdir /srv/volume/other');
	my $count =
	  $host->must([ qw(stat -f -c), $what eq 'blocks' ? '%a' : '%d', '/srv/volume' ]) - $left;
	$host->run(
		'cd /srv/volume/other && '
		  . (
			$what eq 'blocks'
			? "fallocate -l \$(($count * 4096)) file"
			: "seq $count | xargs touch"));
	return;
}

sub make_room { return $host->must('rm -r /srv/volume/other') }

# ---------------------------------------------------------------------------
# Clients
# ---------------------------------------------------------------------------

sub dial
{
	my ($port) = @_;
	return $host->from_here(
		sub { IO::Socket::IP->new(PeerHost => '127.0.0.1', PeerPort => $port, Timeout => 60) })
	  // ();
}

sub ask
{
	my ($method, %request) = @_;
	$request{$_} = encode_base64($request{$_}, '') for grep { /key|value|range_end/ } keys %request;
	my $body = encode_json(\%request);
	my $socket = dial(2379) // return;
	$socket->print(
		"POST /v3/kv/$method HTTP/1.0\r\nContent-Length: " . length($body) . "\r\n\r\n$body");
	return $socket;
}

sub answer
{
	my ($socket) = @_;
	return $socket && join('', <$socket>) =~ /\AHTTP\S+ 200 .*?\r\n\r\n(.*)/s ? $1 : undef;
}

# Repeat a call until it succeeds; undef if the member ends.
sub insist
{
	my ($member, @call) = @_;
	my $text;
	wait_until('an answer of the member',
		sub { ($text = answer(ask(@call))) || !$member->is_running });
	return $text && decode_json($text);
}

# More connections, writes and unread answers than a small pod has room for.  Any of them may fail.
sub load
{
	my @idle = ((map { dial(2379) } 1 .. 150), map { dial(2380) } 1 .. 20);
	answer($_) for map { ask(put => key => 'load/' . $_ % 8, value => 'x' x 500_000) } 1 .. 40;
	answer($_) for reverse map { ask(range => key => 'load/', range_end => 'load0') } 1 .. 30;
	return;
}

sub serves
{
	my ($member, $meanwhile) = @_;
	if ($meanwhile)
	{
		# PostgreSQL does stop if a checkpoint cannot write its few small files
		fill($meanwhile, $meanwhile eq 'blocks' ? 256 : 4) if $meanwhile ne 'load';
		load();
		make_room() if $meanwhile ne 'load';
		my $deleted = insist($member, deleterange => key => 'load/', range_end => 'load0')
		  // return 0;
		answer(ask(compaction => revision => $deleted->{header}{revision}, physical => \1));
	}
	my $key = sprintf('key/%03d', 1 + @keys);
	insist($member, put => key => $key, value => $key) // return 0;
	push @keys, $key;
	my $found = insist($member, range => key => 'key/', range_end => 'key0') // return 0;
	return "@keys" eq join(' ', map { decode_base64($_->{value}) } @{ $found->{kvs} });
}

# ---------------------------------------------------------------------------
# A pod
# ---------------------------------------------------------------------------

sub start
{
	my (%pod) = @_;
	return Container->start(
		$host, %pod,
		fs_group => $volume->{fs_group},
		$pod{release}
		? (cli => "$release->{source}/cli", bin => "$release->{postgres}/bin")
		: (cli => '/srv/cli'));
}

# The files of the instance, and its socket, that another user with this group can use
sub open_to
{
	my ($gid) = @_;
	return (
		$host->run(
			"setpriv --reuid=4711 --regid=$gid --clear-groups find /srv/volume/etcd/pg_quorum/data ! -type d -readable"
		))[1];
}

# What PostgreSQL's checks of the user and of the data directory are for
sub is_guarded
{
	my ($user) = @_;
	my $group = $volume->{fs_group} // 0;
	like(
		start(user => 1003)->outcome,
		qr/\A1: .*is in use by another/s,
		"user $user: a second pod is refused");
	is(open_to(4711), '', 'outside of the group, nobody reads the data');
	like(
		open_to($group),
		qr/\A(?!.*PGSQL\.2380$).*PG_VERSION/ms,
		'the group does, but does not reach the socket');
	for my $role (qw(postgres quorum_peer))
	{
		like(
			(   $host->run(
					[ qw(psql -Xw -h 127.0.0.1 -p 2380 -d postgres -U), $role, '-c', 'SELECT 1' ])
			)[2],
			qr/no pg_hba.conf entry|only make the calls of a member/,
			"$role gets no SQL at the port of the peers");
	}
	return;
}

# Besides the options of a Container:
#
#   kubelet     it gives all files to the group first
#   release     it has 751f9a5a
#   full        of what the volume has none at the start
#   meanwhile   "load", or of what the volume has hardly any under load
#   says        it must end with this
#   exec        the command must find it from within, and others must not get in
#   signal      what stops it
sub pod
{
	my (%pod) = @_;
	return if !$can_limit && $pod{says} && ($pod{memory} || $pod{pids});
	delete @pod{qw(memory pids)} if !$can_limit;
	my $says = delete $pod{says};
	my $name = join(', ', map { "$_ $pod{$_}" } sort keys %pod);
	change_as_kubelet() if $pod{kubelet};
	$says //= qr/belongs to the user.*securityContext\.fsGroup/s
	  if defined $private_to && $pod{user} ne $private_to && $pod{user} ne 'root';
	fill($pod{full}, 0) if $pod{full};

	my $member = start(%pod);
	wait_until('the start of the member',
		sub { !$member->is_running || $member->output =~ /ready to serve|$CRASH/ }, 180);
	my $is_right = $member->output !~ $CRASH
	  && (
		$says
		? ($member->status // 0) == 1 && $member->output =~ $says
		: serves($member, $pod{meanwhile}));
	# a volume can be filled faster than the member measures it
	$is_right ||=
	  ($pod{meanwhile} // 'load') ne 'load' && $member->output =~ /^pg_quorum: .*No space left/m;
	is($member->pg_quorum(qw(psql -XAtc), 'SELECT 1'), "1\n", "psql works for user $pod{user}")
	  if $is_right && $pod{exec};
	is_guarded($pod{user}) if $is_right && $pod{exec};
	$member->stop($is_right ? $pod{signal} : 'KILL');
	ok($is_right && $member->output !~ $CRASH, ($says ? 'ends' : 'serves') . ": $name")
	  or diag(substr($member->output, -3000));
	make_room() if $pod{full};
	$private_to = $pod{release} ? $pod{user} : undef if !$says;
	return;
}

sub interrupted
{
	my ($user, $condition) = @_;
	my $member = start(user => $user);
	wait_until('the moment to interrupt the member',
		sub { !$member->is_running || $member->output =~ /ready to serve/ || $condition->() }, 180);
	$member->stop('KILL');
	note("killed: user $user");
	return;
}

sub draw
{
	my ($dice) = @_;
	my %pod = (
		user => $dice->one_of(@{ $volume->{users} }),
		signal => $dice->one_of(qw(TERM KILL)),
		$volume->{fs_group} && $dice->chance(0.3) ? (kubelet => 1) : ());
	interrupted($dice->one_of(@{ $volume->{users} }),
		sub { sleep($dice->fraction * (@keys ? 0.5 : 2)); 1 })
	  if !defined $private_to && $dice->chance(0.3);
	my ($trait, $value, $says) = @{ $dice->one_of(@LACKS) };
	return pod(%pod, $trait => $value, says => $says) if $dice->chance(0.2);
	return pod(%pod,
		map { $dice->chance(0.4) ? ($_ => $dice->one_of(@{ $TIGHT{$_} })) : () } sort keys %TIGHT);
}

# ---------------------------------------------------------------------------
# The known cases, and the draws
# ---------------------------------------------------------------------------

new_volume('fsGroup');
pod(user => 1001, release => 1, signal => 'KILL');
pod(user => 1002);
pod(user => 1002, kubelet => 1, shm => 'ro', exec => 1);
pod(user => 'root', shm => 'absent');
pod(user => 1001, $_->[0] => $_->[1], says => $_->[2]) for @LACKS;

new_volume('group 0');
interrupted(1001, sub { -e $host->path('/srv/volume/etcd/pg_quorum/data.new/PG_VERSION') });
pod(user => 'bare root', shm => 'size=1m', huge_pages => 1, exec => 1, signal => 'KILL');
pod(user => 1001,
	memory => 128,
	pids => 24,
	rlimit => 'nofile=128',
	meanwhile => 'load',
	signal => 'KILL');
pod(user => 'root', meanwhile => 'inodes');
draw(Dice->new(fault_seed(), $_)) for 1 .. 3;

# As the init containers of some charts do
$host->must('chmod -R a+rwX /srv/volume/etcd/pg_quorum && chmod a+rx /srv/volume/etcd');
pod(user => 'root');
is(open_to(4711), '', 'data that was opened to all is closed again');

new_volume('emptyDir');
interrupted(1001, sub { -e $host->path('/srv/volume/etcd/pg_quorum') });
is($host->must('stat -c %a /srv/volume/etcd'),
	700, "on a volume that is open to all, the directory is private, as etcd's is");

for my $kind ($ENV{PGQ_SOAK} ? sort keys %VOLUMES : ())
{
	my $dice = Dice->new(fault_seed(), $kind);
	new_volume($kind);
	pod(user => $dice->one_of(grep { $_ ne 'bare root' } @{ $volume->{users} }), release => 1)
	  if $dice->chance(0.3);
	draw(Dice->new(fault_seed(), $kind, $_)) for 1 .. 15;
}

# What runs out while it serves is named too, and nothing is lost.
if ($ENV{PGQ_SOAK})
{
	new_volume('fsGroup');
	pod(user => 1001);
	my $member = start(user => 1001, rlimit => 'fsize=16777216')->await_ready;
	load();
	like(
		$member->outcome,
		qr/\A1: (?!.*$CRASH).*^Hint: .*LimitFSIZE/ms,
		'a store that outgrows the limit of file size');
	$member = start(user => 1001)->await_ready;
	fill('inodes', 0);
	$member->stop;
	like($member->outcome, qr/\A0: (?!.*$CRASH)/s, 'a stop on a full volume');
	make_room();
	$member = start(user => 1001)->await_ready;
	fill('inodes', 0);
	$member->pg_quorum(qw(psql -Xc CHECKPOINT));
	like($member->outcome, qr/\A1: .*^Hint: .*free inodes/ms, 'a volume whose last inode is taken');
	make_room();
	pod(user => 1002);
}

# Other members use /dev/shm, but not for what they cannot do without.
$host->pg_quorum('create', $host->own_options);
$host->pg_quorum(qw(stop --yes));
$host->must('mount -n -o remount,size=512k /dev/shm');
$host->pg_quorum('start');
ok( $bed->wait_until(
		'a write',
		sub { ($host->run([ qw(pg_quorum psql -Xc), "SELECT quorum.put('a', 'b')" ]))[0] == 0 }),
	'a member of "create" serves with a small /dev/shm');
unlike($host->server_log, qr/$CRASH|shared memory segment/, 'and lacks nothing');

# A follower stands still for more writes than fit into the memory of any member.
if ($ENV{PGQ_SOAK} && $can_limit)
{
	my @hosts = map { $bed->add("n$_") } 1 .. 3;
	my @members = map {
		Launched->start(
			$_,
			[ Launched::cluster_flags($_, \@hosts) ],
			command => [ Container::limited(memory => 128 * 2**20), qw(pg_quorum etcd) ])
	} @hosts;
	$_->await_ready for @members;
	my ($late, $other) =
	  sort { ($a->output =~ /became leader/) <=> ($b->output =~ /became leader/) } @members;
	$host = $other->host;
	$late->host->freeze(network => 1);
	insist($other, put => key => 'load', value => 'x' x 500_000) and sleep(0.05) for 1 .. 300;
	$late->host->thaw;
	$late->insist(qw(put a b));
	unlike($_->output, $CRASH, 'catching up fits into the memory of ' . $_->host->name)
	  for @members;
	$_->stop for @members;
}

done_testing();
