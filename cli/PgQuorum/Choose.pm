# PgQuorum::Choose - finding the member that the options of a command mean.
#
# A machine can have members of two kinds.  Those that "create" or "join" has made have a folder
# with their name (Member.pm).  "Launched" ones belong to "pg_quorum etcd", and are found by their
# data directory or their running process (Launcher/Instance.pm).  --name and --data choose.
#
# The functions get the hash of the options, and end the command unless they mean one member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Choose.pm

package PgQuorum::Choose;

use strict;
use warnings;
use File::Spec;
use List::Util 'any';
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Launcher::Instance;
use PgQuorum::Lock;
use PgQuorum::Member;
use PgQuorum::Repeat;
use PgQuorum::Unit;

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
	my $has_created_member = any { fits_name($option, $_) } PgQuorum::Member::names();
	my $data = $option->{data};
	if (defined $data)
	{
		my $member = PgQuorum::Launcher::Instance->described(File::Spec->rel2abs($data));
		if ($member)
		{
			if (!fits_name($option, $member->{name}))
			{
				fail("the member in \"$data\" has the name \"$member->{name}\"");
			}
			return $member;
		}
		if (!$has_created_member)
		{
			fail("\"pg_quorum etcd\" has no member in \"$data\", or this user may not read it");
		}
		warning('--data is not used: it has no member of "pg_quorum etcd"');
	}
	return if $has_created_member;

	my @running = grep { fits_name($option, $_->{name}) } PgQuorum::Launcher::Instance->running;
	if (@running > 1)
	{
		my $list = join(', ', map { "$_->{name} in $_->{data_dir}" } @running);
		fail("there are several members on this machine: $list",
			'Choose one with --name or --data.');
	}
	return $running[0];
}

# Returns the existing member that the options mean, without locking it.
sub member
{
	my ($option) = @_;
	return find_launched($option) // PgQuorum::Member->find($option->{name});
}

# Take the lock for a member's name.  Its file is beside the member's folder, which may not exist.
sub lock_name
{
	my ($home, $name, $user) = @_;
	PgQuorum::Lock::take(
		"$home/.$name.lock", "another command for member \"$name\"",
		user => $user,
		lasts => "$home/$name/member");
	return;
}

# The same as member(), for a command that changes it.  Waits for other such commands, and holds
# the member's lock until this process ends.
sub locked
{
	my ($option) = @_;
	my $member = member($option);
	if ($member->is_launched)
	{
		PgQuorum::Lock::take(
			$member->file('command.lock'), "another command for member \"$member->{name}\"",
			user => $member->{user},
			lasts => $member->shown);
		return $member;
	}

	# If the member's systemd unit runs this command, the one that has asked systemd has the lock.
	if (!PgQuorum::Unit::runs_inside_unit($member))
	{
		lock_name($member->folder, $member->{name}, $member->{user});
	}

	# The command that had the lock may have changed the member's description.
	return PgQuorum::Member->find($member->{name});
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

	# This is no error behind NAT, or where the machine gets the address or the name later.
	if (!PgQuorum::Address::is_on_this_machine($address))
	{
		warning("$address is not an address of this machine; the others must reach the member "
			  . 'there, or "pg_quorum move --address" must correct it');
	}

	my %description = (
		name => $option->{name},
		address => $address,
		port => $option->{port} // PgQuorum::Member::DEFAULT_PORT);
	for my $folder_option (qw(bin data))
	{
		$description{$folder_option} = $option->{$folder_option} if $option->{$folder_option};
	}
	return PgQuorum::Member->describe(%description);
}

# The options of an earlier attempt, which this one may override
sub earlier_options
{
	my ($member, $option) = @_;
	my %earlier = map { ($_ => $member->{$_}) } qw(address port bin data);

	# Debian's default folder for the data has the version of PostgreSQL, which --bin may change.
	if ($option->{bin} && $member->{cluster})
	{
		my $default_data = "/var/lib/postgresql/$member->{version}/$member->{cluster}";
		delete $earlier{data} if $earlier{data} eq $default_data;
	}
	return %earlier;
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
		&& !PgQuorum::Address::is_same_host($option->{address}, $member->{address}))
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
		my $actual = $member->{$folder_option};
		next if !$given || File::Spec->rel2abs($given) eq $actual || is_same_file($given, $actual);
		PgQuorum::Repeat::report_difference(
			$member, $option, [$folder_option],
			"member \"$name\" exists already, with --$folder_option \"$actual\"",
			"Repeat this command without --$folder_option.");
	}
	return;
}

# For "create" and "join": returns the member that they are to make, or that an earlier attempt
# has begun or finished.  Holds its lock until this process ends.
sub new_member
{
	my ($option) = @_;
	my $name = $option->{name};
	fail('the member needs a name', 'Add --name, for example --name n1.') if !defined $name;

	# The name becomes a part of file names.
	if ($name !~ /^\w[\w.-]{0,199}\z/)
	{
		fail("\"$name\" cannot be the name of a member",
			'Use at most 200 letters, digits, dots, hyphens and underscores.');
	}
	my $home = PgQuorum::Member::home();
	make_folder($home, oct(755));
	lock_name($home, $name, 'postgres');
	my $is_known = any { $_ eq $name } PgQuorum::Member::names();
	return describe_new_member($option) if !$is_known;

	my $member = PgQuorum::Member->find($name);
	my $has_begun_instance = $member->exists || $member->stage || files_in($member->{data});
	if (!$has_begun_instance)
	{
		return describe_new_member({ earlier_options($member, $option), %$option });
	}
	require_same_options($member, $option);
	return $member;
}

1;
