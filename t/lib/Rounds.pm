# Rounds - plays seeded rounds in processes of their own, since each needs a bed of hosts.
#
# A round prints a transcript.  It fails if it dies, or a line has "WRONG (ORACLE)".
# PGQ_FAULT_SEED has the seeds of the first rounds, with commas.  With PGQ_FAULT_SECONDS, further
# ones count on for so long, also after a failure.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Rounds.pm

package Rounds;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Path 'remove_tree';
use File::Temp;
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;

my %running;

sub begin_round
{
	my ($play, $seed) = @_;
	my $round = {
		seed => $seed,
		logs => abs_path($PostgreSQL::Test::Utils::log_path) . "/seed_$seed",
		files => File::Temp->newdir
	};
	chmod(0755, $round->{files});
	my $pid = fork() // die "could not fork: $!\n";
	if ($pid == 0)
	{
		local $ENV{TMPDIR} = "$round->{files}";
		local $SIG{__DIE__} = 'DEFAULT';
		umask(022);
		srand();

		# After a failed test, Timeout.pm cuts all waits short.  An earlier round must not count.
		Test::More->builder->is_passing(1);
		untie(*STDOUT);
		untie(*STDERR);
		(open(STDOUT, '>', "$round->{logs}.txt") && open(STDERR, '>&', \*STDOUT))
		  or POSIX::_exit(1);
		STDOUT->autoflush;
		my $has_ended = eval { $play->($seed, $round->{logs}); 1 };
		print $@ =~ /\AWRONG/ ? $@ : "WRONG (the test): $@\n" if !$has_ended;
		POSIX::_exit($has_ended ? 0 : 1);
	}
	$running{$pid} = $round;
	return;
}

sub end_round
{
	my $round = delete $running{ wait() };
	my $status = $?;
	my $transcript = slurp_file("$round->{logs}.txt");
	my @wrong = $transcript =~ /(WRONG .*\n)/g;
	return remove_tree($round->{logs}) if ok($status == 0 && !@wrong, "seed $round->{seed}");
	return diag(
		@wrong,
		"To repeat it: PGQ_FAULT_SEED=$round->{seed} scripts/test $0\n",
		$ENV{PGQ_FAULT_SECONDS} ? "The transcript is $round->{logs}.txt" : $transcript);
}

# $play gets a seed, and a folder for logs.  So many $jobs run at a time.
sub play_all
{
	my ($play, $jobs, @default_seeds) = @_;
	my @seeds = defined $ENV{PGQ_FAULT_SEED} ? split(/,/, $ENV{PGQ_FAULT_SEED}) : @default_seeds;
	my $until = time() + ($ENV{PGQ_FAULT_SECONDS} // 0);
	while (defined(my $seed = shift(@seeds)))
	{
		begin_round($play, $seed);
		end_round() if keys %running >= $jobs;
		push(@seeds, $seed + 1) if !@seeds && time() < $until;
	}
	end_round() while %running;
	return;
}

1;
