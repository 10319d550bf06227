# Runner::Files - read files, tables, and the output of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Files.pm

package Runner::Files;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(read_file write_file read_table lines_of succeeds);

sub read_file
{
	my ($path) = @_;
	open(my $file, '<', $path) or die "could not read file \"$path\": $!\n";
	local $/ = undef;
	my $text = <$file>;
	close($file);
	return $text;
}

# An interruption leaves either the old contents or the new.
sub write_file
{
	my ($path, $text) = @_;
	open(my $file, '>', "$path.new") or die "could not create file \"$path.new\": $!\n";
	print {$file} $text;
	close($file) or die "could not write file \"$path.new\": $!\n";
	rename("$path.new", $path) or die "could not replace file \"$path\": $!\n";
	return;
}

# A hash from the first word of each line to the other words.  Lines with the same one add up.
sub read_table
{
	my ($path) = @_;
	my %table;
	for my $line (grep { /^\s*[^#\s]/ } split(/\n/, read_file($path)))
	{
		my ($key, @words) = split(' ', $line);
		push @{ $table{$key} }, @words;
	}
	return \%table;
}

sub lines_of
{
	my (@command) = @_;
	open(my $pipe, '-|', @command) or die "could not run \"$command[0]\": $!\n";
	chomp(my @lines = <$pipe>);
	close($pipe) or die "\"@command\" has failed\n";
	return @lines;
}

# Run a command without showing what it says.
sub succeeds
{
	my (@command) = @_;
	return system('sh', '-c', '"$@" >/dev/null 2>&1 </dev/null', '-', @command) == 0;
}

1;
