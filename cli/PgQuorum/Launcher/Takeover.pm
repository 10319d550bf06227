# PgQuorum::Launcher::Takeover - etcd's own files in the data directory.
#
# An instance that is made beside them takes their data over (pg_quorum.etcd_data_dir).  The folder
# "etcd" gives the server access to them until the member has been ready once.  Directory.pm decides
# whether they count.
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
use PgQuorum::Bolt;
use PgQuorum::Common;
use PgQuorum::Launcher::Log;

# The two meta pages of a database are within so many bytes.  Each start of etcd changes one.
use constant HEAD_BYTES => 128 * 1024;

# The types of the records that "etcdutl snapshot restore" writes to the WAL: a checksum, the ids, an empty
# snapshot, an entry for each member, the state, and a snapshot.  An etcd that takes part adds more.
my $RESTORED = qr/\A415(2+)35\z/;

# Look for etcd's files.
sub new
{
	my ($class, $data_dir, $wal_dir) = @_;
	my $self = bless {
		data_dir => $data_dir,
		member => "$data_dir/member",
		snap => "$data_dir/member/snap",
		wal => $wal_dir || "$data_dir/member/wal",
		mark => ''
	}, $class;
	$self->{segments} = [ $self->files('wal') ];
	my $db = "$self->{snap}/db";
	sysopen($self->{db}, $db, O_RDONLY | O_NONBLOCK)
	  or return $!{ENOENT} ? $self : fail("could not open \"$db\": $!");
	defined sysread($self->{db}, my $head, HEAD_BYTES) or fail("could not read \"$db\": $!");
	# only release 1.1 compares the time
	$self->{mark} = join(' ', (stat($self->{db}))[ 7, 9 ], sha256_hex($head)) . "\n";
	my ($entries) = $self->record_types =~ $RESTORED;
	my $meta = meta_of($self->{db});
	$self->{is_restored} =
	  $entries && ($meta->{consistent_index} // '') eq pack('Q>', length($entries));
	return $self;
}

# A digit for each of the first records of a WAL that has only one segment; see src/backup/wal.c
sub record_types
{
	my ($self) = @_;
	return '' if @{ $self->{segments} } != 1;
	my $path = "$self->{wal}/$self->{segments}[0]";
	my ($in, $bytes, $types) = (undef, '', '');
	sysopen($in, $path, O_RDONLY | O_NONBLOCK) and defined sysread($in, $bytes, HEAD_BYTES)
	  or fail("could not read \"$path\": $!");
	while (length($bytes) >= 10)
	{
		my ($length, $padding, $type) = unpack('V x3 C x C', $bytes);
		last if $length == 0;
		$types .= $type;
		substr($bytes, 0, 8 + $length + $padding % 8, '');
	}
	return $types;
}

# The bucket "meta" of an open database; empty if that cannot be read
sub meta_of
{
	my ($in) = @_;
	return eval { PgQuorum::Bolt->new({ in => $in, size => -s $in })->bucket('meta') } // {};
}

# Which state of which cluster a snapshot file of ours has; nothing for other files.  "etcdutl defrag"
# keeps it, but a restore and a running etcd change the consistent index.
sub label_of
{
	my ($path) = @_;
	sysopen(my $in, $path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW) or return;
	my ($label, $index) = @{ meta_of($in) }{qw(pg_quorum.label consistent_index)};
	return if !defined $index || ($label // '') !~ /\A.{8}\Q$index\E/s;
	return unpack('H*', $label);
}

# The database is not one of etcd.
sub disown { my ($self) = @_; @$self{qw(db mark is_restored)} = (undef, '', 0); return }

# The lock is kept, so that no etcd starts on the files beside the launcher.
sub keep_etcd_out
{
	my ($self) = @_;
	return if !$self->has_files;
	flock($self->{db}, LOCK_SH | LOCK_NB)
	  or fail("the data directory \"$self->{data_dir}\" is in use by a running etcd",
		'Stop etcd on all machines first.');
	return;
}

sub mark { my ($self) = @_; return $self->{mark} }

sub has_mark
{
	my ($self, $mark) = @_;
	return defined $mark && $mark =~ s/ \S+ / /r eq $self->{mark} =~ s/ \S+ / /r;
}
sub has_files { my ($self) = @_; return $self->{mark} ne '' }
sub is_restored { my ($self) = @_; return $self->{is_restored} }
sub wal_folder { my ($self) = @_; return @{ $self->{segments} } ? $self->{wal} : undef }

# Has another database been put there since new()?
sub is_replaced
{
	my ($self) = @_;
	my $db = "$self->{snap}/db";
	return -e $db && !($self->has_files && is_same_file($db, $self->{db}));
}

# The names of the files that count in the folder "snap" or "wal"
sub files
{
	my ($self, $name) = @_;
	return
	  grep { $name eq 'wal' ? /\.wal\z/ : /(?:\Adb|\.snap|\.snap\.db)\z/ } files_in($self->{$name});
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
	my @files = $self->files($name);
	run(undef, undef, 'sh', '-c',
		'umask 077 && exec cp -P --no-preserve=mode --reflink=auto -t "$0" "$@"',
		$to, map { "$from/$_" } @files)
	  if @files;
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
		PgQuorum::Launcher::Log::line(info => "found the files of etcd in \"$self->{member}\"");
		$instance->renew_folder('etcd/member');
		$self->offer($instance, $_) for qw(snap wal);
	}
	return ('pg_quorum.etcd_data_dir' => $instance->file('etcd'));
}

1;
