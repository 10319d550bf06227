# PgQuorum::Command::Move - the commands "renew" and "move": a new certificate for the member of this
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
#   cli/PgQuorum/Command/Move.pm

package PgQuorum::Command::Move;

use strict;
use warnings;
use List::Util qw(any first);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Gateway;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Registry;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::Restart;
use PgQuorum::Command::Serve;
use PgQuorum::Member;
use PgQuorum::Member::Certificates;
use PgQuorum::Member::Listen;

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
	if ($force && PgQuorum::Base::Error::has_reason($output, 'not_enough_started'))
	{
		return $member->execute("SELECT quorum.member_update($arguments, true)");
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
		my $peer = PgQuorum::Cluster::Peers->at($member, $row);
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
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($member);
	my $own_entry = first { $_->{is_self} } @{ $diagnosis->{members} };
	return if !$own_entry || !$own_entry->{former_address};
	my ($host) = PgQuorum::Base::Address::of_conninfo($own_entry->{former_address});
	return $host;
}

# Those IP addresses of this machine that others are known to find for the host $address
sub listen_ips_for
{
	my ($address) = @_;
	return $address if PgQuorum::Base::Address::is_ip($address);
	my ($ips, undef, $is_unknown) = PgQuorum::Base::Address::look_up_for_others($address);
	return $is_unknown ? () : grep { PgQuorum::Base::Address::is_on_this_machine($_) } @$ips;
}

sub is_ipv6
{
	my ($ip) = @_;
	return $ip =~ /:/ ? 1 : 0;
}

# The replacement for an IP address in the client URLs if the member moves to $address, or undef
sub replacement_of_ip
{
	my ($old_ip, $address) = @_;
	my @new_ips = listen_ips_for($address);
	return if any { $_ eq $old_ip } @new_ips;
	return (first { is_ipv6($_) == is_ipv6($old_ip) } @new_ips) // $new_ips[0] if @new_ips;

	# Only others know the address behind the machine's own name.
	return if PgQuorum::Base::Address::is_on_this_machine($old_ip);
	return PgQuorum::Base::Address::is_on_this_machine($address) ? $address : undef;
}

# The gateway listens at $urls.  Returns the host in them that must change when the member moves to
# $address, and its replacement; or an empty list.  An IP address stays one if possible.
sub listen_host_change
{
	my ($member, $address, $urls) = @_;
	my @hosts = PgQuorum::Base::Address::hosts_of_urls($urls);
	my $old = first { PgQuorum::Base::Address::is_same_host($_, $member->{address}) } @hosts;
	if (!defined $old && !PgQuorum::Base::Address::is_ip($member->{address}))
	{
		# The name may have stood for an IP address that this machine has lost.
		my %is_new = map { ($_ => 1) } listen_ips_for($address);
		return if any { $is_new{$_} } @hosts;
		$old = first
		{
			PgQuorum::Base::Address::is_ip($_) && !PgQuorum::Base::Address::is_on_this_machine($_)
		} @hosts;
	}
	return if !defined $old || PgQuorum::Base::Address::is_same_host($old, $address);

	# A URL without TLS on the loopback is not meant for other machines.
	my $is_plain =
	  any { !$_->{tls} && ($_->{host} // '') eq $old } PgQuorum::Base::ClientUrl::of_setting($urls);
	my ($was_local, $is_local) =
	  map { !!PgQuorum::Base::Address::is_for_this_machine_only($_) } $old,
	  $address;
	return if $is_plain && $was_local && !$is_local;

	my $new = PgQuorum::Base::Address::is_ip($old) ? replacement_of_ip($old, $address) : $address;
	return defined $new ? ($old, $new) : ();
}

# In the text of a configuration file, replace a host in the URLs of the settings whose names
# match the pattern $names.  Returns the new text.
sub replace_host_in_settings
{
	my ($text, $names, $old_host, $new_host) = @_;
	$text =~
	  s{^\s*$names\b\K(.*)}{PgQuorum::Base::Address::replace_in_urls("$1", $old_host, $new_host)}gem;
	return $text;
}

# Replace the member's address by $address in its settings, also in those that a person has
# written.  @host_change is what listen_host_change() has returned.
sub move_settings
{
	my ($member, $address, @host_change) = @_;
	my $conninfo = $member->conninfo($address);
	my $advertised_urls = qr/pg_quorum\.advertise_client_urls/;
	my $all_client_urls = qr/pg_quorum\.(?:listen|advertise)_client_urls/;
	$member->edit_settings(
		sub {
			my ($text) = @_;
			$text = replace_host_in_settings($text, $advertised_urls, $member->{address}, $address);
			$text = replace_host_in_settings($text, $all_client_urls, @host_change) if @host_change;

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
		next if !PgQuorum::Base::Address::is_same_host($other->{host}, $address);
		fail("$address is the address of member \"$other->{name}\"; this one has not moved",
			'Give an address of this machine.');
	}
	return;
}

# For an address that this machine lacks: end the command if the cluster needs the member's vote.
sub refuse_loss_of_majority
{
	my ($member, $address) = @_;
	my $assessment = PgQuorum::Cluster::Judge::ask($member, 'move');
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
#   host_change     an array with the result of listen_host_change()
#   is_needed       the new address is missing somewhere, or an earlier move is unfinished
#   is_here         is_needed, and this machine has the address
sub examine_move
{
	my ($member, $option) = @_;
	my $address = $option->{address} // $member->{address};

	# An instance that takes no part must not redirect the member that it once was.
	my $updates_record =
	  $option->{address} && PgQuorum::Cluster::Peers::is_active_role($member->role);
	my $recorded_host = $updates_record ? recorded_host($member) : undef;
	my $record_differs =
	  $updates_record && !PgQuorum::Base::Address::is_same_host($recorded_host // '', $address);

	my $listen_urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	my @host_change = $option->{address} ? listen_host_change($member, $address, $listen_urls) : ();
	my $settings_differ =
	  @host_change || !PgQuorum::Base::Address::is_same_host($member->{address}, $address);

	my $is_needed = $record_differs || $settings_differ;
	if (!$is_needed && $updates_record)
	{
		$is_needed = defined former_host($member);
	}
	my $is_here = $is_needed && PgQuorum::Base::Address::is_on_this_machine($address);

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
		host_change => \@host_change,
		is_needed => $is_needed,
		is_here => $is_here,
	};
}

# The URLs at which the gateway listens after the move, unless --client-url names others
sub moved_listen_urls
{
	my ($move) = @_;
	my @host_change = @{ $move->{host_change} };
	return $move->{listen_urls} if !@host_change;
	return PgQuorum::Base::Address::replace_in_urls($move->{listen_urls}, @host_change);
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
	$settings{'pg_quorum.anonymous'} = 'off' if $settings{'pg_quorum.trusted_ca_file'};
	return %settings;
}

# End the command if the gateway could not serve one of $urls that it does not have now.  A URL with
# a new address that the machine lacks cannot be tried yet.  Returns whether all were tried.
sub require_servable_urls
{
	my ($member, $option, $move, $urls) = @_;
	my @urls = PgQuorum::Base::ClientUrl::of_setting($urls);
	my %is_present = map { ($_ => 1) } PgQuorum::Base::ClientUrl::split_list($move->{listen_urls});
	@urls = grep { !$is_present{ $_->{text} } } @urls if !defined $option->{'client-url'};
	return 1 if !@urls;

	my $comes_later = $move->{is_needed} && !$move->{is_here} ? $move->{address} : '';
	my @tried =
	  grep { !PgQuorum::Base::Address::is_same_host($_->{host} // '/', $comes_later) } @urls;

	# During an unfinished move, the gateway has its ports at the former host too.
	my @own_urls = PgQuorum::Cluster::Gateway::own_urls($member);
	my $former_host = former_host($member);
	push(@own_urls, map { +{ %$_, host => $former_host } } @own_urls) if defined $former_host;
	my %rules = (
		allows_plain => $option->{anonymous}
		  || $member->sql('SHOW pg_quorum.allow_plain_listen') eq 'on',
		is_option => defined $option->{'client-url'},
		own_urls => \@own_urls);
	PgQuorum::Cluster::Gateway::require_servable($member, \%rules, @tried);
	return @tried == @urls;
}

# HOST:PORT of each client URL that the gateway does not serve.  One with the member's new address
# also counts as served if it answers at the former host.
sub unserved_urls
{
	my ($member, $former_host) = @_;
	my @unserved;
	for my $url (grep { defined $_->{host} } PgQuorum::Cluster::Gateway::running_urls($member))
	{
		my ($host, $port) = @$url{qw(host port)};
		my @possible_hosts = ($host);
		if ($former_host && PgQuorum::Base::Address::is_same_host($host, $member->{address}))
		{
			push(@possible_hosts, $former_host);
		}
		my $local_host = first { PgQuorum::Base::Address::is_on_this_machine($_) } @possible_hosts;
		my $answers =
		  sub { !defined PgQuorum::Base::Address::connection_problem($local_host, $port) };
		next if $local_host && wait_for(PgQuorum::Cluster::Gateway::START_SECONDS, $answers);
		push(@unserved, PgQuorum::Base::Address::with_port($host, $port));
	}
	return @unserved;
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

	my $host_and_port = PgQuorum::Base::Address::with_port($member->{address}, $member->{port});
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
	my $host_and_port = PgQuorum::Base::Address::with_port($member->{address}, $member->{port});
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

	if (my $unserved = join(', ', unserved_urls($member, $former_host)))
	{
		my $problem = "etcd's API is not served at $unserved";
		fail("the member has moved, but $problem", 'See "pg_quorum doctor".') if $move->{is_here};
		warning("$problem; see \"pg_quorum doctor\"");
	}
	if ($has_arrived)
	{
		say_line("Member \"$member->{name}\" has moved to $host_and_port.");
		say_line('Give its new address to your clients, proxies and monitoring.');
		return;
	}
	my $report =
	  "Member \"$member->{name}\" is set up for $host_and_port, but is not known to answer there yet.";
	$report .= " Until it does, $former_host stays in use. $way_back" if $former_host;
	say_line($report);
	return;
}

# A member that has arrived on the loopback restarts once more, to listen only there.
sub stop_listening_at_former_host
{
	my ($member) = @_;
	return if !PgQuorum::Member::Listen::differs($member, $member->{address});
	return if defined former_host($member);
	$member->pause;
	PgQuorum::Member::Listen::at($member, $member->{address});
	$member->start;
	return;
}

# The work of renew(), for a running member that may restart now
sub renew_and_restart
{
	my ($member, $option) = @_;
	my $move = examine_move($member, $option);
	my $address = $move->{address};
	my $moved_urls = moved_listen_urls($move);
	my $urls = $option->{'client-url'} // $moved_urls;
	my $can_try_urls = require_servable_urls($member, $option, $move, $urls);
	my %gateway_settings = new_gateway_settings($member, $option);
	PgQuorum::Cluster::Gateway::require_own_settings($member, %gateway_settings);

	# Until the machine has the new address, the gateway keeps its former one.
	my $ends_urls = defined $option->{'client-url'} || $move->{is_here};
	confirm($option) if $ends_urls && PgQuorum::Command::Serve::announce_clients($member, $urls);
	PgQuorum::Cluster::Trust::withdraw_token($member);

	# To reach a majority for the change of its record, the member may need the old certificate
	# or the new one.  So try it before the restart, and again afterwards if it is refused.
	my @refusals;
	if ($move->{updates_record})
	{
		wait_for(LEADER_SECONDS, sub { $member->has_leader });
		my $is_reachable_there =
		  $move->{is_here} && !PgQuorum::Base::Address::is_for_this_machine_only($address);
		my $force = $option->{force} || $option->{yes} || $is_reachable_there;
		@refusals = update_record($member, $member->conninfo($address), $force);
	}

	# The certificate must be valid at each host that the others may still use.
	my $former_host = former_host($member);
	my @hosts = ($address);
	push(@hosts, $former_host) if defined $former_host;
	push(@hosts, $move->{recorded_host}) if @refusals && defined $move->{recorded_host};
	PgQuorum::Member::Certificates::make(
		$member,
		authority => $option->{authority},
		urls => $urls,
		hosts => \@hosts);
	PgQuorum::Cluster::Registry::check_own_key($member);

	# Unlike a reload, a restart ends the sessions that began with other certificates.
	$member->pause;
	my $may_change_listening = PgQuorum::Member::Listen::follows_address($member);
	PgQuorum::Member::Listen::at($member, @hosts) if $may_change_listening;
	if ($move->{is_needed})
	{
		move_settings($member, $address, @{ $move->{host_change} });
		$member->{address} = $address;
		$member->save;
	}
	my $former_text = PgQuorum::Command::Serve::replace_settings($member, %gateway_settings);
	$member->start;

	my $has_new_urls = $can_try_urls && %gateway_settings;
	my @failure =
	  $has_new_urls ? PgQuorum::Command::Serve::failure($member, %gateway_settings) : ();
	if (@failure)
	{
		my %certificate = (urls => $moved_urls, hosts => \@hosts);
		PgQuorum::Command::Serve::restore_settings($member, $former_text, %certificate);
		$member->pause;
		$member->start;
	}
	if ($move->{is_needed})
	{
		retry_record_update($member) if @refusals;
		finish_move($member, $option, $move, $former_host);
		stop_listening_at_former_host($member) if $may_change_listening;
	}
	PgQuorum::Command::Serve::fail_after_restoring($member, @failure) if @failure;
	return;
}

# Warn if --address is a new address that this machine lacks.  The former one then stays in use.
sub warn_of_foreign_address
{
	my ($member, $option) = @_;
	my $address = $option->{address};
	return if !$address;
	PgQuorum::Base::Address::warn_if_unknown_to_others($address);
	return if PgQuorum::Base::Address::is_on_this_machine($address);
	return if PgQuorum::Base::Address::is_same_host($address, $member->{address});

	warning("this machine does not have the address $address; "
		  . 'that is right only behind NAT, or if the address comes later');
	return;
}

sub require_same_port
{
	my ($member, $option) = @_;
	return if ($option->{port} // $member->{port}) == $member->{port};
	return fail(
		"the port cannot be changed; the member has $member->{port}",
		'For another port, let it leave, destroy it, and let it join again.');
}

# "pg_quorum renew": give the member a new certificate, and restart it when the cluster can spare
# it.  $option is the hash of the command's options.  With "address", the member moves there.
# With "authority", this member alone gets a new certificate authority.  Ends the command if the
# restart or the move is refused or fails.
sub renew
{
	my ($member, $option) = @_;
	require_same_port($member, $option);
	warn_of_foreign_address($member, $option);
	$member->start;

	# Members whose certificates do not fit each other meet again only if each restarts without
	# waiting for the others.
	my $is_urgent =
	  $option->{authority} || PgQuorum::Member::Certificates::verification_error($member);
	my %restart_option =
	  (force => $option->{force} || $is_urgent, yes => $option->{yes}, asks => 1);
	PgQuorum::Command::Restart::in_turn($member, \%restart_option,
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
