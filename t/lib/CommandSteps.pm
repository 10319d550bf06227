# CommandSteps - halts the command pg_quorum after one of its steps.
#
#   perl -MCommandSteps=7 cli/pg_quorum create ...
#
# A step is a program that can change something, a write, or a sync.  The command has one function
# for each of these.  Each step is printed to the standard error as "step N: WHAT", and
# the line "halted" follows the chosen one.  The middle of initdb is a step too.  With
# -MCommandSteps=7,WORDS, the first step is the first that has these words.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/CommandSteps.pm

package CommandSteps;

use strict;
use warnings;
use File::Basename 'dirname';
use Symbol 'qualify_to_ref';

my ($count, $chosen, $first_words) = (0, 0);
my $command_pid = $$;

sub step
{
	my ($what) = @_;

	# The errors of a forked child go to the command, so no test would hear that it has halted.
	return if $$ != $command_pid;
	return if !$count && index($what, $first_words // '') < 0;
	print STDERR 'step ', ++$count, ": $what\n";
	return if $count != $chosen;
	print STDERR "halted\n";
	sleep(300);
	exit 1;
}

sub only_reads
{
	my ($input, @command) = @_;
	return ($input // '') =~ /^SELECT (?!quorum|\* FROM quorum_move\.(?!report|has_))[^;]*\z/m
	  && $input !~ /COMMIT/
	  if "@command" =~ /psql /;
	return scalar("@command" =~ /^cat |^id |genpkey|status\z|--version|pg_config|s_client|pid=/);
}

# Halt as soon as initdb has made the folder look like an instance.
sub within_initdb
{
	my ($begin, @command) = @_;
	my ($data) = "@command" =~ /-D (\S+)/;
	if ($count + 1 == $chosen)
	{
		if ((fork() // die "could not fork: $!\n") == 0) { $begin->(); sleep(300); exit 1 }
		PgQuorum::Base::Common::wait_for(60, sub { -e "$data/PG_VERSION" });
	}
	return step('the middle of initdb');
}

sub import
{
	(undef, $chosen, $first_words) = @_;
	local @INC = (dirname($0), @INC);
	require PgQuorum::Base::Common;
	my ($capture, $replace, $sync) =
	  map { PgQuorum::Base::Common->can($_) } qw(capture replace_files sync_paths);
	my %replacement = (
		capture => sub {
			my ($user, $input, @command) = @_;
			my $run = sub { $capture->($user, $input, @command) };
			within_initdb($run, @command) if $command[0] =~ /initdb/;
			my @result = $run->();
			step(join(' ', map { s{.*/}{}sr } grep { !/ / } @command))
			  unless only_reads($input, @command);
			return @result;
		},
		replace_files => sub {
			my (@files) = @_;
			$replace->(@files) or return 0;
			step("write $files[0]{name}");
			return 1;
		},
		sync_paths =>
		  sub { my (@paths) = @_; $sync->(@paths); return step('sync ' . ($paths[0] // '')) });
	for my $name (keys %replacement)
	{
		my $glob = qualify_to_ref($name, 'PgQuorum::Base::Common');
		undef(*$glob);
		*$glob = $replacement{$name};
	}
	return;
}

1;
