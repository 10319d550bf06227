# PgQuorum::Backup::Inspect - asking the program pg_quorum_inspect about a backup.
#
# The program has the extension's own readers, and needs no server.  src/inspect/README.md lists
# its actions and their output.  It gets the backup as its standard input, so it reads whatever
# this process has opened.
#
# A $file here is a hash with the "name" for messages, and an open handle in "in".  The program
# moves the position of that handle.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Inspect.pm

package PgQuorum::Backup::Inspect;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Basename 'dirname';
use List::Util 'first';
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Member;

use constant NAME => 'pg_quorum_inspect';

# The program's exit status if the file is not a whole backup, or cannot be read
use constant DAMAGED => 1;

# Where "make" leaves the program, if this module is in the source
my $IN_SOURCE = abs_path(dirname(__FILE__) . '/../..') . '/build/' . NAME;

my $members_bin;

# Look for the program also in the PostgreSQL with this folder of programs, which may be undef.
sub look_in
{
	my ($bin) = @_;
	$members_bin = $bin;
	return;
}

# The program of the first of these PostgreSQLs that has it; undef if none has
sub installed_in
{
	my (@bins) = @_;
	return first { -x } map { PgQuorum::Member::library_folder($_) . '/' . NAME } @bins;
}

# The path of the program, which is installed beside the extension's library.  Ends the command if
# there is none: to go on without it would take good data for damaged.
sub program
{
	return $IN_SOURCE if -x $IN_SOURCE;
	my $program = installed_in(grep { defined } $members_bin, $ENV{PG_QUORUM_BIN});
	$program //= installed_in(PgQuorum::Member::all_postgres());
	$program //= installed_in(map { PgQuorum::Member->find($_)->{bin} } PgQuorum::Member::names());
	return $program if defined $program;
	return fail('the program ' . NAME . ', which reads backups, was not found',
		'Install or upgrade the package postgresql-NN-quorum. In the source, run "make".');
}

# Carry out an action on a $file, or on the string in its field "text".  An action with an argument
# is an array of both.  %how says where the output goes, as for Child.pm.  Returns nothing, or the
# rest of a sentence that says how the file is damaged.  Any other failure ends the command.
sub try_action
{
	my ($action, $file, %how) = @_;
	my $errors = '';
	my $child = PgQuorum::Base::Child->start(
		[ program(), ref $action ? @$action : $action ], %how,
		input => $file->{in},
		errors => \$errors);
	$child->feed($file->{text}) if defined $file->{text};
	my $status = $child->finish;
	return if $status == 0;

	chomp($errors);
	return $errors if $status == DAMAGED;
	my $cause = $child->error // ($errors || NAME . " has ended with status $status");
	return fail("could not read \"$file->{name}\": $cause");
}

# Returns what an action prints, as a hash by the first word of each line.  A line with a name adds
# to a hash by names, whose values are arrays of the other columns.  For a damaged file, the result
# has only "damage", which is the result of try_action().
sub try_facts
{
	my ($action, $file) = @_;
	my %facts;
	my $add_line = sub {
		my ($line) = @_;
		chomp($line);
		my ($word, @columns) = split(/\t/, $line, -1);
		if ($word eq 'progress')
		{
			# A file is read again if its keys must be counted.
			my $size = -s $file->{in};
			progress($columns[0] > $size ? 'counting the keys' : 'checking',
				$columns[0] % $size, $size);
		}
		elsif (@columns == 1)
		{
			$facts{$word} = $columns[0];
		}
		else
		{
			my ($name, @values) = map { pack('H*', $_) } @columns;
			$facts{$word}{$name} = \@values;
		}
		return;
	};
	my $damage = try_action($action, $file, output => $add_line, lines => 1);
	return defined $damage ? { damage => $damage } : \%facts;
}

sub fail_if_damaged
{
	my ($file, $damage) = @_;
	fail("\"$file->{name}\" $damage") if defined $damage;
	return;
}

# As try_facts(), but damage ends the command.
sub facts
{
	my ($action, $file) = @_;
	my $facts = try_facts($action, $file);
	fail_if_damaged($file, $facts->{damage});
	return $facts;
}

# Call a function with each piece of the output of an action.  Damage ends the command.
sub stream
{
	my ($action, $file, $take) = @_;
	my $damage = try_action($action, $file, output => $take);
	fail_if_damaged($file, $damage);
	return;
}

1;
