# Mixed::Api - the calls of Mixed::Model through etcd's API of one member, by gRPC or JSON.
#
#   my $api = Mixed::Api->by_grpc('127.0.0.1:2379');
#   my $revision = $api->put($key, $value, $lease);
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Mixed/Api.pm

package Mixed::Api;

use strict;
use warnings;
use Carp;
use Encode 'decode_utf8';
use Grpc qw(b64 unb64 key_of range_of);
use HTTP::Tiny;
use JSON::XS;
use Mixed::Draw 'FIRST_KEY';

use constant DAY => 86_400;

my %PATH = (
	'Auth/Authenticate' => 'auth/authenticate',
	'Auth/UserAdd' => 'auth/user/add',
	'Auth/UserChangePassword' => 'auth/user/changepw',
	'KV/DeleteRange' => 'kv/deleterange',
	'KV/Put' => 'kv/put',
	'KV/Range' => 'kv/range',
	'KV/Txn' => 'kv/txn',
	'Lease/LeaseGrant' => 'lease/grant',
	'Lease/LeaseRevoke' => 'lease/revoke',
	'Lock/Lock' => 'lock/lock',
	'Lock/Unlock' => 'lock/unlock');

# "send" takes a method and a request.  It returns the response, or undef and the refusal.
sub by_grpc
{
	my ($class, $endpoint) = @_;
	my $grpc = Grpc->new($endpoint);
	my $send = sub {
		my $answer = $grpc->call(@_);
		return ($answer->{responses}[0], $answer->{message});
	};
	return bless { send => $send }, $class;
}

sub by_json
{
	my ($class, $endpoint) = @_;
	my $http = HTTP::Tiny->new(timeout => 300, keep_alive => 0);
	my $send = sub {
		my ($method, $request) = @_;
		my $url = "http://$endpoint/v3/$PATH{$method}";
		my $answer = $http->post($url, { content => encode_json($request) });
		return $answer->{success} ? decode_json($answer->{content}) : (undef, $answer->{content});
	};
	return bless { send => $send }, $class;
}

sub call
{
	my ($self, $method, $request) = @_;
	my ($response, $refusal) = $self->{send}->($method, $request);
	return $response // croak "$method: $refusal";
}

sub put
{
	my ($self, $key, $value, $lease) = @_;
	my $request = key_of($key, value => b64($value), lease => "$lease");
	return $self->call('KV/Put', $request)->{header}{revision};
}

sub delete_range
{
	my ($self, $first, $end) = @_;
	return $self->call('KV/DeleteRange', range_of($first, $end))->{deleted} // 0;
}

sub raise
{
	my ($self, $key, $value) = @_;
	my %request = (
		compare => [ key_of($key, target => 'VALUE', result => 'LESS', value => b64($value)) ],
		success => [ { request_put => key_of($key, value => b64($value)) } ],
		failure => [ { request_delete_range => key_of($key) } ]);
	return $self->call('KV/Txn', \%request)->{succeeded} ? 1 : 0;
}

sub grant
{
	my ($self, $lease) = @_;
	return $self->call('Lease/LeaseGrant', { ID => "$lease", TTL => DAY })->{ID};
}

sub revoke
{
	my ($self, $lease) = @_;
	return $self->call('Lease/LeaseRevoke', { ID => "$lease" })->{header}{revision};
}

sub holder_of
{
	my ($self, $name) = @_;
	return $self->call('KV/Range', range_of("$name/", "${name}0"))->{kvs}[0];
}

sub take_lock
{
	my ($self, $name) = @_;
	my $lease = $self->call('Lease/LeaseGrant', { TTL => 2 * DAY })->{ID};
	$self->call('Lock/Lock', { name => b64($name), lease => $lease });
	return $self->holder_of($name)->{create_revision};
}

sub release_lock
{
	my ($self, $name) = @_;
	return $self->call('Lock/Unlock', { key => $self->holder_of($name)->{key} })
	  ->{header}{revision};
}

sub user
{
	my ($name, $password) = @_;
	return { name => decode_utf8($name), password => decode_utf8($password) };
}

sub add_user
{
	my ($self, @user) = @_;
	return $self->call('Auth/UserAdd', user(@user))->{header} ? 1 : 0;
}

sub change_password
{
	my ($self, @user) = @_;
	return $self->call('Auth/UserChangePassword', user(@user))->{header} ? 1 : 0;
}

sub accepts
{
	my ($self, @user) = @_;
	my ($response, $refusal) = $self->{send}->('Auth/Authenticate', user(@user));
	return 1 if $response;
	return 0 if $refusal =~ /invalid user ID or password/;
	croak "Auth/Authenticate: $refusal";
}

sub kvs_by
{
	my ($self, $field) = @_;
	my $request = range_of(FIRST_KEY, "\0", sort_target => uc($field), sort_order => 'ASCEND');
	my $kvs = $self->call('KV/Range', $request)->{kvs} // [];
	return map { +{ lease => 0, %$_, key => unb64($_->{key}), value => unb64($_->{value}) } } @$kvs;
}

1;
