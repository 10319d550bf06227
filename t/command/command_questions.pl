# A question ends at a terminal where nobody sits, and only a yes lets the command go on.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_questions.pl

use strict;
use warnings;
use FindBin;
use IPC::Run;
use Test::More;

local $ENV{SHELL} = '/bin/sh';
local $ENV{PERL5LIB} = "$FindBin::RealBin/../../cli";

# Run Perl at a terminal, and type the keys when the screen matches.  Returns its status and screen.
sub at_terminal
{
	my ($code, $seconds, $cue, $keys) = @_;
	local $ENV{CODE} =
	  "package PgQuorum::Base::Common; \$SILENCE_TO_GIVE_UP = $seconds; $code; say_line('done')";
	my ($input, $screen) = ('', '');
	my $run =
	  IPC::Run::start(
		[ qw(script -qec), 'exec perl -MPgQuorum::Base::Common -e "$CODE"', '/dev/null' ],
		'<', \$input, '>&', \$screen, IPC::Run::timeout(180));
	if ($cue)
	{
		$run->pump until $screen =~ $cue;
		$input = $keys;
	}
	$run->pump until $screen =~ /done|pg_quorum: /;
	$run->finish;
	return ($run->full_result(0) >> 8) . ": $screen";
}

my ($question, $prompt) = ('confirm({})', qr/to go on: /);

like(at_terminal($question, 1), qr/\A1: .*nobody has answered.*--yes/s, 'silence is no consent');
like(
	at_terminal($question, 3600, $prompt, $_->[1]),
	qr/\A1: .*nothing was changed/s,
	"nor is $_->[0]") for [ 'the end of the input', "\cD" ], [ 'Enter', "\n" ], [ '"no"', "no\n" ];
like(at_terminal($question, 3600, $prompt, "yes\n"), qr/\A0: /, 'but "yes"');
like(at_terminal('confirm({ yes => 1 })', 3600), qr/\A0: done/, 'and --yes saves the question');

done_testing();
