# BadPages - damage in the files of a member's store and log.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/BadPages.pm

package BadPages;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use FindBin;
use PostgreSQL::Test::Utils;

our @EXPORT_OK = qw(BLOCK file_of blocks_with harm start_on_bad_disk set_checksums fill value_of);

use constant BLOCK => 8192;

# The file of quorum.mvcc or quorum.raft_log, with all that the member has so far
sub file_of
{
	my ($cluster, $i, $relation) = @_;
	$cluster->sql($i, 'SELECT quorum.read_barrier(); CHECKPOINT');
	return $cluster->node($i)->data_dir . '/'
	  . $cluster->sql($i, "SELECT pg_relation_filepath('quorum.$relation')");
}

sub blocks_with
{
	my ($file, $pattern) = @_;
	my $bytes = slurp_file($file);
	return grep { substr($bytes, $_ * BLOCK, BLOCK) =~ $pattern } 0 .. length($bytes) / BLOCK - 1;
}

my %CHANGES = (
	flip => sub { $_[0] ^ ("\0" x int(rand(BLOCK)) . "\x10") },
	zero => sub { "\0" x BLOCK },
	sector => sub { pack('a' . BLOCK, 'BAD SECTOR') },
	garbage => sub { "\xee" x BLOCK });

# $how is one of these changes, 'truncate' or 'unlink'
sub harm
{
	my ($file, $how, $block) = @_;
	return unlink($file) || croak "could not remove \"$file\": $!" if $how eq 'unlink';
	return truncate($file, $block * BLOCK) || croak "could not truncate \"$file\": $!"
	  if $how eq 'truncate';
	my $page = $CHANGES{$how}->(substr(slurp_file($file), $block * BLOCK, BLOCK));
	open(my $fh, '+<:raw', $file) or croak "could not open \"$file\": $!";
	sysseek($fh, $block * BLOCK, 0);
	syswrite($fh, $page) == BLOCK or croak "could not write \"$file\": $!";
	close($fh);
	return 1;
}

# Start a member that cannot read the blocks with the change 'sector'
sub start_on_bad_disk
{
	my ($cluster, $i) = @_;
	local $ENV{LD_PRELOAD} = abs_path("$FindBin::RealBin/../../test/build/badsector.so");
	return $cluster->start_member($i);
}

# 'on' or 'off'
sub set_checksums
{
	my ($cluster, $i, $state) = @_;
	return if $cluster->sql($i, 'SHOW data_checksums') eq $state;
	$cluster->node($i)->stop;
	system_or_bail('pg_checksums', '--no-sync', $state eq 'on' ? '--enable' : '--disable',
		'-D', $cluster->node($i)->data_dir);
	$cluster->start_member($i);
	return;
}

# The value of the key k/N, in SQL.  Some have pages of their own.
sub value_of
{
	my ($n) = @_;
	return "'VALUE' || $n || repeat('x', CASE WHEN $n % 100 = 0 THEN 20000 ELSE 200 END)";
}

sub fill
{
	my ($cluster, $i) = @_;
	return $cluster->sql($i,
		"SET pg_quorum.commit_mode = on_commit; SELECT count(quorum.put('k/' || n, ${\ value_of('n')})) FROM generate_series(1, 600) n"
	);
}

1;
