# Runner::Verdict - judge a test by its output and its exit status.
#
# A result is a hash:
#   passed, failed, skipped   numbers of checks
#   reasons                   of the skips
#   details                   lines that tell why it has failed
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Verdict.pm

package Runner::Verdict;

use strict;
use warnings;
use Exporter 'import';
use File::Basename 'basename';
use List::Util qw(head tail uniq);
use TAP::Parser;

our @EXPORT_OK = qw(result judge_tap judge_suite);

# What a test build logs when an event loop waits for the network.
use constant BLOCKED => 'blocks outside of its wait';

# What a wait prints at its limit: ours (t/lib/Timeout.pm) also in a child process,
# whose tests are not counted, and that of PostgreSQL, which fails no test.
use constant TIMED_OUT => qr/^(.*(?:did not happen in time|poll_query_until timed out).*)/m;

sub result
{
	my (%fields) = @_;
	return { passed => 0, failed => 0, skipped => 0, reasons => [], details => [], %fields };
}

sub search_logs
{
	my (@arguments) = @_;
	open(my $pipe, '-|', qw(grep --text --no-messages), @arguments)
	  or die "could not run grep: $!\n";
	chomp(my @lines = <$pipe>);
	close($pipe);
	return @lines;
}

# The lines from the first failure on, without the middle if they are many
sub excerpt
{
	my ($output) = @_;
	my $failure = qr/^(?: *not ok|.*FAILED)/m;
	my $shown = $ENV{PGQ_SHOWN_LINES} || 40;
	my @lines =
	  grep { !/^\s*ok |^\S+ +ok +\d|\.\.\. ok/ } split(/\n/, $output =~ s/\A.*?(?=$failure)//sr);
	return @lines if @lines <= $shown;
	my @last = splice(@lines, -1 - $shown / 4);
	my @first = splice(@lines, 0, $shown * 3 / 4);
	return (@first, '...', head(5, grep { /$failure/ } @lines), @last);
}

# A problem fails a test whose checks have all passed.
sub conclude
{
	my ($result, $output, $status, @problems) = @_;
	push @problems, "exit status $status" if $status;
	push @problems, 'it has checked nothing' if !grep { $_ } @$result{qw(passed failed skipped)};
	$result->{failed} ||= 1 if @problems;
	$result->{details} = [ excerpt($output), @problems ] if $result->{failed};
	return $result;
}

# $folder is that of the test, with the logs of its servers.
sub judge_tap
{
	my ($output, $status, $folder) = @_;
	my $parser = TAP::Parser->new({ tap => "$output\n\n" });
	$parser->run;

	# The parser does not look into subtests.
	my @skips = $output =~ /^(?: *ok \d+[^#\n]*|1\.\.0) # skip\b *(.*)/mgi;
	my @problems = $parser->parse_errors;

	# The message of a test that died can be in this log only.
	my $own_log = "$folder/log/regress_log_" . basename($folder);
	unshift @problems, tail(10, search_logs('-B4', ' at .* line [0-9]*[.,]', $own_log))
	  if @problems;
	push @problems, search_logs('-r', '-m1', BLOCKED, "$folder/log");
	push @problems, $output =~ TIMED_OUT;
	push @problems, 'a skip names no reason' if grep { $_ eq '' } @skips;
	my $result = result(
		passed => $parser->passed - $parser->skipped,
		failed => scalar $parser->failed,
		skipped => scalar @skips,
		reasons => [ uniq(@skips) ]);
	return conclude($result, $output, $status, @problems);
}

# A suite ends with "N passed, N failed", and perhaps ", N skipped".  Lines "skipped: REASON" explain these.
sub judge_suite
{
	my ($output, $status) = @_;
	my @sums = tail(3, $output =~ /\b(\d+) passed, (\d+) failed(?:, (\d+) skipped)?/g);
	my $result = result(
		passed => $sums[0] // 0,
		failed => $sums[1] // 0,
		skipped => $sums[2] // 0,
		reasons => [ uniq($output =~ /^ *skipped: (.+)/mg) ],
		details => [ $output =~ /^note: (.+)/mg ]);
	my $lacks_reason = $result->{skipped} && !@{ $result->{reasons} };
	return conclude($result, $output, $status, $lacks_reason ? 'a skip names no reason' : ());
}

1;
