# PgQuorum::Serve - the command "serve": etcd's API on a member.
#
# A worker of the server, the "gateway", serves that API at the URLs of the setting
# pg_quorum.listen_client_urls.  Below, $urls is such a list, with commas between the URLs, and
# $option is the hash of the command's options.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Serve.pm

package PgQuorum::Serve;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Options;
use PgQuorum::Restart;

# How long the gateway may take to listen after a start
use constant LISTEN_SECONDS => 60;

# Only root can listen at a port below this one.
use constant FIRST_UNPRIVILEGED_PORT => 1024;

# The settings "pg_quorum.*" of the running server, as a hash by their names
sub running_settings
{
	my ($member) = @_;
	my $rows =
	  $member->sql(q{SELECT name || '=' || setting FROM pg_settings WHERE name LIKE 'pg_quorum.%'});
	return map { /([^=]+)=(.*)/ } split(/\n/, $rows);
}

sub split_urls
{
	my ($urls) = @_;
	my @urls = split(/\s*,\s*/, $urls);
	return @urls;
}

sub uses_tls
{
	my ($urls) = @_;
	return $urls =~ /https:/i ? 1 : 0;
}

# Returns [HOST, PORT] for each URL in $urls.  The port is undef if the URL has none, and the
# array is empty if its address is not valid.
sub addresses_of
{
	my ($urls) = @_;
	my @hosts_with_ports = $urls =~ m{://([^/,\s]+)}g;
	return map { [ PgQuorum::Address::parse($_) ] } @hosts_with_ports;
}

# The host and the port of a single URL
sub host_and_port_of
{
	my ($url) = @_;
	my ($address) = addresses_of($url);
	return @{ $address // [] };
}

# In words, who can use the gateway at $url, given a reference to the running_settings()
sub audience_of
{
	my ($url, $settings) = @_;
	if (uses_tls($url) && $settings->{'pg_quorum.trusted_ca_file'} ne '')
	{
		return 'clients with a certificate; "pg_quorum client-certificate NAME" makes one';
	}
	my ($host) = host_and_port_of($url);
	return 'all programs on this machine' if PgQuorum::Address::is_loopback($host);
	return 'whoever reaches it'
	  if uses_tls($url) || $settings->{'pg_quorum.allow_plain_listen'} eq 'on';
	return 'nobody: plain HTTP for other machines needs "pg_quorum serve --anonymous"';
}

# Print a line for each URL of the running member's gateway, which says who can use it.  Returns
# the number of these URLs.  Ends the command if the server does not answer.
sub describe
{
	my ($member) = @_;
	my %settings = running_settings($member);
	my @urls = split_urls($settings{'pg_quorum.listen_client_urls'});
	for my $url (@urls)
	{
		my $audience = audience_of($url, \%settings);
		say_line("etcd's API at $url is for $audience.");
	}
	return scalar @urls;
}

# The same, but with a line also if there is no URL
sub report_gateway
{
	my ($member) = @_;
	my $url_count = describe($member);
	say_line("This member does not serve etcd's API.") if $url_count == 0;
	return;
}

# End the command if the gateway could not, or must not, serve $url.  The member would otherwise
# restart and serve nothing.  @own_ports are those at which the gateway listens now.
sub require_servable
{
	my ($option, $url, @own_ports) = @_;
	my ($host, $port) = host_and_port_of($url);
	fail("\"$url\" has no port", "etcd's usual one is 2379.") if !$port;
	if (!uses_tls($url) && !$option->{anonymous} && !PgQuorum::Address::is_loopback($host))
	{
		fail(
			"$url would let other machines write without a login",
			'Use https, or add --anonymous if you want that.');
	}

	my $is_own_port = any { $_ == $port } @own_ports;
	my $can_listen = defined PgQuorum::Address::open_socket(
		LocalHost => $host,
		LocalPort => $port,
		Listen => 1,
		ReuseAddr => 1);
	my $is_used_by_gateway = !$can_listen && $!{EADDRINUSE} && $is_own_port;
	if (!$can_listen && !$is_used_by_gateway)
	{
		fail("$url cannot be served: $!", 'Choose an address of this machine, and a free port.');
	}

	# Root has passed that test, but the server runs as another user.
	if ($port < FIRST_UNPRIVILEGED_PORT && $> == 0)
	{
		fail("only root could serve $url", 'Choose a port above 1023.');
	}
	return;
}

# Returns the value of pg_quorum.listen_client_urls for the argument of "serve", which is a list
# of URLs or "off".  Ends the command if one of them cannot be served.
sub checked_urls
{
	my ($member, $option, $argument) = @_;
	return '' if $argument eq 'off';
	fail('the URL is empty', 'To serve nothing, write "off".') if $argument !~ /[^\s,]/;

	# The argument gets the checks of the option --client-url.
	my %as_option = ('client-url' => $argument, anonymous => $option->{anonymous} // 0);
	PgQuorum::Options::check_values(\%as_option);
	my @urls = split_urls($as_option{'client-url'} =~ s/\A\s+|\s+\z//gr);

	my %settings = running_settings($member);
	my @own_ports = map { $_->[1] // () } addresses_of($settings{'pg_quorum.listen_client_urls'});
	require_servable($option, $_, @own_ports) for @urls;
	return join(',', @urls);
}

# Wait until something accepts connections at this host and port.  Returns false if nothing does
# after LISTEN_SECONDS.
sub await_listener
{
	my ($host, $port) = @_;
	return wait_for(LISTEN_SECONDS,
		sub { PgQuorum::Address::open_socket(PeerHost => $host, PeerPort => $port, Timeout => 5) });
}

# Wait until the gateway listens at all $urls, or end the command.
sub await_gateway
{
	my ($member, $urls) = @_;
	for my $address (addresses_of($urls))
	{
		my ($host, $port) = @$address;
		next if await_listener($host, $port);
		my $explanation = $member->try_sql('SELECT reason FROM quorum.status');
		fail('the member does not serve ' . PgQuorum::Address::with_port($host, $port),
			$explanation || 'See the log of its server.');
	}
	return;
}

# The names of the settings in %wanted that have another value in the running server
sub differing_settings
{
	my ($member, %wanted) = @_;
	my %running = running_settings($member);
	return grep { $running{$_} ne $wanted{$_} } sort keys %wanted;
}

# Does the member's certificate lack a host of $urls, although these use TLS?
sub needs_new_certificate
{
	my ($member, $urls) = @_;
	return 0 if !uses_tls($urls);
	my @hosts = PgQuorum::Address::hosts_of_urls($urls);
	return any { !PgQuorum::Certificates::is_valid_for_host($member, $_) } @hosts;
}

# Sentences about the clients that the settings %wanted would shut out, or let in
sub describe_effect_on_clients
{
	my ($member, %wanted) = @_;
	my %running = running_settings($member);
	my @old_urls = split_urls($running{'pg_quorum.listen_client_urls'});
	my @new_urls = split_urls($wanted{'pg_quorum.listen_client_urls'});
	my %stays = map { (lc($_) => 1) } @new_urls;
	my @sentences;

	my @ending_urls = grep { !$stays{ lc($_) } } @old_urls;
	if (@ending_urls && @new_urls)
	{
		push(@sentences,
				'It will no longer serve '
			  . join(', ', @ending_urls)
			  . '. To serve several URLs, name them all, with commas between them.');
	}

	my $keeps_tls_url = any { uses_tls($_) && $stays{ lc($_) } } @old_urls;
	my $did_verify = $running{'pg_quorum.trusted_ca_file'};
	my $will_verify = $wanted{'pg_quorum.trusted_ca_file'};
	if ($keeps_tls_url && $will_verify && !$did_verify)
	{
		push(@sentences, 'Clients will need a certificate.');
	}
	elsif ($keeps_tls_url && $did_verify && !$will_verify)
	{
		push(@sentences,
			'Clients will no longer need a certificate, so those with a revoked one get in too.');
	}
	return @sentences;
}

sub wanted_settings
{
	my ($member, $option, $urls) = @_;
	return (
		'pg_quorum.allow_plain_listen' => 'off',
		$member->gateway_settings($urls, $option->{anonymous}));
}

# Does the member serve as the argument of "serve" says?
sub is_served
{
	my ($member, $option, $argument) = @_;
	return 0 if !$member->is_running;
	my $urls = checked_urls($member, $option, $argument);
	my @differing = differing_settings($member, wanted_settings($member, $option, $urls));
	return !@differing && !needs_new_certificate($member, $urls);
}

# "pg_quorum serve [URLS|off]": let the member serve etcd's API at these URLs, or without an
# argument say where it does.  If that changes anything, the member restarts when the cluster can
# spare it.  Ends the command if the URLs or the restart are refused, or if the gateway does not
# listen.
sub serve
{
	my ($member, $option, $argument) = @_;
	my $restarting = $member->file('serve-restarts');
	if (defined $argument && -e $restarting)
	{
		# An interrupted command has left the member stopped.
		PgQuorum::Restart::restart($member, {}) if !$member->is_running;
		remove_file($restarting);
	}
	$member->must_run;
	return report_gateway($member) if !defined $argument;

	my $urls = checked_urls($member, $option, $argument);
	my %wanted = wanted_settings($member, $option, $urls);
	my $needs_certificate = needs_new_certificate($member, $urls);
	my @differing = differing_settings($member, %wanted);
	my $must_restart = @differing || $needs_certificate;
	if ($must_restart)
	{
		my $change = $urls eq '' ? "no longer serve etcd's API" : "serve etcd's API at $urls";
		plan("Member \"$member->{name}\" will restart, and $change.");
	}
	plan(describe_effect_on_clients($member, %wanted));

	if ($must_restart)
	{
		# The files change only once the restart is allowed, so that a command that is refused
		# leaves nothing for the next start.  The restart also ends the connections that the
		# earlier settings have let in.
		my %restart_option = (force => $option->{force});
		PgQuorum::Restart::in_turn(
			$member,
			\%restart_option,
			sub {
				PgQuorum::Certificates::make($member, urls => $urls) if $needs_certificate;
				$member->set_own_settings(%wanted);
				write_file($restarting, '', oct(644));
				PgQuorum::Restart::restart($member, \%restart_option);
				remove_file($restarting);
			});
	}
	else
	{
		$member->set_own_settings(%wanted);
	}

	my ($overridden) = differing_settings($member, %wanted);
	if ($overridden)
	{
		fail("postgresql.conf or ALTER SYSTEM sets \"$overridden\" otherwise",
			'Remove that setting, and repeat this command.');
	}
	await_gateway($member, $urls);
	report_gateway($member);
	return;
}

1;
