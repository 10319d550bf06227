# PgQuorum::Launcher::Rotation - a log file that is rotated as etcd does it.
#
# Old files have etcd's names, such as etcd-2026-03-01T12-30-05.123.log.gz, so the limits also count
# those that etcd has left.  No error here ends the member.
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
use List::Util qw(max min uniq);
use POSIX 'strftime';
use Time::HiRes ();
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;

# The limits are the keys of --log-rotation-config-json.
sub new
{
	my ($class, $path, $limits) = @_;
	my ($stem, $folder, $extension) = fileparse($path, qr/\.[^.]*/);
	return
	  bless { %$limits, path => $path, folder => $folder, stem => $stem, extension => $extension },
	  $class;
}

# Returns false and $! if the text was not written, or the file not rotated.
sub append
{
	my ($self, $text) = @_;
	$self->{file} or $self->open_file or return 0;
	my $size = -f $self->{file} && -s _;
	my $error =
	  $size && $size + length($text) > $self->{maxsize} * 1024**2 && !$self->rotate ? 0 + $! : 0;
	write_all($self->{file}, $text) or return 0;
	$! = $error;    ## no critic (RequireLocalizedPunctuationVars)
	return !$error;
}

# A file that this creates gets the owner and the mode of the one before.
sub open_file
{
	my ($self) = @_;
	make_path($self->{folder}, { error => \my $shown_by_sysopen });
	my $file;
	if (!sysopen($file, $self->{path}, O_WRONLY | O_APPEND | O_CREAT | O_EXCL, oct(600)))
	{
		$!{EEXIST} and sysopen($file, $self->{path}, O_WRONLY | O_APPEND) or return 0;
	}
	elsif ($self->{file})
	{
		my ($mode, @owner) = (stat($self->{file}))[ 2, 4, 5 ];
		chown(@owner, $file) and chmod($mode & oct(777), $file)
		  or warning("could not give \"$self->{path}\" the owner of the previous log: $!");
	}
	$self->{file} = $file;
	$self->tidy;
	return 1;
}

sub stamp
{
	my ($self, $ms) = @_;
	return strftime('%Y-%m-%dT%H-%M-%S',
		$self->{localtime} ? localtime($ms / 1000) : gmtime($ms / 1000))
	  . sprintf('.%03d', $ms % 1000);
}

sub old_file
{
	my ($self, $stamp) = @_;
	return "$self->{folder}$self->{stem}-$stamp$self->{extension}";
}

sub rotate
{
	my ($self) = @_;
	$self->{rotated_at} = max(int(Time::HiRes::time() * 1000), ($self->{rotated_at} // 0) + 1);
	rename($self->{path}, $self->old_file($self->stamp($self->{rotated_at})))
	  or $!{ENOENT}
	  or return 0;
	return $self->open_file;
}

# Remove and compress old files.  gzip runs beside the launcher, because the server waits while
# nobody reads its log.  A file that it has not finished is still there the next time.
sub tidy
{
	my ($self) = @_;
	# the launcher may have taken its status, but gzip tells of its errors itself
	(delete $self->{gzip})->finish if $self->{gzip};
	opendir(my $folder, $self->{folder})
	  or return warning("could not open folder \"$self->{folder}\": $!");
	my @stamps = sort { $b cmp $a } uniq map {
		/\A\Q$self->{stem}\E-(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3})\Q$self->{extension}\E(?:\.gz)?\z/a
	} readdir($folder);
	my $oldest =
	  $self->{maxage} ? $self->stamp(1000 * max(0, time() - 86_400 * $self->{maxage})) : '';
	my @kept =
	  splice(@stamps, 0, min(scalar(grep { $_ ge $oldest } @stamps), $self->{maxbackups} || ()));
	unlink($_)
	  or $!{ENOENT}
	  or warning("could not remove \"$_\": $!")
	  for map { ($_, "$_.gz") } map { $self->old_file($_) } @stamps;

	my @plain = grep { !-l && -f _ } map { $self->old_file($_) } $self->{compress} ? @kept : ();
	return if !@plain;
	$self->{gzip} =
	  PgQuorum::Child->start([ qw(gzip --force --synchronous), @plain ], output => \my $nothing);
	return $self->{gzip}->error && warning($self->{gzip}->error);
}

1;
