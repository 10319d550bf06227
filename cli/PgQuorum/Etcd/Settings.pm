# PgQuorum::Etcd::Settings - the settings of PostgreSQL and pg_quorum that follow from etcd's flags.
#
# Most flags have a setting of their own, which the table of Flags.pm names.  This module adds those
# that need a translation, and Tls.pm those for TLS.  $options is the hash of Options.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Settings.pm

package PgQuorum::Etcd::Settings;

use strict;
use warnings;
use IO::Socket::IP;
use List::Util qw(any max min uniq);
use POSIX qw(ceil);
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::PeerPort;
use PgQuorum::Etcd::Tls;
use PgQuorum::Etcd::Values qw(value_of url_parts);

# The limits of pg_quorum.auto_compaction_retention
use constant { MAX_RETENTION_NUMBER => 10**14, MAX_RETENTION_MS => 10_000 * 3_600_000 };

# By --log-level.  The launcher hides what else is below that level (Launcher/Log.pm).
my %LOG_MIN_MESSAGES = (debug => 'debug1', info => 'warning', warn => 'warning', error => 'error');

# Returns a reference to a hash of the settings.  Calls fail() if a file is of no use, or if members
# could reach each other only by Unix sockets.
#
# The server may not be able to read the user's files, so the caller provides them by two functions:
#
#   file->(PATH, KIND, FLAG)      returns the path for the server.  KIND is certificate, key,
#                                 authority (of peers), crl or secret.
#   self_signed->(SIDE, HOST...)  returns those of a certificate and its key, for the SIDE
#                                 client or peer.
sub settings
{
	my ($options, %provider) = @_;
	my %settings;
	for my $flag (grep { $_->{setting} } PgQuorum::Etcd::Flags::flags())
	{
		$settings{"pg_quorum.$flag->{setting}"} = setting_of($flag, $options->{ $flag->{name} });
	}
	for my $name (PgQuorum::Etcd::Flags::client_listeners())
	{
		my $setting = PgQuorum::Etcd::Flags::find($name)->{setting};
		$settings{"pg_quorum.$setting"} =
		  listen_urls($options->{'socket-reuse-port'}, @{ $options->{$name} });
	}
	my %client_tls = PgQuorum::Etcd::Tls::client_settings($options, \%provider);
	my %peer_tls = PgQuorum::Etcd::Tls::peer_settings($options, \%provider);

	# With a Unix socket for peers there are no hosts, and the server does not listen on the port.
	my @peer_urls = @{ $options->{'listen-peer-urls'} };
	my @peer_hosts = PgQuorum::Etcd::Tls::hosts(@peer_urls);
	my $listens_everywhere = any { is_wildcard($_) } @peer_hosts;
	my (undef, undef, $peer_port) = url_parts($peer_urls[0]);
	$peer_port //= 2380;

	return {
		%settings, %client_tls, %peer_tls,
		port => $peer_port,
		listen_addresses => $listens_everywhere ? '*' : join(',', @peer_hosts),
		log_min_messages => $LOG_MIN_MESSAGES{ $options->{'log-level'} } // 'fatal',
		fsync => $options->{'unsafe-no-fsync'} ? 'off' : 'on',
		'pg_quorum.allow_fsync_off' => $options->{'unsafe-no-fsync'} ? 'on' : 'off',
		'pg_quorum.auth_token' => auth_token($options->{'auth-token'}, \%provider),
		'pg_quorum.initial_cluster' => initial_cluster($options, $peer_port),
		'pg_quorum.auto_compaction_retention' => retention($options),

		# what etcd does without a flag
		'pg_quorum.allow_plain_listen' => 'on',
		'pg_quorum.max_client_connections' => 1_000_000,
		'pg_quorum.request_timeout' => 5000 + 2 * $options->{'election-timeout'}
	};
}

# The line of pg_hba.conf that lets peers in, which is the only one for TCP
sub peer_rule
{
	my ($options) = @_;
	my $type = PgQuorum::Etcd::Tls::peers_use_tls($options) ? 'hostssl' : 'host';
	my $method =
	  PgQuorum::Etcd::Tls::peers_show_certificates($options)
	  ? 'trust clientcert=verify-ca'
	  : 'trust';
	return "$type postgres quorum_peer all $method\n";
}

# Names and values of settings as the text of postgresql.conf.  Of two equal names, the later one
# counts.
sub as_text
{
	my (%settings) = @_;
	my $text = '';
	for my $name (sort keys %settings)
	{
		my $value = $settings{$name};
		$value =~ s/([\0-\x1f\\])/sprintf('\\%03o', ord $1)/ge;
		$value =~ s/'/''/g;
		$text .= "$name = '$value'\n";
	}
	return $text;
}

# The text of the setting of a flag of Flags.pm, for a value of that flag
sub setting_of
{
	my ($flag, $value) = @_;
	return join(',', @$value) if ref $value;
	return $value ? 'on' : 'off' if $flag->{type} eq 'bool';
	return $value if !$flag->{limits};
	my $unit = $flag->{unit} // 1;
	return sprintf('%d', ceil($value / $unit));
}

sub is_wildcard { my ($host) = @_; return $host eq '0.0.0.0' || $host eq '::' }

sub has_ipv6
{
	return defined IO::Socket::IP->new(LocalHost => '::', Proto => 'udp', GetAddrInfoFlags => 0);
}

# The server takes no port 0 for a member, and no comma between names that have blanks.
sub initial_cluster
{
	my ($options, $own_port) = @_;
	my $list = PgQuorum::Etcd::PeerPort::cluster_by_tcp($options);
	$list =~ s/:0(?=,|\z)/:$own_port/g;
	$list =~ tr/,/;/;
	return $list;
}

# The URLs of one flag as a setting with which the gateway listens where etcd would.  $may_overlap
# is --socket-reuse-port, with which etcd can listen twice on one address.
sub listen_urls
{
	my ($may_overlap, @urls) = @_;
	my @gateway_urls;
	for my $url (@urls)
	{
		push @gateway_urls, gateway_urls_for($url, $may_overlap, @urls);
	}
	return join(',', uniq(@gateway_urls));
}

# The URLs that the gateway gets in the place of one of @all_urls
sub gateway_urls_for
{
	my ($url, $may_overlap, @all_urls) = @_;
	my ($scheme, $host, $port) = url_parts($url);
	return ($url) if !defined $port;

	# To Go, each wildcard stands for IPv4 and IPv6.
	if (is_wildcard($host))
	{
		my @urls = ("$scheme://0.0.0.0:$port");
		push @urls, "$scheme://[::]:$port" if has_ipv6();
		return @urls;
	}

	# URLs with the port 0 get different ports.
	return ($url) if $port == 0;
	my @urls_of_port = grep { /\A$scheme:.*:$port\z/ } @all_urls;
	my %shares_port = map { ($_ => 1) } PgQuorum::Etcd::Tls::hosts(@urls_of_port);
	return if $may_overlap && ($shares_port{'0.0.0.0'} || $shares_port{'::'});

	# To Go, localhost is IPv4 alone.  The gateway would take all its addresses, and meet the other
	# URL.
	my $has_other_loopback = $shares_port{'::1'} || ($may_overlap && $shares_port{'127.0.0.1'});
	return ("$scheme://127.0.0.1:$port") if $host eq 'localhost' && $has_other_loopback;
	return ($url);
}

# The value of --auth-token, with the server's paths of its keys
sub auth_token
{
	my ($text, $provider) = @_;
	my $private_kind = $text =~ /sign-method=HS/ ? 'secret' : 'key';
	my %kind_of = ('pub-key' => 'certificate', 'priv-key' => $private_kind);
	my $provide_key = sub {
		my ($name, $path) = @_;

		# The message has no path, since people put the secret itself there.
		fail("could not read the file that is named as $name in --auth-token: $!") if !-r $path;
		return "$name=" . $provider->{file}->($path, $kind_of{$name}, '--auth-token');
	};
	return $text =~ s/,\K(pub-key|priv-key)=([^,]+)/$provide_key->("$1", "$2")/ger;
}

# The value of pg_quorum.auto_compaction_retention
sub retention
{
	my ($options) = @_;
	my $text = $options->{'auto-compaction-retention'};
	return sprintf('%d', min($text, MAX_RETENTION_NUMBER)) if $text =~ /\A\d+\z/a;

	my ($duration) = value_of(duration => $text);
	my $milliseconds = max(0, $duration // 0);

	# In this mode, etcd reads a time as so many revisions as it has nanoseconds.
	if ($options->{'auto-compaction-mode'} eq 'revision')
	{
		return sprintf('%d', min($milliseconds * 1e6, MAX_RETENTION_NUMBER));
	}
	return sprintf('%dms', ceil(min($milliseconds, MAX_RETENTION_MS)));
}

1;
