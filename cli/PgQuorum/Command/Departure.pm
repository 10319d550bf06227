# PgQuorum::Command::Departure - what "destroy" removes after "leave", so that the machine can be given away.
#
# A member that has left holds nothing that its cluster lacks.  So no copy of its store is kept, and
# its earlier copies and root's password go too.  The file "left" names the state with which the
# member has left.  A member that has been recovered since has another, and may have the last copy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Departure.pm

package PgQuorum::Command::Departure;

use strict;
use warnings;
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Discard;
use PgQuorum::Base::Common;
use PgQuorum::Command::RootPassword;

# The text of "left" for a PgQuorum::Backup::Contents
sub state_of
{
	my ($store) = @_;
	return $store->{unknown} ? "unknown\n" : "$store->{cluster} $store->{revision}\n";
}

# Note that the member has left its cluster.
sub note
{
	my ($member) = @_;
	write_file(
		$member->file('left'),
		state_of(PgQuorum::Backup::Contents->of_member($member)),
		oct(644));
	return;
}

# The PgQuorum::Backup::Contents of a member that has left, and has not served since.  Otherwise nothing.
sub store_if_left
{
	my ($member) = @_;
	return if !-e $member->file('left') || !$member->is_made;
	return if $member->is_running && $member->role ne 'removed';
	my $store = PgQuorum::Backup::Contents->of_member($member);
	return read_file($member->file('left')) eq state_of($store) ? $store : ();
}

# The files with secrets that outlast a member of this name
sub lasting_files
{
	my ($member) = @_;
	return grep { -e } PgQuorum::Backup::Discard::all_copies($member),
	  PgQuorum::Command::RootPassword::path_of($member);
}

# An earlier member of the same name may have left the last copy of another cluster.  A copy that
# this member has made can have another cluster's id too, if it is from before a recovery.
sub is_copy_of_stranger
{
	my ($member, $store, $path) = @_;
	return 0 if $path !~ /\.snapshot\z/;
	my $copy = PgQuorum::Backup::Contents->of_path($path);
	return 0 if !$copy->{unknown} && $copy->has_cluster_of($store);
	return (stat($path))[9] <= (stat("$member->{data}/PG_VERSION"))[9];
}

# Discard::announce() for "destroy".  For a member that has left, it keeps no copy, and removes the
# secrets.  They go before the member, by which a repeated command knows them.
sub announce_destroy
{
	my ($member, $option, %how) = @_;
	my $store = store_if_left($member);
	return PgQuorum::Backup::Discard::announce($member, $option, %how) if !$store;

	my @secrets = grep { !is_copy_of_stranger($member, $store, $_) } lasting_files($member);
	plan(@{ $how{plan} }, 'It has left its cluster, which has all data. So no copy is kept.');
	plan("\"$_\" will be removed too.") for @secrets;
	confirm($option, %how);
	remove_file($_) for @secrets;
	return;
}

# After "destroy"
sub name_lasting_files
{
	my ($member) = @_;
	my @paths = lasting_files($member) or return;
	say_line('These files have secrets, and stay until you delete them:');
	say_line("  $_") for @paths;
	return;
}

1;
