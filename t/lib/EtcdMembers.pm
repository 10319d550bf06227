# EtcdMembers - a cluster on the loopback whose members come and go.  Each runs an etcd, or
# "pg_quorum etcd" with the same flags.
#
#   my $cluster = EtcdMembers->new('etcd', 3);
#   $cluster->promote($cluster->add(learner => 1));
#   $cluster->stop('KILL', $cluster->running);
#   $cluster->use_pg_quorum;
#   $cluster->start($_) for $cluster->members;
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdMembers.pm

package EtcdMembers;

use strict;
use warnings;
use Carp;
use Etcd;
use EtcdProcess qw(member_flags start_process stop_processes);
use EtcdWal qw(etcd_call);
use File::Path 'rmtree';
use File::Temp 'tempdir';
use FindBin;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Timeout 'happens_within';

sub free_url { return 'http://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port() }

sub new
{
	my ($class, $etcd, $size, @flags) = @_;
	my $self =
	  bless { flags => \@flags, members => [], folder => tempdir('pgq_etcd_XXXXXX', TMPDIR => 1) },
	  $class;
	$self->use_etcd($etcd);
	$self->enrol(state => 'new') for 1 .. $size;
	$self->start($_) for $self->members;
	$self->settle;
	return $self;
}

sub enrol
{
	my ($self, %member) = @_;
	my $name = 'n' . ++$self->{count};
	push @{ $self->{members} },
	  {
		name => $name,
		dir => "$self->{folder}/$name",
		peer => free_url(),
		client => free_url(),
		%member
	  };
	return $self->{members}[-1];
}

sub members { my ($self) = @_; return @{ $self->{members} } }

sub voters
{
	my ($self) = @_;
	return grep { !$_->{learner} } $self->members;
}

sub running
{
	my ($self) = @_;
	return grep { $_->{run} } $self->members;
}

sub serving
{
	my ($self) = @_;
	return grep { $_->{run} } $self->voters;
}

# ---------------------------------------------------------------------------
# Processes
# ---------------------------------------------------------------------------

# What the members run from their next start on
sub use_etcd
{
	my ($self, $etcd) = @_;
	$self->{command} = [ $etcd, qw(--logger zap --bcrypt-cost 4 --strict-reconfig-check=false),
		@{ $self->{flags} } ];
	return;
}

sub use_pg_quorum
{
	my ($self) = @_;
	$self->{command} = [ "$FindBin::RealBin/../../cli/pg_quorum", 'etcd' ];
	return;
}

sub log_file { my ($member) = @_; return "$PostgreSQL::Test::Utils::log_path/$member->{name}.log" }
sub log_of { my ($self, $member) = @_; return slurp_file(log_file($member), $member->{logged}) }

sub flags_of
{
	my ($self, $member) = @_;
	return member_flags(
		name => $member->{name},
		data_dir => $member->{dir},
		client_url => $member->{client},
		peer_url => $member->{peer},
		state => $member->{state},
		cluster => [ map { ($_->{name} => $_->{peer}) } $self->members ]);
}

sub start
{
	my ($self, $member, @flags) = @_;
	$self->{bin} //=
	  (run_command([ $ENV{PG_CONFIG} // 'pg_config', '--bindir' ]))[0];
	delete $self->{logins};
	$member->{logged} = -s log_file($member) || 0;
	my @command = (@{ $self->{command} }, $self->flags_of($member), @flags);
	$member->{run} = start_process(\@command, log_file($member), PG_QUORUM_BIN => $self->{bin});
	return;
}

# Stop these members at once
sub stop
{
	my ($self, $signal, @members) = @_;
	my @runs = map { delete $_->{run} // () } @members;
	stop_processes($signal, @runs);
	return;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $!, $@) = (0, 0, '');
	$self->stop('TERM', $self->running);
	rmtree($self->{folder});
	return;
}

# ---------------------------------------------------------------------------
# Calls
# ---------------------------------------------------------------------------

# A call of the JSON API, by default as root.  The password of a user is its name.
sub call
{
	my ($self, $member, $path, $request, $user) = @_;
	my $endpoint = $member->{client} =~ s{^http://}{}r;
	$user //= 'root';
	my $answer = eval {
		my $login = $self->{logins}{"$user $endpoint"} //=
		  $self->{logs_in}
		  ? etcd_call($endpoint, 'auth/authenticate', { name => $user, password => $user })
		  : {};
		$login->{code} && $login->{message} !~ /not enabled/
		  ? $login
		  : etcd_call($endpoint, $path, $request, $login->{token});
	} // { code => 14, message => $@ };
	# logins are costly, so they are kept while nothing can have spoilt them
	delete $self->{logins}
	  if $path =~ m{^auth/(?!.*(?:get|list))}
	  || ($answer->{message} // '') !~ /\A\z|denied|mvcc|not found/;
	return $answer;
}

# Wait for a condition.  Dies with the ends of the logs if a member ends, or if the time is over.
sub await
{
	my ($self, $what, $condition) = @_;
	my @ended;
	my $is_over = sub {
		return 1 if $condition->();
		$_->{run}->reap_nb for $self->running;
		@ended = grep { !$_->{run}->pumpable } $self->running;
		return @ended > 0;
	};
	my $is_in_time =
	  happens_within($PostgreSQL::Test::Utils::timeout_default, $is_over, first_pause => 0.1);
	return if $is_in_time && !@ended;

	my @suspects = @ended ? @ended : $self->running;
	croak "waited in vain for $what\n",
	  map { "$_->{name}: " . substr($self->log_of($_), -1500) } @suspects;
}

sub await_ready
{
	my ($self, $member) = @_;
	return $self->await("the start of $member->{name}",
		sub { $self->log_of($member) =~ /published local member|ready to serve client/ });
}

# Repeat a call until it has had its effect.  The pattern is for the error that says so.
sub must
{
	my ($self, $path, $request, $done) = @_;
	my $answer;
	$self->await(
		$path,
		sub {
			$answer = $self->call(($self->serving)[0], $path, $request);
			return !$answer->{code} || $done && $answer->{message} =~ $done;
		});
	return $answer;
}

# Wait until the voters that run have all that is committed
sub settle
{
	my ($self) = @_;
	for my $member ($self->serving)
	{
		$self->await("an answer of $member->{name}",
			sub { !$self->call($member, 'kv/range', { key => 'a' })->{code} });
	}
	return;
}

sub enable_auth
{
	my ($self) = @_;
	$self->must('auth/role/add', { name => 'root' }, qr/already exists/);
	$self->must('auth/user/add', { name => 'root', password => 'root' }, qr/already exists/);
	$self->must('auth/user/grant', { user => 'root', role => 'root' });
	$self->{logs_in} = 1;
	$self->must('auth/enable', {});
	return $self->settle;
}

# ---------------------------------------------------------------------------
# Changes of the members
# ---------------------------------------------------------------------------

sub listed
{
	my ($self, $member) = @_;
	my ($listed) = grep { $_->{peerURLs}[0] eq $member->{peer} }
	  @{ $self->must('cluster/member/list', {})->{members} };
	return $listed // {};
}

# With "absent", the new member is not started
sub add
{
	my ($self, %how) = @_;
	my $member = $self->enrol(state => 'existing', %how);
	$self->must(
		'cluster/member/add',
		{ peerURLs => [ $member->{peer} ], isLearner => $how{learner} ? \1 : \0 },
		qr/already exist/);
	return $member if $how{absent};
	# it asks any of the others for the members, and ends if it is not among them
	for my $other ($self->running)
	{
		$self->await("the news on $other->{name}",
			sub { $self->log_of($other) =~ /"added member".*\Q$member->{peer}\E/ });
	}
	$self->start($member);
	$self->await_ready($member);
	$self->settle;
	return $member;
}

sub promote
{
	my ($self, $member) = @_;
	my $id = $self->listed($member)->{ID};
	# with authentication, some releases promote only if the leader is asked
	$self->await(
		'the promotion',
		sub {
			$self->call($_, 'cluster/member/promote', { ID => $id }) for $self->serving;
			return !$self->listed($member)->{isLearner};
		});
	delete $member->{learner};
	return $self->settle;
}

sub move
{
	my ($self, $member) = @_;
	my $url = free_url();
	$self->must('cluster/member/update',
		{ ID => $self->listed($member)->{ID}, peerURLs => [$url] });
	$self->stop('TERM', $member);
	$member->{peer} = $url;
	$self->start($member);
	return $self->settle;
}

sub remove
{
	my ($self, $member) = @_;
	my $id = $self->listed($member)->{ID};
	$self->{members} = [ grep { $_ != $member } $self->members ];
	$self->must('cluster/member/remove', { ID => $id }, qr/not found/);
	$self->stop('KILL', $member);
	return $self->settle;
}

1;
