# PgQuorum::Cluster::Rollover - bringing a new certificate authority to all members, while they serve.
#
# 1. Each member gets the new authority and a certificate of it, and still trusts the old one.
#    The old one has signed the new one, so those who know only that accept the member too.
# 2. When all show their new certificates, each ends its trust in the old one.
#
# A change is of the kind "routine" if the old authority goes on vouching for clients after the
# second step, and of the kind "revoke" if it ends altogether.  Authority.pm decides on a change.
#
# No lock is held.  A member takes files only if it still has those that the command has seen,
# and all commands read and write the members in the order of their ids.  So when one command has
# written to the first member, no earlier one can begin its second step.  That one waits, and
# finishes what is left.
#
# An object of this class is what survey() has found on the members at one time:
#
#   member    the member on this machine (Member.pm)
#   own       the same as a peer (Peers.pm)
#   key       the text of its ca.key when the survey began
#   present   an array of the peers that can take part in a change, "own" among them
#   absent    an array of the others, each with its "problem"
#
# The peers get these further fields:
#
#   id            the member's id
#   seen          the text that quorum_move.certificates() has returned, if the peer is present;
#                 its three parts are the next three fields
#   authorities   an array of the certificates in its ca.crt; the first is its "root"
#   chain         the same for its member.crt; the first is its own certificate
#   notes         the notes in its ca.key, which Pem.pm explains
#   was_left_out  it has missed an earlier change, and still has an old authority
#   new_key       the text of its next member.key
#
# An $authority is a hash with "root", its certificate; "key", the text of its key; and "notes".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Rollover.pm

package PgQuorum::Cluster::Rollover;

use strict;
use warnings;
use List::Util qw(all any head);
use Time::HiRes ();
use PgQuorum::Base::Common;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Registry;
use PgQuorum::Cluster::Remote;
use PgQuorum::Member::Certificates;

# How long a server has to load its files, and another command to finish its change
use constant WAIT_SECONDS => 30;

# So many earlier authorities stay in a member's chain.  Java takes ten certificates at most.
use constant ANCESTORS => 6;

# Returns the certificate of the authority that a present peer has.
sub root_of
{
	my ($peer) = @_;
	return $peer->{authorities}[0];
}

# Returns the kind of the unfinished change that has made the authority with these notes; '' if
# that change is finished.
sub unfinished_change_of
{
	my ($notes) = @_;
	my ($kind) = noted('unfinished', $notes);
	return $kind // '';
}

sub read_local_key
{
	my ($member) = @_;
	return PgQuorum::Member::Certificates::read_tls_file($member, 'ca.key');
}

# Set the peer's "seen" to $text, and the fields for its parts, which empty lines separate.
sub remember_files
{
	my ($peer, $text) = @_;
	my ($ca_crt, $member_crt, $notes) = split(/^\n/m, $text, 3);
	$peer->{seen} = $text;
	$peer->{authorities} = [ certificates_of($ca_crt) ];
	$peer->{chain} = [ certificates_of($member_crt) ];
	$peer->{notes} = notes_of($notes);
	return;
}

# Ask the peer for its files.  Returns false, with the cause in its "problem", if it cannot take
# part in a change.
sub fetch_files
{
	my ($peer) = @_;
	delete $peer->{seen};
	my $text = $peer->call('certificates');
	return 0 if !defined $text;
	remember_files($peer, $text);
	return 1 if is_signed_by_pg_quorum(root_of($peer)) && is_signed_by_pg_quorum($peer->{chain}[0]);

	delete $peer->{seen};
	$peer->{reason} = 'foreign_certificates';
	$peer->{problem} = 'member has certificates that pg_quorum has not made';
	return 0;
}

# Returns why $own, the peer of this machine, cannot change the authority of the others; '' if it
# can.  This fetches its files, so root_of($own) works afterwards.
sub obstacle
{
	my ($own) = @_;
	my $can_take_part = fetch_files($own);
	return $own->{problem} if !$can_take_part;
	return 'it has no ca.key' if !-s $own->{member}->file('tls/ca.key');
	return '';
}

# If $notes say that the peer was left out of a change, ask it again, and verify it with the
# authorities that it may still have.
sub ask_with_old_authority
{
	my ($peer, $notes) = @_;
	my $member = $peer->{member};
	my @old_roots = map { /\A\Q$peer->{id}\E (\S+)/ } noted('left-out', $notes);
	return if !@old_roots;

	my $ca_file = $member->file("tls/left-out-$peer->{id}.crt");
	write_file($ca_file, as_pem(@old_roots), oct(600), $member->{user});
	$peer->{ca_file} = $ca_file;
	$peer->{server} = undef;
	$peer->{was_left_out} = 1;
	$peer->ask;
	return;
}

# Fetch the files of the members, and return a new object with the result.  @records are their
# rows of quorum.members.  $own is the peer for the row that has "is_self".  A member that does not
# answer is no error, but is absent.
sub survey
{
	my ($class, $own, @records) = @_;
	my $member = $own->{member};
	my $key = read_local_key($member);
	progress('asking the members');

	my @peers;
	for my $row (sort { $a->{id} cmp $b->{id} } @records)
	{
		my $peer = $row->{is_self} ? $own : PgQuorum::Cluster::Peers->at($member, $row);
		$peer->{id} = $row->{id};
		push(@peers, $peer);
	}

	my @others = grep { $_ != $own } @peers;
	PgQuorum::Cluster::Peers::ask_all(@others);
	for my $peer (@others)
	{
		ask_with_old_authority($peer, notes_of($key)) if !$peer->{report};

		# The machine of a removed member can be at the address of its successor.
		if ($peer->{report} && $peer->reported('member_id') ne $peer->{id})
		{
			$peer->{report} = undef;
			$peer->{problem} = 'another instance answers at its address';
		}
	}

	for my $peer (@peers)
	{
		next if $peer != $own && !$peer->{report};
		next if !fetch_files($peer) || $peer == $own;

		# A removed machine can pose as any member, and must not get the next authority's key.
		next if PgQuorum::Cluster::Registry::accepts($member, $peer->{chain}[0]);
		delete $peer->{seen};
		$peer->{problem} = 'the key of the server at its address is not on record';
	}
	my @present = grep { $_->{seen} } @peers;
	my @absent = grep { !$_->{seen} } @peers;
	return
	  bless(
		{ member => $member, own => $own, key => $key, present => \@present, absent => \@absent },
		$class);
}

# Returns the peers that can take part in a change; in scalar context, their number.
sub present
{
	my ($self) = @_;
	return @{ $self->{present} };
}

# The same for those that cannot
sub absent
{
	my ($self) = @_;
	return @{ $self->{absent} };
}

# Has the present peer the same authority as this member?
sub has_own_authority
{
	my ($self, $peer) = @_;
	return key_id(root_of($peer)) eq key_id(root_of($self->{own}));
}

# Has another command written to this member since the survey began?
sub is_outdated
{
	my ($self) = @_;
	return read_local_key($self->{member}) ne $self->{key};
}

# Returns the values of this kind of note on all present members, each once.  The notes of those
# that were left out are stale, and do not count.
sub all_noted
{
	my ($self, $kind) = @_;
	my @up_to_date = grep { !$_->{was_left_out} } $self->present;
	return noted($kind, map { $_->{notes} } @up_to_date);
}

# Is the change to this member's authority unfinished on a present member, or has one missed it?
sub is_under_way
{
	my ($self) = @_;
	for my $peer ($self->present)
	{
		return 1 if $peer->{was_left_out};
		return 1 if unfinished_change_of($peer->{notes}) && $self->has_own_authority($peer);
	}
	return 0;
}

# Do all present members have this member's authority, with no change under way?
sub is_settled
{
	my ($self) = @_;
	return 0 if $self->is_under_way;
	return all { $self->has_own_authority($_) } $self->present;
}

# Is the last change finished on the present members, except for some that were left out of it?
sub lacks_only_left_out
{
	my ($self) = @_;
	my @up_to_date = grep { !$_->{was_left_out} } $self->present;
	return 0 if !$self->{own}{seen} || @up_to_date == $self->present;
	return all { $self->has_own_authority($_) && !unfinished_change_of($_->{notes}) } @up_to_date;
}

# Returns the absent peers that have missed a change.  The others got this member's authority
# before they fell silent.
sub still_left_out
{
	my ($self) = @_;
	my %is_left_out = map { (s/ .*//r => 1) } noted('left-out', $self->{own}{notes});
	return grep { $is_left_out{ $_->{id} } } $self->absent;
}

# Has a command begun a change of the kind "revoke" that has not reached this member yet?
sub is_being_revoked
{
	my ($self) = @_;
	for my $peer ($self->present)
	{
		next if $peer->{was_left_out} || $self->has_own_authority($peer);
		return 1 if unfinished_change_of($peer->{notes}) eq 'revoke';
	}
	return 0;
}

# Returns this member's $authority.
sub own_authority
{
	my ($self) = @_;
	my %notes = %{ $self->{own}{notes} };
	return { root => root_of($self->{own}), key => $self->{key}, notes => \%notes };
}

# Returns this member's $authority, for a change that only ends those before it.
sub sole_authority
{
	my ($self) = @_;
	my $authority = $self->own_authority;
	@{ $authority->{notes} }{qw(unfinished retires)} = (['revoke'], []);
	return $authority;
}

# Returns a new $authority for a change of this $kind; no member has it yet.  Ends the command if
# openssl fails.
sub new_authority
{
	my ($self, $kind) = @_;
	my $old = $self->own_authority;
	my ($new, $signed_by_old, $old_for_clients) =
	  PgQuorum::Member::Certificates::make_successor($self->{member}, $old);
	my @earlier = noted('trusts', $old->{notes});

	# Of the old authority and those before it, the ones that are still valid for clients
	my @still_valid;
	push(@still_valid, $old_for_clients)
	  if PgQuorum::Member::Certificates::expiry_date($old->{root});
	push(@still_valid, grep { PgQuorum::Member::Certificates::expiry_date($_) } @earlier);

	my %notes = (
		unfinished => [$kind],
		chain => [ $signed_by_old, noted('chain', $old->{notes}) ],
		trusts => [ $old->{root}, @earlier ],
		'left-out' => [ $self->all_noted('left-out') ]);
	if ($kind eq 'routine')
	{
		$notes{retires} = \@still_valid;
		$notes{lost} = [ $self->all_noted('lost') ];
	}
	$new->{notes} = \%notes;
	return $new;
}

# From the notes of an authority, make those that the members get in the first step, and those for
# the second.  Returns references to both.
sub notes_of_steps
{
	my ($self, $notes) = @_;
	my $is_unfinished = unfinished_change_of($notes) ne '';

	# An absent member may have the authorities that are noted for it, and if it misses this
	# change, any that is trusted now.
	my @left_out_before = noted('left-out', $notes);
	my @left_out_now;
	for my $peer ($self->absent)
	{
		my $id = $peer->{id};
		push(@left_out_now, grep { /\A\Q$id\E / } @left_out_before);
		push(@left_out_now, map { "$id $_" } noted('trusts', $notes)) if $is_unfinished;
	}

	my %first = %$notes;
	$first{'left-out'} = [ @left_out_before, @left_out_now ];

	my %final = %$notes;
	$final{'left-out'} = \@left_out_now;
	$final{chain} = [ head(ANCESTORS, noted('chain', $notes)) ];
	if ($final{unfinished})
	{
		delete $final{unfinished};
		$final{trusts} = delete $final{retires};
	}
	return (\%first, \%final);
}

# Send the peer new files.  @texts are its ca.key, ca.crt, member.key and member.crt; for an
# empty text, it keeps the file that it has.  With $ends_sessions, it also ends the connections of
# all who have shown a certificate.  Returns false, with the cause in its "problem", if it has not
# taken the files.
sub send_files
{
	my ($peer, $ends_sessions, @texts) = @_;

	# Only the owner of the peer's present certificate can decrypt the keys.
	my $plain = join('', map { "$_\0" } @texts);
	my $encrypted = PgQuorum::Member::Certificates::encrypt_for($peer->{chain}[0], $plain);
	my $as_bytea = '\x' . unpack('H*', $encrypted);
	my $files_now =
	  $peer->call('take_certificates', $peer->{seen}, $as_bytea, $ends_sessions ? 'true' : 'false');
	return 0 if !defined $files_now;

	# The result is NULL if the peer's files are no longer those that this command has seen.
	if ($files_now eq '')
	{
		$peer->{problem} = 'another command changes its certificates';
		return 0;
	}
	remember_files($peer, $files_now);
	return 1;
}

# Give the peer the $authority with these $notes, and this certificate and key of its own.  It
# keeps the authorities that an operator has added to its ca.crt.  Returns what send_files() does.
sub send_authority
{
	my ($peer, $authority, $notes, $certificate, $member_key) = @_;
	my @of_operator = grep { !is_signed_by_pg_quorum($_) } @{ $peer->{authorities} };
	my $ca_key = with_notes($authority->{key}, $notes);
	my $ca_crt = as_pem($authority->{root}, noted('trusts', $notes), @of_operator);
	my $member_crt =
	  PgQuorum::Member::Certificates::chain_text($certificate, $notes, $authority->{root});

	# TLS checks a certificate only when a connection begins.  So connections must end with the
	# trust in a revoked authority, which a peer that was left out may have too.
	my $finishes_revoke =
	  unfinished_change_of($peer->{notes}) eq 'revoke' && !unfinished_change_of($notes);
	my $ends_sessions = $finishes_revoke || $peer->{was_left_out};
	return send_files($peer, $ends_sessions, $ca_key, $ca_crt, $member_key, $member_crt);
}

# Does the peer's server show the certificate that it has got last?
sub shows_own_certificate
{
	my ($peer) = @_;
	my $expected = $peer->{chain}[0];
	my @hosts = $peer->{is_local} ? ('127.0.0.1', $peer->{host}) : ($peer->{server}{ip});
	for my $host (@hosts)
	{
		my ($shown) = PgQuorum::Cluster::Remote::certificates_at($host, $peer->{port});
		return 1 if any { $_ eq $expected } @$shown;
	}
	return 0;
}

# Wait until the peer's server has loaded its new certificate.  Returns false, with the cause in
# its "problem", if it does not.
sub await_reload
{
	my ($peer) = @_;
	my $is_loaded;
	wait_for(
		WAIT_SECONDS,
		sub {
			$is_loaded = shows_own_certificate($peer);
			return 1 if $is_loaded;

			# It never will if another command has replaced the files meanwhile.
			my $files_now = $peer->call('certificates') // '';
			return $files_now ne $peer->{seen};
		});
	$peer->{problem} = 'its server has not loaded the new certificate; see its log' if !$is_loaded;
	return $is_loaded;
}

# Make a new key for each present peer, in its "new_key", and put these on record.  Returns what
# Registry::try_adding_keys() does.
sub record_new_keys
{
	my ($self) = @_;
	my %digest_of;
	for my $peer ($self->present)
	{
		$peer->{new_key} //= PgQuorum::Member::Certificates::new_key();
		$digest_of{ $peer->{name} } = PgQuorum::Member::Certificates::key_digest($peer->{new_key});
	}
	return PgQuorum::Cluster::Registry::try_adding_keys($self->{member}, %digest_of);
}

# The first step, on all present members.  Returns the peer at which it has failed, or undef.
# With $vouches, the certificates get vouchers of this member.
sub run_first_step
{
	my ($self, $authority, $notes, $vouches) = @_;
	my $member = $self->{member};
	progress('making certificates');
	my %certificate_of;
	for my $peer ($self->present)
	{
		my $key = $peer->{new_key};
		my @vouchers = $vouches ? PgQuorum::Member::Certificates::vouch($member, $key) : ();
		$certificate_of{ $peer->{id} } =
		  PgQuorum::Member::Certificates::reissue($member, $authority, $peer->{chain}[0],
			$key, @vouchers);
	}
	PgQuorum::Member::Certificates::end_work($member);

	progress('bringing the new authority');
	for my $peer ($self->present)
	{
		# Whoever has a token for "join" would get the new key with it.
		my $result = $peer->call('withdraw_token');
		return $peer if !defined $result;

		my $certificate = $certificate_of{ $peer->{id} };
		my $is_taken = send_authority($peer, $authority, $notes, $certificate, $peer->{new_key});
		return $peer if !$is_taken;
	}
	for my $peer ($self->present)
	{
		my $is_loaded = await_reload($peer);
		return $peer if !$is_loaded;
	}
	return;
}

# The same for the second step, in which each member keeps its own certificate and key
sub run_second_step
{
	my ($self, $authority, $notes) = @_;
	for my $peer ($self->present)
	{
		my $is_taken = send_authority($peer, $authority, $notes, $peer->{chain}[0], '');
		return $peer if !$is_taken;
	}
	return;
}

# Bring $authority to all present members, in both steps.  Between them, $has_same_members->()
# must confirm that nobody has joined or left since the survey.  Returns an empty list if both
# steps are done, and otherwise the cause.  Ends the command if openssl fails.
sub bring
{
	my ($self, $authority, $has_same_members) = @_;
	my ($first_notes, $final_notes) = $self->notes_of_steps($authority->{notes});

	# Without those that were left out of a change, there may be no majority for the records yet.
	delete $_->{new_key} for $self->present;
	my $are_recorded = $self->record_new_keys;
	my $failed_peer = $self->run_first_step($authority, $first_notes, $are_recorded // 1);
	if (!$failed_peer && !$has_same_members->())
	{
		return 'the members of the cluster have changed';
	}

	progress('ending the old authority');
	$failed_peer = $self->run_second_step($authority, $final_notes) if !$failed_peer;
	if (!$failed_peer && !defined $are_recorded)
	{
		# A member records its own key only at its next start.
		$self->record_new_keys if $self->{own}->await_leader(WAIT_SECONDS);
	}
	return if !$failed_peer;
	return "$failed_peer->{name}: $failed_peer->{problem}";
}

# Give way to another command: wait until the members' files have stopped changing, but at most
# for WAIT_SECONDS.  The pauses are random, so that two commands do not go on at the same time.
sub await_rest
{
	my ($self) = @_;
	my $previous_files = '';
	wait_for(
		WAIT_SECONDS,
		sub {
			Time::HiRes::sleep(1 + rand(2));
			my $files = join('/', map { $_->call('certificates') // '-' } $self->present);
			my $is_unchanged = $files eq $previous_files;
			$previous_files = $files;
			return $is_unchanged;
		});
	return;
}

1;
