# PgQuorum::History - how much history the cluster keeps.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/History.pm

package PgQuorum::History;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Majority;

# For new clusters
use constant DEFAULT => '1d';

my %UNITS = (s => 'second', m => 'minute', h => 'hour', d => 'day');

# An amount as people write it, in the form of quorum.set_retention()
sub parse
{
	my ($text) = @_;
	return 'all' if $text =~ /\A(?:all|off|forever)\z/i;
	my ($number, $unit) = lc($text) =~ /\A\s*0*([1-9]\d*)\s*([a-z]*)\s*\z/a;
	if (defined $number)
	{
		fail("\"$text\" has no unit", "Write \"${number}h\" for hours, or \"$number revisions\".") if $unit eq '';
		return "$number revisions" if $unit =~ /\Arev(?:ision)?s?\z/;
		return $number * 7 . 'd'   if $unit =~ /\Aw(?:eeks?)?\z/;
		return $number . substr($unit, 0, 1) if $unit =~ /\A(?:[smhd]|(?:sec|second|min|minute|hour|day)s?)\z/;
	}
	return fail("\"$text\" is not an amount of history", 'Write a time such as 30m, 12h or 7d, a number such as "10000 revisions", or "all".');
}

sub in_words
{
	my ($amount) = @_;
	return 'all history'                      if $amount eq 'all' || $amount eq '';
	return "the history of the last $amount" if $amount =~ /revisions/;
	my ($number, $unit) = $amount =~ /(\d+)(.)/;
	return 'the history of the last ' . ($number == 1 ? $UNITS{$unit} : "$number $UNITS{$unit}s");
}

sub choose
{
	my ($member, $amount) = @_;
	PgQuorum::Majority::change($member, 'the amount of history was not changed', 'SELECT quorum.set_retention(' . PgQuorum::Member::quote($amount) . ')');
	return;
}

# Refuse what choose() would.  The function looks at the amount before it looks at the transaction.
sub check
{
	my ($member, $amount) = @_;
	PgQuorum::Majority::change($member, 'the amount of history was not changed',
		"BEGIN READ ONLY; DO \$\$ BEGIN PERFORM quorum.set_retention('$amount'); EXCEPTION WHEN read_only_sql_transaction THEN NULL; END \$\$; ROLLBACK");
	return;
}

# For "create".  A backup may have brought an amount along.
sub begin
{
	my ($member) = @_;
	my $amount = $member->sql('SELECT quorum.retention()');
	choose($member, $amount = DEFAULT) if $amount eq '';
	say_line('The cluster keeps ' . in_words($amount) . '; "pg_quorum history" changes that.');
	return;
}

sub command
{
	my ($member, undef, @words) = @_;
	my $amount = @words ? parse("@words") : undef;
	$member->must_run;
	if (defined $amount)
	{
		check($member, $amount);
		plan('Older versions of keys will be removed for good, on all members. The keys themselves stay.') if $amount ne 'all';
		choose($member, $amount);
	}
	say_line('The cluster keeps ' . in_words($member->answer('the amount of history is not known', 'SELECT quorum.retention()')) . '.');
	my $own = $member->sql('SHOW pg_quorum.auto_compaction_retention');
	warning("while this member leads, its own setting pg_quorum.auto_compaction_retention = '$own' counts instead") if $own =~ /[1-9]/;
	return;
}

1;
