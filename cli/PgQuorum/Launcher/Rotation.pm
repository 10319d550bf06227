# PgQuorum::Launcher::Rotation - a log file that is rotated as etcd does it.
#
# When the file is full, it is renamed to an "old file", whose name has a timestamp.  These are
# etcd's names, such as etcd-2026-03-01T12-30-05.123.log.gz, so the limits also count the files that
# etcd has left.  No error here ends the member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Rotation.pm

package PgQuorum::Launcher::Rotation;

use strict;
use warnings;
use Fcntl ':DEFAULT';
use File::Basename 'fileparse';
use File::Path 'make_path';
use List::Util qw(max uniq);
use POSIX 'strftime';
use Time::HiRes ();
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

my $TIMESTAMP = qr/\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}/a;

# The object for a log file, which the first append() opens.  $limits has the keys of
# --log-rotation-config-json:
#
#   maxsize      the megabytes at which the file is rotated
#   maxage       the days for which old files are kept; 0 for no limit
#   maxbackups   how many old files are kept; 0 for no limit
#   localtime    whether timestamps are in local time, not in UTC
#   compress     whether old files are compressed
sub new
{
	my ($class, $path, $limits) = @_;
	my ($stem, $folder, $extension) = fileparse($path, qr/\.[^.]*/);
	return
	  bless { %$limits, path => $path, folder => $folder, stem => $stem, extension => $extension },
	  $class;
}

# Add a text to the file, and rotate that first if it would become too large.  Returns false and $!
# if the text was not written, or if the file was not rotated.  In the latter case it has the text
# all the same.
sub append
{
	my ($self, $text) = @_;
	if (!$self->{file})
	{
		$self->open_file or return 0;
	}

	my $rotation_errno = 0;
	my $size = -f $self->{file} ? -s _ : 0;
	if ($size && $size + length($text) > $self->{maxsize} * 1024**2)
	{
		my $is_rotated = $self->rotate;
		$rotation_errno = 0 + $! if !$is_rotated;
	}
	write_all($self->{file}, $text) or return 0;
	$! = $rotation_errno;    ## no critic (RequireLocalizedPunctuationVars)
	return !$rotation_errno;
}

# Open or create the file, and see to the old ones.  Returns false and $! if it could not be opened.
sub open_file
{
	my ($self) = @_;

	# If this fails, so does sysopen().
	make_path($self->{folder}, { error => \my $ignored_errors });
	my $file;
	if (sysopen($file, $self->{path}, O_WRONLY | O_APPEND | O_CREAT | O_EXCL, oct(600)))
	{
		$self->copy_owner_and_mode($file) if $self->{file};
	}
	else
	{
		return 0 if !$!{EEXIST};
		sysopen($file, $self->{path}, O_WRONLY | O_APPEND) or return 0;
	}
	$self->{file} = $file;
	$self->tidy_old_files;
	return 1;
}

# Give a new file the owner and the mode of the one that is still open.
sub copy_owner_and_mode
{
	my ($self, $new_file) = @_;
	my ($mode, $uid, $gid) = (stat($self->{file}))[ 2, 4, 5 ];
	if (!chown($uid, $gid, $new_file) || !chmod($mode & oct(777), $new_file))
	{
		warning("could not give \"$self->{path}\" the owner of the previous log: $!");
	}
	return;
}

# The timestamp for a time in milliseconds since the epoch
sub timestamp
{
	my ($self, $ms) = @_;
	my @time = $self->{localtime} ? localtime($ms / 1000) : gmtime($ms / 1000);
	return strftime('%Y-%m-%dT%H-%M-%S', @time) . sprintf('.%03d', $ms % 1000);
}

# The path of an old file before it is compressed
sub old_path
{
	my ($self, $timestamp) = @_;
	return "$self->{folder}$self->{stem}-$timestamp$self->{extension}";
}

# Returns false and $! if the file could not be renamed, or no new one opened.
sub rotate
{
	my ($self) = @_;

	# Two rotations in one millisecond must not choose the same name.
	my $now_ms = int(Time::HiRes::time() * 1000);
	$self->{rotated_at} = max($now_ms, ($self->{rotated_at} // 0) + 1);

	my $is_renamed = rename($self->{path}, $self->old_path($self->timestamp($self->{rotated_at})));
	return 0 if !$is_renamed && !$!{ENOENT};
	return $self->open_file;
}

# The timestamps of the old files, the newest first.  Returns none if the folder cannot be read.
sub old_timestamps
{
	my ($self) = @_;
	my $folder;
	if (!opendir($folder, $self->{folder}))
	{
		warning("could not open folder \"$self->{folder}\": $!");
		return;
	}
	my @timestamps;
	for my $name (readdir($folder))
	{
		push @timestamps, $1
		  if $name =~ /\A\Q$self->{stem}\E-($TIMESTAMP)\Q$self->{extension}\E(?:\.gz)?\z/;
	}
	my @newest_first = sort { $b cmp $a } uniq(@timestamps);
	return @newest_first;
}

# Remove the old files that are beyond the limits, and compress the others.
sub tidy_old_files
{
	my ($self) = @_;

	# The launcher may have reaped the last gzip, but that tells of its errors itself.
	my $last_gzip = delete $self->{gzip};
	$last_gzip->finish if $last_gzip;

	my $oldest_kept = '';
	$oldest_kept = $self->timestamp(1000 * max(0, time() - 86_400 * $self->{maxage}))
	  if $self->{maxage};
	my @kept;
	for my $timestamp ($self->old_timestamps)
	{
		my $path = $self->old_path($timestamp);
		my $has_room = !$self->{maxbackups} || @kept < $self->{maxbackups};
		if ($has_room && $timestamp ge $oldest_kept)
		{
			push @kept, $path;
			next;
		}
		remove_old_file($path);
		remove_old_file("$path.gz");
	}
	$self->start_gzip(@kept) if $self->{compress};
	return;
}

sub remove_old_file
{
	my ($path) = @_;
	my $is_removed = unlink($path);
	warning("could not remove \"$path\": $!") if !$is_removed && !$!{ENOENT};
	return;
}

# Compress those of these files that exist.  gzip runs beside the launcher, because the server waits
# while nobody reads its log.  A file that it has not finished is still there the next time.
sub start_gzip
{
	my ($self, @paths) = @_;
	my @uncompressed = grep { !-l $_ && -f _ } @paths;
	return if !@uncompressed;
	$self->{gzip} = PgQuorum::Base::Child->start([ qw(gzip --force --synchronous), @uncompressed ],
		output => \my $ignored);
	warning($self->{gzip}->error) if $self->{gzip}->error;
	return;
}

1;
