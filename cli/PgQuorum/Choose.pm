# PgQuorum::Choose - the member that the options of a command mean.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Choose.pm

package PgQuorum::Choose;

use strict;
use warnings;
use File::Spec;
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Launcher::Instance;
use PgQuorum::Lock;
use PgQuorum::Member;
use PgQuorum::Repeat;
use PgQuorum::Unit;

# The member of "pg_quorum etcd" that is meant, if any.  Those that this command has made come first.
sub launched
{
	my ($option) = @_;
	my @made = grep { $_ eq ($option->{name} // $_) } PgQuorum::Member::names();
	if (defined $option->{data})
	{
		my $member = PgQuorum::Launcher::Instance->described(File::Spec->rel2abs($option->{data}));
		fail("the member in \"$option->{data}\" has the name \"$member->{name}\"")
		  if $member && $member->{name} ne ($option->{name} // $member->{name});
		return $member if $member;
		fail(
			"\"pg_quorum etcd\" has no member in \"$option->{data}\", or this user may not read it")
		  unless @made;
		warning("--data is not used: it has no member of \"pg_quorum etcd\"");
	}
	my @running = @made ? () : grep { $_->{name} eq ($option->{name} // $_->{name}) }
	  PgQuorum::Launcher::Instance->running;
	fail(
		'there are several members on this machine: '
		  . join(', ', map { "$_->{name} in $_->{data_dir}" } @running),
		'Choose one with --name or --data.') if @running > 1;
	return $running[0];
}

sub member
{
	my ($option) = @_;
	return launched($option) // PgQuorum::Member->find($option->{name});
}

sub lock_name
{
	my ($home, $name, $user) = @_;
	return PgQuorum::Lock::take(
		"$home/.$name.lock", "another command for member \"$name\"",
		user => $user,
		lasts => "$home/$name/member");
}

# The same, as it is when no other command changes it any more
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
	# whoever has asked systemd holds the lock
	lock_name($member->folder, @$member{qw(name user)}) if !PgQuorum::Unit::is_caller($member);
	return PgQuorum::Member->find($member->{name});
}

# The member that this command makes, or has begun to make.
sub new_member
{
	my ($option) = @_;
	my $name = $option->{name}
	  // fail('the member needs a name', 'Add --name, for example --name n1.');
	# it becomes a part of file names
	fail("\"$name\" cannot be the name of a member",
		'Use at most 200 letters, digits, dots, hyphens and underscores.')
	  unless $name =~ /^\w[\w.-]{0,199}\z/;
	make_folder(PgQuorum::Member::home(), oct(755));
	lock_name(PgQuorum::Member::home(), $name, 'postgres');
	if (grep { $_ eq $name } PgQuorum::Member::names())
	{
		my $member = PgQuorum::Member->find($name);
		# an attempt that has ended before the instance was begun binds nobody
		if (!$member->exists && !$member->stage && !files_in($member->{data}))
		{
			my %earlier = map { ($_ => $member->{$_}) } qw(address port bin data);
			delete $earlier{data}
			  if $option->{bin}
			  && $member->{cluster}
			  && $earlier{data} eq "/var/lib/postgresql/$member->{version}/$member->{cluster}";
			return describe({ %earlier, %$option });
		}
		my $changed =
		  defined $option->{address}
		  && !PgQuorum::Address::same($option->{address}, $member->{address}) ? 'address'
		  : defined $option->{port} && $option->{port} != $member->{port} ? 'port'
		  : undef;
		fail(
			"member \"$name\" has the $changed $member->{$changed}",
			$changed eq 'address' && $member->is_made
			? 'To move it, run "pg_quorum move --address".'
			: "To begin anew, run \"pg_quorum destroy --name $name\" first.") if $changed;
		PgQuorum::Repeat::report_difference(
			$member, $option, [$_],
			"member \"$name\" exists already, with --$_ \"$member->{$_}\"",
			"Repeat this command without --$_.")
		  for grep {
				 $option->{$_}
			  && File::Spec->rel2abs($option->{$_}) ne $member->{$_}
			  && !is_same_file($option->{$_}, $member->{$_})
		  } qw(bin data);
		return $member;
	}
	return describe($option);
}

sub describe
{
	my ($option) = @_;
	my $address = $option->{address} || fail(
		'the member needs an address that the others can reach',
		'Add --address, for example --address 10.0.1.10.');
	# it is right behind NAT, and where the address or the name comes later
	warning(
		"$address is not an address of this machine; the others must reach the member there, or \"pg_quorum move --address\" must correct it"
	) if !PgQuorum::Address::is_here($address);
	return PgQuorum::Member->describe(
		name => $option->{name},
		address => $address,
		port => $option->{port} // PgQuorum::Member::DEFAULT_PORT,
		map { ($_ => $option->{$_}) } grep { $option->{$_} } qw(bin data));
}

1;
