# PgQuorum::Discovery::Service - etcd's discovery protocol: the first members meet in another cluster.
#
# Below /_etcd/registry/TOKEN, the operator has put the size of the new cluster into _config/size.
# Each member puts its URLs into members/ID.  Those whose keys are the oldest found the cluster.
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
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Etcd::Values 'shown';
use PgQuorum::Launcher::Log;

# Items of --initial-cluster.  As in etcd, only a signal ends the wait for the others.
sub members
{
	my ($options) = @_;
	fail('--discovery-endpoints cannot be used with --initial-cluster-state existing',
		'List the members in --initial-cluster.')
	  if $options->{'initial-cluster-state'} eq 'existing';
	my $self = bless {
		options => $options,
		endpoints => [ map { endpoint($options, $_) } @{ $options->{'discovery-endpoints'} } ]
	  },
	  __PACKAGE__;
	my @urls = sort @{ $options->{'initial-advertise-peer-urls'} };
	my $folder = File::Spec->canonpath("/_etcd/registry/$options->{'discovery-token'}");
	my $key = encode_base64(
		"$folder/members/" . substr(sha1_hex(@urls, $options->{'discovery-token'}), 0, 16) =~
		  s/\A0+//r,
		'');

	my ($size) = map { $_->{text} } $self->range("$folder/_config/size");
	fail(
		'the discovery service has '
		  . (defined $size ? 'an invalid' : 'no')
		  . ' size of the cluster for --discovery-token',
		'Put the number of first members into its key /_etcd/registry/TOKEN/_config/size.'
	) if ($size // '') !~ /\A\+?0*[1-9]\d{0,8}\z/a;
	my $most = PgQuorum::Etcd::FirstMembers::MEMBERS;
	fail(
		"the size of the cluster for --discovery-token is $size, but a cluster has at most $most members"
	) if $size > $most;

	my $founders = sub {
		my @first = head($size,
			grep { $_->{text} =~ /=/ } $self->range("$folder/members/", "$folder/members0"));
		fail(
			"the cluster of --discovery-token is full: its size is $size",
			'Use a new token for a new cluster, or "etcdctl member add" and --initial-cluster to join.'
		) if @first == $size && !any { $_->{key} eq $key } @first;
		return map { $_->{text} } @first;
	};
	$founders->();
	$self->call('kv/put',
		{ key => $key, value => encode_base64(join(',', map { "$options->{name}=$_" } @urls), '') }
	);
	my @found;
	while ((@found = $founders->()) < $size)
	{
		$self->report(info => 'waiting for the other members: '
			  . @found
			  . " of $size have registered with the discovery service");
		sleep(1);
	}
	return @found;
}

# The URL of an endpoint, and its client.  Without a scheme, any flag for TLS turns that on.
sub endpoint
{
	my ($options, $text) = @_;
	my ($scheme, $rest) = $text =~ m{\A(?:(https?)://)?(.*?)/?\z}is;
	my ($host) = PgQuorum::Address::parse($rest)
	  or fail('--discovery-endpoints has ' . shown($text),
		'Write HOST:PORT, http://HOST:PORT or https://HOST:PORT.');
	my %files = map { ($_ => $options->{"discovery-$_"}) }
	  grep { $options->{"discovery-$_"} } qw(cert key cacert);
	my $verifies = !$options->{'discovery-insecure-skip-tls-verify'};
	$scheme = lc(
		$scheme // (
			%files || !$verifies || !$options->{'discovery-insecure-transport'} ? 'https' : 'http')
	);

	fail('--discovery-cert and --discovery-key must both be set') if $files{cert} xor $files{key};
	-r $files{$_}
	  or fail("could not read --discovery-$_ " . shown($files{$_}) . ": $!")
	  for sort keys %files;
	fail(
		'TLS for --discovery-endpoints needs the Perl module IO::Socket::SSL',
		'Install the package libio-socket-ssl-perl or perl-IO-Socket-SSL.'
	) if $scheme eq 'https' && !eval { require IO::Socket::SSL; 1 };
	my %tls = (
		SSL_verifycn_name => $host,
		map { ('SSL_' . s/cacert/ca/r . '_file' => $files{$_}) } keys %files);
	my $seconds = max(1000, @$options{qw(discovery-dial-timeout discovery-request-timeout)}) / 1000;
	return {
		url => "$scheme://$rest",
		client => HTTP::Tiny->new(
			timeout => $seconds,
			max_redirect => 0,
			verify_SSL => $verifies,
			SSL_options => \%tls,
			map { ($_ => undef) } qw(proxy http_proxy https_proxy))
	};
}

# Keys in the order of their creation, each with its value as "text"
sub range
{
	my ($self, $key, $end) = @_;
	my $answer = $self->call(
		'kv/range',
		{
			key => encode_base64($key, ''),
			range_end => encode_base64($end // '', ''),
			sort_target => 'CREATE',
			sort_order => 'ASCEND'
		});
	return
	  map { +{ %$_, text => decode_base64($_->{value} // '') =~ s/\A\s+|\s+\z//gar } }
	  @{ $answer->{kvs} // [] };
}

# The answer of the first endpoint that gives one, however long that takes.  But no wait helps if
# the service answers, and only its JSON API is closed.
sub call
{
	my ($self, $method, $request) = @_;
	my ($endpoints, $failures, $answer) = ($self->{endpoints}, 0);
	until ($answer = $self->log_in && $self->post($method, $request))
	{
		delete $self->{login};
		push @$endpoints, shift @$endpoints;
		$failures++;
		fail(@{ $self->{refusal} }) if $self->{refusal} && $failures >= @$endpoints;
		sleep(min($failures / @$endpoints, 10));
	}
	delete $self->{refusal};
	return $answer;
}

# Get the headers for further calls, unless they are known.  Returns whether they are now.
sub log_in
{
	my ($self) = @_;
	my ($name, $password) = @{ $self->{options} }{qw(discovery-user discovery-password)};
	($name, $password) = split(/:/, $name, 2) if $password eq '';
	return 1 if $self->{login} || !length($name) || !length($password);
	my $answer = $self->post('auth/authenticate', { name => $name, password => $password })
	  // return 0;
	return $self->{login} = { map { (Authorization => $_) } $answer->{token} // () };
}

# Codes of gRPC
use constant { INVALID_ARGUMENT => 3, FAILED_PRECONDITION => 9 };

# By the status of HTTP, for an answer that has no code of gRPC
my %HINT = (
	400 =>
	  'With authentication, etcd takes only a --discovery-cert without a common name there.  Use one, with --discovery-user',
	404 => 'Start the service with --enable-grpc-gateway',
	415 => 'Name its --listen-client-http-urls in --discovery-endpoints');

# One call of the JSON API; undef if it has failed.
sub post
{
	my ($self, $method, $request) = @_;
	my ($url, $client) = @{ $self->{endpoints}[0] }{qw(url client)};
	my $response = $client->post(
		"$url/v3/$method",
		{
			headers => { 'Content-Type' => 'application/json', %{ $self->{login} // {} } },
			content => JSON::PP->new->latin1->encode($request)
		});
	my $answer = eval { decode_json($response->{content}) };
	$answer = {} if ref $answer ne 'HASH';
	return $answer if $response->{success} && $answer->{header};

	my $cause = shown(substr($answer->{message} // $response->{content}, 0, 300) =~ s/\s+\z//r);
	if ($method eq 'auth/authenticate' && $answer->{code})
	{
		return {} if $answer->{code} eq FAILED_PRECONDITION;    # authentication is off
		fail("the discovery service at $url refuses --discovery-user: $cause")
		  if $answer->{code} eq INVALID_ARGUMENT;
	}
	if (!$answer->{code} && (my $hint = $HINT{ $response->{status} }))
	{
		$self->{refusal} = [
			"the discovery service at $url refuses its JSON API: $cause",
			"$hint, or list the members in --initial-cluster."
		];
	}
	return $self->report(warn =>
		  "could not use the JSON API of the discovery service at $url, and will try again: $cause"
	);
}

sub report
{
	my ($self, $level, $text) = @_;
	PgQuorum::Launcher::Log::line($level => $text) if !$self->{reported}{$text}++;
	return;
}

1;
