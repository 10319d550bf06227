# PgQuorum::Cluster::Remote - finding the server of a member on another machine, and running SQL there.
#
# Every wait has a deadline.  An object of this class is a server that find() has found:
#
#   host, port   as they were given
#   ip           the IP address at which it has answered
#   authority    the certificate by which it was recognized, as in Pem.pm
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Remote.pm

package PgQuorum::Cluster::Remote;

use strict;
use warnings;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Base::Pem;

# How long one IP address has for the connection, and a member for its answer
use constant CONNECT_SECONDS => 10;
use constant ANSWER_SECONDS => 60;

# The exit status of the program "timeout" when the time is over
use constant TIMED_OUT => 124;

# In place of these files, libpq would take ~/.pgpass and those in ~/.postgresql.  They are for other
# servers, and it fails if that folder is closed to this user.  It goes on without a file that cannot
# exist.
use constant NO_FILES_OF_HOME => join(' ', map { "$_=/dev/null/none" } qw(sslcert sslcrl passfile));

# Returns a reference to an array of the certificates that the PostgreSQL server at this
# IP address and port shows.  If it is empty, a second value says why.  Nothing is verified, so
# anybody may have sent them.
sub certificates_at
{
	my ($ip, $port) = @_;

	# Connect once before openssl does, which cannot tell a silent machine from a silent server.
	my $is_reachable = defined PgQuorum::Base::Address::open_socket(
		PeerHost => $ip,
		PeerPort => $port,
		Timeout => CONNECT_SECONDS);
	return ([], "$!") if !$is_reachable;

	my @handshake = (
		qw(openssl s_client -no-CAfile -starttls postgres -showcerts -connect),
		PgQuorum::Base::Address::with_port($ip, $port));
	my ($status, $output) = capture(undef, undef, 'timeout', CONNECT_SECONDS, @handshake);
	my @certificates = certificates_of($output);
	return \@certificates if @certificates;
	return ([], 'it accepts the connection, but does not answer') if $status == TIMED_OUT;
	return ([], 'it is not a PostgreSQL server with TLS');
}

# Find the first IP address of $host at which a server shows a certificate of the cluster.
# $is_authority->($certificate) tells whether a certificate is one.  Returns the server as a new object,
# or undef and a message.
sub find
{
	my ($class, $host, $port, $is_authority) = @_;
	my ($ips, $problem) = PgQuorum::Base::Address::look_up($host);
	return (undef, $problem) if !@$ips;

	my @causes;
	for my $ip (@$ips)
	{
		my ($certificates, $cause) = certificates_at($ip, $port);
		my ($authority) = grep { $is_authority->($_) } @$certificates;
		if ($authority)
		{
			return
			  bless({ host => $host, ip => $ip, port => $port, authority => $authority }, $class);
		}
		$cause //= 'the server does not belong to the cluster';
		push(@causes, $ip eq $host ? $cause : "$ip: $cause");
	}
	my $host_and_port = PgQuorum::Base::Address::with_port($host, $port);
	return (undef, "no member answers at $host_and_port: " . join('; ', @causes));
}

# Execute $sql on the server, with the psql of $member, the member on this machine.  $login is
# the part of the conninfo that says how to log in.  The server is verified with the authority in
# $ca_file, or else with the member's.
#
# Returns psql's exit status, and then its output without trailing white space if that is 0, or
# else a PgQuorum::Base::Error.  After ANSWER_SECONDS, that has the reason "no_answer".
sub execute
{
	my ($self, $member, $login, $sql, $ca_file) = @_;
	$ca_file //= $member->file('tls/ca.crt');
	my $conninfo = join(' ',
		"host=$self->{host} hostaddr=$self->{ip} port=$self->{port}",
		'dbname=postgres gssencmode=disable sslmode=verify-full',
		NO_FILES_OF_HOME,
		$login,
		"sslrootcert=$ca_file",
		'connect_timeout=' . CONNECT_SECONDS);
	my @psql = ("$member->{bin}/psql", qw(-X -q -A -t -w -v ON_ERROR_STOP=1 -d), $conninfo);
	my ($status, $output) =
	  PgQuorum::Base::Error::capture_psql($member->{user}, $sql, 'timeout', ANSWER_SECONDS, @psql);
	if ($status == TIMED_OUT)
	{
		my $message = 'It has not answered within ' . ANSWER_SECONDS . ' seconds.';
		return ($status, PgQuorum::Base::Error->new($message, 'no_answer'));
	}

	my $text = $output =~ s/\s+\z//r;
	return ($status, $text) if $status == 0;
	return ($status, PgQuorum::Base::Error->new($text, PgQuorum::Base::Error::reason($output)));
}

1;
