# PgQuorum::Cluster::Tuning - naming the settings that a new member lacks, and another one has.
#
# Raft does not replicate settings, so a member that replaces another begins with the defaults.
# "join" compares it with a peer (Peers.pm), and prints the commands that make them alike.  It runs
# none of them, since members may differ on purpose.  The peer is asked only what every role may
# read, so it shows no connection string and no key of tokens.
#
# $theirs and $ours are hashes of settings, by their names without "pg_quorum.".  Each has:
#
#   value           as SHOW gives it
#   number          the same without a unit, if it is a number
#   is_text         whether its type is string
#   is_set          whether the server's configuration has it
#   needs_restart   whether a reload does not take it
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Tuning.pm

package PgQuorum::Cluster::Tuning;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any uniq);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Member;
use PgQuorum::Member::Sizes;

use constant QUERY => <<'SQL';
SELECT coalesce(json_object_agg(split_part(name, '.', 2), json_build_object(
	'value', current_setting(name),
	'number', setting,
	'is_text', vartype = 'string',
	'is_set', source IN ('configuration file', 'command line'),
	'needs_restart', context = 'postmaster')), '{}')
FROM pg_settings WHERE starts_with(name, 'pg_quorum.')
SQL

# These concern a member's first start or its disk, or "serve" chooses them.
my %IS_INDIVIDUAL = map { ($_ => 1) } qw(
  initial_cluster_state founding_quorum force_new_cluster keep_revisions etcd_enable_v2
  allow_fsync_off allow_plain_listen anonymous client_cert_auth);

# Other texts are names, addresses and files of one member.
my %IS_COMMON_TEXT = map { ($_ => 1) } qw(
  auto_compaction_retention cipher_suites cors client_cert_allowed_hostname peer_cert_allowed_cn
  peer_cert_allowed_hostname);

# Each member has its own URLs, so only their absence is a difference.
my %IS_LISTENER = map { ($_ => 1) } qw(listen_metrics_urls listen_client_http_urls);

# Sizes.pm chooses these by the machine, up to these numbers.
my %MOST_BY_MACHINE = (
	max_watches => PgQuorum::Member::Sizes::MOST_WATCHES,
	client_memory => PgQuorum::Member::Sizes::MOST_CLIENT_MB * 1024);

# The URL at which the new member would serve what the peer serves at a URL of ClientUrl.pm.  On
# one machine they cannot share a port or a socket, so a word in capitals stands for that.
sub own_url
{
	my ($peer, $url) = @_;
	my $address = $peer->{member}{address};
	my $is_beside = PgQuorum::Base::Address::is_same_host($peer->{host}, $address)
	  || PgQuorum::Base::Address::is_loopback($peer->{host});
	my ($scheme) = $url->{text} =~ /\A(\w+)/;
	return $is_beside ? "$scheme://PATH" : $url->{text} if defined $url->{path};

	my $host = $url->{host};
	$host = $address
	  if !PgQuorum::Base::Address::is_wildcard($host)
	  && !PgQuorum::Base::Address::is_loopback($host);
	return "$scheme://"
	  . PgQuorum::Base::Address::with_port($host, $is_beside ? 'PORT' : $url->{port});
}

sub own_urls
{
	my ($peer, $list) = @_;
	return join(',', uniq(map { own_url($peer, $_) } PgQuorum::Base::ClientUrl::of_setting($list)));
}

# The value that the new member should get for a setting; nothing if it needs none
sub missing_value
{
	my ($peer, $name, $their, $our) = @_;
	return if !$our || !$their->{is_set} || $their->{value} eq $our->{value};
	if ($IS_LISTENER{$name})
	{
		return if $our->{value} ne '';
		return own_urls($peer, $their->{value}) || ();
	}
	return if $IS_INDIVIDUAL{$name} || $their->{is_text} && !$IS_COMMON_TEXT{$name};
	return if $MOST_BY_MACHINE{$name} && $their->{number} <= $MOST_BY_MACHINE{$name};
	return $their->{value};
}

sub shell_word
{
	my ($word) = @_;
	return $word if $word =~ m{\A[\w.,:/-]+\z}a;
	return '"' . $word =~ s/(["\$`\\])/\\$1/gr . '"';
}

# An indented line that runs a command for the member
sub command_line
{
	my ($member, $command, @words) = @_;
	my @members = PgQuorum::Member::names();
	unshift(@words, '--name', $member->{name}) if @members > 1;
	return join(' ', '  pg_quorum', $command, map { shell_word($_) } @words);
}

sub warn_of_settings
{
	my ($peer, $theirs, $ours) = @_;
	my $member = $peer->{member};
	my (@lines, $needs_restart);
	for my $name (sort keys %$theirs)
	{
		my $value = missing_value($peer, $name, $theirs->{$name}, $ours->{$name});
		next if !defined $value;
		my $statement = "ALTER SYSTEM SET pg_quorum.$name = " . PgQuorum::Member::quote($value);
		push(@lines, command_line($member, 'psql', '-c', $statement));
		$needs_restart ||= $ours->{$name}{needs_restart};
	}
	return if !@lines;

	my @load = $needs_restart ? ('restart') : ('psql', '-c', 'SELECT pg_reload_conf()');
	my $sentence =
	  "member \"$peer->{name}\" has settings that this one lacks; to take them, run afterwards:";
	warning(join("\n", $sentence, @lines, command_line($member, @load)));
	return;
}

# Does the peer serve other machines that have no certificate?
sub serves_anonymously
{
	my ($theirs) = @_;
	my @urls = PgQuorum::Base::ClientUrl::of_setting($theirs->{listen_client_urls}{value});
	my $has_tls = any { $_->{tls} } @urls;
	my $has_plain = any { !$_->{tls} } @urls;
	return 1 if $has_tls && $theirs->{trusted_ca_file}{value} eq '';
	return $has_plain && $theirs->{allow_plain_listen}{value} eq 'on';
}

sub warn_of_gateway
{
	my ($peer, $theirs, $ours) = @_;
	my $urls = own_urls($peer, $theirs->{listen_client_urls}{value} // '');
	return if $urls eq '' || $ours->{listen_client_urls}{value} ne '';

	my @words = ($urls, serves_anonymously($theirs) ? '--anonymous' : ());
	warning("member \"$peer->{name}\" serves etcd's API, but this one does not; "
		  . "to serve it here too, run afterwards:\n"
		  . command_line($peer->{member}, 'serve', @words));
	return;
}

# Warn of what the peer has, and the running member of this machine lacks.  $option is the hash of
# the options of "join"; an empty --client-url asks for no gateway.
sub warn_of_differences
{
	my ($peer, $option) = @_;
	my $json = $peer->query(QUERY, 'options=-csearch_path=pg_catalog');
	if (!defined $json)
	{
		warning("this member may lack settings of member \"$peer->{name}\", "
			  . "which does not tell them: $peer->{problem}");
		return;
	}
	my $theirs = JSON::PP->new->decode($json);
	my $ours = JSON::PP->new->decode($peer->{member}->sql(QUERY));
	warn_of_settings($peer, $theirs, $ours);
	warn_of_gateway($peer, $theirs, $ours) if !defined $option->{'client-url'};
	return;
}

1;
