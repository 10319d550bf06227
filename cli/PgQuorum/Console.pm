# PgQuorum::Console - the command "console": the address of the member's web page.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Console.pm

package PgQuorum::Console;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Diagnosis;

sub setting
{
	my ($member, $name) = @_;
	return $member->sql("SELECT current_setting('pg_quorum.$name')");
}

# The URLs at which a browser reaches the gateway
sub urls
{
	my ($member) = @_;
	my $listen = setting($member, 'listen_client_urls');
	my $list =
		 setting($member, 'listen_client_http_urls')
	  || ($listen && setting($member, 'advertise_client_urls'))
	  || $listen;
	my @urls;
	for my $url (split(/[\s,;]+/, $list))
	{
		my ($scheme, $host, $port) = $url =~ m{\A(https?)://(.*):(\d+)/?\z}i or next;
		if ($host =~ /\A(?:0\.0\.0\.0|\[::\]|\*|)\z/)
		{
			# Without TLS, the gateway does not trust a name that is in none of its settings.
			my $own = $member->{address} // 'localhost';
			$host = lc $scheme eq 'https'
			  || PgQuorum::Address::is_ip($own) ? PgQuorum::Address::in_url($own) : 'localhost';
		}
		push @urls, "$scheme://$host:$port/console/";
	}
	return @urls;
}

# Some URLs may work all the same, and the gateway tries the others again.
sub warn_of_gateway
{
	my ($member) = @_;
	warning(lcfirst($_->{text}))
	  for grep { $_->{id} eq 'gateway' } @{ PgQuorum::Diagnosis::ask($member)->{findings} };
	return;
}

sub switch_to
{
	my ($member, $mode) = @_;
	$member->sql("ALTER SYSTEM SET pg_quorum.console = '$mode'; SELECT pg_reload_conf()");
	wait_for(60, sub { setting($member, 'console') eq $mode })
	  or fail('the server has not taken the new setting',
		'See its log for an error in its configuration files.');
	return;
}

sub show
{
	my ($member, $option) = @_;
	my $mode = $option->{mode};
	$member->must_run;
	my @urls = urls($member);
	if (!@urls && ($mode // '') ne 'off')
	{
		fail(
			"member \"$member->{name}\" does not serve HTTP, which the console needs",
			$member->is_launched
			? 'Add an http or https URL to --listen-client-urls.'
			: 'Run "pg_quorum serve http://127.0.0.1:2379", and then "pg_quorum console --mode read".'
		);
	}
	switch_to($member, $mode) if defined $mode;

	if (setting($member, 'console') eq 'off')
	{
		return say_line("The console of member \"$member->{name}\" is off.") if defined $mode;
		fail(
			"the console of member \"$member->{name}\" is off",
			'Switch it on with "pg_quorum console --mode read", or with "--mode edit" to change keys in it too.'
		);
	}
	say_line($_) for @urls;
	warn_of_gateway($member);
	return;
}

1;
