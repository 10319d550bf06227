# PgQuorum::Cluster::Gateway - whether a member can serve etcd's API at a URL, and whether it does.
#
# The "gateway" is the worker of the server that serves this API.  A command that gives it URLs
# calls require_servable() before it changes anything, and problem() after the restart.  The first
# spares the clients a restart for the mistakes that can be foreseen.  The second decides.
#
# A $url is one of ClientUrl.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Gateway.pm

package PgQuorum::Cluster::Gateway;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(any first);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;

our @EXPORT_OK = 'running_settings';

# How long the gateway may take to start, and to look its names up
use constant START_SECONDS => 60;

# How long a problem may last.  The gateway tries again every second.
use constant RETRY_SECONDS => 3;

# What the gateway reports until it knows more (src/gateway/transport/listen.c)
use constant LOOKING_UP => 'its host name is being looked up';

# The settings "pg_quorum.*" of the running server, as a hash by their names
sub running_settings
{
	my ($member) = @_;
	my $rows =
	  $member->sql(q{SELECT name || '=' || setting FROM pg_settings WHERE name LIKE 'pg_quorum.%'});
	return map { /([^=]+)=(.*)/ } split(/\n/, $rows);
}

sub running_urls
{
	my ($member) = @_;
	return PgQuorum::Base::ClientUrl::of_setting($member->sql('SHOW pg_quorum.listen_client_urls'));
}

# The names of the settings in %wanted that have another value in the running server
sub differing_settings
{
	my ($member, %wanted) = @_;
	my %running = running_settings($member);
	return grep { ($running{$_} // $wanted{$_}) ne $wanted{$_} } sort keys %wanted;
}

# ---------------------------------------------------------------------------
# Before a change

# The IP addresses at which the gateway would try to listen for the host.  If there are none, a
# second result says why.
sub listen_ips
{
	my ($host) = @_;
	return [ '127.0.0.1', '::1' ] if lc($host) eq 'localhost';
	my ($ips, $problem) = PgQuorum::Base::Address::look_up($host);
	return ($ips, $problem) if PgQuorum::Base::Address::is_ip($host);
	return [ @$ips, PgQuorum::Base::Address::machine_ips() ]
	  if PgQuorum::Base::Address::is_own_name($host, @$ips);
	return ([ grep { !PgQuorum::Base::Address::is_wildcard($_) } @$ips ], $problem);
}

# Only root can listen at a port below this one.
sub first_unprivileged_port
{
	my $file = '/proc/sys/net/ipv4/ip_unprivileged_port_start';
	return -r $file ? 0 + read_file($file) : 1024;
}

# Would sockets at these two IP addresses be in each other's way?
sub overlap
{
	my ($one, $other) = @_;
	return 0 if ($one =~ /:/ xor $other =~ /:/);
	return $one eq $other || any { PgQuorum::Base::Address::is_wildcard($_) } $one, $other;
}

# Why the gateway could not listen at the URL, or nothing.  $in_use words one of the causes.
# @own_urls are those that the gateway has now, and gives up at its restart.
sub obstacle
{
	my ($member, $url, $in_use, @own_urls) = @_;
	my ($host, $port) = @$url{qw(host port)};
	return $in_use if $port == $member->{port};
	return "only root can use the port $port" if $> == 0 && $port < first_unprivileged_port();

	my ($ips, $problem) = listen_ips($host);
	return $problem if defined $problem;
	my @own_ips = map { @{ (listen_ips($_->{host}))[0] } } grep { $_->{port} == $port } @own_urls;
	my $has_address = 0;
	for my $ip (@$ips)
	{
		my $error = $member->can_listen($ip, $port) ? undef : $!;
		next if $error && ($!{EADDRNOTAVAIL} || $!{EAFNOSUPPORT});
		return "$error" if $error && !$!{EADDRINUSE};
		return $in_use if $error && !any { overlap($ip, $_) } @own_ips;
		$has_address = 1;
	}
	return if $has_address && PgQuorum::Base::Address::is_ip($host);
	return if $has_address && PgQuorum::Base::Address::is_on_this_machine($host);
	return "$host is not an address of this machine" if PgQuorum::Base::Address::is_ip($host);
	my ($theirs) = PgQuorum::Base::Address::look_up_for_others($host);
	return "$host leads to " . join(', ', @$theirs) . ', which this machine does not have';
}

# Another of @urls, with a wildcard, that would have the URL's port for the other scheme; or undef
sub rival_of
{
	my ($url, @urls) = @_;
	return if PgQuorum::Base::Address::is_wildcard($url->{host});
	my @wide =
	  grep { $_->{port} == $url->{port} && PgQuorum::Base::Address::is_wildcard($_->{host}) } @urls;
	return if !@wide;
	my %is_shared = map { ($_->{host} => 1) } grep { $_->{tls} eq $url->{tls} } @wide;
	my ($ips) = lc($url->{host}) eq 'localhost' ? ['127.0.0.1'] : listen_ips($url->{host});
	my %needs = map { ((/:/ ? '::' : '0.0.0.0') => 1) } @$ips;
	return first { $needs{ $_->{host} } && !$is_shared{ $_->{host} } } @wide;
}

# End the command if the gateway could not, or must not, serve one of @urls.  $rules is a hash:
#
#   allows_plain   other machines may do without TLS
#   is_option      the URLs are those of --client-url
#   own_urls       an array of the URLs at which the gateway listens now
sub require_servable
{
	my ($member, $rules, @all_urls) = @_;
	my @urls = grep { defined $_->{host} } @all_urls;
	for my $url (@urls)
	{
		my $in_use = "the port $url->{port}" . ($rules->{is_option} ? ' of --client-url' : '');
		my $cause = obstacle($member, $url, "$in_use is in use", @{ $rules->{own_urls} // [] });
		fail("$url->{text} cannot be served: $cause",
			'Choose an address of this machine, and a free port above 1023.')
		  if defined $cause;
		if (!$url->{tls} && !$rules->{allows_plain} && !PgQuorum::Base::ClientUrl::is_local($url))
		{
			fail(
				"$url->{text} would let other machines write without a login",
				'Use https, or add --anonymous if you want that.');
		}
		my $rival = rival_of($url, @urls);
		fail("$url->{text} cannot be served beside $rival->{text}", 'Give each its own port.')
		  if $rival;
		PgQuorum::Base::Address::warn_if_unknown_to_others($url->{host});
	}
	return;
}

# The URLs with a port that the running gateway has, for any purpose
sub own_urls
{
	my ($member) = @_;
	my %settings = running_settings($member);
	my @lists = @settings{ map { "pg_quorum.listen_${_}_urls" } qw(client client_http metrics) };
	return grep { $_->{port} } map { PgQuorum::Base::ClientUrl::of_setting($_ // '') } @lists;
}

sub overridden
{
	my ($name) = @_;
	return (
		"postgresql.conf or ALTER SYSTEM sets \"$name\" otherwise",
		'Remove that setting, and repeat this command.');
}

# End the command if a file that is read after the member's own would override one of %wanted.
sub require_own_settings
{
	my ($member, %wanted) = @_;
	for my $name (differing_settings($member, %wanted))
	{
		my $is_overridden = $member->sql(<<"SQL");
SELECT true FROM pg_file_settings f JOIN pg_settings s USING (name, sourcefile, sourceline)
WHERE name = '$name' AND NOT s.pending_restart
  AND seqno > (SELECT max(seqno) FROM pg_file_settings WHERE sourcefile ~ '/pg_quorum.conf\$')
SQL
		fail(overridden($name)) if $is_overridden;
	}
	return;
}

# ---------------------------------------------------------------------------
# After a change

# What the gateway says of itself (src/gateway/worker.c); empty before it has started
sub own_report
{
	my ($member) = @_;
	my $report = $member->sql(q{SELECT CASE state WHEN 'disabled' THEN state ELSE query END }
		  . q{FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'});
	return $report if $report =~ /\Alistens on /;    # no error of SQL: a state
	return '' if $report ne 'disabled';

	# Without track_activities, only its problems are known.
	return 'listens on its URLs; ' . $member->sql('SELECT reason FROM quorum.status');
}

# Why a client on another machine could not connect to the URL, as far as this one can tell
sub connection_problem
{
	my ($url) = @_;
	return if !defined $url->{host};
	my $cause = PgQuorum::Base::Address::connection_problem(@$url{qw(host port)}) // return;
	return "$url->{text} is not served: $cause";
}

# Wait until the gateway serves the URLs of the running member.  Returns nothing then, or else a
# message with the cause.  To connect is not enough, since another program may have the port.
sub problem
{
	my ($member) = @_;
	my @urls = running_urls($member);
	return if !@urls;

	# A list with both wildcards is also meant for machines without IPv6.
	my %has_ipv4 = map { ($_->{port} => 1) } grep { ($_->{host} // '') eq '0.0.0.0' } @urls;
	@urls = grep { ($_->{host} // '') ne '::' || !$has_ipv4{ $_->{port} } } @urls;

	my ($problem, $since);
	my $is_settled = sub {
		my $report = own_report($member);
		my ($text, $cause) = $report =~ / not on (\S+): ([^;]*)/;    # no error of SQL: a state
		$problem = defined $cause ? "$text is not served: $cause" : undef;
		$problem = 'the gateway has not started' if $report eq '';
		return 0 if $report eq '' || ($cause // '') eq LOOKING_UP;
		($problem) = map { connection_problem($_) } @urls if !defined $problem;
		$since //= PgQuorum::Base::Common::now();
		return !defined $problem || PgQuorum::Base::Common::now() > $since + RETRY_SECONDS;
	};
	wait_for(START_SECONDS, $is_settled);
	return if !defined $problem;

	# The status has the details of a wrong setting or certificate.
	my $reason = $member->try_sql('SELECT reason FROM quorum.status') // '';
	my $repeats = $reason =~ /\A(?:etcd clients: not on [^;]*)?\z/;    # no error of SQL: a state
	return $repeats ? $problem : "$problem\n$reason";
}

1;
