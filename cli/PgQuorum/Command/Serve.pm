# PgQuorum::Command::Serve - the command "serve": etcd's API on a member.
#
# A worker of the server, the "gateway", serves that API at the URLs of the setting
# pg_quorum.listen_client_urls.  Below, $urls is such a list, with commas between the URLs, and
# $option is the hash of the command's options.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Serve.pm

package PgQuorum::Command::Serve;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Connected;
use PgQuorum::Member::Certificates;
use PgQuorum::Cluster::Gateway 'running_settings';
use PgQuorum::Command::Auth;
use PgQuorum::Command::Restart;
use PgQuorum::Usage::Options;

sub uses_tls
{
	my ($urls) = @_;
	return any { $_->{tls} } PgQuorum::Base::ClientUrl::of_setting($urls);
}

# In words, who can use the gateway at a URL, given a reference to the running_settings()
sub audience_of
{
	my ($text, $settings, $is_open) = @_;
	my ($url) = PgQuorum::Base::ClientUrl::parse($text);
	if ($url->{tls} && $settings->{'pg_quorum.trusted_ca_file'} ne '')
	{
		return 'clients with a certificate; "pg_quorum client-certificate NAME" makes one';
	}
	my $is_local = defined $url->{path} || PgQuorum::Base::ClientUrl::is_local($url);
	if (!$is_local && !$url->{tls} && $settings->{'pg_quorum.allow_plain_listen'} ne 'on')
	{
		return 'nobody: plain HTTP for other machines needs "pg_quorum serve --anonymous"';
	}
	return 'clients with a name and a password; "pg_quorum role NAME" makes them' if !$is_open;
	return 'the programs that may open this socket' if defined $url->{path};
	return $is_local ? 'all programs on this machine' : 'whoever reaches it';
}

# Print a line for each URL of the running member's gateway, which says who can use it.  Returns
# the number of these URLs.  Ends the command if the server does not answer.
sub describe
{
	my ($member) = @_;
	my %settings = running_settings($member);
	my @urls = PgQuorum::Base::ClientUrl::of_setting($settings{'pg_quorum.listen_client_urls'});
	my $is_open = @urls && PgQuorum::Command::Auth::admits_anybody($member, \%settings);
	for my $url (@urls)
	{
		my $audience = audience_of($url->{text}, \%settings, $is_open);
		say_line("etcd's API at $url->{text} is for $audience.");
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

# Returns the value of pg_quorum.listen_client_urls for the argument of "serve", which is a list
# of URLs or "off".  Ends the command if one of them is not valid.
sub checked_urls
{
	my ($option, $argument) = @_;
	return '' if $argument eq 'off';
	fail('the URL is empty', 'To serve nothing, write "off".') if $argument !~ /[^\s,;]/;

	# The argument gets the checks of the option --client-url.
	my %as_option = ('client-url' => $argument, anonymous => $option->{anonymous} // 0);
	PgQuorum::Usage::Options::check_values(\%as_option);
	return join(',', PgQuorum::Base::ClientUrl::split_list($as_option{'client-url'}));
}

# Does the member's certificate lack a host of $urls, although these use TLS?
sub needs_new_certificate
{
	my ($member, $urls) = @_;
	return 0 if !uses_tls($urls);
	my @hosts = PgQuorum::Base::Address::hosts_for_clients($urls, $member->{address});
	return any { !PgQuorum::Member::Certificates::is_valid_for_host($member, $_) } @hosts;
}

# Sentences about the clients that the settings %wanted would shut out, or let in
sub describe_effect_on_clients
{
	my ($member, %wanted) = @_;
	my %running = running_settings($member);
	my @old_urls = PgQuorum::Base::ClientUrl::split_list($running{'pg_quorum.listen_client_urls'});
	my @new_urls = PgQuorum::Base::ClientUrl::split_list($wanted{'pg_quorum.listen_client_urls'});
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
		'pg_quorum.anonymous' => 'off',
		$member->gateway_settings($urls, $option->{anonymous}));
}

# Does the member serve as the argument of "serve" says?
sub is_served
{
	my ($member, $option, $argument) = @_;
	return 0 if !$member->is_running;
	my $urls = checked_urls($option, $argument);
	my %wanted = wanted_settings($member, $option, $urls);
	return 0 if PgQuorum::Cluster::Gateway::differing_settings($member, %wanted);
	return !needs_new_certificate($member, $urls)
	  && !defined PgQuorum::Cluster::Gateway::problem($member);
}

# Returns a message and a hint if the member does not have the settings %wanted, or does not serve
# their URLs.
sub failure
{
	my ($member, %wanted) = @_;
	my ($overridden) = PgQuorum::Cluster::Gateway::differing_settings($member, %wanted);
	return PgQuorum::Cluster::Gateway::overridden($overridden) if $overridden;
	my $problem = PgQuorum::Cluster::Gateway::problem($member) // return;
	return ($problem, 'See the log of the server.');
}

# Write the settings %wanted.  Returns the former text of their file, for restore_settings().
sub replace_settings
{
	my ($member, %wanted) = @_;
	my $former_text = read_file($member->config_folder . '/pg_quorum.conf', $member->{user});
	$member->set_own_settings(%wanted);
	return $former_text;
}

# After a failure(): put the former settings back, for the next start.  %with describes the
# certificate that they need, as for Certificates::make().
sub restore_settings
{
	my ($member, $former_text, %with) = @_;
	$member->edit_settings(sub { return $former_text }, $member->config_folder . '/pg_quorum.conf');
	PgQuorum::Member::Certificates::make($member, %with)
	  if needs_new_certificate($member, $with{urls});
	return;
}

# End the command with a failure(), and say what the member serves after that start.
sub fail_after_restoring
{
	my ($member, $message, $hint) = @_;
	my $urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	my $problem = PgQuorum::Cluster::Gateway::problem($member);
	my $state = defined $problem ? ", but $problem" : $urls ne '' ? ", and serves $urls" : '';
	return fail($message, "$hint The member has its former settings for etcd's API$state.");
}

# Restart the member in such a way that a repeated "serve" starts it, if this one is interrupted.
sub restart
{
	my ($member, $restart_option) = @_;
	write_file($member->file('serve-restarts'), '', oct(644));
	PgQuorum::Command::Restart::restart($member, $restart_option);
	remove_file($member->file('serve-restarts'));
	return;
}

# Restart the member with the settings %wanted.  If their URLs are not served then, restart it
# with the former ones, and end the command.
sub try_settings
{
	my ($member, $restart_option, %wanted) = @_;
	my $urls = $wanted{'pg_quorum.listen_client_urls'};
	my $former_urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	PgQuorum::Member::Certificates::make($member, urls => $urls)
	  if needs_new_certificate($member, $urls);
	my $former_text = replace_settings($member, %wanted);
	restart($member, $restart_option);
	my @failure = failure($member, %wanted);
	return if !@failure;
	restore_settings($member, $former_text, urls => $former_urls);
	restart($member, $restart_option);
	return fail_after_restoring($member, @failure);
}

# Name the member's clients of etcd's API if one of its URLs goes.  Which they use is not known.
# Returns whether there may be any.
sub announce_clients
{
	my ($member, $urls) = @_;
	my %running = running_settings($member);
	my @present = PgQuorum::Base::ClientUrl::split_list($running{'pg_quorum.listen_client_urls'});
	my %stays = map { ($_ => 1) } PgQuorum::Base::ClientUrl::split_list($urls);
	my @ending = grep { !$stays{$_} } @present;
	return 0 if !@ending;
	my $heading =
	  @ending == @present
	  ? 'These clients will lose the URL that they use:'
	  : 'These clients will be shut out if they use ' . join(' or ', @ending) . ':';
	return PgQuorum::Cluster::Connected::announce(PgQuorum::Cluster::Connected::of_member($member),
		$heading, sub { $_[0]{interface} eq 'etcd' });
}

# The same for the clients without a certificate, if the settings %wanted begin to demand one
sub announce_clients_without_certificate
{
	my ($member, %wanted) = @_;
	my %running = running_settings($member);
	return 0 if $running{'pg_quorum.trusted_ca_file'} || !$wanted{'pg_quorum.trusted_ca_file'};
	return 0 if !uses_tls($running{'pg_quorum.listen_client_urls'});
	return PgQuorum::Cluster::Connected::announce(
		PgQuorum::Cluster::Connected::of_member($member),
		'These clients will be shut out until they have a certificate:',
		sub { $_[0]{interface} eq 'etcd' && !$_[0]{proven} });
}

# "pg_quorum serve [URLS|off]": let the member serve etcd's API at these URLs, or without an
# argument say where it does.  If that changes anything, the member restarts when the cluster can
# spare it.  Ends the command if the URLs or the restart are refused, or if a URL is not served.
sub serve
{
	my ($member, $option, $argument) = @_;
	my $restarting = $member->file('serve-restarts');
	if (defined $argument && -e $restarting)
	{
		# An interrupted command has left the member stopped.
		PgQuorum::Command::Restart::restart($member, {}) if !$member->is_running;
		remove_file($restarting);
	}
	$member->must_run;
	if (!defined $argument)
	{
		report_gateway($member);
		warning($_) for PgQuorum::Cluster::Gateway::problem($member);
		return;
	}

	my $urls = checked_urls($option, $argument);
	my %rules = (
		allows_plain => $option->{anonymous},
		own_urls => [ PgQuorum::Cluster::Gateway::own_urls($member) ]);
	PgQuorum::Cluster::Gateway::require_servable($member, \%rules,
		PgQuorum::Base::ClientUrl::of_setting($urls));
	my %wanted = wanted_settings($member, $option, $urls);
	PgQuorum::Cluster::Gateway::require_own_settings($member, %wanted);

	my @differing = PgQuorum::Cluster::Gateway::differing_settings($member, %wanted);
	if (!@differing && !needs_new_certificate($member, $urls))
	{
		$member->set_own_settings(%wanted);
		my @failure = failure($member, %wanted);
		fail(@failure) if @failure;
		return report_gateway($member);
	}

	my $change = $urls eq '' ? "no longer serve etcd's API" : "serve etcd's API at $urls";
	plan("Member \"$member->{name}\" will restart, and $change.");
	plan(describe_effect_on_clients($member, %wanted));
	confirm($option)
	  if announce_clients($member, $urls) || announce_clients_without_certificate($member, %wanted);

	# The files change only once the restart is allowed, so that a command that is refused leaves
	# nothing for the next start.  The restart also ends the connections that the earlier settings
	# have let in.
	my %restart_option = (force => $option->{force});
	PgQuorum::Command::Restart::in_turn($member, \%restart_option,
		sub { try_settings($member, \%restart_option, %wanted) });
	return report_gateway($member);
}

1;
