# PgQuorum::Command::Backup - the command "backup": saving the store as a snapshot file of etcd.
#
# A new backup replaces a file of the same name only when it is complete.  If the earlier file may
# be worth more, for example because the cluster has lost its keys since, that is kept as
# NAME.kept, NAME.kept2 and so on.  This is no error, so that a nightly script does not fail.
#
# A $write function gets the name of the target for messages, and an open handle.  It writes the
# snapshot, and returns the number of bytes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Backup.pm

package PgQuorum::Command::Backup;

use strict;
use warnings;
use Fcntl qw(O_WRONLY S_IWOTH);
use File::Basename qw(basename dirname);
use POSIX qw(isatty STDOUT_FILENO STDERR_FILENO);
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Export;
use PgQuorum::Backup::Inspect;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Base::Lock;
use PgQuorum::Base::Ownership;

# Print a closing sentence and the time taken, but only at a terminal: scripts and cron take any
# output for a problem.
sub summary_at_terminal
{
	my ($sentence) = @_;
	summary($sentence) if isatty(STDERR_FILENO);
	return;
}

# Returns a size such as "37 kB" or "1.5 MB".
# Compare the PgQuorum::Backup::Contents of two backups.  Returns why the old one must be kept, as the rest
# of a sentence about it; empty if the new one is only a later state of the same cluster.
sub reason_to_keep
{
	my ($old, $new) = @_;
	return 'is not a backup that this command can read' if $old->{unknown} || $new->{unknown};
	return 'is of another cluster' if !$old->has_cluster_of($new);

	# A change of users or roles raises only the index of the Raft log.
	my $revision_order = $old->{revision} <=> $new->{revision};
	my $index_order = ($old->{index} // 0) <=> ($new->{index} // 0);
	return 'has a later state' if ($revision_order || $index_order) > 0;
	return 'has keys, and the store has none' if $old->{keys} && !$new->{keys};
	return '';
}

# May a backup with these contents be kept at this path?  Yes if nothing is there, or a file of
# this user that reason_to_keep() lets it replace.
sub may_keep_at
{
	my ($path, $contents) = @_;
	return 1 if !lstat($path);
	return 0 if !-f _ || !-o _;
	my $kept_earlier = PgQuorum::Backup::Contents->of_path($path);
	return !reason_to_keep($kept_earlier, $contents);
}

# The file at $draft is about to replace that at $path.  Give that a second name if it must be kept.
sub keep_earlier_backup
{
	my ($path, $draft) = @_;
	return if -l $path || !-s $path;
	my $old = PgQuorum::Backup::Contents->of_path($path);
	my $new = PgQuorum::Backup::Contents->of_path($draft);
	my $reason = reason_to_keep($old, $new);
	return if !$reason;

	my $kept_path = "$path.kept";
	for (my $number = 2; !may_keep_at($kept_path, $old); $number++)
	{
		$kept_path = "$path.kept$number";
	}
	remove_file($kept_path);
	link_file($path, $kept_path);
	my @lines = (
		"the earlier \"$path\" $reason, so it is kept as \"$kept_path\"",
		'  earlier: ' . $old->in_words,
		'  now:     ' . $new->in_words);
	warning(join("\n", @lines));
	return;
}

sub save_to_stdout
{
	my ($write) = @_;
	if (isatty(STDOUT_FILENO))
	{
		fail('the standard output is a terminal', 'Name a file, or use a pipe.');
	}
	keep_stdout_for_data();
	return $write->('to the standard output', \*STDOUT);
}

# Write into a pipe or a device, which must not be replaced.
sub save_to_special_file
{
	my ($write, $path) = @_;

	# Anybody may have put a pipe into a folder such as /tmp, to get the backup.
	my $owner = (lstat($path))[4] // -1;
	if ($owner != $> && $owner != 0)
	{
		my $folder_mode = (stat(dirname($path)))[2];
		if ($folder_mode & S_IWOTH)
		{
			fail("\"$path\" belongs to another user, and is in a folder in which all may write",
				'Choose another name, or write to "-".');
		}
	}

	sysopen(my $out, $path, O_WRONLY) or fail("could not open \"$path\": $!");
	my $bytes = $write->("\"$path\"", $out);
	close($out) or fail("could not write \"$path\": $!");
	return $bytes;
}

# After a failed write.  A wrapper, such as that of the quickstart, may have changed the user.
sub hint_for_write
{
	return if !$!{EACCES};
	my $user = user_name($>);
	return "The command runs as the user $user. Choose a folder in which that user may write, "
	  . 'or "-" for the standard output.';
}

# Only the owner may read a first backup: it has all values, and the hashes of the passwords.
sub save_to_regular_file
{
	my ($write, $path) = @_;
	my $lock_path = dirname($path) . '/.' . basename($path) . '.lock';
	PgQuorum::Base::Lock::take($lock_path, "another backup to \"$path\"");

	my $bytes;
	my $write_content = sub {
		my ($out, $draft) = @_;
		PgQuorum::Base::Ownership::inherit($out, $path) if -s $path;
		$bytes = $write->("\"$path\"", $out);
		keep_earlier_backup($path, $draft);
		return 1;
	};
	replace_files({ name => $path, mode => oct(600), content => $write_content })
	  or fail("could not write \"$path\": $!", hint_for_write());
	sync_paths(dirname($path));
	return $bytes;
}

# Save the store in a file, a pipe, a device, or for "-" the standard output.
# Returns the number of bytes.  Ends the command if the backup is not complete.
sub save
{
	my ($write, $path) = @_;
	return save_to_stdout($write) if $path eq '-' || $path eq '/dev/stdout';
	fail("\"$path\" is a folder", 'Name a file in it.') if -d $path;
	my $is_special = (-e $path && !-f $path) || $path =~ m{\A/dev/fd/};
	return save_to_special_file($write, $path) if $is_special;
	return save_to_regular_file($write, $path);
}

# The command "backup"
sub backup
{
	my ($member, $option, $path) = @_;
	$member->must_run;
	PgQuorum::Backup::Inspect::look_in($member->{bin});

	# Unlike death by a signal, fail() removes the incomplete file.
	my $on_signal = sub { fail('the backup was interrupted') };
	local @SIG{qw(INT TERM HUP)} = ($on_signal) x 3;
	my $write = sub {
		my ($target, $out) = @_;
		my %how = (stale => $option->{stale}, errors => \&relay);
		return PgQuorum::Backup::Export::stream($member, $target, $out, %how);
	};
	my $bytes = save($write, $path);
	summary_at_terminal('Saved ' . PgQuorum::Backup::Contents::size_in_words($bytes) . '.');
	return;
}

1;
