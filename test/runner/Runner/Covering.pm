# Runner::Covering - the tests that are likely to notice a mistake in some files.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Covering.pm

package Runner::Covering;

use strict;
use warnings;
use feature 'state';
use Exporter 'import';
use List::Util qw(any uniq);
use Runner::Costs 'processor_of';
use Runner::Files qw(read_file read_table);

our @EXPORT_OK = qw(covering);

# A commit with more files is rarely about one thing.
use constant SMALL_COMMIT => 20;

# The modules of t/lib that a file uses, also through others
sub modules_of
{
	my ($path) = @_;
	state %modules;
	return @{ $modules{$path} } if $modules{$path};
	$modules{$path} = [];    # ends a cycle
	my @names = map { /[\w:]+/g } read_file($path) =~ /^use (parent .*|[\w:]+)/mg;
	my @direct = grep { -f } map { 't/lib/' . s{::}{/}gr . '.pm' } @names;
	$modules{$path} = [ uniq(@direct, map { modules_of($_) } @direct) ];
	return @{ $modules{$path} };
}

sub users_of_modules
{
	my ($is_changed, @tests) = @_;
	return grep {
		any { $is_changed->{$_} }
		  modules_of($_->{path})
	} @tests;
}

sub named_by_table
{
	my ($files, @tests) = @_;
	state $covers = read_table('test/covers.txt');
	my %is_named;
	for my $folder (keys %$covers)
	{
		next if !any { index($_, $folder) == 0 } @$files;
		$is_named{$_} = 1 for @{ $covers->{$folder} };
	}
	return grep { $is_named{ $_->{name} } || $is_named{ $_->{subject} // '' } } @tests;
}

# A mend comes with its test, so the commits tell which tests guard a file of the product.
# Those with the most such commits for their cost come first.
sub committed_together
{
	my ($files, $commits, @tests) = @_;
	my %is_product = map { ($_ => 1) } grep { !m{^(?:t|test)/|\.md$} } @$files;
	my %weight;
	for my $commit (grep { @$_ <= SMALL_COMMIT } @$commits)
	{
		my $shared = grep { $is_product{$_} } @$commit;
		next if !$shared;
		$weight{$_} += $shared / @$commit for @$commit;
	}
	my @guards = grep { $weight{ $_->{path} } } @tests;
	my %worth = map { ($_->{name} => $weight{ $_->{path} } / processor_of($_)) } @guards;
	my @order = sort { $worth{ $b->{name} } <=> $worth{ $a->{name} } } @guards;
	return @order;
}

# Those of the tests that cover these files, the likeliest first.  Each commit is a list of files.
sub covering
{
	my ($files, $commits, @tests) = @_;
	my %is_changed = map { ($_ => 1) } @$files;
	my @cheapest_first = sort { processor_of($a) <=> processor_of($b) } @tests;
	my @changed = grep { $is_changed{ $_->{path} } } @cheapest_first;
	return uniq(
		@changed,
		committed_together($files, $commits, @cheapest_first),
		named_by_table($files, @cheapest_first),
		users_of_modules(\%is_changed, @cheapest_first));
}

1;
