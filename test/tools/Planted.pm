# Planted - deliberate bugs, with which the simulators are tested.
#
# test/sim/bugs.txt describes the format of a list of them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/tools/Planted.pm

package Planted;

use strict;
use warnings;

use Exporter qw(import);
use File::Basename qw(dirname);
use File::Path qw(make_path);

our @EXPORT_OK = qw(read_bugs read_file plant);

sub read_file
{
	my ($path) = @_;
	open(my $file, '<', $path) or die "could not open file \"$path\": $!\n";
	local $/ = undef;
	my $text = <$file>;
	close($file);
	return $text;
}

sub read_bugs
{
	my ($path) = @_;
	my @bugs;
	for (split(/\n/, read_file($path)))
	{
		if (/^(\w+) (\S+)$/) { push(@bugs, { name => $1, file => $2, old => '', new => '' }) }
		elsif (/^-(.*)/) { $bugs[-1]{old} .= "$1 " }
		elsif (/^\+(.*)/) { $bugs[-1]{new} .= "$1 " }
		elsif (/^=(.*)/) { $bugs[-1]{message} = $1 }
		elsif (/^\?(.*)/) { $bugs[-1]{seeds} = $1 }
		elsif (/^[^#]/) { die "invalid line in $path: $_\n" }
	}
	return @bugs;
}

# Writes a changed copy of a source file.
sub plant
{
	my ($change, $copy) = @_;
	my $source = read_file($change->{file});
	my $old = join('\s+', map { quotemeta } split(' ', $change->{old}));
	my $places = $source =~ s/$old/$change->{new}/g || 0;

	die "its old text is in $places places of $change->{file}\n" if $places != 1;
	make_path(dirname($copy));
	open(my $file, '>', $copy) or die "could not create file \"$copy\": $!\n";
	print $file "#line 1 \"$change->{file}\"\n", $source;
	close($file) or die "could not write file \"$copy\": $!\n";
	return;
}

1;
