# PgQuorum::Command::Revert - the command "revert": taking a prefix back to an earlier state.
#
# quorum.diff() shows the changes, and quorum.revert() makes them.  Both get the same arguments,
# with the revision at which the command has looked.  So a write during the question cannot make
# the step do more than was shown.  No copy is kept, since the history has the state before it.
#
# $revert is a hash with the member, option, prefix and session, and with these fields about the
# earlier state:
#
#   argument   for the two functions
#   words      the state, as the object of "go back to"
#   has_keys   whether it has any below the prefix
#   notes      further sentences for the person
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Revert.pm

package PgQuorum::Command::Revert;

use strict;
use warnings;
use JSON::PP 'decode_json';
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Inspect;
use PgQuorum::Backup::PrefixState;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Base::Moment;
use PgQuorum::Base::Quoting;
use PgQuorum::Cluster::Difference;
use PgQuorum::Cluster::Majority;
use PgQuorum::Command::Actions;
use PgQuorum::Member::Session;

# The beginning of the message of a failure
use constant UNCHANGED => 'nothing was changed';

# With these, the session's memory is small whatever the server's settings.  The compiler of
# queries alone would take more than all the rest.
my $SETTINGS = <<"SQL";
SET pg_quorum.request_timeout = '${\PgQuorum::Cluster::Majority::ELECTION_SECONDS}s';
SET work_mem = '4MB';
SET temp_buffers = '1MB';
SET jit = off;
SQL

# By the reason of the error.  The server's own hints are for a caller in SQL.
my %HINT_FOR = (
	compacted => 'An earlier state can come from a backup, with --from.',
	keys_changed => 'Run the command again, to see what differs now.',
	undefined_function => 'Finish the upgrade, with "ALTER EXTENSION pg_quorum UPDATE".');

# Takes what Session::execute() has returned.  Returns the output, or ends the command.
sub output_or_fail
{
	my ($revert, $status, $output) = @_;
	my $hint = $HINT_FOR{ PgQuorum::Base::Error::reason($output) };
	$output = ($output =~ s/^HINT: .*\n//mgr) . "HINT:  $hint\n" if $hint;
	return $revert->{member}->output_or_fail(UNCHANGED, $status, $output);
}

sub answer
{
	my ($revert, $sql) = @_;
	return output_or_fail($revert, $revert->{session}->execute($sql));
}

sub has_keys_at
{
	my ($revert, $revision) = @_;
	my $prefix = PgQuorum::Base::Quoting::for_sql($revert->{prefix});
	return answer($revert,
		"SELECT count(*) FROM quorum.range($prefix, prefix => true, revision => $revision, max_rows => 1);"
	);
}

# ---------------------------------------------------------------------------
# The earlier state: each state_* function returns the fields about it

sub state_at_revision
{
	my ($revert, $revision) = @_;
	return (
		argument => "revision => $revision",
		words => "revision $revision",
		has_keys => has_keys_at($revert, $revision));
}

sub state_at_moment
{
	my ($revert, $moment) = @_;

	# An error names the earliest time, which must be in the person's zone.
	my $revision = answer($revert, <<"SQL");
SET TIME ZONE INTERVAL '${\$moment->zone}' HOUR TO MINUTE;
SELECT quorum.revision_at('${\$moment->exact}');
SQL
	return (state_at_revision($revert, $revision),
		words => $moment->in_words . ", which is revision $revision");
}

sub is_of_this_cluster
{
	my ($revert, $backup) = @_;
	my $identity = decode_json(answer($revert, <<'SQL'));
SELECT json_build_object('cluster', cluster_id,
  'members', (SELECT json_object_agg(ltrim(id, '0'), true) FROM quorum.members))
FROM quorum.status;
SQL
	return $backup->has_cluster_of(PgQuorum::Backup::Contents->new(%$identity));
}

sub state_in_backup
{
	my ($revert, $file) = @_;
	my $backup = $file->{contents};
	my @notes = ('The backup: ' . $backup->cluster_in_words . ", revision $backup->{revision}.");
	push(@notes, 'The backup is of ANOTHER cluster.') if !is_of_this_cluster($revert, $backup);
	my $keys = PgQuorum::Backup::PrefixState::declare_cursor(@$revert{qw(member session)},
		$file, $revert->{prefix}, UNCHANGED);
	return (
		argument => "source => '${\PgQuorum::Backup::PrefixState::CURSOR}'",
		words => "its state in \"$file->{name}\"",
		has_keys => $keys > 0,
		notes => \@notes);
}

# ---------------------------------------------------------------------------
# Showing and doing it

sub show
{
	my ($revert, $difference) = @_;
	my $prefix = PgQuorum::Base::Quoting::for_terminal($revert->{prefix});
	plan(
		"The prefix $prefix would go back to $revert->{words}.",
		@{ $revert->{notes} // [] },
		$difference->lines,
		$revert->{has_keys} ? () : 'That state has NO key below the prefix.',
		'Keys with a lease, such as locks, stay as they are.');
	return;
}

# End the command at what is more likely a slip than meant, since --yes would not notice it.
sub refuse_slips
{
	my ($revert, $difference) = @_;
	return if $revert->{option}{force};
	my $prefix = PgQuorum::Base::Quoting::for_terminal($revert->{prefix});
	if (defined $difference->{neighbour} && $revert->{prefix} =~ /[[:alnum:]\x80-\xff]\z/a)
	{
		my $key = PgQuorum::Base::Quoting::for_terminal($difference->{neighbour},
			PgQuorum::Cluster::Difference::KEY_WIDTH);
		fail(
			UNCHANGED . ": the prefix $prefix ends within a name, and so also covers $key",
			'End it with a slash, or add --force if you mean such keys too.');
	}
	if (defined $revert->{option}{from} && !$revert->{has_keys})
	{
		fail(
			UNCHANGED . ": the backup has no key below $prefix",
			'Choose another backup, or add --force to delete the keys.');
	}
	return;
}

# The command line that takes the same prefix to a revision
sub line_for_revision
{
	my ($revert, $revision) = @_;
	my ($option, $prefix) = @$revert{qw(option prefix)};
	my @options = (
		'--revision', $revision,
		(map { ("--$_", $option->{$_}) } grep { defined $option->{$_} } qw(name data)),
		$option->{force} ? '--force' : ());
	my @words = $prefix =~ /\A-/ ? (@options, '--', $prefix) : ($prefix, @options);
	return join(' ', 'pg_quorum revert', map { PgQuorum::Base::Quoting::for_shell($_) } @words);
}

# Make the changes that were seen at the revision $seen.  Returns their revision.
sub carry_out
{
	my ($revert, $arguments, $seen) = @_;
	my $session = $revert->{session};
	local @SIG{qw(INT TERM HUP)} = (sub { $session->cancel }) x 3;
	progress('changing the keys');
	my ($status, $output) = $session->execute("SELECT quorum.revert($arguments);");
	if ($status != 0 && PgQuorum::Base::Error::is_uncertain($output->{sqlstate}))
	{
		relay($output =~ s/\s*\z/\n/r);
		fail(
			'it is not known whether the prefix has gone back',
			'It has changed as a whole, or not at all. Run the command again to see which. '
			  . "Revision $seen has the state before.");
	}
	return output_or_fail($revert, $status, $output);
}

# End the command unless the options name an earlier state.  Returns the moment of --to.
sub check_options
{
	my ($option) = @_;
	fail('"revert" needs one of --to, --revision and --from', 'See "pg_quorum help revert".')
	  if !grep { defined $option->{$_} } qw(to revision from);
	fail('--revision is a number from 1 on')
	  if ($option->{revision} // 1) !~ /\A[1-9]\d{0,17}\z/a;
	return defined $option->{to} ? PgQuorum::Base::Moment->parse($option->{to}) : undef;
}

# Returns $revert.  Ends the command if the earlier state cannot be read.
sub prepare
{
	my ($member, $option, $prefix) = @_;
	my $moment = check_options($option);

	# Without a majority, end the command before the backup is read.
	PgQuorum::Command::Actions::must_take_part($member, UNCHANGED);
	PgQuorum::Cluster::Majority::change($member, UNCHANGED, '');

	my $file;
	if (defined $option->{from})
	{
		PgQuorum::Backup::Inspect::look_in($member->{bin});
		$file = PgQuorum::Backup::PrefixState::open_and_verify($option->{from}, UNCHANGED);
	}
	my $session = PgQuorum::Member::Session->start($member)->feed($SETTINGS);
	my $revert = { member => $member, option => $option, prefix => $prefix, session => $session };
	return { %$revert, state_in_backup($revert, $file) } if $file;
	return { %$revert, state_at_moment($revert, $moment) } if $moment;
	return { %$revert, state_at_revision($revert, $option->{revision}) };
}

sub command
{
	my ($member, $option, $prefix) = @_;
	my $revert = prepare($member, $option, $prefix);
	my $shown = PgQuorum::Base::Quoting::for_terminal($prefix);

	progress('comparing');
	my $seen = answer($revert, 'SELECT quorum.revision();');
	my $arguments =
	  PgQuorum::Base::Quoting::for_sql($prefix) . ", $revert->{argument}, as_of => $seen";
	my $difference = PgQuorum::Cluster::Difference->of_answer(
		answer($revert, PgQuorum::Cluster::Difference::query($prefix, $arguments)));
	return say_line("No key without a lease below $shown differs from $revert->{words}.")
	  if !$difference->count && !$difference->{skipped};

	show($revert, $difference);
	refuse_slips($revert, $difference);
	return if $option->{check} || !$difference->count;
	confirm($option, otherwise => UNCHANGED);

	my $revision = carry_out($revert, $arguments, $seen);
	say_line("The prefix has gone back, in revision $revision. To undo that:");
	say_line('  ' . line_for_revision($revert, $revision - 1));
	return;
}

1;
