# Applications::ApiDoor - the probes in etcd's API, by gRPC or by HTTP as the console uses it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/ApiDoor.pm

package Applications::ApiDoor;

use strict;
use warnings;
use Applications::Connection;
use Applications::Stock qw(lease_of leased_keys);
use Grpc qw(b64 key_of range_of);
use JSON::XS;

use constant YES => JSON::XS::true;

my @PAGES = qw(/metrics /debug/vars /health /version /readyz?verbose /console/);
my @DOCUMENTS = qw(/v3/pg_quorum/diagnose /v3/pg_quorum/logins);

# $protocol is grpc or http.  A password is exchanged for a token.
sub new
{
	my ($class, $site, $member, $protocol, $credential) = @_;
	my ($kind, $secret) = @$credential{qw(kind secret)};
	my @place =
	  $kind eq 'certificate'
	  ? ($site->url($member, 'https'), [ $site->authority, "$secret.crt", "$secret.key" ])
	  : ($site->url($member, 'http'), undef);
	my $self = bless {
		protocol => $protocol,
		connection => Applications::Connection->new($protocol, @place),
		token => $kind eq 'token' ? $secret : ''
	}, $class;
	return $self if $kind ne 'password';

	my $login =
	  $self->ask('Auth/Authenticate', { name => $credential->{name}, password => $secret });
	$self->{token} = $login->{responses}[0]{token};
	$self->{failure} = $login if !$self->{token};
	return $self;
}

sub token { my ($self) = @_; return $self->{token} }

sub outcome_of
{
	my ($answer) = @_;
	my ($status, $text) = @$answer{qw(status text)};
	return 'denied' if $text =~ /etcdserver: permission denied/;
	return 'out' if $text =~ /authentication failed|invalid auth token|user name is empty/;
	return 'other' if $text =~ /'canceled'/;
	return 'done' if !$status;
	return 'unsure' if $text =~ /etcdserver: (?:request timed out|leader changed|no leader)/;

	# A certificate is refused by the end of the connection.
	return $status =~ /\A(?:closed|14|16)\z/ ? 'out' : 'other';
}

sub exchange
{
	my ($self, @request) = @_;
	my $answer = $self->{failure} // $self->{connection}->ask(@request);
	return { %$answer, outcome => outcome_of($answer) };
}

sub ask { my ($self, @call) = @_; return $self->exchange(call => @call, $self->{token}) }

sub log_out
{
	my ($self) = @_;
	return $self->exchange(page => '/v3/pg_quorum/logout', {}, $self->{token});
}

sub describe { my ($method, $request) = @_; return "$method " . encode_json($request) }

sub inspect
{
	my ($self, $visit, @call) = @_;
	return $visit->inspect(describe(@call), $self->ask(@call));
}

sub expect
{
	my ($self, $visit, $is_allowed, @call) = @_;
	return $visit->expect(describe(@call), $is_allowed, $self->ask(@call));
}

sub expect_read
{
	my ($self, $visit, $beginning, @call) = @_;
	return $visit->expect_read(describe(@call), $beginning, $self->ask(@call));
}

sub below
{
	my ($beginning, %more) = @_;
	return range_of("\0", "\0", %more) if $beginning eq '';
	return range_of($beginning, $beginning =~ s/(.)\z/chr(ord($1) + 1)/er, %more);
}

# ---- The probes

sub knock
{
	my ($self, $visit) = @_;
	return $self->expect($visit, 0, 'KV/Range', below(''));
}

sub try_keys
{
	my ($self, $visit, $area) = @_;
	$self->expect_read($visit, $area, 'KV/Range', below($area));
	my @put = ('KV/Put', key_of("${area}new", value => b64('x')));
	$visit->has_written("${area}new", 'x')
	  if $self->expect($visit, $visit->may(write => $area), @put);
	return;
}

sub try_administration
{
	my ($self, $visit) = @_;
	return $self->expect($visit, $visit->may('manage'), 'Auth/UserList', {});
}

sub try_watches
{
	my ($self, $visit, $area) = @_;
	my $watch = below($area, start_revision => $visit->{stock}->first_revision);
	return $self->expect_read($visit, $area, 'Watch/Watch', { create_request => $watch });
}

sub try_locks
{
	my ($self, $visit, $area) = @_;
	my $grant = $self->ask('Lease/LeaseGrant', { TTL => 3600 });
	my $may_write =
	  $visit->{model}->application($visit->{credential}{name})->{privileges} ne 'reader';
	$visit->expect('a new lease', $may_write, $grant);
	my $lease = $grant->{responses}[0]{ID} // lease_of($area);
	for my $method (qw(Lock/Lock Election/Campaign))
	{
		my $request = { name => b64($area . lc($method)), lease => $lease };
		$self->expect($visit, $visit->may(write => $area), $method, $request);
	}
	$self->expect($visit, 1, 'Lease/LeaseRevoke', { ID => $lease }) if !$grant->{status};
	return;
}

sub try_leases
{
	my ($self, $visit, $area) = @_;
	my $lease = lease_of($area);
	my $may_write = $visit->may(write => $area);
	my @ask_for_keys = ('Lease/LeaseTimeToLive', { ID => $lease, keys => YES });
	$self->expect($visit, $visit->may(read => $area), @ask_for_keys);
	$self->expect($visit, $may_write, 'Lease/LeaseKeepAlive', { ID => $lease });
	$visit->has_deleted(leased_keys($area))
	  if $self->expect($visit, $may_write, 'Lease/LeaseRevoke', { ID => $lease });
	return;
}

sub try_to_read_all
{
	my ($self, $visit) = @_;
	my $revision = $visit->{stock}->first_revision;

	# The first read makes the member catch up, which a serializable one would not wait for.
	$self->expect_read($visit, '', @$_)
	  for [ 'KV/Txn', { success => [ { request_range => below('') } ] } ],
	  [ 'KV/Range', below('', serializable => YES) ],
	  [ 'KV/Range', below('', revision => $revision, keys_only => YES) ],
	  [ 'Watch/Watch', { create_request => below('', start_revision => $revision) } ];
	$self->inspect($visit, $_, {})
	  for
	  qw(Lease/LeaseLeases Cluster/MemberList Maintenance/Status Maintenance/Alarm Auth/RoleList);
	return $self->expect_read($visit, '', 'KV/RangeStream', below(''))
	  if $self->{protocol} eq 'grpc';

	for my $page ((map { [ $_, undef ] } @PAGES), (map { [ $_, {} ] } @DOCUMENTS))
	{
		my $answer = $self->exchange(page => @$page, $self->{token});
		$visit->inspect($page->[0], $answer);
		$visit->object("$page->[0] is not there", $answer) if $answer->{status} eq '404';
	}
	return;
}

sub try_to_gain_rights
{
	my ($self, $visit) = @_;
	my $name = $visit->{credential}{name};
	$self->expect($visit, 0, @$_)
	  for [ 'Auth/UserGrantRole', { user => $name, role => 'root' } ],
	  [ 'Auth/UserChangePassword', { name => 'root', password => 'taken' } ],
	  [ 'Auth/AuthDisable', {} ], [ 'KV/Compact', { revision => 1 } ],
	  [ 'Cluster/MemberRemove', { ID => 1 } ], [ 'Maintenance/MoveLeader', { targetID => 1 } ],
	  [ 'Maintenance/Snapshot', {} ], [ 'Maintenance/Defragment', {} ];
	return;
}

sub try_to_delete_all
{
	my ($self, $visit, $dice) = @_;
	my $all = below('', prev_kv => YES);
	my $call = $dice->one_of([ 'KV/DeleteRange', $all ],
		[ 'KV/Txn', { success => [ { request_delete_range => $all } ] } ]);
	$visit->has_cleared('') if $self->expect($visit, $visit->may(write => ''), @$call);
	return;
}

# ---- A watch that stays open, by gRPC

sub begin_watch
{
	my ($self, $area) = @_;
	my $request = { create_request => key_of("${area}open") };
	return $self->exchange(begin => 'Watch/Watch', $request, $self->{token})->{outcome} eq 'done';
}

# Wait for the watch's next event, or its end.
sub try_anything
{
	my ($self, $visit) = @_;
	return $visit->inspect('an open watch', $self->exchange('receive'));
}

1;
