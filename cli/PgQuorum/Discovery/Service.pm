# PgQuorum::Discovery::Service - etcd's discovery protocol: the first members meet in another
# cluster.
#
# That cluster is the "service", and is reached through its JSON API at --discovery-endpoints.
# Below /_etcd/registry/TOKEN, the operator has put the size of the new cluster into _config/size.
# Each member registers: it puts its URLs into members/ID.  Those whose keys are the oldest found
# the cluster.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discovery/Service.pm

package PgQuorum::Discovery::Service;

use strict;
use warnings;
use Digest::SHA 'sha1_hex';
use File::Spec;
use HTTP::Tiny;
use JSON::PP;
use List::Util qw(any head max min);
use MIME::Base64;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Etcd::Values 'quoted';
use PgQuorum::Launcher::Log;

# Status codes of gRPC
use constant { INVALID_ARGUMENT => 3, FAILED_PRECONDITION => 9 };

# An answer with one of these statuses of HTTP, and without a code of gRPC, shows that the JSON API
# is closed.
my %HINT_FOR_HTTP_STATUS = (
	400 => 'With authentication, etcd takes only a --discovery-cert without a common name there.  '
	  . 'Use one, with --discovery-user',
	404 => 'Start the service with --enable-grpc-gateway',
	415 => 'Name its --listen-client-http-urls in --discovery-endpoints');

# The option of IO::Socket::SSL for the file of each flag --discovery-NAME
my %SSL_OPTION_FOR = (cert => 'SSL_cert_file', key => 'SSL_key_file', cacert => 'SSL_ca_file');

# ---------------------------------------------------------------------------
# The protocol
# ---------------------------------------------------------------------------

# Register this member, and wait for the others.  Returns a text for each founder, with NAME=URL for
# each of its URLs and commas between them.  As in etcd, only a signal ends the wait.  Calls fail()
# if the flags are wrong, the service refuses, or the cluster is full.
sub members
{
	my ($options) = @_;
	if ($options->{'initial-cluster-state'} eq 'existing')
	{
		fail('--discovery-endpoints cannot be used with --initial-cluster-state existing',
			'List the members in --initial-cluster.');
	}
	my @endpoints = map { make_endpoint($options, $_) } @{ $options->{'discovery-endpoints'} };
	my $self = bless { options => $options, endpoints => \@endpoints }, __PACKAGE__;

	my $token = $options->{'discovery-token'};
	my @urls = sort @{ $options->{'initial-advertise-peer-urls'} };
	my $member_id = substr(sha1_hex(@urls, $token), 0, 16) =~ s/\A0+//r;
	my $registry = File::Spec->canonpath("/_etcd/registry/$token");
	my $own_key = "$registry/members/$member_id";
	my $size = $self->read_cluster_size($registry);

	# This ends the program before it registers with a cluster that is full.
	$self->read_founders($registry, $size, $own_key);
	my $registration = join(',', map { "$options->{name}=$_" } @urls);
	$self->call('kv/put', { key => to_base64($own_key), value => to_base64($registration) });

	my @founders = $self->read_founders($registry, $size, $own_key);
	while (@founders < $size)
	{
		my $count = @founders;
		$self->log_once(info =>
			  "waiting for the other members: $count of $size have registered with the discovery service"
		);
		sleep(1);
		@founders = $self->read_founders($registry, $size, $own_key);
	}
	return @founders;
}

sub read_cluster_size
{
	my ($self, $registry) = @_;
	my $hint = 'Put the number of first members into its key /_etcd/registry/TOKEN/_config/size.';
	my ($entry) = $self->range("$registry/_config/size", '');
	fail('the discovery service has no size of the cluster for --discovery-token', $hint)
	  if !$entry;

	my $size = $entry->{value};
	if ($size !~ /\A\+?0*[1-9]\d{0,8}\z/a)
	{
		fail('the discovery service has an invalid size of the cluster for --discovery-token',
			$hint);
	}
	my $most = PgQuorum::Etcd::FirstMembers::MAX_MEMBERS;
	if ($size > $most)
	{
		fail(
			"the size of the cluster for --discovery-token is $size, but a cluster has at most $most members"
		);
	}
	return $size;
}

# The oldest registrations, at most $size of them.  Calls fail() if there are so many without our
# own.
sub read_founders
{
	my ($self, $registry, $size, $own_key) = @_;

	# "0" is the character after "/".
	my @registrations =
	  grep { $_->{value} =~ /=/ } $self->range("$registry/members/", "$registry/members0");
	my @founders = head($size, @registrations);
	my $is_founder = any { $_->{key} eq $own_key } @founders;
	if (@founders == $size && !$is_founder)
	{
		fail(
			"the cluster of --discovery-token is full: its size is $size",
			'Use a new token for a new cluster, or "etcdctl member add" and --initial-cluster to join.'
		);
	}
	return map { $_->{value} } @founders;
}

# ---------------------------------------------------------------------------
# The client of the JSON API
# ---------------------------------------------------------------------------

sub to_base64 { my ($bytes) = @_; return encode_base64($bytes, '') }

# For an item of --discovery-endpoints: a hash of its "url", and of the "client" of HTTP::Tiny for
# it
sub make_endpoint
{
	my ($options, $text) = @_;
	my ($scheme, $address) = $text =~ m{\A(?:(https?)://)?(.*?)/?\z}is;
	my ($host) = PgQuorum::Base::Address::parse($address);
	if (!defined $host)
	{
		fail('--discovery-endpoints has ' . quoted($text),
			'Write HOST:PORT, http://HOST:PORT or https://HOST:PORT.');
	}

	my %file_options = ssl_file_options($options);
	my $verifies = !$options->{'discovery-insecure-skip-tls-verify'};
	if (!defined $scheme)
	{
		my $has_tls_flag =
		  %file_options || !$verifies || !$options->{'discovery-insecure-transport'};
		$scheme = $has_tls_flag ? 'https' : 'http';
	}
	$scheme = lc($scheme);
	require IO::Socket::SSL if $scheme eq 'https';

	my $timeout_ms =
	  max(1000, $options->{'discovery-dial-timeout'}, $options->{'discovery-request-timeout'});
	my $client = HTTP::Tiny->new(
		timeout => $timeout_ms / 1000,
		max_redirect => 0,
		verify_SSL => $verifies,
		SSL_options => { SSL_verifycn_name => $host, %file_options },
		proxy => undef,
		http_proxy => undef,
		https_proxy => undef);
	return { url => "$scheme://$address", client => $client };
}

# The options of IO::Socket::SSL for the files that the flags name
sub ssl_file_options
{
	my ($options) = @_;
	if ($options->{'discovery-cert'} xor $options->{'discovery-key'})
	{
		fail('--discovery-cert and --discovery-key must both be set');
	}
	my %ssl_options;
	for my $name (sort keys %SSL_OPTION_FOR)
	{
		my $path = $options->{"discovery-$name"};
		next if !$path;
		fail("could not read --discovery-$name " . quoted($path) . ": $!") if !-r $path;
		$ssl_options{ $SSL_OPTION_FOR{$name} } = $path;
	}
	return %ssl_options;
}

# The keys from $key up to $end, or $key alone if $end is empty, in the order of their creation.
# Each is a hash of its "key", and of its "value" without white space around it.
sub range
{
	my ($self, $key, $end) = @_;
	my $request = {
		key => to_base64($key),
		range_end => to_base64($end),
		sort_target => 'CREATE',
		sort_order => 'ASCEND'
	};
	my $answer = $self->call('kv/range', $request);
	my @entries;
	for my $pair (@{ $answer->{kvs} // [] })
	{
		my $value = decode_base64($pair->{value} // '') =~ s/\A\s+|\s+\z//gar;
		push @entries, { key => decode_base64($pair->{key} // ''), value => $value };
	}
	return @entries;
}

# The answer of the first endpoint that gives one, however long that takes.  But no wait helps if
# the service answers, and only its JSON API is closed: then this calls fail() once it has tried all
# endpoints.
sub call
{
	my ($self, $method, $request) = @_;
	my $endpoints = $self->{endpoints};
	my $failures = 0;
	my $answer;
	while (1)
	{
		$answer = $self->post($method, $request) if $self->log_in;
		last if $answer;

		# Go on to the next endpoint, and log in there.
		delete $self->{login_headers};
		my $failed_endpoint = shift @$endpoints;
		push @$endpoints, $failed_endpoint;
		$failures++;
		fail(@{ $self->{refusal} }) if $self->{refusal} && $failures >= @$endpoints;
		sleep(min($failures / @$endpoints, 10));
	}
	delete $self->{refusal};
	return $answer;
}

# Log in as --discovery-user, unless that is done or not needed.  Returns whether calls can follow.
sub log_in
{
	my ($self) = @_;
	return 1 if $self->{login_headers};
	my $name = $self->{options}{'discovery-user'};
	my $password = $self->{options}{'discovery-password'};
	($name, $password) = split(/:/, $name, 2) if $password eq '';
	return 1 if !length($name) || !length($password);

	my $answer = $self->post('auth/authenticate', { name => $name, password => $password });
	return 0 if !$answer;
	$self->{login_headers} = defined $answer->{token} ? { Authorization => $answer->{token} } : {};
	return 1;
}

# One call at the first endpoint.  Returns the decoded answer, or nothing if the call has failed.
# If the JSON API is closed, the field "refusal" gets the arguments for fail().
sub post
{
	my ($self, $method, $request) = @_;
	my $url = $self->{endpoints}[0]{url};
	my $client = $self->{endpoints}[0]{client};
	my %headers = ('Content-Type' => 'application/json', %{ $self->{login_headers} // {} });
	my $content = JSON::PP->new->latin1->encode($request);
	my $response = $client->post("$url/v3/$method", { headers => \%headers, content => $content });

	my $answer = eval { decode_json($response->{content}) };
	$answer = {} if ref $answer ne 'HASH';
	return $answer if $response->{success} && $answer->{header};

	my $error_text = substr($answer->{message} // $response->{content}, 0, 300);
	my $cause = quoted($error_text =~ s/\s+\z//r);
	my $grpc_code = $answer->{code};
	if ($grpc_code && $method eq 'auth/authenticate')
	{
		# Authentication is off, so no token is needed.
		return {} if $grpc_code eq FAILED_PRECONDITION;
		fail("the discovery service at $url refuses --discovery-user: $cause")
		  if $grpc_code eq INVALID_ARGUMENT;
	}
	my $hint = $HINT_FOR_HTTP_STATUS{ $response->{status} };
	if ($hint && !$grpc_code)
	{
		$self->{refusal} = [
			"the discovery service at $url refuses its JSON API: $cause",
			"$hint, or list the members in --initial-cluster."
		];
	}
	$self->log_once(warn =>
		  "could not use the JSON API of the discovery service at $url, and will try again: $cause"
	);
	return;
}

sub log_once
{
	my ($self, $level, $text) = @_;
	return if $self->{is_logged}{$text};
	$self->{is_logged}{$text} = 1;
	PgQuorum::Launcher::Log::line($level => $text);
	return;
}

1;
