# PgQuorum::Launcher::Takeover - etcd's own files in the data directory.
#
# An instance that is made beside them takes their data over (pg_quorum.etcd_data_dir).  The folder
# "etcd" gives the server access to them until the member has been ready once.  The file "etcd.seen"
# says how they looked then, so that it is noticed if they are newer than the instance.  Its copy
# outside of the instance's folder shows that they are out of date, also if that folder is removed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Takeover.pm

package PgQuorum::Launcher::Takeover;

use strict;
use warnings;
use Digest::SHA 'sha256_hex';
use Fcntl qw(:DEFAULT :flock);
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Launcher::Log;

# The two meta pages of a database are within so many bytes.  Each start of etcd changes one.
use constant HEAD_BYTES => 128 * 1024;

# Look for etcd's files.  Their lock is kept, so that no etcd starts on them beside the launcher.
sub new
{
	my ($class, $data_dir, $wal_dir) = @_;
	my $self = bless { member => "$data_dir/member", snap => "$data_dir/member/snap", wal => $wal_dir || "$data_dir/member/wal", mark => '' }, $class;
	my $has_wal = grep { /\.wal\z/ } files_in($self->{wal});
	my $db = "$self->{snap}/db";
	if (!sysopen($self->{db}, $db, O_RDONLY | O_NONBLOCK))
	{
		fail("could not open \"$db\": $!", $has_wal ? "etcd's WAL is in \"$self->{wal}\", and cannot be taken over without its database." : undef) if $has_wal || !$!{ENOENT};
		return $self;
	}
	flock($self->{db}, LOCK_SH | LOCK_NB) or fail("the data directory \"$data_dir\" is in use by a running etcd", 'Stop etcd on all machines first.');
	defined sysread($self->{db}, my $head, HEAD_BYTES) or fail("could not read \"$db\": $!");
	# the time tells two restores of one snapshot apart
	$self->{mark} = join(' ', (stat($self->{db}))[ 7, 9 ], sha256_hex($head)) . "\n";
	return $self;
}

sub has_files { my ($self) = @_; return $self->{mark} ne '' }

# Is the instance free to begin with whatever files there are now?
sub is_open { my ($self, $instance) = @_; return !$instance->is_made || !-e $instance->file('etcd.seen') }

# The server has refused the files, so it has nothing of them.  They may be mended.
sub reopen { my ($self, $instance) = @_; return remove_file($instance->file('etcd.seen')) }

sub receipt { my ($instance) = @_; return $instance->shown . '.taken_over' }

# Note the files with which the instance begins.
sub begin
{
	my ($self, $instance) = @_;
	fail("etcd's files in \"$self->{member}\" are out of date: they were taken over by a member in \"" . $instance->shown . '", which is gone',
		"Move \"$self->{member}\" away.  To go back to their data all the same, remove \"" . receipt($instance) . '".')
	  if $self->has_files && -f receipt($instance) && read_file(receipt($instance)) eq $self->{mark};
	remove_folder($instance->file('etcd'));
	make_folder($instance->file('etcd'), oct(755)) if $self->has_files;
	write_file($instance->file('etcd.seen'), $self->{mark}, oct(644));
	return;
}

# Refuse an instance whose data may be older than etcd's.
sub check
{
	my ($self, $instance) = @_;
	fail("etcd's files in \"$self->{member}\" have changed since the member in \"" . $instance->shown . '" was made: etcd has run on them, or they were restored or copied',
		'To go on with the data of etcd, move "' . $instance->shown . "\" away, on all machines.  To go on with that of pg_quorum, move \"$self->{member}\" away.")
	  if $self->has_files && $self->{mark} ne read_file($instance->file('etcd.seen'));
	return;
}

# Link a folder of etcd, or copy its files if the server's user is another one.
sub offer
{
	my ($self, $instance, $name) = @_;
	my ($from, $to) = ($self->{$name}, $instance->file("etcd/member/$name"));
	if (!PgQuorum::Common::is_other($instance->{user}))
	{
		symlink($from, $to) or fail("could not create a link to \"$from\": $!");
		return;
	}
	$instance->renew_folder("etcd/member/$name");
	my @files = grep { /(?:\Adb|\.snap|\.snap\.db|\.wal)\z/ } files_in($from);
	run(undef, undef, 'sh', '-c', 'umask 077 && exec cp -P --no-preserve=mode --reflink=auto -t "$0" "$@"', $to, map { "$from/$_" } @files) if @files;
	$instance->give("$to/$_") for @files;
	return;
}

# The settings for the takeover; none if there is none, or if it is over.
sub settings
{
	my ($self, $instance) = @_;
	return () if !-d $instance->file('etcd');
	$instance->renew_folder('etcd');
	if ($self->has_files)
	{
		PgQuorum::Launcher::Log::line(info => "found the files of etcd in \"$self->{member}\"; they stay as they are");
		$instance->renew_folder('etcd/member');
		$self->offer($instance, $_) for qw(snap wal);
	}
	return ('pg_quorum.etcd_data_dir' => $instance->file('etcd'));
}

# The member is ready.  The data directory may belong to another user, so root follows no link there.
sub finish
{
	my ($self, $instance) = @_;
	return if !-d $instance->file('etcd');
	my $path = receipt($instance);
	replace_files({ name => $path, content => read_file($instance->file('etcd.seen')), mode => oct(644) })
	  or return PgQuorum::Launcher::Log::line(warn => "could not write \"$path\": $!");
	sync_paths($instance->{data_dir});
	remove_folder($instance->file('etcd'));
	return;
}

1;
