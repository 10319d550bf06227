# PgQuorum::Member::Repeat - a "create" or "join" that has succeeded can be repeated, whatever has changed
# since.
#
# Playbooks run the same command each time, also after "promote", "serve" or an upgrade of
# PostgreSQL has made the member differ from its options.  That gets only a warning.  But an option
# that the member has never fulfilled must fail.
#
# To tell the two apart, the file "fulfilled" in the member's folder has a line "OPTION = VALUE"
# for each value with which such a command has succeeded.  The line "*" stands for all values.
#
# Below, $option is the hash of the command's options.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Repeat.pm

package PgQuorum::Member::Repeat;

use strict;
use warnings;
use List::Util qw(all uniq);
use PgQuorum::Base::Common;
use PgQuorum::Migration;

# The options that are recorded.  "through" is the address that "join" gets as its argument.
my @RECORDED_OPTIONS = qw(anonymous bin client-url data learner through);

# The line of the file for the option $name.  One that is not given has an empty value.
sub line_of
{
	my ($option, $name) = @_;
	my $value = $option->{$name} // '';
	return "$name = $value\n";
}

# Write an empty file, for a member that is about to be made.  Ends the command if that fails.
sub begin
{
	my ($member) = @_;
	write_file($member->file('fulfilled'), '', oct(644));
	return;
}

sub read_record
{
	my ($member) = @_;
	my $file = $member->file('fulfilled');
	my $stored = -e $file ? read_file($file) : undef;
	return PgQuorum::Migration::upgrade(fulfilled => $stored, $member);
}

# Add the options of a command that has succeeded to the file: those in @names, or else all.  Ends
# the command if that fails.
sub note_success
{
	my ($member, $option, @names) = @_;
	@names = @RECORDED_OPTIONS if !@names;
	return if was_fulfilled($member, $option, @names);
	my $old_text = read_record($member);
	my @old_lines = split(/^/, $old_text);
	my @new_lines = map { line_of($option, $_) } @names;
	my $new_text = join('', uniq(@old_lines, @new_lines));
	write_file($member->file('fulfilled'), $new_text, oct(644));
	return;
}

# Has each of the options @names had its present value in a command that has succeeded?
sub was_fulfilled
{
	my ($member, $option, @names) = @_;
	my %has_line = map { ($_ => 1) } split(/^/, read_record($member));
	return $has_line{"*\n"} || all { $has_line{ line_of($option, $_) } } @names;
}

# Report that the member is not as the options @$names say.  If it once was, warn with $message.
# Otherwise end the command with $message and $hint.
sub report_difference
{
	my ($member, $option, $names, $message, $hint) = @_;
	fail($message, $hint) if !was_fulfilled($member, $option, @$names);
	warning("$message; it stays so");
	return;
}

1;
