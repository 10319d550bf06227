# No page or example stores a key below the name of a lock, where it would block that lock.  Readers combine the
# examples, so this compares the names of all with the keys of all.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/lock_names.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Manual qw(TOP text_of);
use Test::More;

my $takes_lock = qr/\b(?:acquire|(?:try_|wait_)?lock|leader|campaign|semaphore(?:_acquire)?)/i;
my $uses_key = qr/\b(?:(?:op_?)?put(?:_sequential)?|cas|once|config|increment)/i;
my $first_text = qr/\((?:ctx, |context\.Background\(\), )?f?['"`]([\w\/-]+)/;
my $shell_name = qr/(?: -d \S+| --\S+(?: \d\S*| day)?)* ([\w\/-]+)/;

sub locks_in
{
	my ($text) = @_;
	return $text =~ /(?|$takes_lock$first_text|pg_quorum_run lock$shell_name)/g;
}

sub keys_in
{
	my ($text) = @_;
	return $text =~
	  /(?|$uses_key$first_text|pg_quorum_run (?:once|follow)$shell_name|\bkey ?= ?f?['"`]([\w\/-]+))/g;
}

# Takes texts by the names of their files.
sub collisions
{
	my (%texts) = @_;
	my (%file_of_lock, @collisions);
	for my $file (sort keys %texts)
	{
		$file_of_lock{$_} = $file for locks_in($texts{$file});
	}
	for my $file (sort keys %texts)
	{
		for my $key (keys_in($texts{$file}))
		{
			push @collisions, map { "$key in $file, $_ in $file_of_lock{$_}" }
			  grep { index($key, "$_/") == 0 } sort keys %file_of_lock;
		}
	}
	return join("\n", @collisions);
}

chdir(TOP) or die "could not change to the top of the source: $!\n";
my @files =
  grep { -f } glob('README.md docs/{*,*/*}/*.md clients/{,*/}README.md examples/{*,*/*}/*.{py,js}');
is(collisions(map { ($_ => text_of($_)) } @files), '', 'no key lies below a lock');

for my $pair (
	[ 'quorum.lock("a")', 'Key(key=f"a/{name}")' ],
	[ q{quorum.acquire('a', 'me')}, 'quorum.Put(ctx, "a/b", "c")' ],
	[ 'pg_quorum_run lock -d $Q --capacity 3 a true', 'pg_quorum_run once --per day a/b true' ])
{
	isnt(collisions(lock => $pair->[0], key => $pair->[1]), '', "this would be found: @$pair");
}

done_testing();
