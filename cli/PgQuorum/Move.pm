# PgQuorum::Move - giving a member a new certificate, and with it perhaps another address.
#
# The others send to the address in the member's record.  So once its machine has lost that
# address, the member hears no leader and cannot change the record itself.  It can still log
# in to the others, and asks one of them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Move.pm

package PgQuorum::Move;

use strict;
use warnings;
use List::Util qw(any first);
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Error;
use PgQuorum::Judge;
use PgQuorum::Library;
use PgQuorum::Member;
use PgQuorum::Peers;
use PgQuorum::Restart;
use PgQuorum::Serve;
use PgQuorum::Trust;

# How long the cluster has to accept the address, and the member to take part there, in seconds
use constant PATIENCE => 45;

# How long the others get to reach an address that the machine lacks, as they do through NAT
use constant GLANCE => 3;

# Change the member's record to this conninfo.  Returns nothing if that is done, else what
# each member has answered.
sub tell_cluster
{
	my ($member, $conninfo, $force) = @_;
	my @arguments = ($member->sql('SELECT member_id FROM quorum.status'), $conninfo);
	my $arguments = join(', ', map { PgQuorum::Member::quote($_) } @arguments);
	my ($status, $answer) =
		$member->has_leader
	  ? $member->execute("SELECT quorum.member_update($arguments)")
	  : (1, 'it has no leader');
	($status, $answer) =
	  $member->execute(PgQuorum::Library::call('member_update', @arguments, 'true'))
	  if $force && PgQuorum::Error::has_reason($answer, 'not_enough_started');
	return if $status == 0;
	my @answers = ("$member->{name}: $answer");

	for my $other (
		map { PgQuorum::Peers->at($member, $_) }
		grep { !$_->{is_self} && $_->{host} } $member->records)
	{
		return if defined $other->call('announce', @arguments);
		push(@answers, "$other->{name}: $other->{problem}");
	}
	return map { /(.*)/ } @answers;
}

# The host at which the others go on reaching the member until it has answered at its new address
sub former_host
{
	my ($member) = @_;
	my ($own) = grep { $_->{is_self} } @{ PgQuorum::Diagnosis::ask($member)->{members} };
	return $own
	  && $own->{former_address} ? (PgQuorum::Address::of_record($own->{former_address}))[0] : ();
}

# The host of the client URLs that moves with the member, and its successor; or nothing.  The gateway
# listens only on IP addresses.  If the member had a name, its host is one that the machine has lost.
sub listener_move
{
	my ($member, $address, $urls) = @_;
	my @hosts = PgQuorum::Address::hosts_of_urls($urls) or return;
	my @new =
	  PgQuorum::Address::is_ip($address) ? $address : grep { PgQuorum::Address::is_here($_) }
	  @{ (PgQuorum::Address::look_up($address))[0] };
	my $old = first { PgQuorum::Address::same($_, $member->{address}) } @hosts;
	my %is_new = map { ($_ => 1) } @new;
	$old //= first { !PgQuorum::Address::is_here($_) } @hosts
	  if !PgQuorum::Address::is_ip($member->{address}) && !any { $is_new{$_} } @hosts;
	return if !$old || !@new || $is_new{$old};
	return ($old, (first { !/:/ == ($old !~ /:/) } @new) // $new[0]);
}

# Replace the old address in the settings, also in those that a person has written.
sub move_settings
{
	my ($member, $address, @listener) = @_;
	my $conninfo = $member->conninfo($address);
	$member->edit_settings(
		sub {
			my ($text) = @_;
			$text =~
			  s{^\s*pg_quorum\.advertise_client_urls\b\K(.*)}{PgQuorum::Address::replace_in_urls("$1", $member->{address}, $address)}gem;
			$text =~
			  s{^\s*pg_quorum\.(?:listen|advertise)_client_urls\b\K(.*)}{PgQuorum::Address::replace_in_urls("$1", @listener)}gem
			  if @listener;
			$text =~
			  s/^pg_quorum\.initial_cluster = '(?:.*;)?\Q$member->{name}\E=\K[^;']*/$conninfo/gm;
			return $text;
		});
	return;
}

sub move
{
	my ($member, $option) = @_;
	fail('the new address is missing', 'Add --address, for example --address 10.0.1.15.')
	  if !defined $option->{address};
	plan(
		"Member \"$member->{name}\" will get the address $option->{address} in the cluster, its certificate and its settings, and restart. It keeps its data."
	);
	return renew($member, $option);
}

sub renew
{
	my ($member, $option) = @_;
	warning("the port cannot be changed; the member keeps $member->{port}")
	  if ($option->{port} // $member->{port}) != $member->{port};
	certify($member, %$option);
	say_line('Copy ca.crt and ca.key from '
		  . $member->file('tls')
		  . ' to the same folder of each other member, and run "pg_quorum renew" there.')
	  if $option->{authority};
	return;
}

sub serves_tls
{
	my ($member) = @_;
	return $member->sql(
		q{SELECT current_setting('pg_quorum.listen_client_urls') ~* 'https:' AND current_setting('pg_quorum.cert_file') <> ''}
	) eq 't';
}

# Make a new certificate, and restart the member.  The options are those of "pg_quorum renew".
sub certify
{
	my ($member, %option) = @_;
	if (   $option{address}
		&& !PgQuorum::Address::is_here($option{address})
		&& !PgQuorum::Address::same($option{address}, $member->{address}))
	{
		warning(
			"this machine does not have the address $option{address}; that is right only behind NAT, or if the address comes later"
		);
		confirm({ yes => $option{yes} || $option{force} }, optional => 1, if_typed => 1);
	}
	$member->start;

	# with another authority, the members can meet again only if each goes ahead
	my $is_urgent = $option{authority} || PgQuorum::Certificates::flaw($member);
	return PgQuorum::Restart::in_turn(
		$member,
		{ force => $option{force} || $is_urgent, insists => $option{yes}, if_typed => 1 },
		sub { certify_now($member, %option) });
}

sub certify_now
{
	my ($member, %option) = @_;
	my $address = $option{address} // $member->{address};
	my $force = $option{force} || $option{yes};
	PgQuorum::Trust::withdraw_token($member);

	# an instance that takes no part must not redirect the member that it once was
	my $takes_part = $option{address} && $member->role =~ /^(?:leader|follower|candidate|learner)$/;
	my ($recorded) =
	  $takes_part ? map { $_->{host} // () } grep { $_->{is_self} } $member->records : ();
	my $record_differs = $takes_part && !PgQuorum::Address::same($recorded // '', $address);
	my $urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	my @listener = $option{address} ? listener_move($member, $address, $urls) : ();
	my $moves =
		 $record_differs
	  || @listener
	  || !PgQuorum::Address::same($member->{address}, $address)
	  || $takes_part && former_host($member);
	my $is_here = $moves && PgQuorum::Address::is_here($address);
	my ($holder) = grep {
			!$_->{is_self}
		  && $_->{host}
		  && $_->{port} == $member->{port}
		  && PgQuorum::Address::same($_->{host}, $address)
	} $record_differs && !$is_here ? $member->records : ();
	fail("$address is the address of member \"$holder->{name}\"; this one has not moved",
		'Give an address of this machine.')
	  if $holder;
	my $ruling = $record_differs && !$is_here && !$force && PgQuorum::Judge::ask($member, 'move');
	fail(
		"this machine does not have the address $address, and the cluster has no majority without this member. $ruling->{cause}",
		'Give the machine the new address beside the old one first, or add --yes.'
	) if $ruling && $ruling->{reason} !~ /\A(?:ok|unknown)\z/;

	# The record may need the old certificate or the new one to get a majority.  So ask before
	# and after, and stay valid at the recorded address in between.
	my @refusals;
	if ($takes_part)
	{
		wait_for(3, sub { $member->has_leader });
		@refusals = tell_cluster(
			$member,
			$member->conninfo($address),
			$force || $is_here && !PgQuorum::Address::is_loopback($address));
	}
	$urls = $option{'client-url'}
	  // (@listener ? PgQuorum::Address::replace_in_urls($urls, @listener) : $urls);
	my %gateway = $member->gateway_settings(@option{qw(client-url anonymous)});
	# the clients that it serves with TLS must not be locked out
	%gateway = %gateway{'pg_quorum.listen_client_urls'}
	  if %gateway && !$option{anonymous} && serves_tls($member);
	my $former = former_host($member);
	PgQuorum::Certificates::make(
		$member,
		authority => $option{authority},
		urls => $urls,
		hosts => [ $address, $former // (), @refusals ? $recorded // () : () ]);

	# a restart ends the sessions that began with other certificates
	$member->stop;
	if ($moves)
	{
		move_settings($member, $address, @listener);
		$member->{address} = $address;
		$member->save;
	}
	$member->set_own_settings(%gateway);
	$member->start;
	warning(
		'--client-url has no effect: postgresql.conf or ALTER SYSTEM sets "pg_quorum.listen_client_urls"'
	  )
	  if defined $option{'client-url'}
	  && $member->sql('SHOW pg_quorum.listen_client_urls') ne $urls;
	return $moves
	  ? finish_move(
		$member,
		{
			takes_part => $takes_part,
			is_here => $is_here,
			is_cut_off => $option{authority},
			former => $former
		},
		@refusals)
	  : ();
}

# Warn of client URLs that are not served, not even at the former host of the member.
sub check_gateway
{
	my ($member, $former) = @_;
	for my $place (grep { $_->[1] }
		PgQuorum::Serve::addresses_of($member->sql('SHOW pg_quorum.listen_client_urls')))
	{
		my ($wanted, $port) = @$place;
		my $host = first { PgQuorum::Address::is_here($_) } $wanted,
		  $former && PgQuorum::Address::same($wanted, $member->{address}) ? $former : ();
		next if $host && PgQuorum::Serve::accepts($host, $port);
		warning("etcd's API is not served at "
			  . PgQuorum::Address::with_port(@$place)
			  . '; see "pg_quorum doctor"');
	}
	return;
}

# Wait until the cluster has the member's address, and if it can, until the others reach it there.
sub finish_move
{
	my ($member, $move, @refusals) = @_;
	my $place = PgQuorum::Address::with_port(@$member{qw(address port)});
	fail(
		"the member has the address $place now, but the cluster has not accepted it",
		join("\n  ",
			'A majority of the members must reach each other. Then repeat this command. They have answered:',
			@refusals))
	  if @refusals
	  && !wait_for(PATIENCE, sub { !(@refusals = tell_cluster($member, $member->conninfo)) });
	warning('the member takes no part in a cluster, so no record of it was changed')
	  if !$move->{takes_part};
	my ($former, $has_arrived) = @$move{qw(former is_here)};
	if ($move->{takes_part} && !$move->{is_cut_off} && ($move->{is_here} || $former))
	{
		$member->await_leader(PATIENCE) if $move->{is_here};
		$has_arrived = wait_for($move->{is_here} ? PATIENCE : GLANCE,
			sub { $member->has_leader && !defined($former = former_host($member)) });
	}
	my $way_back = $former && "To take the move back, run \"pg_quorum move --address $former\".";
	fail(
		"the other members do not reach this one at $place"
		  . ($former ? ", and go on using $former" : ''),
		$way_back) if $move->{is_here} && !$has_arrived;
	check_gateway($member, $former);
	return say_line("Member \"$member->{name}\" has moved to $place.") if $has_arrived;
	return say_line(
		"Member \"$member->{name}\" is set up for $place, but is not known to answer there yet.",
		$former ? "Until it does, $former stays in use. $way_back" : ());
}

1;
