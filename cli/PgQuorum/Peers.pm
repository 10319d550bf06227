# PgQuorum::Peers - what the command on one machine may ask of the member on another.
#
# It logs in as the members do, as quorum_peer, and calls the functions of the extension
# pg_quorum_peer.  That needs no majority, and no login to the other machine.
#
# A peer is a member as the command sees it:
#
#   name, conninfo, host, port   where it was looked for
#   trusted   the file with its authority, if not ca.crt
#   server    the PgQuorum::Remote, if a server with the cluster's authority is there
#   report    its row of quorum.status and more, if it has answered; see report() below
#   problem   why it has not
#   reason    the same as a word of Error.pm, if any server answers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Peers.pm

package PgQuorum::Peers;

use strict;
use warnings;
use JSON::PP;
use Time::HiRes ();
use PgQuorum::Address;
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Files;
use PgQuorum::Member;
use PgQuorum::Pem;
use PgQuorum::Remote;

# Install the functions.  The schema goes whoever has made it: its owner could replace them.
# A PostgreSQL with the files of an older pg_quorum keeps the functions that it has.
sub serve
{
	my ($member) = @_;
	$member->sql(<<'SQL');
SELECT EXISTS (SELECT FROM pg_available_extensions WHERE name = 'pg_quorum_peer') AS is_available \gset
\if :is_available
	BEGIN; DROP SCHEMA IF EXISTS quorum_move CASCADE; CREATE SCHEMA quorum_move; CREATE EXTENSION pg_quorum_peer; COMMIT;
\endif
SQL
	return;
}

# The peer at a member's record.  It has not been looked for yet.
sub at
{
	my ($class, $member, $known) = @_;
	my $self =
	  bless { member => $member, name => $known->{name}, conninfo => $known->{conninfo} // '' },
	  $class;
	@$self{qw(host port)} = PgQuorum::Address::of_record($self->{conninfo});
	return $self;
}

# The member of this machine, with its report
sub own
{
	my ($class, $member) = @_;
	my $self = $class->at($member, { name => $member->{name}, conninfo => $member->conninfo });
	$self->{is_local} = 1;
	$member->role;    # waits for its worker
	serve($member);
	$self->ask;
	return $self;
}

sub is_at
{
	my ($self, $conninfo) = @_;
	my ($host, $port) = PgQuorum::Address::of_record($conninfo // '');
	return
		 $host
	  && $self->{host}
	  && $port == $self->{port}
	  && PgQuorum::Address::same($host, $self->{host});
}

sub look_for
{
	my ($self) = @_;
	my $member = $self->{member};
	my @authorities =
	  certificates_of(read_file($self->{trusted} // $member->file('tls/ca.crt'), $member->{user}));
	my $has_answered;
	my $is_ours = sub { $has_answered = 1; refers_to($_[0], @authorities) };
	@$self{qw(server problem)} =
	  $self->{host}
	  ? PgQuorum::Remote->find($self->{host}, $self->{port}, $is_ours)
	  : (undef, 'it has no address');
	$self->{reason} = 'other_authority' if $has_answered && !$self->{server};
	return $self->{server};
}

# Call one of the functions there.  Returns its result, or undef with the cause in "problem".
sub call
{
	my ($self, $function, @arguments) = @_;
	return $self->query("SELECT * FROM quorum_move.$function("
		  . join(', ', map { PgQuorum::Member::quote($_) } @arguments)
		  . ')');
}

# The same for any SQL, with further options for the connection to another machine
sub query
{
	my ($self, $sql, @options) = @_;
	my $member = $self->{member};
	$self->{reason} = '';
	return if !$self->{is_local} && !$self->{server} && !$self->look_for;
	my $login = join(' ', $member->peer_login, @options);
	my ($status, $answer) =
		$self->{is_local}
	  ? $member->execute($sql, '-A', '-t')
	  : $self->{server}->execute($member, $login, $sql, $self->{trusted});
	return $answer =~ s/\s+\z//r if $status == 0;
	$self->{reason} = PgQuorum::Error::reason($answer);
	$self->{problem} =
	  PgQuorum::Error::has_reason($answer, qw(undefined_schema undefined_function))
	  ? 'an older pg_quorum has set it up; run "pg_quorum restart" there'
	  : cause($answer);
	return;
}

# An error of psql in one line, without the hints for SQL
sub cause
{
	my ($output) = @_;
	return join(': ', map { s/\s+\z//r } $output =~ /^(?:.*ERROR|DETAIL): +(.*)/mg)
	  || $output =~ s/\s+/ /gr =~ s/ \z//r;
}

# Get a new report.  Returns it, or undef.
sub ask
{
	my ($self) = @_;
	my $answer = $self->call('report');
	return $self->{report} = defined $answer ? JSON::PP->new->decode($answer) : undef;
}

# Ask until a condition holds for its report; false after so many seconds.  Each time is a login.
sub await
{
	my ($self, $seconds, $condition) = @_;
	return wait_for($seconds, sub { $self->ask && $condition->() || pause() });
}

sub await_leader
{
	my ($self, $seconds) = @_;
	return $self->await($seconds, sub { $self->says('leader') });
}

sub pause { Time::HiRes::sleep(0.4); return 0 }

# Ask several peers at the same time, since each dead machine takes its time.
sub ask_all
{
	my (@peers) = @_;
	my $json = JSON::PP->new;
	my %answer;
	my @children = map {
		my $peer = $_;
		PgQuorum::Child->start(sub { print_answer($peer, $json) }, output => \$answer{$peer})
	} @peers;
	for my $peer (@peers)
	{
		my $child = shift(@children);
		$child->finish == 0 or fail("could not ask member \"$peer->{name}\"", $child->error);
		(my $server, @$peer{qw(report problem reason)}) = @{ $json->decode($answer{$peer}) };
		$peer->{server} = $server && bless($server, 'PgQuorum::Remote');
	}
	return @peers;
}

sub print_answer
{
	my ($peer, $json) = @_;
	$peer->ask;
	return write_all(
		\*STDOUT,
		$json->encode(
			[
				$peer->{server} && { %{ $peer->{server} }{qw(host ip port)} },
				@$peer{qw(report problem reason)}
			]));
}

# Ask at these records, and at all others that the answers name: a list of members can be out
# of date.  Returns the peers other than this one.
sub survey
{
	my ($self, @records) = @_;
	my @peers = ($self);
	progress('asking the other members');
	while (@records)
	{
		my $asked = @peers;
		for my $known (splice(@records))
		{
			push(@peers, ref($self)->at($self->{member}, $known))
			  if $known->{conninfo} && !grep { $_->is_at($known->{conninfo}) } @peers;
		}
		@records = map { $_->members } ask_all(@peers[ $asked .. $#peers ]);
	}

	# a member can answer at two addresses, and another one at that of a record
	my %seen;
	my $is_repeated = sub {
		my ($report) = @_;
		return $report && $seen{ join('/', map { $_ // '' } @$report{qw(name member_id)}) }++;
	};
	$is_repeated->($self->{report});
	@peers = grep { !$is_repeated->($_->{report}) } @peers[ 1 .. $#peers ];
	$_->{name} = $_->{report}{name} // $_->{name} for grep { $_->{report} } @peers;
	return @peers;
}

# A column of its report; empty if that is not known
sub says { my ($self, $column) = @_; return ($self->{report} // {})->{$column} // '' }

sub members { my ($self) = @_; return @{ $self->says('members') || [] } }

sub record_of
{
	my ($self, $name) = @_;
	return (grep { $_->{name} eq $name } $self->members)[0];
}

sub takes_part
{
	my ($self) = @_;
	return scalar($self->says('role') =~ /\A(?:leader|follower|candidate|learner)\z/);
}

# The extension must have the functions that found() and follow() call.
sub require_current
{
	my ($self) = @_;
	fail(
		"member \"$self->{name}\" has an older version of the extension",
		'Run "pg_quorum stop", "pg_quorum start" and "pg_quorum psql -c \'ALTER EXTENSION pg_quorum UPDATE\'" there.'
	) if !$self->says('is_current');
	return;
}

# Have the cluster of this peer await another one.  Returns false if it refuses.
sub readmit
{
	my ($self, $other, $is_learner) = @_;
	my $is_done;
	# the cluster takes in one member after the other
	wait_for(
		60,
		sub {
			$is_done = defined $self->call('readmit', @$other{qw(name conninfo)},
				$is_learner ? 'true' : 'false');
			return $is_done || $self->{reason} ne 'unhealthy' || pause();
		});
	return $is_done;
}

1;
