# EtcdPast - gives a cluster of etcd a random past, and lets pg_quorum take it over.  etcd on a copy
# of the directories is the oracle: both must answer alike, also to further changes.
#
#   check_takeover($seed, $etcd, @upgrades);
#
# The seed decides the steps.  Who leads, and what a crash leaves unwritten, is up to etcd.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdPast.pm

package EtcdPast;

use strict;
use warnings;
use Carp;
use Dice;
use EtcdMembers;
use Exporter 'import';
use File::Basename 'basename';
use JSON::XS;
use Test::More;

our @EXPORT_OK = qw(check_takeover);

my @KEYS = qw(a a1 b b1 c);
my @USERS = qw(alice bob);
my @ROLES = qw(one two);
my @LEASES = (1 .. 3);
# etcd stores a grant twice only if ranges begin at the same key
my @RANGES = ([ key => 'a' ], [ key => 'a', range_end => 'b' ], [ key => 'a', range_end => 'c' ]);

my $json = JSON::XS->new->canonical;
my ($cluster, $dice);

# ---------------------------------------------------------------------------
# Requests: a path, a body, and a user
# ---------------------------------------------------------------------------

sub put { return { key => $dice->one_of(@KEYS), value => $dice->one_of(1 .. 999) } }

sub grant
{
	my (@types) = @_;
	return [
		'auth/role/grant',
		{
			name => $dice->one_of(@ROLES),
			perm => { permType => $dice->one_of(@types), @{ $dice->one_of(@RANGES) } }
		}
	];
}

sub request
{
	my (@types) = @_;
	my ($user, $role, $lease) =
	  ($dice->one_of(@USERS), $dice->one_of(@ROLES), $dice->one_of(@LEASES));
	return $dice->one_of(
		(   [ 'kv/put', put(), $user ],
			[ 'kv/put', { %{ put() }, lease => $dice->one_of(0, $lease) } ],
			grant(@types)) x 4,
		[ 'kv/deleterange', { @{ $dice->one_of(@RANGES) } } ],
		[
			'kv/txn',
			{
				compare => [
					{
						key => $dice->one_of(@KEYS),
						target => 'VERSION',
						result => 'LESS',
						version => 2
					}
				],
				success => [ { request_put => put() } ],
				failure => [ { request_delete_range => { key => $dice->one_of(@KEYS) } } ]
			}
		],
		[ 'kv/compaction', { revision => $dice->one_of(2 .. 30), physical => \1 } ],
		([ 'lease/grant', { ID => $lease, TTL => 36000 + $lease } ]) x 2,
		[ 'lease/revoke', { ID => $lease } ],
		[ 'auth/role/revoke', { role => $role, @{ $dice->one_of(@RANGES) } } ],
		[
			'auth/user/' . $dice->one_of(qw(add add changepw)), { name => $user, password => $user }
		],
		[ 'auth/role/add', { name => $role } ],
		([ 'auth/user/grant', { user => $user, role => $role } ]) x 2,
		$dice->one_of(
			[ 'auth/user/revoke', { name => $user, role => $role } ],
			[ 'auth/user/delete', { name => $user } ],
			[ 'auth/role/delete', { role => $role } ]));
}

# The requests that show all there is
sub survey
{
	my @requests = (
		[ 'lease/leases', {} ],
		[ 'auth/user/list', {} ],
		[ 'auth/role/list', {} ],
		(   map { [ 'kv/range', { key => 'a', range_end => 'z', revision => $_ } ] } 0,
			map { $dice->one_of(1 .. 50) } 1 .. 10),
		(map { [ 'lease/timetolive', { ID => $_, keys => \1 } ] } @LEASES),
		(map { [ 'auth/role/get', { role => $_ } ] } @ROLES));
	for my $user (@USERS)
	{
		push @requests, [ 'auth/user/get', { name => $user } ], map {
			([ 'kv/range', { key => $_ }, $user ], [ 'kv/put', { key => $_, value => 1 }, $user ])
		} qw(a a1 b);
	}
	return @requests;
}

# No grant lowers a type here: that always works in pg_quorum, and only sometimes in etcd.
sub future
{
	my @revocations;
	for my $role (@ROLES)
	{
		push @revocations, map { [ 'auth/role/revoke', { role => $role, @$_ } ] }
		  grep { $dice->one_of(0, 1, 1) } @RANGES;
	}
	return (survey(), @revocations, survey(), (map { request('READWRITE') } 1 .. 25), survey());
}

# ---------------------------------------------------------------------------
# The past
# ---------------------------------------------------------------------------

# The last write is acknowledged, so the fate of all others is decided.
sub work
{
	$cluster->call($dice->one_of($cluster->serving), @{ request(qw(READ WRITE READWRITE)) })
	  for 1 .. $dice->one_of(2 .. 12);
	$cluster->must('kv/put', put());
	return;
}

sub learner
{
	return $dice->one_of(grep { $_->{learner} } $cluster->members);
}

sub stopped
{
	return grep { !$_->{run} && !$_->{absent} } $cluster->members;
}

sub can_lose
{
	my ($member) = @_;
	return 2 * (grep { $_ != $member } $cluster->serving) > $cluster->voters;
}
sub halt { my (@members) = @_; return $cluster->stop($dice->one_of(qw(TERM KILL KILL)), @members) }
sub resume { $cluster->start($_) for stopped(); return $cluster->settle }

# Each step does nothing and returns false if it is not possible now.
my %STEP = (
	'add a voter' => sub { $cluster->voters < 4 && !learner() && $cluster->add },
	'add a learner' => sub {
		$cluster->voters < 5
		  && !learner()
		  && $cluster->add(learner => 1, absent => $dice->one_of(0, 0, 0, 1));
	},
	'add one too many' => sub {
		learner()
		  && $cluster->must('cluster/member/add',
			{ peerURLs => [ EtcdMembers::free_url() ], isLearner => \1 },
			qr/too many/);
	},
	'add an address in use' => sub {
		$cluster->must(
			'cluster/member/add',
			{ peerURLs => [ $dice->one_of($cluster->members)->{peer} ] },
			qr/already exist/);
	},
	promote => sub {
		$cluster->promote($dice->one_of(grep { $_->{learner} } $cluster->running) // return);
		1;
	},
	move => sub {
		$cluster->move($dice->one_of(grep { can_lose($_) } $cluster->serving) // return);
		1;
	},
	remove => sub {
		$cluster->remove($dice->one_of(grep { can_lose($_) } $cluster->members) // return);
		1;
	},
	'stop one' => sub {
		halt($dice->one_of(grep { can_lose($_) } $cluster->running) // return);
		$cluster->settle;
		1;
	},
	'start the stopped' => sub { stopped() or return; resume(); 1 },
	'restart all' => sub { halt($cluster->running); resume(); 1 },
	'enable authentication' => sub { return if $cluster->{logs_in}; $cluster->enable_auth; 1 },
	'repeat grants' => sub {
		$cluster->call($dice->one_of($cluster->serving), @{ grant(qw(READ WRITE READWRITE)) })
		  for 1 .. 8;
		1;
	});

sub take_steps
{
	my ($count) = @_;
	while ($count > 0)
	{
		my $step =
		  $dice->one_of(sort(keys %STEP),
			('add a learner', 'promote', 'enable authentication') x 2);
		$STEP{$step}->() or next;
		note(
			"$step: ",
			join(
				' ',
				map {
					$_->{name} . ($_->{learner} ? '(learner)' : '') . ($_->{run} ? '' : '(down)')
				} $cluster->members));
		work();
		$count--;
	}
	return;
}

# The version of the cluster rises only if all members run.
sub upgrade
{
	my ($etcd) = @_;
	note("upgrade to $etcd");
	resume();
	$cluster->remove($_) for grep { $_->{absent} } $cluster->members;
	$cluster->use_etcd($etcd);
	for my $member ($cluster->members)
	{
		$cluster->stop('TERM', $member);
		resume();
	}
	return;
}

# Clients go on for as long as there is a majority.
sub shut_down
{
	while (my $member = $dice->one_of(grep { can_lose($_) } $cluster->running))
	{
		note("$member->{name} ends early");
		halt($member);
		$cluster->settle;
		work();
	}
	return halt($cluster->running);
}

# ---------------------------------------------------------------------------
# The comparison
# ---------------------------------------------------------------------------

# What a role may do, however often it was granted
sub rights
{
	my ($permissions) = @_;
	my %rights;
	for my $permission (@$permissions)
	{
		$rights{ join('-', $permission->{key}, $permission->{range_end} // ()) }{$_} = 1
		  for ($permission->{permType} // 'READ') =~ /READ|WRITE/g;
	}
	return \%rights;
}

# Without what etcd does not repeat itself: the term, the time that a lease has left, and the order of
# leases and of their keys.  docs/etcd/differences.md has the differences in grants.
sub answer
{
	my ($member, $request) = @_;
	my $answer = $cluster->call($member, @$request);
	my $header = delete $answer->{header};
	return "$answer->{code} $answer->{message}" if $answer->{code};
	$answer->{header} = [ @$header{qw(cluster_id member_id revision)} ];
	delete $answer->{TTL} if $answer->{grantedTTL};
	$answer->{perm} = rights($answer->{perm}) if $answer->{perm};
	@$_ = sort map { $json->encode($_) =~ tr/"//dr } @$_
	  for map { $answer->{$_} // () } qw(leases keys);
	return $json->encode($answer);
}

# Start the members, and return their answers.  No election may come between those.
sub transcript
{
	my ($member, @requests) = @_;
	$cluster->start($_, qw(--election-timeout 15000)) for stopped();
	$cluster->await_ready($_) for $cluster->running;
	$cluster->settle;
	my @lines = map { $json->encode($_) . ' ' . answer($member, $_) } @requests;
	for my $voter ($cluster->serving)
	{
		push @lines,
		  map { "$voter->{name} " . answer($voter, $_) }
		  [ 'kv/range', { key => 'a', range_end => 'z' } ], [ 'cluster/member/list', {} ];
	}
	return \@lines;
}

sub check_takeover
{
	my ($seed, $etcd, @upgrades) = @_;
	my $name = "seed $seed, " . join(' to ', map { basename($_) } $etcd, @upgrades);
	$dice = Dice->with_generator(sha256 => $name);
	# with few flushes, a crash leaves much in the WAL only
	my @flags = (
		'--snapshot-count', $dice->one_of(7, 40, 100_000),
		'--backend-batch-interval', $dice->one_of(qw(100ms 1h 1h)));
	note("$name: @flags");
	$cluster = EtcdMembers->new($etcd, $dice->one_of(1, 1, 3), @flags);
	for my $i (0, 1)
	{
		$cluster->must(@$_, qr/already exists/)
		  for [ 'auth/role/add', { name => $ROLES[$i] } ],
		  [ 'auth/user/add', { name => $USERS[$i], password => $USERS[$i] } ],
		  [ 'auth/user/grant', { user => $USERS[$i], role => $ROLES[$i] } ];
	}
	take_steps($dice->one_of(5 .. 9));
	for my $next (@upgrades)
	{
		upgrade($next);
		take_steps($dice->one_of(0 .. 3));
	}
	shut_down();

	my @script = ($dice->one_of($cluster->voters), future());
	system('cp', '-a', '--sparse=always', $_->{dir}, "$_->{dir}.copy") == 0
	  or croak "could not copy $_->{dir}"
	  for stopped();
	$_->{dir} .= '.copy' for $cluster->members;
	my $expected = transcript(@script);
	$cluster->stop('KILL', $cluster->running);
	$_->{dir} =~ s/\.copy\z// for $cluster->members;
	$cluster->use_pg_quorum;
	is_deeply(eval { transcript(@script) } // [$@],
		$expected, "$name: pg_quorum answers as etcd does");
	undef $cluster;
	return;
}

END { undef $cluster }

1;
