# PgQuorum::Cluster::Others - what is known of the other machines, before a member founds or joins a cluster.
#
# The "survivors" of a cluster go on calling the port of a member whose machine was installed anew.
#
# Containers hand the token on in a file, on a volume that they share (--token-file).  A machine
# that waits for it, and so has no member, says that by a "note": the file TOKEN.waiting.HOST.PORT.
# A refused connection would not tell as much, since containers all start at the same moment.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Others.pm

package PgQuorum::Cluster::Others;

use strict;
use warnings;
use File::Basename 'dirname';
use IO::Select;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files 'write_all';
use PgQuorum::Cluster::Remote;
use PgQuorum::Member::Listen;

# The longest pause between two calls of a survivor: link_pause() in src/member/links/link.c
use constant LISTEN_SECONDS => 3;

# The first messages of a client of PostgreSQL that asks for encryption
use constant TLS_REQUEST => pack('NN', 8, 80877103);
use constant GSS_REQUEST => pack('NN', 8, 80877104);

sub note_of
{
	my ($token_file, $host, $port) = @_;
	return "$token_file.waiting." . lc($host) . ".$port";
}

sub write_token
{
	my ($token_file, $token) = @_;
	make_folder(dirname($token_file), oct(755));
	write_file($token_file, "$token\n", oct(600));
	return;
}

# Say that the machine with this address has no member, or take that back.
sub set_waiting
{
	my ($token_file, $host, $port, $is_waiting) = @_;
	my $note = note_of($token_file, $host, $port);
	if ($is_waiting && !-e $note)
	{
		make_folder(dirname($note), oct(755));
		write_file($note, '', oct(600));
	}
	remove_file($note) if !$is_waiting && -e $note;
	return;
}

# The addresses of --others, each as [HOST, PORT], without that of this member
sub addresses_in
{
	my ($option, $own_port) = @_;
	my @words = grep { $_ ne '' } split(/[\s,]+/, $option->{others} // '');
	my @addresses;
	for my $word (@words)
	{
		my ($host, $port) = PgQuorum::Base::Address::parse_argument($word);
		$port //= $own_port;
		next
		  if $port == $own_port
		  && PgQuorum::Base::Address::is_same_host($host, $option->{address} // '');
		push(@addresses, [ $host, $port ]);
	}
	return @addresses;
}

# Returns why the machine at this address may have a member, or nothing if it has none.
sub doubt_about
{
	my ($host, $port, $token_file) = @_;
	return if defined $token_file && -e note_of($token_file, $host, $port);

	my $address = PgQuorum::Base::Address::with_port($host, $port);
	my ($ips, $problem) = PgQuorum::Base::Address::look_up($host);
	my $is_refused = 0;
	for my $ip (@$ips)
	{
		my $socket = PgQuorum::Base::Address::open_socket(
			PeerHost => $ip,
			PeerPort => $port,
			Timeout => PgQuorum::Cluster::Remote::CONNECT_SECONDS);
		return "a server runs at $address" if $socket;
		$is_refused ||= $!{ECONNREFUSED};
		$problem = "$!";
	}
	return "$address has not said that it waits for the token" if defined $token_file;
	return if $is_refused;
	return "$address does not answer ($problem)";
}

# For "create": the signs that the other machines have a cluster, or may have, each as a clause
sub traces
{
	my ($option, $own_port) = @_;
	my $token_file = $option->{'token-file'};
	my @traces = map { doubt_about(@$_, $token_file) } addresses_in($option, $own_port);
	push(@traces, "\"$token_file\" has the token of a cluster")
	  if defined $token_file && -s $token_file;
	return @traces;
}

# Sockets at the addresses where the member's server will listen.  A machine need not have IPv6.
sub open_listeners
{
	my ($member) = @_;
	my $host = PgQuorum::Member::Listen::setting_for($member->{address});
	my ($ips, $problem) =
	  $host eq PgQuorum::Member::Listen::EVERYWHERE
	  ? [ '0.0.0.0', '::' ]
	  : PgQuorum::Base::Address::look_up($host);
	my @listeners;
	for my $ip (@$ips)
	{
		my $socket = PgQuorum::Base::Address::open_socket(
			LocalHost => $ip,
			LocalPort => $member->{port},
			Listen => 64,
			ReuseAddr => 1,
			V6Only => 1,
			Blocking => 0);
		next if !$socket && $ip =~ /:/ && !$!{EADDRINUSE};
		push(@listeners, $socket // fail("port $member->{port} cannot be used: $!"));
	}
	return @listeners if @listeners;
	return fail("could not listen at $host: " . ($problem // $!));
}

# Read what a caller has sent, and deny it encryption.  Returns whether the call goes on.  A member
# then hangs up.  A probe does not ask for TLS, and most clients go on without it.
sub continue_call
{
	my ($call) = @_;
	my $socket = $call->{socket};
	if (!sysread($socket, $call->{bytes}, 8 - length($call->{bytes}), length($call->{bytes})))
	{
		$call->{is_member} = $call->{wants_tls} && $call->{bytes} eq '';
		return 0;
	}
	return 1 if length($call->{bytes}) < 8;
	$call->{wants_tls} = $call->{bytes} eq TLS_REQUEST;
	return 0 if !$call->{wants_tls} && $call->{bytes} ne GSS_REQUEST;
	$call->{bytes} = '';
	local $SIG{PIPE} = 'IGNORE';
	return write_all($socket, 'N');
}

# Listen at the port of a member that is not made yet.  Returns the IP address of the first caller
# that may be a survivor, or undef.
sub first_survivor
{
	my ($member) = @_;
	my $select = IO::Select->new(open_listeners($member));
	my %call_of;
	my $end = PgQuorum::Base::Common::now() + LISTEN_SECONDS;
	while ((my $seconds = $end - PgQuorum::Base::Common::now()) > 0)
	{
		for my $socket ($select->can_read($seconds))
		{
			my $call = $call_of{$socket};
			if (!$call)
			{
				my $caller = $socket->accept // next;
				$call_of{$caller} = { socket => $caller, ip => $caller->peerhost, bytes => '' };
				$select->add($caller);
			}
			elsif (!continue_call($call))
			{
				return $call->{ip} if $call->{is_member};
				$select->remove($socket);
				delete $call_of{$socket};
			}
		}
	}
	return;
}

1;
