# PgQuorum::Command::Console - the command "console": the URL of the member's web page, and switching it on.
#
# The gateway, the worker that serves etcd's API, also serves that page.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Console.pm

package PgQuorum::Command::Console;

use strict;
use warnings;
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Gateway;

# How long the server has to take a new setting
use constant RELOAD_SECONDS => 60;

sub current_setting
{
	my ($member, $name) = @_;
	return $member->sql("SELECT current_setting('pg_quorum.$name')");
}

# The value of the setting that says best where the gateway serves HTTP
sub http_url_list
{
	my ($member) = @_;
	my $listen_urls = current_setting($member, 'listen_client_urls');
	my $http_urls = current_setting($member, 'listen_client_http_urls');
	return $http_urls if $http_urls;
	return '' if !$listen_urls;
	return current_setting($member, 'advertise_client_urls') || $listen_urls;
}

# The host that a browser is to use if the gateway listens on all addresses
sub host_for_wildcard
{
	my ($member, $scheme) = @_;
	my $host = $member->{address} // 'localhost';

	# Without TLS, the gateway does not trust a name that is in none of its settings.
	return 'localhost' if $scheme ne 'https' && !PgQuorum::Base::Address::is_ip($host);
	return $host;
}

# The URLs at which a browser reaches the console
sub console_urls
{
	my ($member) = @_;
	my @urls;
	for my $url (grep { $_->{port} } PgQuorum::Base::ClientUrl::of_setting(http_url_list($member)))
	{
		my $scheme = $url->{tls} ? 'https' : 'http';
		my $host = $url->{host};
		$host = host_for_wildcard($member, $scheme) if PgQuorum::Base::Address::is_wildcard($host);
		push(@urls,
			"$scheme://" . PgQuorum::Base::Address::with_port($host, $url->{port}) . '/console/');
	}
	return @urls;
}

# Print a warning for each problem of the gateway.  These are no failures: some of its URLs may
# work all the same, and it tries the others again.
sub warn_of_gateway
{
	my ($member) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($member);
	for my $finding (@{ $diagnosis->{findings} })
	{
		warning(lcfirst($finding->{text})) if $finding->{id} eq 'gateway';
	}
	return;
}

sub require_listener
{
	my ($member) = @_;
	my $report = PgQuorum::Cluster::Gateway::own_report($member);
	return if $report !~ /\Alistens on nothing/;    # no error of SQL: the gateway's state
	my $problem = PgQuorum::Cluster::Gateway::problem($member) // return;
	return fail("the console cannot be reached: $problem", 'See "pg_quorum doctor".');
}

sub warn_of_certificate
{
	my ($member) = @_;
	return if current_setting($member, 'trusted_ca_file') eq '';
	warning("a browser needs a client certificate there\n"
		  . 'Hint: Import one into it, or serve a URL such as http://127.0.0.1:2381 too.');
	return;
}

sub set_mode
{
	my ($member, $mode) = @_;
	$member->sql("ALTER SYSTEM SET pg_quorum.console = '$mode'; SELECT pg_reload_conf()");
	my $has_mode = sub { return current_setting($member, 'console') eq $mode };
	if (!wait_for(RELOAD_SECONDS, $has_mode))
	{
		fail('the server has not taken the new setting',
			'See its log for an error in its configuration files.');
	}
	return;
}

# The command "console": apply --mode if it is given, and print the URLs.  Fails if there are none,
# or the console is off, unless the command was to switch it off.
sub show
{
	my ($member, $option) = @_;
	my $mode = $option->{mode};
	$member->must_run;
	my @urls = console_urls($member);
	if (!@urls && ($mode // '') ne 'off')
	{
		my $hint =
		  $member->is_launched
		  ? 'Add an http or https URL to --listen-client-urls.'
		  : 'Run "pg_quorum serve http://127.0.0.1:2379", and then "pg_quorum console --mode read".';
		fail("member \"$member->{name}\" does not serve HTTP, which the console needs", $hint);
	}
	set_mode($member, $mode) if defined $mode;

	if (current_setting($member, 'console') eq 'off')
	{
		if (!defined $mode)
		{
			fail(
				"the console of member \"$member->{name}\" is off",
				'Switch it on with "pg_quorum console --mode read", '
				  . 'or with "--mode edit" to change keys in it too.');
		}
		say_line("The console of member \"$member->{name}\" is off.");
		return;
	}
	require_listener($member);
	for my $url (@urls)
	{
		say_line($url);
	}
	warn_of_certificate($member) if !grep { /\Ahttp:/i } @urls;
	warn_of_gateway($member);
	return;
}

1;
