# Operator::Terminal - types commands at terminals of the hosts, and agrees to each question.
#
# A call is a hash:
#   on          the machine
#   line        for the shell
#   token       for "join"
#   variables   a hash of further ones for its environment
#   no_terminal it runs as from cron, so nobody answers
#   interrupt   "Ctrl-C", "a hangup" or "a power cut" ...
#   after       ... after so many seconds
# It gets:
#   status, output
#   announced   what the command had said when it asked; with --yes, all that it has said
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Terminal.pm

package Operator::Terminal;

use strict;
use warnings;
use Time::HiRes 'time';
use Timeout 'wait_until';

# Longer than "restart" waits for its turn, in seconds
use constant LIMIT => 420;

my %INTERRUPT = (
	'Ctrl-C' => sub { my ($call) = @_; $call->{job}->send_line("\cC") },
	'a hangup' => sub { my ($call) = @_; $call->{job}->signal('KILL') },
	'a power cut' => sub { my ($call) = @_; $call->{on}->host->power_cut });

sub interruptions { my @names = sort keys %INTERRUPT; return @names }

# Returns whether the call still runs.
sub attend
{
	my ($call, $seconds) = @_;
	my $job = $call->{job};
	return 0 if !$job->is_running;
	my $output = $job->output;
	if ($call->{interrupt} && $seconds > $call->{after})
	{
		$INTERRUPT{ $call->{interrupt} }->($call) if !$call->{interrupted}++;
	}
	elsif ($output ne $call->{announced}
		&& $output =~ /Type (.*) to go on: \z/)
	{
		$job->send_line($1 eq 'its name' ? $call->{on}->name : 'yes');
		$call->{announced} = $output;
	}
	return 1;
}

# For the transcript
sub surroundings
{
	my ($call) = @_;
	my @facts =
	  (sort(keys %{ $call->{variables} // {} }), $call->{no_terminal} ? 'no terminal' : ());
	return join('', map { "$_; " } @facts);
}

# Run the calls at the same time, to their end.
sub type
{
	my ($world, @calls) = @_;
	for my $call (@calls)
	{
		$call->{announced} = '';
		my @at_terminal =
		  (qw(script --quiet --return --flush --command), $call->{line}, '/dev/null');
		$call->{job} = $call->{on}->host->start(
			$call->{no_terminal}
			? [ qw(setsid --wait bash -c), "$call->{line} </dev/null" ]
			: \@at_terminal,
			merge => 1,
			env => {
				%{ $call->{variables} // {} },
				TERM => 'dumb',
				PAGER => 'cat',
				SHELL => '/bin/bash',
				$call->{token} ? (PG_QUORUM_TOKEN => $call->{token}) : ()
			});
	}
	my $began = time();
	wait_until(
		'the end of the commands',
		sub {
			!grep { attend($_, time() - $began) } @calls;
		},
		LIMIT) or $world->violation('ends', 'a command hangs');
	for my $call (@calls)
	{
		my $job = delete $call->{job};
		$call->{status} = $job->finish(0);
		$call->{output} = $job->output =~ s/\r//gr;
		$call->{announced} = $call->{output} if $call->{line} =~ / --yes/;
		$world->note(
			sprintf(
				'%s# %s    (%s%s%sstatus %d after %.0f s)',
				$call->{on}->name,
				$call->{line},
				surroundings($call),
				@calls > 1 ? 'two at once; ' : '',
				$call->{interrupted} ? "interrupted by $call->{interrupt}; " : '',
				$call->{status},
				time() - $began),
			$call->{output} =~ s/token:\s+\K\S+/TOKEN/r);
	}
	return;
}

1;
