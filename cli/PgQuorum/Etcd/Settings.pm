# PgQuorum::Etcd::Settings - the settings of PostgreSQL and pg_quorum that follow from etcd's options.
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
use PgQuorum::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::PeerPort;
use PgQuorum::Etcd::Tls;
use PgQuorum::Etcd::Values qw(value_of url_parts);

my %LOG_MIN_MESSAGES = (debug => 'debug1', info => 'warning', warn => 'warning', error => 'error');

# Returns a hash of settings.  The server may not be able to read the user's files, so the
# caller provides them:
#
#   file->(PATH, KIND, FLAG)      returns the path for the server.  KIND is certificate, key,
#                                 authority (of peers), crl or secret.
#   self_signed->(SIDE, HOST...)  returns those of a certificate and its key, for the SIDE
#                                 client or peer.
sub settings
{
	my ($options, %server) = @_;
	my @peer_hosts = PgQuorum::Etcd::Tls::hosts(@{ $options->{'listen-peer-urls'} });
	my $peer_port = (url_parts($options->{'listen-peer-urls'}[0]))[2] // 2380;
	return {
		(   map { ("pg_quorum.$_->{setting}" => setting_of($_, $options->{ $_->{name} })) }
			grep { $_->{setting} } PgQuorum::Etcd::Flags::flags()),
		(   map {
				(       'pg_quorum.'
					  . tr/-/_/r =>
					  listen_urls($options->{'socket-reuse-port'}, @{ $options->{$_} }))
			} qw(listen-client-urls listen-client-http-urls listen-metrics-urls)),
		PgQuorum::Etcd::Tls::client_settings($options, \%server),
		PgQuorum::Etcd::Tls::peer_settings($options, \%server),
		port => $peer_port,
		listen_addresses => (any { is_wildcard($_) } @peer_hosts) ? '*' : join(',', @peer_hosts),
		log_min_messages => $LOG_MIN_MESSAGES{ $options->{'log-level'} } // 'fatal',
		fsync => $options->{'unsafe-no-fsync'} ? 'off' : 'on',
		'pg_quorum.allow_fsync_off' => $options->{'unsafe-no-fsync'} ? 'on' : 'off',
		'pg_quorum.auth_token' => auth_token($options->{'auth-token'}, \%server),
		'pg_quorum.initial_cluster' => initial_cluster($options, $peer_port),
		'pg_quorum.auto_compaction_retention' => retention($options),

		# what etcd does without a flag
		'pg_quorum.allow_plain_listen' => 'on',
		'pg_quorum.max_client_connections' => 1_000_000,
		'pg_quorum.request_timeout' => 5000 + 2 * $options->{'election-timeout'}
	};
}

# The only line of pg_hba.conf for TCP
sub peer_rule
{
	my ($options) = @_;
	return
		(PgQuorum::Etcd::Tls::peers_use_tls($options) ? 'hostssl' : 'host')
	  . ' postgres quorum_peer all trust'
	  . (PgQuorum::Etcd::Tls::peers_show_certificates($options) ? ' clientcert=verify-ca' : '')
	  . "\n";
}

# Settings as lines of postgresql.conf
sub as_text
{
	my (%settings) = @_;
	return join(
		'',
		map {
			"$_ = '"
			  . $settings{$_} =~
			  s/([\0-\x1f'\\])/$1 eq "'" ? "''" : sprintf('\\%03o', ord $1)/ger . "'\n"
		} sort keys %settings);
}

sub setting_of
{
	my ($flag, $value) = @_;
	return join(',', @$value) if ref $value;
	return $value ? 'on' : 'off' if $flag->{type} eq 'bool';
	return $flag->{limits} ? sprintf('%d', ceil($value / ($flag->{unit} // 1))) : $value;
}

sub is_wildcard { my ($host) = @_; return $host eq '0.0.0.0' || $host eq '::' }

# The server takes no port 0 for a member, and no comma between names that have blanks.
sub initial_cluster
{
	my ($options, $port) = @_;
	return PgQuorum::Etcd::PeerPort::initial_cluster($options) =~ s/:0(?=,|\z)/:$port/gr =~
	  tr/,/;/r;
}

# To Go, each wildcard stands for IPv4 and IPv6, and localhost for IPv4 alone.
sub listen_urls
{
	my ($may_overlap, @urls) = @_;
	my @all;
	for my $url (@urls)
	{
		my ($scheme, $host, $port) = url_parts($url);
		my @others = grep { $_ ne $host }
		  PgQuorum::Etcd::Tls::hosts(grep { $port && /\A$scheme:.*:$port\z/ } @urls);
		if (!defined $port) { push @all, $url }
		elsif (is_wildcard($host))
		{
			push @all, map { "$scheme://$_:$port" } '0.0.0.0', has_ipv6() ? '[::]' : ();
		}
		elsif ($may_overlap && any { is_wildcard($_) } @others)
		{
			next;
		}
		elsif ($host eq 'localhost' && any { $_ eq '::1' || $may_overlap && $_ eq '127.0.0.1' }
			@others)
		{
			push @all, "$scheme://127.0.0.1:$port";
		}
		else { push @all, $url }
	}
	return join(',', uniq @all);
}

sub has_ipv6
{
	return defined IO::Socket::IP->new(LocalHost => '::', Proto => 'udp', GetAddrInfoFlags => 0);
}

sub auth_token
{
	my ($text, $server) = @_;
	my $file = sub {
		my ($option, $path) = @_;
		# the message has no path, since people put the secret itself there
		fail("could not read the file that is named as $option in --auth-token: $!") if !-r $path;
		my $kind =
		  $option eq 'pub-key' ? 'certificate' : $text =~ /sign-method=HS/ ? 'secret' : 'key';
		return $server->{file}->($path, $kind, '--auth-token');
	};
	return $text =~ s/,\K(pub-key|priv-key)=([^,]+)/"$1=" . $file->("$1", "$2")/ger;
}

# In the mode "revision" etcd reads a time as so many revisions as it has nanoseconds.
sub retention
{
	my ($options) = @_;
	my $text = $options->{'auto-compaction-retention'};
	return sprintf('%d', min($text, 10**14)) if $text =~ /\A\d+\z/a;
	my $ms = max(0, (value_of(duration => $text))[0] // 0);
	return $options->{'auto-compaction-mode'} eq 'revision'
	  ? sprintf('%d', min($ms * 1e6, 10**14))
	  : sprintf('%dms', ceil(min($ms, 10_000 * 3_600_000)));
}

1;
