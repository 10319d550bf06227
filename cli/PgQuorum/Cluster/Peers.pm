# PgQuorum::Cluster::Peers - what the command on one machine may ask of the member on another.
#
# The command logs in as the members do, as quorum_peer, and calls the functions of the extension
# pg_quorum_peer, which are in the schema quorum_move.  That needs no majority, and no login to
# the other machine.
#
# A "record" says where a member should be.  It is a hash with "name" and "conninfo", such as a
# row of quorum.members.  A "peer" is an object of this class, and stands for whatever answers
# at a record's address:
#
#   member      the member on this machine (Member.pm), whose psql and certificate are used
#   name, conninfo, host, port
#               from the record
#   is_local    the peer is the member on this machine, which is reached through its socket
#   ca_file     the authority with which its server is verified, if not the member's ca.crt
#   server      a PgQuorum::Cluster::Remote, once a server with that authority has been found there
#   report      what ask() has got last; undef if the peer has not answered
#   problem     why a call has failed, for people; a later success need not clear it
#   reason      why the last call has failed, as a reason of Error.pm; empty if no server answers
#
# A "report" is the peer's row of quorum.status, with these further fields:
#
#   members     its rows of quorum.members
#   diagnosis   the result of quorum.diagnose(); null if damage prevents it
#   mark        its cluster id, and the term and the index of its last log entry, as one text
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Peers.pm

package PgQuorum::Cluster::Peers;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first);
use Time::HiRes ();
use PgQuorum::Base::Address;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Base::Files;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Remote;
use PgQuorum::Member;
use PgQuorum::Migration;

# How long readmit() waits until the cluster is ready for one more member
use constant READMIT_SECONDS => 60;

# Is $role, of quorum.status, that of a member that takes part in a cluster?
sub is_active_role
{
	my ($role) = @_;
	return $role =~ /\A(?:leader|follower|candidate|learner)\z/ ? 1 : 0;
}

# Returns an error of psql as one line: its message and its details, without the hints, which
# are meant for users of SQL.
sub error_in_one_line
{
	my ($error) = @_;
	my @parts = $error =~ /^(?:.*ERROR|DETAIL): +(.*)/mg;
	my $line = join(': ', map { s/\s+\z//r } @parts);
	return $line if $line;

	# The error does not come from the server.
	$line = $error =~ s/\s+/ /gr;
	return $line =~ s/ \z//r;
}

# A further pause between attempts that are costly, such as those that need a login
sub pause_before_retry
{
	Time::HiRes::sleep(0.4);
	return;
}

# Create the extension pg_quorum_peer anew on the running member, so that the commands on other
# machines can call it.  Ends the command if that fails.
sub install_extension
{
	my ($member) = @_;
	$member->sql(PgQuorum::Member::PEER_EXTENSION);
	return;
}

# Returns a new peer for a record.  Nothing is sent yet.
sub at
{
	my ($class, $member, $known) = @_;
	my $conninfo = $known->{conninfo} // '';
	my ($host, $port) = PgQuorum::Base::Address::of_conninfo($conninfo);
	my %peer = (
		member => $member,
		name => $known->{name},
		conninfo => $conninfo,
		host => $host,
		port => $port);
	return bless(\%peer, $class);
}

# Returns a new peer for the running member of this machine, with its report if it gives one.
# Calls install_extension() first, and ends the command if that fails.
sub own
{
	my ($class, $member) = @_;
	my $self = $class->at($member, { name => $member->{name}, conninfo => $member->conninfo });
	$self->{is_local} = 1;

	# role() waits until the member's raft worker is ready.
	$member->role;
	install_extension($member);
	$self->ask;
	return $self;
}

# Does $conninfo, which may be undef, have the peer's host and port?
sub is_at
{
	my ($self, $conninfo) = @_;
	my ($host, $port) = PgQuorum::Base::Address::of_conninfo($conninfo // '');
	return 0 if !$host || !$self->{host};
	return $port == $self->{port} && PgQuorum::Base::Address::is_same_host($host, $self->{host});
}

# Look for a server with the cluster's authority at the peer's address, and set "server" and
# "problem".  Returns whether there is one.
sub find_server
{
	my ($self) = @_;
	my $member = $self->{member};
	my $ca_file = $self->{ca_file} // $member->file('tls/ca.crt');
	my @authorities = certificates_of(read_file($ca_file, $member->{user}));
	if (!$self->{host})
	{
		$self->{problem} = 'it has no address';
		return 0;
	}

	my $has_seen_certificate = 0;
	my ($server, $problem) = PgQuorum::Cluster::Remote->find(
		$self->{host},
		$self->{port},
		sub {
			my ($certificate) = @_;
			$has_seen_certificate = 1;
			return refers_to($certificate, @authorities);
		});
	$self->{server} = $server;
	$self->{problem} = $problem;
	$self->{reason} = 'other_authority' if $has_seen_certificate && !$server;
	return defined $server;
}

# Execute $sql on the peer.  @options are further parts of the conninfo for another machine.
# Returns the output without trailing white space.  After a failure, returns nothing and sets
# "problem" and "reason".
sub query
{
	my ($self, $sql, @options) = @_;
	my $member = $self->{member};
	$self->{reason} = '';

	my ($status, $output);
	if ($self->{is_local})
	{
		($status, $output) = $member->execute($sql, '-A', '-t');
	}
	else
	{
		$self->find_server if !$self->{server};
		return if !$self->{server};
		my $login = join(' ', $member->peer_login, @options);
		($status, $output) = $self->{server}->execute($member, $login, $sql, $self->{ca_file});
	}
	return $output =~ s/\s+\z//r if $status == 0;

	$self->{reason} = PgQuorum::Base::Error::reason($output);
	if (PgQuorum::Base::Error::has_reason($output, 'undefined_schema'))
	{
		$self->{problem} = 'it lacks the extension pg_quorum_peer; run "pg_quorum start" there';
	}
	else
	{
		$self->{problem} = error_in_one_line($output);
	}
	return;
}

# Call quorum_move.$function(@arguments) on the peer.  Returns and fails as query() does.  Test
# the result with defined(), because a function without a result gives ''.
sub call
{
	my ($self, $function, @arguments) = @_;
	my $literals = join(', ', map { PgQuorum::Member::quote($_) } @arguments);
	my $sql = "SELECT * FROM quorum_move.$function($literals)";
	return $self->query(PgQuorum::Migration::REQUIRE_CURRENT_SQL . $sql);
}

# Get a new report from the peer, and keep it.  Returns it, or undef with the cause in "problem".
sub ask
{
	my ($self) = @_;
	my $json = $self->call('report');
	$self->{report} = defined $json ? JSON::PP->new->decode($json) : undef;
	return $self->{report};
}

# Ask the peer again and again, until it answers and $condition->() is true.  Returns false if
# that has not happened after $seconds.
sub await
{
	my ($self, $seconds, $condition) = @_;
	return wait_for(
		$seconds,
		sub {
			my $report = $self->ask;
			return 1 if $report && $condition->();
			pause_before_retry();
			return 0;
		});
}

# Wait until the peer reports a leader.  Returns false if it has none after $seconds.
sub await_leader
{
	my ($self, $seconds) = @_;
	return $self->await($seconds, sub { $self->reported('leader') });
}

# The child process of ask_all(): ask the peer, and print the fields that this sets, as JSON.
# Returns whether they were printed.
sub ask_and_print
{
	my ($peer) = @_;
	$peer->ask;
	my %fields = %$peer{qw(report problem reason)};
	$fields{server} = { %{ $peer->{server} }{qw(host ip port)} } if $peer->{server};
	return write_all(\*STDOUT, JSON::PP->new->encode(\%fields));
}

# Do ask() for all @peers at the same time, because each dead machine costs a timeout.  Returns
# @peers.  Ends the command if a child process fails.
sub ask_all
{
	my (@peers) = @_;
	my (@children, @outputs);
	for my $i (0 .. $#peers)
	{
		$children[$i] =
		  PgQuorum::Base::Child->start(sub { ask_and_print($peers[$i]) }, output => \$outputs[$i]);
	}
	for my $i (0 .. $#peers)
	{
		my $peer = $peers[$i];
		my $status = $children[$i]->finish;
		fail("could not ask member \"$peer->{name}\"", $children[$i]->error) if $status != 0;

		my $fields = JSON::PP->new->decode($outputs[$i]);
		$peer->{$_} = $fields->{$_} for qw(report problem reason server);
		bless($peer->{server}, 'PgQuorum::Cluster::Remote') if $peer->{server};
	}
	return @peers;
}

# What tells the instances apart that have given a report
sub instance_key
{
	my ($self) = @_;
	return $self->reported('name') . '/' . $self->reported('member_id');
}

# A method of the local peer.  Ask at @records, and at all other records that the answers name,
# because any one list of members can be out of date.  Returns the peers other than this one,
# whether they have answered or not.  Those that have answered bear the name that they report.
sub survey
{
	my ($self, @records) = @_;
	my @asked;
	progress('asking the other members');
	while (@records)
	{
		my @new_peers;
		for my $known (@records)
		{
			next if !$known->{conninfo};
			next if any { $_->is_at($known->{conninfo}) } $self, @asked, @new_peers;
			push(@new_peers, ref($self)->at($self->{member}, $known));
		}
		ask_all(@new_peers);
		push(@asked, @new_peers);
		@records = map { $_->members } @new_peers;
	}

	# One member can answer at two addresses, and at the address of another member's record.
	my %is_seen;
	$is_seen{ $self->instance_key } = 1 if $self->{report};
	my @peers;
	for my $peer (@asked)
	{
		if ($peer->{report})
		{
			next if $is_seen{ $peer->instance_key };
			$is_seen{ $peer->instance_key } = 1;
			$peer->{name} = $peer->{report}{name} // $peer->{name};
		}
		push(@peers, $peer);
	}
	return @peers;
}

# Returns a field of the peer's last report; '' if it is null, or there is no report.
sub reported
{
	my ($self, $field) = @_;
	return '' if !$self->{report};
	return $self->{report}{$field} // '';
}

# Returns the rows of quorum.members in the peer's last report; in scalar context, their number.
sub members
{
	my ($self) = @_;
	my $members = $self->reported('members') || [];
	return @$members;
}

# Returns the one of these rows that has $name, or undef.
sub record_of
{
	my ($self, $name) = @_;
	return first { $_->{name} eq $name } $self->members;
}

# Does the peer take part in a cluster, by its last report?  Returns 1 or 0.
sub takes_part
{
	my ($self) = @_;
	return is_active_role($self->reported('role'));
}

# Add the peer $other to this peer's cluster, unless that has a member of its name.  Returns
# false, with the cause in this peer's "problem", if the cluster refuses.
sub readmit
{
	my ($self, $other, $is_learner) = @_;
	my @arguments = ($other->{name}, $other->{conninfo}, $is_learner ? 'true' : 'false');
	my $result;

	# The cluster is "unhealthy" while it is still taking in the member before.
	wait_for(
		READMIT_SECONDS,
		sub {
			$result = $self->call('readmit', @arguments);
			return 1 if defined $result || $self->{reason} ne 'unhealthy';
			pause_before_retry();
			return 0;
		});
	return defined $result;
}

1;
