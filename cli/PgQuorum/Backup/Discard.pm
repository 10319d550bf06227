# PgQuorum::Backup::Discard - before a command discards data: say which, ask, and keep a copy.
#
# A copy is a snapshot file of the member's store, which "pg_quorum restore" can load.  Its name
# is MEMBER@NUMBER-DATE.snapshot.  The numbers give the order, since the clock may be wrong.
# Routine commands put their copies into a "series" of their own, whose names begin with
# MEMBER+SERIES, so that these do not push the others out.
#
# A $store here is the PgQuorum::Backup::Contents of the member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Discard.pm

package PgQuorum::Backup::Discard;

use strict;
use warnings;
use Fcntl 'SEEK_END';
use List::Util qw(head max);
use POSIX 'strftime';
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Export;
use PgQuorum::Backup::Room;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Member;

# How many copies are kept for each name of a member, and each series
use constant COPIES => 5;

# The folder for the copies.  It belongs to this user, and outlasts the member.
sub folder_for_copies
{
	my ($member) = @_;

	# "pg_quorum etcd" may run in a container, where only the data directory lasts.
	if ($member->is_launched && -o $member->shown && -o $member->{data_dir})
	{
		return $member->shown . '/discarded';
	}
	my $home = PgQuorum::Member::home();
	return PgQuorum::Member::ROOTS_DATA . '/.discarded' if $home eq PgQuorum::Member::ROOTS_HOME;
	return "$home/.discarded";
}

# The digest at the end of a snapshot file; undef if it cannot be read
sub stored_digest
{
	my ($path) = @_;
	open(my $in, '<:raw', $path) or return;    ## no critic (RequireBriefOpen)
	seek($in, -PgQuorum::Backup::Export::DIGEST_BYTES(), SEEK_END) or return;
	return read_all($in);
}

sub have_same_digest
{
	my ($one_path, $other_path) = @_;
	my $one = stored_digest($one_path);
	my $other = stored_digest($other_path);
	return defined $one && defined $other && $one eq $other;
}

# The copies whose names begin with $stem, the oldest first, as hashes with "path" and "number".
# It removes the incomplete ones that a killed command has left.
sub tidy_and_list_copies
{
	my ($folder, $stem) = @_;
	my @copies;
	for my $name (files_in($folder))
	{
		my ($number, $draft_suffix) = $name =~ /\A\Q$stem\E@(\d+)-[\d-]+\.snapshot(\.new-\w+)?\z/;
		next if !defined $number;
		if ($draft_suffix)
		{
			remove_file("$folder/$name");
		}
		else
		{
			push(@copies, { path => "$folder/$name", number => $number });
		}
	}
	my @sorted = sort { $a->{number} <=> $b->{number} } @copies;
	return @sorted;
}

# The paths of the member's copies of all series, also of incomplete ones
sub all_copies
{
	my ($member) = @_;
	my $folder = folder_for_copies($member);
	my @names = grep { /\A\Q$member->{name}\E(?:\+[\w-]+)?@\d+-/ } files_in($folder);
	return map { "$folder/$_" } sort @names;
}

# Save the store at a path in a folder.  Ends the process if that fails, or the room is too little.
sub write_copy
{
	my ($member, $store, $folder, $path) = @_;
	my ($store_bytes, $has_leader) = (0, 0);
	if (!$store->{offline})
	{
		my $row = $member->try_sql('SELECT size_in_use, leader IS NOT NULL FROM quorum.status');
		my @columns = split(/\|/, $row // '');
		$store_bytes = $columns[0] || 0;
		$has_leader = ($columns[1] // '') eq 't';
	}

	# The server sorts the store in temporary files, perhaps on the same disk.
	my $spare =
	  PgQuorum::Backup::Room::of_folder($member, $folder, offline => $store->{offline})->{spare};
	my $room = $spare - $store_bytes;
	fail("there is too little room in \"$folder\"") if $room < $store_bytes;

	my $write_content = sub {
		my ($out) = @_;
		return PgQuorum::Backup::Export::stream(
			$member, "\"$path\"", $out,
			offline => $store->{offline},
			stale => 1,
			serializable => !$has_leader,
			room => $room);
	};
	replace_files({ name => $path, mode => oct(600), content => $write_content })
	  or fail("could not write \"$path\": $!");
	sync_paths($folder);
	return;
}

# Make a copy, remove the oldest ones except the file $spared, and return the path of the copy.
sub save_copy
{
	my ($member, $store, $spared, $series) = @_;
	my $stem = defined $series ? "$member->{name}+$series" : $member->{name};
	my $folder = folder_for_copies($member);
	make_folder($folder, oct(700));
	my @earlier = tidy_and_list_copies($folder, $stem);
	my $latest = $earlier[-1];
	my $number = $latest ? $latest->{number} + 1 : 1;
	my $date = strftime('%Y-%m-%d', localtime);
	my $path = "$folder/$stem\@$number-$date.snapshot";
	write_copy($member, $store, $folder, $path);

	# A command that is repeated must not push the other copies out.
	if ($latest && have_same_digest($latest->{path}, $path))
	{
		remove_file($path);
		return $latest->{path};
	}

	my $surplus = max(0, @earlier + 1 - COPIES);
	for my $old (head($surplus, @earlier))
	{
		remove_file($old->{path}) if !is_same_file($old->{path}, $spared // $path);
	}
	return $path;
}

# save_copy() in a child process, since a failure ends the process.  Returns the path, or undef and
# the cause.
sub try_to_save_copy
{
	my (@arguments) = @_;
	my $save = sub { return write_all(\*STDOUT, save_copy(@arguments)) };
	my $child = PgQuorum::Base::Child->start($save, output => \my $path, errors => \my $errors);
	return $path if $child->finish == 0;
	return (undef, $child->error) if defined $child->error;

	# These are the message and the hint of fail().
	my @messages = $errors =~ /(?:pg_quorum|Hint): (.*)/g;
	return (undef, join(': ', @messages) || 'it was interrupted');
}

# Keep a copy of the member's store, and say where it is or why there is none.  Returns whether
# there is one.  All arguments after the member may be missing; see announce() for the last two.
sub keep_copy
{
	my ($member, $store, $spared, $series) = @_;
	$store //= PgQuorum::Backup::Contents->of_member($member);
	my ($path, $cause) = (undef, $store->{unknown});
	if (!defined $cause)
	{
		progress('keeping a copy');
		($path, $cause) = try_to_save_copy($member, $store, $spared, $series);
	}
	if (!defined $path)
	{
		plan("No copy is kept: $cause.");
		return 0;
	}
	say_line("A copy is kept in \"$path\", for \"pg_quorum restore\".");
	return 1;
}

# Call this before a member's data is discarded.  It says what will happen and what the store has,
# asks, and keeps a copy.  Returns only if the command may go on.  %how has the arguments of
# confirm() in Common.pm, and these:
#
#   plan     a reference to sentences that say what will happen
#   store    the PgQuorum::Backup::Contents of the member, if the plan describes them already
#   spared   a file that must stay, even if it is the oldest copy
#   series   the name of a series for the copy
sub announce
{
	my ($member, $option, %how) = @_;
	my $store = $how{store};
	$store = PgQuorum::Backup::Contents->of_member($member) if !$store && $member->is_made;
	my $has_data = $store && !$store->is_blank;

	my @sentences = @{ $how{plan} // [] };
	if ($has_data && !$how{store})
	{
		push(@sentences, "The store of member \"$member->{name}\": " . $store->in_words . '.');
	}
	plan(@sentences);

	# If the store cannot be read, the person learns before the question that there is no copy.
	keep_copy($member, $store) if $has_data && $store->{unknown};
	confirm($option, %how);
	return if !$has_data || $store->{unknown};

	# The copy comes after the question, since clients write while the person thinks.  If it fails,
	# ask again: the answer may have counted on it.
	return if keep_copy($member, $store, $how{spared}, $how{series});
	confirm($option, otherwise => $how{otherwise});
	return;
}

1;
