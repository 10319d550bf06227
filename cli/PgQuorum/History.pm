# PgQuorum::History - how much history the cluster keeps.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/History.pm

package PgQuorum::History;

use strict;
use warnings;
use POSIX 'ceil';
use PgQuorum::Common;
use PgQuorum::Discard;
use PgQuorum::Majority;

# For new clusters
use constant DEFAULT => '1d';

my %UNITS = (s => 'second', m => 'minute', h => 'hour', d => 'day');
my %SECONDS = (s => 1, m => 60, h => 3600, d => 86_400);

# An amount as people write it, in the form of quorum.set_retention()
sub parse
{
	my ($text) = @_;
	return 'all' if $text =~ /\A(?:all|off|forever)\z/i;
	my ($number, $unit) = lc($text) =~ /\A\s*0*([1-9]\d*)\s*([a-z]*)\s*\z/a;
	if (defined $number)
	{
		fail("\"$text\" has no unit", "Write \"${number}h\" for hours, or \"$number revisions\".")
		  if $unit eq '';
		return "$number revisions" if $unit =~ /\Arev(?:ision)?s?\z/;
		if ($text =~ /\d\s*M\s*\z/)
		{
			# Releases took it for minutes.  That stands where it cannot be months: a year is the most.
			$unit = $number > 12 ? 'minutes' : 'months';
			warning("\"$text\" is taken as $unit; write \"min\" or \"month\" to be clear");
		}
		return ceil($number * 365 / 12) . 'd' if $unit =~ /\Amo(?:n|nth)?s?\z/;
		return $number * 365 . 'd' if $unit =~ /\A(?:y|yrs?|years?)\z/;
		return $number * 7 . 'd' if $unit =~ /\Aw(?:eeks?)?\z/;
		return $number . substr($unit, 0, 1)
		  if $unit =~ /\A(?:[smhd]|(?:sec|second|min|minute|hr|hour|day)s?)\z/;
	}
	return fail(
		"\"$text\" is not an amount of history",
		'Write a time such as 30min, 12h, 7d or 1month, a number such as "10000 revisions", or "all".'
	);
}

sub in_words
{
	my ($amount) = @_;
	return 'all history' if $amount eq 'all' || $amount eq '';
	return "the history of the last $amount" if $amount =~ /revisions/;
	my ($number, $unit) = $amount =~ /(\d+)(.)/;
	return 'the history of the last ' . ($number == 1 ? $UNITS{$unit} : "$number $UNITS{$unit}s");
}

# May the new amount keep less than the old one?  A time and a number cannot be compared.
sub may_be_less
{
	my ($new, $old) = @_;
	return $new ne 'all' if grep { !/\d/ } $new, $old;
	return 1 if $new =~ /revisions/ xor $old =~ /revisions/;
	my ($after, $before) = map { /(\d+)(.)/ && $1 * ($SECONDS{$2} // 1) } $new, $old;
	return $after < $before;
}

sub choose
{
	my ($member, $amount) = @_;
	PgQuorum::Majority::change(
		$member,
		'the amount of history was not changed',
		'SELECT quorum.set_retention(' . PgQuorum::Member::quote($amount) . ')');
	return;
}

# Refuse what choose() would, and return the present amount.
# The function looks at the amount before it looks at the transaction.
sub check
{
	my ($member, $amount) = @_;
	return PgQuorum::Majority::change(
		$member,
		'the amount of history was not changed',
		"BEGIN READ ONLY; DO \$\$ BEGIN PERFORM quorum.set_retention('$amount'); EXCEPTION WHEN read_only_sql_transaction THEN NULL; END \$\$; ROLLBACK;"
		  . 'SELECT quorum.retention()');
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
	my ($member, $option, @words) = @_;
	my $amount = @words ? parse("@words") : undef;
	$member->must_run;
	my $own = $member->sql('SHOW pg_quorum.auto_compaction_retention');
	warning(
		"while this member leads, its own setting pg_quorum.auto_compaction_retention = '$own' counts instead of the cluster's choice"
	) if $own =~ /[1-9]/;
	if (defined $amount)
	{
		my $present = check($member, $amount);
		PgQuorum::Discard::announce(
			$member, $option,
			optional => 1,
			if_typed => 1,
			series => 'history',
			otherwise => 'the amount of history was not changed',
			plan => [
				'The cluster will keep '
				  . in_words($amount)
				  . ', in place of '
				  . in_words($present) . '.',
				'Older versions of keys will be removed for good, on all members. The keys themselves stay.'
			]) if may_be_less($amount, $present);
		choose($member, $amount);
	}
	say_line(
		'The cluster keeps '
		  . in_words(
			$member->answer('the amount of history is not known', 'SELECT quorum.retention()'))
		  . '.');
	return;
}

1;
