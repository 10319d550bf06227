# PgQuorum::Remote - talking to a member on another machine.  Every wait has a deadline.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Remote.pm

package PgQuorum::Remote;

use strict;
use warnings;
use MIME::Base64 'decode_base64';
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Error;

# How long one IP address has for the connection, and a member for its answer, in seconds
use constant CONNECT_TIME => 10;
use constant ANSWER_TIME => 60;

# The status of "timeout" when the time is over
use constant TIMED_OUT => 124;

# The certificates in a text, decoded
sub certificates_in
{
	my ($text) = @_;
	return map { decode_base64($_) } $text =~ /-----BEGIN CERTIFICATE-----(.*?)-----END/sg;
}

# Returns the certificates that the server at an IP address shows, as an array, and the cause
# if there are none.  Anybody may have sent them.
sub certificates_at
{
	my ($ip, $port) = @_;
	# openssl does not tell a silent machine from a silent server
	PgQuorum::Address::open_socket(PeerHost => $ip, PeerPort => $port, Timeout => CONNECT_TIME)
	  or return ([], "$!");
	my ($status, $output) = capture(
		undef, undef, 'timeout', CONNECT_TIME,
		qw(openssl s_client -no-CAfile -starttls postgres -showcerts -connect),
		PgQuorum::Address::with_port($ip, $port));
	my @certificates = certificates_in($output);
	return \@certificates if @certificates;
	return ([],
		$status == TIMED_OUT
		? 'it accepts the connection, but does not answer'
		: 'it is not a PostgreSQL server with TLS');
}

# Find the first IP address of a host at which a server shows the cluster's authority, which a
# function recognizes.  Returns the server, or undef and the cause.
sub find
{
	my ($class, $host, $port, $is_authority) = @_;
	my ($ips, $problem) = PgQuorum::Address::look_up($host);
	return (undef, $problem) if !@$ips;
	my @causes;
	for my $ip (@$ips)
	{
		my ($certificates, $cause) = certificates_at($ip, $port);
		my ($authority) = grep { $is_authority->($_) } @$certificates;
		return bless({ host => $host, ip => $ip, port => $port, authority => $authority }, $class)
		  if $authority;
		push(@causes,
				($ip eq $host ? '' : "$ip: ")
			  . ($cause // 'the server does not belong to the cluster'));
	}
	return (undef,
			'no member answers at '
		  . PgQuorum::Address::with_port($host, $port) . ': '
		  . join('; ', @causes));
}

# Execute SQL there with the local member's psql and these options for the login.  Returns
# what Error::capture_psql() does.
sub execute
{
	my ($self, $member, $login, $sql, $trusted) = @_;
	my ($status, $output) = PgQuorum::Error::capture_psql(
		$member->{user},
		$sql,
		'timeout',
		ANSWER_TIME,
		"$member->{bin}/psql",
		qw(-X -q -A -t -w -v ON_ERROR_STOP=1 -d),
		"host=$self->{host} hostaddr=$self->{ip} port=$self->{port} dbname=postgres gssencmode=disable sslmode=verify-full $login"
		  . ' sslrootcert='
		  . ($trusted // $member->file('tls/ca.crt'))
		  . ' connect_timeout='
		  . CONNECT_TIME);
	return (
		$status,
		PgQuorum::Error->new(
			'It has not answered within ' . ANSWER_TIME . ' seconds.', 'no_answer')
	) if $status == TIMED_OUT;
	my $text = $output =~ s/\s+\z//r;
	return ($status,
		$status == 0 ? $text : PgQuorum::Error->new($text, PgQuorum::Error::reason($output)));
}

1;
