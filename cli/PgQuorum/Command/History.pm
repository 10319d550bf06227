# PgQuorum::Command::History - the command "history": how many old revisions the cluster keeps.
#
# The leader compacts the store according to the cluster's retention, which is a text in one of
# the forms of quorum.set_retention():
#
#   "30m", "7d"        a time, with the unit s, m, h or d
#   "1000 revisions"   a number of revisions
#   "all"              nothing is compacted
#   ""                 none was ever chosen, which has the same effect
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/History.pm

package PgQuorum::Command::History;

use strict;
use warnings;
use POSIX 'ceil';
use PgQuorum::Backup::Discard;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Majority;
use PgQuorum::Member;

# For new clusters
use constant DEFAULT_RETENTION => '1d';

# The beginning of the message of a failure
use constant UNCHANGED => 'the amount of history was not changed';

my %NAME_OF_UNIT = (s => 'second', m => 'minute', h => 'hour', d => 'day');
my %SECONDS_OF_UNIT = (s => 1, m => 60, h => 3600, d => 86_400);

# The days of the units that only the command has
my %DAYS_OF_UNIT = (w => 7, month => 365 / 12, M => 365 / 12, y => 365);

# The retention for the arguments of the command.  Ends the command if they are none.
sub parse_retention
{
	my ($text) = @_;
	return 'all' if $text eq 'all';
	if (my ($number, $unit) = $text =~ /\A\s*0*([1-9]\d*)\s*(\w*)\s*\z/a)
	{
		fail("\"$text\" has no unit", "Write \"${number}h\" for hours, or \"$number revisions\".")
		  if $unit eq '';
		return "$number revisions" if $unit eq 'revisions';
		return "${number}m" if $unit eq 'min';
		return "$number$unit" if $SECONDS_OF_UNIT{$unit};
		return ceil($number * $DAYS_OF_UNIT{$unit}) . 'd' if $DAYS_OF_UNIT{$unit};
	}
	return fail(
		"\"$text\" is not an amount of history",
		'Write a time such as 30min, 12h, 7d or 1month, '
		  . 'a number such as "10000 revisions", or "all".');
}

sub keeps_all
{
	my ($retention) = @_;
	return $retention eq 'all' || $retention eq '';
}

sub counts_revisions
{
	my ($retention) = @_;
	return scalar($retention =~ /revisions/);
}

# What a retention keeps, as the object of a sentence
sub in_words
{
	my ($retention) = @_;
	return 'all history' if keeps_all($retention);
	return "the history of the last $retention" if counts_revisions($retention);
	my ($number, $unit) = $retention =~ /(\d+)(.)/;
	return "the history of the last $NAME_OF_UNIT{$unit}" if $number == 1;
	return "the history of the last $number $NAME_OF_UNIT{$unit}s";
}

# The seconds of a time, or the number of revisions
sub magnitude
{
	my ($retention) = @_;
	my ($number, $unit) = $retention =~ /(\d+)(.)/;
	return $number * ($SECONDS_OF_UNIT{$unit} // 1);
}

# May a new retention keep less than the old one?
sub may_keep_less
{
	my ($new, $old) = @_;
	return 0 if keeps_all($new);
	return 1 if keeps_all($old);

	# A time and a number of revisions cannot be compared.
	return 1 if counts_revisions($new) != counts_revisions($old);
	return magnitude($new) < magnitude($old);
}

sub set_retention
{
	my ($member, $retention) = @_;
	my $literal = PgQuorum::Member::quote($retention);
	PgQuorum::Cluster::Majority::change($member, UNCHANGED,
		"SELECT quorum.set_retention($literal)");
	return;
}

# End the command if the server would refuse a retention, and return the present one.  Nothing is
# changed: quorum.set_retention() checks its argument before it notices a read-only transaction.
sub try_retention
{
	my ($member, $retention) = @_;
	my $sql =
		"BEGIN READ ONLY; DO \$\$ BEGIN PERFORM quorum.set_retention('$retention'); "
	  . 'EXCEPTION WHEN read_only_sql_transaction THEN NULL; END $$; ROLLBACK;'
	  . 'SELECT quorum.retention()';
	return PgQuorum::Cluster::Majority::change($member, UNCHANGED, $sql);
}

# Set the retention.  If that may discard history, first ask, and keep a copy of the store.
sub change_retention
{
	my ($member, $option, $retention) = @_;
	my $present = try_retention($member, $retention);
	if (may_keep_less($retention, $present))
	{
		my $new_words = in_words($retention);
		my $present_words = in_words($present);
		my @plan = (
			"The cluster will keep $new_words, in place of $present_words.",
			'Older versions of keys will be removed for good, on all members. '
			  . 'The keys themselves stay.');
		PgQuorum::Backup::Discard::announce(
			$member, $option,
			plan => \@plan,
			series => 'history',
			otherwise => UNCHANGED);
	}
	set_retention($member, $retention);
	return;
}

# For "create": give a new cluster the default retention, unless a restored backup has brought one
# along, and say what it keeps.  Ends the command if that fails.
sub set_default_retention
{
	my ($member) = @_;
	my $retention = $member->sql('SELECT quorum.retention()');
	if ($retention eq '')
	{
		$retention = DEFAULT_RETENTION;
		set_retention($member, $retention);
	}
	say_line('The cluster keeps ' . in_words($retention) . '; "pg_quorum history" changes that.');
	return;
}

# The command "history": set the retention if there are arguments, and show it.
sub command
{
	my ($member, $option, @words) = @_;
	my $retention = @words ? parse_retention("@words") : undef;
	$member->must_run;
	my $own_setting = $member->sql('SHOW pg_quorum.auto_compaction_retention');
	if ($own_setting =~ /[1-9]/)
	{
		my $problem =
			'while this member leads, its own setting pg_quorum.auto_compaction_retention '
		  . "= '$own_setting' counts instead of the cluster's choice";
		fail(UNCHANGED . ": $problem", 'Change that setting, or set it to 0 on all members.')
		  if defined $retention;
		warning($problem);
	}
	change_retention($member, $option, $retention) if defined $retention;
	my $present =
	  $member->answer('the amount of history is not known', 'SELECT quorum.retention()');
	say_line('The cluster keeps ' . in_words($present) . '.');
	return;
}

1;
