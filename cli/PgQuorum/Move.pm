# PgQuorum::Move - the commands "renew" and "move": a new certificate for the member of this
# machine, and with it perhaps another address.
#
# A member's address is in three places: in its certificate, in its settings, and in its
# "record", the row of quorum.members that the cluster replicates.
#
# The other members send to the address in the record.  So once its machine has lost that
# address, the member hears no leader and cannot change the record itself.  It can still log
# in to the others, and asks one of them to do it.  After that change the cluster remembers the
# "former host", and goes on using it until the member has answered at the new address.
#
# The "gateway" is the worker that serves etcd's API, at the client URLs.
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

# How long the cluster has to accept the new address, and the member to take part there
use constant MOVE_SECONDS => 45;

# How long the others get to reach an address that this machine lacks, as they do through NAT
use constant NAT_SECONDS => 3;

# How long a member that has just started gets to find its leader
use constant LEADER_SECONDS => 3;

# Let the member itself put $conninfo into its record.  With $force, do so even if too few
# members would be left running.  Returns psql's exit status, and its output or error.
sub update_record_locally
{
	my ($member, $id, $conninfo, $force) = @_;
	return (1, 'it has no leader') if !$member->has_leader;

	my $arguments = join(', ', map { PgQuorum::Member::quote($_) } $id, $conninfo);
	my ($status, $output) = $member->execute("SELECT quorum.member_update($arguments)");
	if ($force && PgQuorum::Error::has_reason($output, 'not_enough_started'))
	{
		return $member->execute(PgQuorum::Library::call('member_update', $id, $conninfo, 'true'));
	}
	return ($status, $output);
}

# Put $conninfo into the member's record, through the member itself or else through another.
# Returns an empty list if that is done.  Otherwise returns a line with each member's refusal.
sub update_record
{
	my ($member, $conninfo, $force) = @_;
	my $id = $member->sql('SELECT member_id FROM quorum.status');
	my ($status, $output) = update_record_locally($member, $id, $conninfo, $force);
	return if $status == 0;

	my @refusals = ("$member->{name}: $output");
	for my $row ($member->records)
	{
		next if $row->{is_self} || !$row->{host};
		my $peer = PgQuorum::Peers->at($member, $row);
		my $result = $peer->call('announce', $id, $conninfo);
		return if defined $result;
		push(@refusals, "$peer->{name}: $peer->{problem}");
	}
	my @first_lines = map { s/\n.*//sr } @refusals;
	return @first_lines;
}

# The host in the member's record, or undef
sub recorded_host
{
	my ($member) = @_;
	my $own_record = first { $_->{is_self} } $member->records;
	return $own_record ? $own_record->{host} : undef;
}

# The member's former host, or undef if no move is unfinished
sub former_host
{
	my ($member) = @_;
	my $diagnosis = PgQuorum::Diagnosis::ask($member);
	my $own_entry = first { $_->{is_self} } @{ $diagnosis->{members} };
	return if !$own_entry || !$own_entry->{former_address};
	my ($host) = PgQuorum::Address::of_conninfo($own_entry->{former_address});
	return $host;
}

# The IP addresses at which the gateway can listen for the host $address
sub listen_ips_for
{
	my ($address) = @_;
	return $address if PgQuorum::Address::is_ip($address);
	my ($ips) = PgQuorum::Address::look_up($address);
	return grep { PgQuorum::Address::is_on_this_machine($_) } @$ips;
}

sub is_ipv6
{
	my ($ip) = @_;
	return $ip =~ /:/ ? 1 : 0;
}

# The gateway listens at $urls, and only on IP addresses.  Returns the one of them that must
# change when the member moves to $address, and its replacement; or an empty list.
sub listen_ip_change
{
	my ($member, $address, $urls) = @_;
	my @listen_ips = PgQuorum::Address::hosts_of_urls($urls);
	return if !@listen_ips;
	my @new_ips = listen_ips_for($address);
	my %is_new = map { ($_ => 1) } @new_ips;

	my $old_ip = first { PgQuorum::Address::is_same_host($_, $member->{address}) } @listen_ips;
	my $had_host_name = !PgQuorum::Address::is_ip($member->{address});
	my $listens_at_new_ip = any { $is_new{$_} } @listen_ips;
	if (!defined $old_ip && $had_host_name && !$listens_at_new_ip)
	{
		# The name may have stood for an IP address that this machine has lost.
		$old_ip = first { !PgQuorum::Address::is_on_this_machine($_) } @listen_ips;
	}
	return if !$old_ip || !@new_ips || $is_new{$old_ip};

	my $of_same_family = first { is_ipv6($_) == is_ipv6($old_ip) } @new_ips;
	return ($old_ip, $of_same_family // $new_ips[0]);
}

# In the text of a configuration file, replace a host in the URLs of the settings whose names
# match the pattern $names.  Returns the new text.
sub replace_host_in_settings
{
	my ($text, $names, $old_host, $new_host) = @_;
	$text =~
	  s{^\s*$names\b\K(.*)}{PgQuorum::Address::replace_in_urls("$1", $old_host, $new_host)}gem;
	return $text;
}

# Replace the member's address by $address in its settings, also in those that a person has
# written.  @ip_change is what listen_ip_change() has returned.
sub move_settings
{
	my ($member, $address, @ip_change) = @_;
	my $conninfo = $member->conninfo($address);
	my $advertised_urls = qr/pg_quorum\.advertise_client_urls/;
	my $all_client_urls = qr/pg_quorum\.(?:listen|advertise)_client_urls/;
	$member->edit_settings(
		sub {
			my ($text) = @_;
			$text = replace_host_in_settings($text, $advertised_urls, $member->{address}, $address);
			$text = replace_host_in_settings($text, $all_client_urls, @ip_change) if @ip_change;

			# initial_cluster has the form 'NAME=CONNINFO;NAME=CONNINFO'.
			$text =~
			  s/^pg_quorum\.initial_cluster = '(?:.*;)?\Q$member->{name}\E=\K[^;']*/$conninfo/gm;
			return $text;
		});
	return;
}

# End the command if another member's record has this address and the member's port.
sub refuse_address_of_other_member
{
	my ($member, $address) = @_;
	for my $other ($member->records)
	{
		next if $other->{is_self} || !$other->{host};
		next if $other->{port} != $member->{port};
		next if !PgQuorum::Address::is_same_host($other->{host}, $address);
		fail("$address is the address of member \"$other->{name}\"; this one has not moved",
			'Give an address of this machine.');
	}
	return;
}

# For an address that this machine lacks: end the command if the cluster needs the member's vote.
sub refuse_loss_of_majority
{
	my ($member, $address) = @_;
	my $assessment = PgQuorum::Judge::ask($member, 'move');
	return if $assessment->{reason} eq 'ok' || $assessment->{reason} eq 'unknown';
	return fail(
		"this machine does not have the address $address, "
		  . "and the cluster has no majority without this member. $assessment->{cause}",
		'Give the machine the new address beside the old one first, or add --yes.');
}

# Find out what the options mean for the member's address.  Changes nothing, and ends the command
# if the move is unsafe.  Returns a hash, which is called $move below:
#
#   address         the address that the member shall have, be it new or not
#   updates_record  --address is given, and the member takes part in a cluster
#   recorded_host   the host in its record, if updates_record
#   listen_urls     the URLs at which the gateway listens now
#   ip_change       an array with the result of listen_ip_change()
#   is_needed       the new address is missing somewhere, or an earlier move is unfinished
#   is_here         is_needed, and this machine has the address
sub examine_move
{
	my ($member, $option) = @_;
	my $address = $option->{address} // $member->{address};

	# An instance that takes no part must not redirect the member that it once was.
	my $updates_record = $option->{address} && PgQuorum::Peers::is_active_role($member->role);
	my $recorded_host = $updates_record ? recorded_host($member) : undef;
	my $record_differs =
	  $updates_record && !PgQuorum::Address::is_same_host($recorded_host // '', $address);

	my $listen_urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	my @ip_change = $option->{address} ? listen_ip_change($member, $address, $listen_urls) : ();
	my $settings_differ =
	  @ip_change || !PgQuorum::Address::is_same_host($member->{address}, $address);

	my $is_needed = $record_differs || $settings_differ;
	if (!$is_needed && $updates_record)
	{
		$is_needed = defined former_host($member);
	}
	my $is_here = $is_needed && PgQuorum::Address::is_on_this_machine($address);

	if ($record_differs && !$is_here)
	{
		refuse_address_of_other_member($member, $address);
		refuse_loss_of_majority($member, $address) if !$option->{force} && !$option->{yes};
	}
	return {
		address => $address,
		updates_record => $updates_record,
		recorded_host => $recorded_host,
		listen_urls => $listen_urls,
		ip_change => \@ip_change,
		is_needed => $is_needed,
		is_here => $is_here,
	};
}

# The URLs at which the gateway shall listen after the restart
sub new_listen_urls
{
	my ($option, $move) = @_;
	return $option->{'client-url'} if defined $option->{'client-url'};
	my @ip_change = @{ $move->{ip_change} };
	return $move->{listen_urls} if !@ip_change;
	return PgQuorum::Address::replace_in_urls($move->{listen_urls}, @ip_change);
}

sub gateway_serves_tls
{
	my ($member) = @_;
	my $answer = $member->sql(q{SELECT current_setting('pg_quorum.listen_client_urls') ~* 'https:'}
		  . q{ AND current_setting('pg_quorum.cert_file') <> ''});
	return $answer eq 't';
}

# The settings that --client-url and --anonymous ask for, as a hash; empty without --client-url
sub new_gateway_settings
{
	my ($member, $option) = @_;
	my %settings = $member->gateway_settings($option->{'client-url'}, $option->{anonymous});
	if (%settings && !$option->{anonymous} && gateway_serves_tls($member))
	{
		# Keep the settings of TLS, so that the present clients are not locked out.
		return %settings{'pg_quorum.listen_client_urls'};
	}
	return %settings;
}

# Warn of each client URL that the gateway does not serve.  One with the member's new address
# also counts as served if it answers at the former host.
sub warn_of_unserved_urls
{
	my ($member, $former_host) = @_;
	my $urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	for my $address (PgQuorum::Serve::addresses_of($urls))
	{
		my ($host, $port) = @$address;
		next if !$port;

		my @possible_hosts = ($host);
		if ($former_host && PgQuorum::Address::is_same_host($host, $member->{address}))
		{
			push(@possible_hosts, $former_host);
		}
		my $local_host = first { PgQuorum::Address::is_on_this_machine($_) } @possible_hosts;
		next if $local_host && PgQuorum::Serve::await_listener($local_host, $port);

		my $host_and_port = PgQuorum::Address::with_port($host, $port);
		warning("etcd's API is not served at $host_and_port; see \"pg_quorum doctor\"");
	}
	return;
}

# Repeat update_record() until the cluster accepts the member's address, or end the command.
sub retry_record_update
{
	my ($member) = @_;
	my @refusals;
	my $is_accepted = wait_for(
		MOVE_SECONDS,
		sub {
			@refusals = update_record($member, $member->conninfo);
			return !@refusals;
		});
	return if $is_accepted;

	my $host_and_port = PgQuorum::Address::with_port($member->{address}, $member->{port});
	my $hint =
	  'A majority of the members must reach each other. Then repeat this command. They have answered:';
	return fail(
		"the member has the address $host_and_port now, but the cluster has not accepted it",
		join("\n  ", $hint, @refusals));
}

# After the restart: wait until the others reach the member at its new address, and tell the user
# the result.  Ends the command if they do not, although this machine has the address.
sub finish_move
{
	my ($member, $option, $move, $former_host) = @_;
	my $host_and_port = PgQuorum::Address::with_port($member->{address}, $member->{port});
	if (!$move->{updates_record})
	{
		warning('the member takes no part in a cluster, so no record of it was changed');
	}

	# With a new authority of its own, the member is cut off until the others have a copy.
	my $can_be_reached = $move->{updates_record} && !$option->{authority};
	my $has_arrived = $move->{is_here};
	if ($can_be_reached && ($move->{is_here} || $former_host))
	{
		$member->await_leader(MOVE_SECONDS) if $move->{is_here};
		my $seconds = $move->{is_here} ? MOVE_SECONDS : NAT_SECONDS;
		$has_arrived = wait_for(
			$seconds,
			sub {
				return 0 if !$member->has_leader;
				$former_host = former_host($member);
				return !defined $former_host;
			});
	}

	my $way_back =
	  $former_host
	  ? "To take the move back, run \"pg_quorum move --address $former_host\"."
	  : undef;
	if ($move->{is_here} && !$has_arrived)
	{
		my $message = "the other members do not reach this one at $host_and_port";
		$message .= ", and go on using $former_host" if $former_host;
		fail($message, $way_back);
	}

	warn_of_unserved_urls($member, $former_host);
	if ($has_arrived)
	{
		say_line("Member \"$member->{name}\" has moved to $host_and_port.");
		return;
	}
	my $report =
	  "Member \"$member->{name}\" is set up for $host_and_port, but is not known to answer there yet.";
	$report .= " Until it does, $former_host stays in use. $way_back" if $former_host;
	say_line($report);
	return;
}

# The work of renew(), for a running member that may restart now
sub renew_and_restart
{
	my ($member, $option) = @_;
	PgQuorum::Trust::withdraw_token($member);
	my $move = examine_move($member, $option);
	my $address = $move->{address};

	# To reach a majority for the change of its record, the member may need the old certificate
	# or the new one.  So try it before the restart, and again afterwards if it is refused.
	my @refusals;
	if ($move->{updates_record})
	{
		wait_for(LEADER_SECONDS, sub { $member->has_leader });
		my $is_reachable_there = $move->{is_here} && !PgQuorum::Address::is_loopback($address);
		my $force = $option->{force} || $option->{yes} || $is_reachable_there;
		@refusals = update_record($member, $member->conninfo($address), $force);
	}

	my $urls = new_listen_urls($option, $move);
	my %gateway_settings = new_gateway_settings($member, $option);

	# The certificate must be valid at each host that the others may still use.
	my $former_host = former_host($member);
	my @hosts = ($address);
	push(@hosts, $former_host) if defined $former_host;
	push(@hosts, $move->{recorded_host}) if @refusals && defined $move->{recorded_host};
	PgQuorum::Certificates::make(
		$member,
		authority => $option->{authority},
		urls => $urls,
		hosts => \@hosts);

	# Unlike a reload, a restart ends the sessions that began with other certificates.
	$member->pause;
	if ($move->{is_needed})
	{
		move_settings($member, $address, @{ $move->{ip_change} });
		$member->{address} = $address;
		$member->save;
	}
	$member->set_own_settings(%gateway_settings);
	$member->start;

	if (defined $option->{'client-url'}
		&& $member->sql('SHOW pg_quorum.listen_client_urls') ne $urls)
	{
		warning(
			'--client-url has no effect: postgresql.conf or ALTER SYSTEM sets "pg_quorum.listen_client_urls"'
		);
	}
	if ($move->{is_needed})
	{
		retry_record_update($member) if @refusals;
		finish_move($member, $option, $move, $former_host);
	}
	return;
}

# If --address is a new address that this machine lacks, warn, and ask a person who is there.
sub confirm_foreign_address
{
	my ($member, $option) = @_;
	my $address = $option->{address};
	return if !$address || PgQuorum::Address::is_on_this_machine($address);
	return if PgQuorum::Address::is_same_host($address, $member->{address});

	warning("this machine does not have the address $address; "
		  . 'that is right only behind NAT, or if the address comes later');
	confirm({ yes => $option->{yes} || $option->{force} }, optional => 1, if_typed => 1);
	return;
}

sub warn_of_other_port
{
	my ($member, $option) = @_;
	return if ($option->{port} // $member->{port}) == $member->{port};
	warning("the port cannot be changed; the member keeps $member->{port}");
	return;
}

# "pg_quorum renew": give the member a new certificate, and restart it when the cluster can spare
# it.  $option is the hash of the command's options.  With "address", the member moves there.
# With "authority", this member alone gets a new certificate authority.  Ends the command if the
# restart or the move is refused or fails.
sub renew
{
	my ($member, $option) = @_;
	warn_of_other_port($member, $option);
	confirm_foreign_address($member, $option);
	$member->start;

	# Members whose certificates do not fit each other meet again only if each restarts without
	# waiting for the others.
	my $is_urgent = $option->{authority} || PgQuorum::Certificates::verification_error($member);
	my %restart_option =
	  (force => $option->{force} || $is_urgent, insists => $option->{yes}, if_typed => 1);
	PgQuorum::Restart::in_turn($member, \%restart_option,
		sub { renew_and_restart($member, $option) });

	if ($option->{authority})
	{
		my $folder = $member->file('tls');
		say_line("Copy ca.crt and ca.key from $folder to the same folder of each other member, "
			  . 'and run "pg_quorum renew" there.');
	}
	return;
}

# "pg_quorum move": renew() with --address, which is required here.
sub move
{
	my ($member, $option) = @_;
	if (!defined $option->{address})
	{
		fail('the new address is missing', 'Add --address, for example --address 10.0.1.15.');
	}
	plan(   "Member \"$member->{name}\" will get the address $option->{address} in the cluster, "
		  . 'its certificate and its settings, and restart. It keeps its data.');
	renew($member, $option);
	return;
}

1;
