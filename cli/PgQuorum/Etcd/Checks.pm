# PgQuorum::Etcd::Checks - flags that do not go together.
#
# Most of these checks are etcd's, and their messages have its words.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Checks.pm

package PgQuorum::Etcd::Checks;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Tls;
use PgQuorum::Etcd::Values qw(value_of shown url_parts);

my @CLIENT_LISTENERS = qw(listen-client-urls listen-client-http-urls listen-metrics-urls);

# Ends the program if the options cannot be used.  Returns lines for the log.
sub check
{
	my ($options) = @_;
	my $most = PgQuorum::Etcd::Flags::find('bcrypt-cost')->{limits}[1];
	fail(
		"--bcrypt-cost is too high: the most is $most",
		'All clients wait while a password is checked.') if $options->{'bcrypt-cost'} > $most;
	check_choice($options, 'log-level', 'debug|info|warn|error|panic|fatal');
	check_urls($options);
	check_times($options);
	check_compaction($options);
	check_tls_versions($options);
	return (
		check_tls($options, '', @CLIENT_LISTENERS),
		check_tls($options, 'peer-', 'listen-peer-urls'));
}

# In place of a cost that bcrypt does not have, etcd takes its default.
sub is_cost { my ($cost) = @_; return $cost >= 4 && $cost <= 31 }

sub check_choice
{
	my ($options, $name, $choices) = @_;
	my ($value, $problem) = value_of($choices, $options->{$name});
	fail("unknown --$name " . shown($options->{$name}), $problem) if !defined $value;
	return;
}

sub check_urls
{
	my ($options) = @_;
	for my $name (@CLIENT_LISTENERS, 'listen-peer-urls')
	{
		for my $url (@{ $options->{$name} })
		{
			my (undef, $host, $port) = url_parts($url);
			fail("expected IP in URL for binding ($url)",
				"The hosts of --$name are IP addresses or localhost.")
			  if defined $port && $host ne 'localhost' && !PgQuorum::Address::is_ip($host);
		}
	}
	return;
}

sub check_times
{
	my ($options) = @_;
	my ($heartbeat, $election) = @$options{qw(heartbeat-interval election-timeout)};
	fail('--heartbeat-interval must be >0') if $heartbeat == 0;
	fail(
		"--election-timeout[${election}ms] should be at least 5 times --heartbeat-interval[${heartbeat}ms]"
	) if $election < 5 * $heartbeat;
	fail("--election-timeout[${election}ms] is too long, and should be set less than 50000ms")
	  if $election > 50_000;
	return;
}

sub check_compaction
{
	my ($options) = @_;
	check_choice($options, 'auto-compaction-mode', 'periodic|revision');
	my $retention = $options->{'auto-compaction-retention'};
	fail(
		'invalid value ' . shown($retention) . ' for --auto-compaction-retention',
		'Write a number of hours or of revisions, or a time such as 30m.'
	) if $retention !~ /\A\d+\z/a && !defined((value_of(duration => $retention))[0]);
	return;
}

sub check_tls_versions
{
	my ($options) = @_;
	my ($least, $most, $suites) = @$options{qw(tls-min-version tls-max-version cipher-suites)};
	check_choice($options, $_, 'TLS1.2|TLS1.3')
	  for grep { $options->{$_} ne '' } qw(tls-min-version tls-max-version);
	fail("--tls-min-version ($least) is greater than --tls-max-version ($most)")
	  if $most ne '' && $least gt $most;
	fail('cipher suites cannot be configured when only TLS1.3 is enabled')
	  if $least eq 'TLS1.3' && @$suites;
	fail('unexpected TLS cipher suite ' . shown($_),
		'The names are those of Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.')
	  for grep { !PgQuorum::Etcd::Tls::is_cipher_suite($_) } @$suites;
	return;
}

# The flags for clients, or with the prefix "peer-" those for peers
sub check_tls
{
	my ($options, $prefix, @listeners) = @_;
	my @urls = map { @{ $options->{$_} } } @listeners;
	my ($secure) = grep { PgQuorum::Etcd::Tls::is_secure($_) } @urls;
	my $files = $options->{"${prefix}cert-file"};
	for my $pair ($prefix ? ('peer-', 'peer-client-') : $secure ? '' : ())
	{
		fail("--${pair}cert-file and --${pair}key-file must both be set")
		  if $options->{"${pair}cert-file"} xor $options->{"${pair}key-file"};
	}
	fail("TLS key and certificate are required for $secure",
		"Set --${prefix}cert-file and --${prefix}key-file, or --${prefix}auto-tls.")
	  if $secure && !$files && !$options->{"${prefix}auto-tls"};
	fail('--self-signed-cert-validity must be greater than 0')
	  if $options->{"${prefix}auto-tls"} && !$files && $options->{'self-signed-cert-validity'} == 0;

	my $is_set = sub {
		return grep { ref $options->{$_} ? @{ $options->{$_} } : $options->{$_} } @_;
	};
	my @demands = $is_set->("${prefix}trusted-ca-file", "${prefix}client-cert-auth");
	my @narrows = $is_set->(
		$prefix
		? qw(peer-cert-allowed-cn peer-cert-allowed-hostname peer-crl-file)
		: qw(client-cert-allowed-hostname client-crl-file));
	fail('--peer-cert-allowed-cn and --peer-cert-allowed-hostname are mutually exclusive')
	  if $files && grep({ /allowed/ } @narrows) > 1;
	# etcd drops them when it makes a certificate
	fail(
		"--$_ has no effect with --${prefix}auto-tls, and concerns security",
		"Remove it, or set --${prefix}cert-file and --${prefix}key-file."
	) for $secure && !$files ? (@demands, @narrows) : ();
	fail("--$_ needs --${prefix}trusted-ca-file or --${prefix}client-cert-auth",
		'Without them, nobody is asked for a certificate.')
	  for $secure && !@demands ? grep { $_ ne 'peer-crl-file' } @narrows : ();

	my @plain = grep { !PgQuorum::Etcd::Tls::is_secure($_) }
	  map { @{ $options->{$_} } } grep { !/metrics/ } @listeners;
	return
	  $files || @demands || @narrows
	  ? map { [ warn => "$_ is served without TLS, so nobody is asked for a certificate there" ] }
	  @plain
	  : ();
}

sub check_initial_cluster
{
	my ($options) = @_;
	my ($name, $advertised) = @$options{qw(name initial-advertise-peer-urls)};
	my ($members, @problem) = PgQuorum::Etcd::FirstMembers::listed($options);
	return fail(@problem) if @problem;
	my %urls_of;
	push @{ $urls_of{ $_->[0] } }, $_->[1] for @$members;
	my $own = $urls_of{$name};
	fail('--initial-cluster-state is existing, but --initial-cluster has no other member',
		'Use the list that "etcdctl member add" has printed.')
	  if $options->{'initial-cluster-state'} eq 'existing' && keys %urls_of == 1;
	return
		 if $options->{'initial-cluster-state'} eq 'existing'
	  || "@{[ sort @$own ]}" eq "@{[ sort @$advertised ]}"
	  || resolved($own) eq resolved($advertised);
	return fail(
		'--initial-cluster has '
		  . join(',', map { "$name=$_" } @$own)
		  . ', but --initial-advertise-peer-urls is '
		  . join(',', @$advertised),
		'Give this member the same URLs in both.');
}

# URLs as one text, with an address for each name.  Like Go, this prefers IPv4.
sub resolved
{
	my ($urls) = @_;
	my @resolved;
	for my $url (@$urls)
	{
		my ($scheme, $host, $port) = url_parts($url);
		my ($addresses) = defined $port ? PgQuorum::Address::look_up($host) : [];
		push @resolved,
		  join(' ', $scheme, (grep({ !/:/ } @$addresses), @$addresses, $host)[0], $port // '');
	}
	return join(',', sort @resolved);
}

1;
