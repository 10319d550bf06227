# The launcher never waits for ever for a child that a signal has stopped.
#
# random_signals.pl hits the short lives of these children only by chance.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/stopped_children.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../../cli";
use Test::More;

my $stops_at_birth = 0;
my @children;

BEGIN
{
	*CORE::GLOBAL::fork = sub () {
		my $pid = CORE::fork();
		push @children, $pid if $pid;
		kill('STOP', $$) if $stops_at_birth && defined $pid && $pid == 0;
		return $pid;
	};
}
use PgQuorum::Base::Child;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Resources;

# Call a function as the launcher would.  Returns its result, or "hangs".
sub in_launcher
{
	my ($function) = @_;
	my $hangs = 0;
	my $with_limit = sub {
		local $SIG{ALRM} = sub { $hangs = 1; kill('CONT', @children) };
		alarm(60);
		my $result = $function->();
		alarm(0);
		return $hangs ? 'hangs' : $result;
	};
	@children = ();
	return PgQuorum::Launcher::Process::with_signal_handlers($with_limit);
}

sub status_of_script
{
	my ($script) = @_;
	return in_launcher(
		sub { PgQuorum::Base::Child->start([ 'sh', '-c', $script ], output => \my $output)->finish }
	);
}

is(status_of_script('exec >&-; kill -STOP $$; exit 3'), 3, 'a program that has closed its output');

$stops_at_birth = 1;
is(status_of_script('exit 4'), 4, 'a program that has not begun');
is( in_launcher(\&PgQuorum::Launcher::Resources::count_possible_processes),
	PgQuorum::Launcher::Resources::LEAST_PROCESSES,
	'the children that test the limit of processes');

done_testing();
