# TimeOfDay - advance the time of day, by which tokens and certificates expire.
#
#   use_own_time_of_day();    # for all programs that the test starts from here on
#   advance_time_of_day(3600);
#   my $now = time_of_day();
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/TimeOfDay.pm

package TimeOfDay;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use PostgreSQL::Test::Utils;
use Time::HiRes 'time';

our @EXPORT_OK = qw(use_own_time_of_day advance_time_of_day time_of_day);

my $ahead = 0;

sub use_own_time_of_day
{
	my $library = abs_path(dirname(__FILE__) . '/../../test') . '/build/timeofday.so';
	my $path = abs_path($PostgreSQL::Test::Utils::tmp_check) . "/time_of_day_$$";
	-e $library or croak 'the time of day needs "make -C test"';
	append_to_file($path, pack('q', 0));
	## no critic (RequireLocalizedPunctuationVars)
	@ENV{qw(LD_PRELOAD PGQ_TIMEOFDAY)} = ($library, $path);
	return;
}

sub advance_time_of_day
{
	my ($seconds) = @_;
	open(my $file, '+<', $ENV{PGQ_TIMEOFDAY}) or croak "could not open the time of day: $!";
	syswrite($file, pack('q', $ahead += $seconds));
	close($file);
	return;
}

sub time_of_day { return time() + $ahead }

1;
