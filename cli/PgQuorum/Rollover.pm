# PgQuorum::Rollover - bringing a new authority to all members, while they serve.
#
# 1. Each member gets the new authority and a certificate of it, and still trusts the old one.
#    The old one has signed the new one, so those who know only that accept the member too.
# 2. When all show their new certificates, each ends its trust in the old one.
#
# No lock is held.  A member takes files only if it still has those that the command has seen,
# and all commands read and write in the same order.  So when one has written to the first
# member, no earlier one can begin its second step.  It waits, and finishes what is left.
#
# The peers of Peers.pm get these fields:
#
#   id                          of its record
#   seen                        what certificates() has returned, if it can take part
#   authorities, chain, notes   the parts of that; see Pem.pm
#   is_behind                   it was left out earlier
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Rollover.pm

package PgQuorum::Rollover;

use strict;
use warnings;
use List::Util qw(all any first);
use MIME::Base64 'decode_base64';
use Time::HiRes ();
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Peers;
use PgQuorum::Pem;
use PgQuorum::Remote;

# How long a server has to load its files, in seconds
use constant PATIENCE => 30;

# So many earlier authorities stay in a member's chain.  Java takes ten certificates at most.
use constant ANCESTORS => 6;

sub root_of { my ($peer) = @_; return $peer->{authorities}[0] }
sub same_root { my ($one, $other) = @_; return key_id(root_of($one)) eq key_id(root_of($other)) }
sub stage_of { my ($notes) = @_; return (noted('unfinished', $notes))[0] // '' }

sub take_in
{
	my ($peer, $seen) = @_;
	my @parts = split(/^\n/m, $seen, 3);
	@$peer{qw(seen authorities chain notes)} =
	  ($seen, (map { [ certificates_of($_) ] } @parts[ 0, 1 ]), notes_of($parts[2]));
	return $peer;
}

# Read the files of a peer.  False, with the cause in "problem", if it cannot take part.
sub look_at
{
	my ($peer) = @_;
	delete $peer->{seen};
	take_in($peer, $peer->call('certificates') // return 0);
	return 1 if is_of_cluster(root_of($peer)) && is_of_cluster($peer->{chain}[0]);
	@$peer{qw(seen reason problem)} =
	  (undef, 'foreign_certificates', 'member has certificates that pg_quorum has not made');
	return 0;
}

# Why this member cannot change the authority of the others; empty if it can
sub obstacle
{
	my ($own) = @_;
	return
		!look_at($own) ? $own->{problem}
	  : -s $own->{member}->file('tls/ca.key') ? ''
	  : 'it has no ca.key';
}

# A member that was left out is verified with the authority that it had.
sub ask_behind
{
	my ($peer, $notes) = @_;
	my $member = $peer->{member};
	my @roots = map { /\A\Q$peer->{id}\E (\S+)/ } noted('left-out', $notes) or return;
	write_file($member->file("tls/left-out-$peer->{id}.crt"),
		as_pem(@roots), oct(600), $member->{user});
	@$peer{qw(trusted server is_behind)} =
	  ($member->file("tls/left-out-$peer->{id}.crt"), undef, 1);
	$peer->ask;
	return;
}

sub own_key
{
	my ($member) = @_;
	return PgQuorum::Certificates::text_of($member, 'ca.key');
}

# Read the files of the members with these records, of which $own is one.
sub survey
{
	my ($class, $own, @records) = @_;
	my $member = $own->{member};
	my $self = bless { member => $member, own => $own, key => own_key($member) }, $class;
	my @peers;
	progress('asking the members');
	for my $known (sort { $a->{id} cmp $b->{id} } @records)
	{
		push(@peers, $known->{is_self} ? $own : PgQuorum::Peers->at($member, $known));
		$peers[-1]{id} = $known->{id};
	}
	my @others = PgQuorum::Peers::ask_all(grep { $_ != $own } @peers);
	ask_behind($_, notes_of($self->{key})) for grep { !$_->{report} } @others;

	# the machine of a removed member can be at the address of its successor
	@$_{qw(report problem)} = (undef, 'another instance answers at its address')
	  for grep { $_->{report} && $_->says('member_id') ne $_->{id} } @others;
	$self->{present} = [ grep { ($_ == $own || $_->{report}) && look_at($_) } @peers ];
	$self->{absent} = [ grep { !$_->{seen} } @peers ];
	return $self;
}

sub present { my ($self) = @_; return @{ $self->{present} } }
sub absent { my ($self) = @_; return @{ $self->{absent} } }

# Has another command written to this member since the survey began?
sub is_outdated { my ($self) = @_; return own_key($self->{member}) ne $self->{key} }

# What any member has noted
sub all_noted
{
	my ($self, $word) = @_;
	return noted($word, map { $_->{notes} } grep { !$_->{is_behind} } $self->present);
}

sub is_member
{
	my ($self, $note) = @_;
	return any { $note =~ /\A\Q$_->{id}\E / } $self->present, $self->absent;
}

# The names of the removed members whose machines have the key
sub lost
{
	my ($self) = @_;
	return map { / (.*)/ } grep { !$self->is_member($_) } $self->all_noted('lost');
}

# Has a change to the authority of this member been left unfinished?
sub is_under_way
{
	my ($self) = @_;
	return
	  any { $_->{is_behind} || stage_of($_->{notes}) && same_root($_, $self->{own}) }
	  $self->present;
}

sub is_settled
{
	my ($self) = @_;
	return !$self->is_under_way && all { same_root($_, $self->{own}) } $self->present;
}

# Has a command begun to end the authority of this member?
sub is_being_revoked
{
	my ($self) = @_;
	return
	  any { !$_->{is_behind} && stage_of($_->{notes}) eq 'revoke' && !same_root($_, $self->{own}) }
	  $self->present;
}

sub own_authority
{
	my ($self) = @_;
	return {
		root => root_of($self->{own}),
		key => $self->{key},
		notes => { %{ $self->{own}{notes} }, lost => [ $self->all_noted('lost') ] }
	};
}

# A new authority, for a change that is "routine" or a "revoke"
sub new_authority
{
	my ($self, $kind, @lost) = @_;
	my $old = $self->own_authority;
	my ($new, $signed, $retired) = PgQuorum::Certificates::successor($self->{member}, $old);
	my @earlier = noted('trusts', $old->{notes});
	my @valid = (
		(PgQuorum::Certificates::end_of($old->{root}) ? $retired : ()),
		grep { PgQuorum::Certificates::end_of($_) } @earlier);
	$new->{notes} = {
		unfinished => [$kind],
		chain => [ $signed, noted('chain', $old->{notes}) ],
		trusts => [ $old->{root}, @earlier ],
		retires => [ $kind eq 'routine' ? @valid : () ],
		lost => [ grep { $kind eq 'routine' || $self->is_member($_) } $self->all_noted('lost') ],
		revoked => [ $kind eq 'routine' ? () : (@lost, $self->lost), $self->all_noted('revoked') ],
		'left-out' => [ $self->all_noted('left-out') ]
	};
	return $new;
}

# The notes of an authority after the first step, and after the second
sub notes_of_steps
{
	my ($self, $notes) = @_;
	my @known = noted('left-out', $notes);
	my @left_out;
	for my $id (map { $_->{id} } $self->absent)
	{
		push(@left_out,
			(grep { /\A\Q$id\E / } @known),
			stage_of($notes) ? map { "$id $_" } noted('trusts', $notes) : ());
	}
	my %final = (
		%$notes,
		'left-out' => \@left_out,
		chain => [ grep { defined } (noted('chain', $notes))[ 0 .. ANCESTORS - 1 ] ]);
	$final{trusts} = delete $final{retires} if delete $final{unfinished};
	return ({ %$notes, 'left-out' => [ @known, @left_out ] }, \%final);
}

# Send ca.key, ca.crt, member.key and member.crt; an empty one stays.  False if it has not taken them.
sub send_files
{
	my ($peer, $ends_sessions, @texts) = @_;
	my $parcel = PgQuorum::Certificates::seal($peer->{chain}[0], join('', map { "$_\0" } @texts));
	my $after = $peer->call(
		'take_certificates', $peer->{seen},
		'\x' . unpack('H*', $parcel),
		$ends_sessions ? 'true' : 'false') // return 0;
	$peer->{problem} = 'another command changes its certificates';
	return $after && take_in($peer, $after);
}

sub equip
{
	my ($peer, $authority, $notes, $certificate, $key) = @_;
	my @of_operator = grep { !is_of_cluster($_) } @{ $peer->{authorities} };
	return send_files(
		$peer,
		$peer->{is_behind} || stage_of($peer->{notes}) eq 'revoke' && !stage_of($notes),
		with_notes($authority->{key}, $notes),
		as_pem($authority->{root}, noted('trusts', $notes), @of_operator),
		$key,
		PgQuorum::Certificates::chain_text($certificate, $notes, $authority->{root}));
}

# Wait until the server shows the certificate that it has got.
sub has_loaded
{
	my ($peer) = @_;
	my @place =
	  $peer->{is_local} ? ('127.0.0.1', $peer->{port}) : @{ $peer->{server} }{qw(ip port)};
	my $sent = $peer->{seen};
	my $shows = sub {
		any { $_ eq decode_base64($peer->{chain}[0]) }
		  map { @{ (PgQuorum::Remote::certificates_at($_, $place[1]))[0] } } @_;
	};
	my $has_it;
	wait_for(
		PATIENCE,
		sub {
			($has_it = $shows->($place[0]) || $peer->{is_local} && $shows->($peer->{host}))
			  || ($peer->call('certificates') // '') ne $sent;
		});
	$peer->{problem} = 'its server has not loaded the new certificate; see its log';
	return $has_it;
}

# Both steps.  A function tells whether the cluster still has the same members.  Returns
# nothing if they are done, else the cause.
sub bring
{
	my ($self, $authority, $has_same_members) = @_;
	my ($between, $final) = $self->notes_of_steps($authority->{notes});
	my @peers = $self->present;
	progress('making certificates');
	my %pair = map {
		($_ => [ PgQuorum::Certificates::reissue($self->{member}, $authority, $_->{chain}[0]) ])
	} @peers;
	PgQuorum::Certificates::end_work($self->{member});

	# whoever has a token would get the new key with it
	progress('bringing the new authority');
	my $failed = (
		first
		{
			!(defined $_->call('withdraw_token') && equip($_, $authority, $between, @{ $pair{$_} }))
		} @peers) // first { !has_loaded($_) } @peers;
	return 'the members of the cluster have changed' if !$failed && !$has_same_members->();
	progress('ending the old authority');
	$failed //= first { !equip($_, $authority, $final, $_->{chain}[0], '') } @peers;
	return $failed ? "$failed->{name}: $failed->{problem}" : ();
}

# Give way to another command, until the files have stopped changing.
sub await_rest
{
	my ($self) = @_;
	my ($before, $now) = ('', '');
	wait_for(
		PATIENCE,
		sub {
			Time::HiRes::sleep(1 + rand(2));
			($before, $now) =
			  ($now, join('/', map { $_->call('certificates') // '-' } $self->present));
			return $before eq $now;
		});
	return;
}

# Change the values of a word by a function, on each member that has the authority of this one.
# Returns whether all have taken them.
sub edit_notes
{
	my ($self, $word, $edit) = @_;
	my @peers = grep { same_root($_, $self->{own}) } $self->present;
	my $takes = sub {
		my ($peer) = @_;
		my $text = with_notes($self->{key},
			{ %{ $peer->{notes} }, $word => [ $edit->(noted($word, $peer->{notes})) ] });
		return $text eq with_notes($self->{key}, $peer->{notes})
		  || send_files($peer, 0, $text, '', '', '');
	};
	return @peers == grep { $takes->($_) } @peers;
}

1;
