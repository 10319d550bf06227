# PgQuorum::Command::Choose - finding the member that the options of a command mean.
#
# A machine can have members of two kinds.  Those that "create" or "join" has made have a folder
# with their name (Member.pm).  "Launched" ones belong to "pg_quorum etcd", and are found by their
# data directory or their running process (Launcher/Instance.pm).  --name and --data choose.
#
# The functions get the hash of the options, and end the command unless they mean one member.
# Remains.pm says whether a command of a $kind may go on with what there is of that member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Choose.pm

package PgQuorum::Command::Choose;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Spec;
use List::Util 'any';
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Lock;
use PgQuorum::Cluster::Remains;
use PgQuorum::Launcher::Instance;
use PgQuorum::Member;
use PgQuorum::Member::Repeat;
use PgQuorum::Member::Standalone;
use PgQuorum::Member::Traces;
use PgQuorum::Member::Unit;
use PgQuorum::Migration::OldLayout;

# Does --name allow a member with this name?
sub fits_name
{
	my ($option, $name) = @_;
	return !defined $option->{name} || $option->{name} eq $name;
}

# The launched member that is meant, or nothing.  Unless --data names its directory, members of
# "create" and "join" take precedence.
sub find_launched
{
	my ($option) = @_;
	if (defined(my $data = $option->{data}))
	{
		my $member = PgQuorum::Launcher::Instance->described(File::Spec->rel2abs($data))
		  // fail("\"pg_quorum etcd\" has no member in \"$data\", or this user may not read it",
			'Choose a member of "create" or "join" with --name.');
		fail("the member in \"$data\" has the name \"$member->{name}\"")
		  if !fits_name($option, $member->{name});
		return $member;
	}
	return if any { fits_name($option, $_) } PgQuorum::Member::names();

	my @running = grep { fits_name($option, $_->{name}) } PgQuorum::Launcher::Instance->running;
	if (@running > 1)
	{
		my $list = join(', ', map { "$_->{name} in $_->{data_dir}" } @running);
		fail("there are several members on this machine: $list",
			'Choose one with --name or --data.');
	}
	return $running[0];
}

# The name becomes a part of file names.
sub is_name
{
	my ($name) = @_;
	return scalar($name =~ /^\w[\w.-]{0,199}\z/);
}

# The name that the options mean, if no member with a description fits them; otherwise undef
sub undescribed_name
{
	my ($option) = @_;
	my @homes = (PgQuorum::Member::home());
	push(@homes, PgQuorum::Member::ROOTS_HOME)
	  if !defined $ENV{PG_QUORUM_HOME} && -r PgQuorum::Member::ROOTS_HOME;
	return if any { fits_name($option, $_) } map { PgQuorum::Member::names($_) } @homes;

	my $wanted = $option->{name};
	my @names = PgQuorum::Cluster::Remains::undescribed_names();
	if (defined $wanted)
	{
		my $is_known = any { $_ eq $wanted } @names;
		$is_known ||= PgQuorum::Cluster::Remains->gather($wanted, {})->{state} ne 'new'
		  if is_name($wanted);
		return $is_known ? $wanted : undef;
	}
	if (@names > 1)
	{
		fail('this machine has remains of several members: ' . join(', ', @names),
			'Choose one with --name.');
	}
	return $names[0];
}

# The PgQuorum::Cluster::Remains of the member of "create" or "join" that the options mean
sub remains
{
	my ($option) = @_;
	my $name = undescribed_name($option);
	return PgQuorum::Cluster::Remains->gather($name, {}) if defined $name;
	return PgQuorum::Cluster::Remains->of_member(PgQuorum::Member->find($option->{name}));
}

# Returns the member of these remains, if a command of this kind may go on with it.
sub usable_member
{
	my ($remains, $kind) = @_;
	my $verdict = $remains->verdict($kind);
	fail($remains->explanation) if $verdict eq 'refuse';
	return $remains->link_folder if $verdict eq 'link';

	# Without a member, this only says so.
	return $remains->{member} // PgQuorum::Member->find($remains->{name});
}

sub require_converted
{
	my ($member) = @_;
	return if !$member->has_old_layout;
	return fail(
		"member \"$member->{name}\" does not have its files in one folder",
		"Run \"pg_quorum convert --name $member->{name}\" first, which restarts it.");
}

# Returns the existing member that the options mean, without locking it.
sub member
{
	my ($option) = @_;
	return find_launched($option) // usable_member(remains($option), 'look');
}

sub lock_file
{
	my ($home, $name) = @_;
	return "$home/.$name.lock";
}

# Take the lock for a member's name.  Its file is beside the member's folder, which may not exist.
# The member's user may take it too.  While the description is away, only the file tells who that is.
sub lock_name
{
	my ($home, $name, $user) = @_;
	my $path = lock_file($home, $name);
	make_folder($home, oct(755)) if !-d $home;
	my $owner = -e $path ? PgQuorum::Member::Traces::owner_of($path) : '';
	$user = $owner if $owner eq PgQuorum::Member::Standalone::USER;
	PgQuorum::Base::Lock::take(
		$path, "another command for member \"$name\"",
		user => $user,
		lasts => "$home/$name/member");
	return;
}

# The same as member(), for a command that changes it.  Waits for other such commands, and holds
# the member's lock until this process ends.
sub locked
{
	my ($option, $kind) = @_;
	if (my $launched = find_launched($option))
	{
		PgQuorum::Base::Lock::take(
			$launched->file('command.lock'), "another command for member \"$launched->{name}\"",
			user => $launched->{user},
			lasts => $launched->shown);
		return $launched;
	}

	# If the member's systemd unit runs this command, the one that has asked systemd has the lock.
	my $remains = remains($option);
	my $member = $remains->{member};
	if (!$member || !PgQuorum::Member::Unit::runs_inside_unit($member))
	{
		my $home = $member ? $member->folder : PgQuorum::Member::home();
		lock_name($home, $remains->{name}, $member && $member->{user});
	}

	# The command that had the lock may have changed the member.
	return usable_member(remains({ name => $remains->{name} }), $kind);
}

# A new PgQuorum::Member from the options.  Nothing of it is written yet.
sub describe_new_member
{
	my ($option) = @_;
	my $address = $option->{address};
	if (!$address)
	{
		fail(
			'the member needs an address that the others can reach',
			'Add --address, for example --address 10.0.1.10.');
	}

	PgQuorum::Migration::OldLayout::require_no_lost_member($option->{name});
	my %description = (
		name => $option->{name},
		address => $address,
		port => $option->{port} // PgQuorum::Member::DEFAULT_PORT);
	for my $name (qw(bin data))
	{
		$description{$name} = $option->{$name} if $option->{$name};
	}
	return PgQuorum::Member->describe(%description);
}

# What --data means for a member
sub own_place
{
	my ($member) = @_;
	return $member->has_old_layout ? $member->{data} : abs_path($member->file('.'));
}

# The options of an earlier attempt, which this one may override
sub earlier_options
{
	my ($member) = @_;
	return (%$member{qw(address port bin)}, data => own_place($member));
}

# End the command if the options contradict a member that exists, or is partly made.
sub require_same_options
{
	my ($member, $option) = @_;
	my $name = $member->{name};
	my $destroy_hint = "To begin anew, run \"pg_quorum destroy --name $name\" first.";
	$destroy_hint = "Repeat this command with the member's own values. $destroy_hint"
	  if $member->is_made;
	if (defined $option->{address}
		&& !PgQuorum::Base::Address::is_same_host($option->{address}, $member->{address}))
	{
		my $hint = $member->is_made ? 'To move it, run "pg_quorum move --address".' : $destroy_hint;
		fail("member \"$name\" has the address $member->{address}", $hint);
	}
	if (defined $option->{port} && $option->{port} != $member->{port})
	{
		fail("member \"$name\" has the port $member->{port}", $destroy_hint);
	}

	for my $folder_option (qw(bin data))
	{
		my $given = $option->{$folder_option};
		my $actual = $folder_option eq 'data' ? own_place($member) : $member->{bin};
		next if !$given || File::Spec->rel2abs($given) eq $actual || is_same_file($given, $actual);
		PgQuorum::Member::Repeat::report_difference(
			$member, $option, [$folder_option],
			"member \"$name\" exists already, with --$folder_option \"$actual\"",
			"Repeat this command without --$folder_option.");
	}
	return;
}

# The name for "create" and "join"
sub new_name
{
	my ($option) = @_;
	my $name = $option->{name};
	fail('the member needs a name', 'Add --name, for example --name n1.') if !defined $name;
	if (!is_name($name))
	{
		fail("\"$name\" cannot be the name of a member",
			'Use at most 200 letters, digits, dots, hyphens and underscores.');
	}
	return $name;
}

# The PgQuorum::Cluster::Remains for "create" or "join", which is the $kind
sub remains_for_new
{
	my ($option, $kind) = @_;
	my $plan = sub {
		my ($named) = @_;
		return describe_new_member({ $named ? earlier_options($named) : (), %$option });
	};
	my %facts = (%$option, founds => $kind eq 'create');
	return PgQuorum::Cluster::Remains->gather(new_name($option), \%facts, $plan);
}

# This is no error behind NAT, or where the machine gets the address or the name later.
sub warn_of_foreign_address
{
	my ($member) = @_;
	if ($member->{address} eq PgQuorum::Base::Address::DEBIANS_OWN_ADDRESS)
	{
		warning(
			"$member->{address} is the loopback, so no other machine can reach the member there");
	}
	PgQuorum::Base::Address::warn_if_unknown_to_others($member->{address});
	return if PgQuorum::Base::Address::is_on_this_machine($member->{address});
	warning("$member->{address} is not an address of this machine; the others must reach the "
		  . 'member there, or "pg_quorum move --address" must correct it');
	return;
}

# For "create" and "join": returns the member that they are to make, or that an earlier attempt
# has begun or finished.  Holds its lock until this process ends.
sub new_member
{
	my ($option, $kind) = @_;
	lock_name(PgQuorum::Member::home(), new_name($option), PgQuorum::Member::Standalone::USER);
	my $remains = remains_for_new($option, $kind);
	require_converted($remains->{member}) if $remains->{member};
	if ($remains->verdict($kind) eq 'make' && $remains->{planned})
	{
		warn_of_foreign_address($remains->{planned});
		return $remains->{planned};
	}
	my $member = usable_member($remains, $kind);
	require_same_options($member, $option);
	return $member;
}

1;
