# Runner::History - what git knows of the source in the current folder.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/History.pm

package Runner::History;

use strict;
use warnings;
use feature 'state';
use Exporter 'import';
use List::Util qw(first uniq);
use Runner::Files qw(lines_of read_file succeeds);

our @EXPORT_OK =
  qw(is_clone has_history head_commit base_commit mainline_commit all_commits changes);

sub git { my (@words) = @_; return lines_of(qw(git -c core.quotePath=false), @words) }
sub has_commit { my ($name) = @_; return succeeds(qw(git cat-file -e), "$name^{commit}") }
sub release_commits { return read_file('test/releases') =~ /^([0-9a-f]+) /mg }

sub is_clone { return -e '.git' && has_commit('HEAD') }

# An archive and a shallow clone have none.
sub has_history { return state $has = is_clone() && has_commit((release_commits())[0]) }

sub head_commit { return (git(qw(rev-parse HEAD)))[0] }

# The commit after which files count as changed
sub base_commit
{
	my $base = $ENV{PGQ_BASE} or return (release_commits())[-1];
	die "PGQ_BASE is \"$base\", which is no commit\n" if !has_commit($base);
	return $base;
}

# The commit after which the contributor's own work begins
sub mainline_commit
{
	return base_commit() if $ENV{PGQ_BASE};
	return first { has_commit($_) } qw(origin/HEAD @{upstream} HEAD);
}

# For each commit in a range, the latest first, a list of its files under their present names
sub commits
{
	my ($range) = @_;
	my (@commits, %present_name);
	for my $line (git(qw(log --find-renames --name-status --format=tformat:/), $range, '--'))
	{
		push @commits, [] if $line eq '/';
		my (undef, @names) = split(/\t/, $line);
		next if !@names;
		my $name = $present_name{ $names[-1] } // $names[-1];
		$present_name{ $names[0] } = $name;
		push @{ $commits[-1] }, $name;
	}
	return @commits;
}

sub all_commits { return commits('HEAD') }

# Lists of the changed files: those not committed yet, then those of each commit after this
# one, the latest first.
sub changes
{
	my ($base) = @_;
	my @modified = git(qw(diff --name-only HEAD --));
	my @added = git(qw(ls-files --others --exclude-standard));
	return grep { @$_ } [ uniq(@modified, @added) ], commits("$base..HEAD");
}

1;
