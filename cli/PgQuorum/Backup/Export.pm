# PgQuorum::Backup::Export - reading a member's store with quorum.export(), whether it runs or not.
#
# A stopped member is read in single-user mode.  If it were started, it would vote and serve.
#
# As in etcd, a "serializable" read takes the member's own state, without asking a majority
# whether that is up to date.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Export.pm

package PgQuorum::Backup::Export;

use strict;
use warnings;
use Digest::SHA;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# A snapshot file ends with the SHA-256 of all that comes before.
use constant DIGEST_BYTES => 32;

# This begins an export that needs a majority, and fails if there is none, or the cluster still
# waits for its second member.  With backup.stale, it switches on backup.serializable instead.
# Both are variables of the session.
my $CHOOSE_STATE = <<'SQL';
SET pg_quorum.request_timeout = '5s';
SET backup.serializable = off;
DO $$ DECLARE
  cause text;
  reason text;
  own bigint;
BEGIN
  FOR attempt IN 1 .. 12 LOOP
    BEGIN
      PERFORM quorum.export() LIMIT 1;
      RETURN;
    EXCEPTION WHEN cannot_connect_now OR connection_exception OR object_not_in_prerequisite_state THEN
      cause := SQLERRM;
      GET STACKED DIAGNOSTICS reason = CONSTRAINT_NAME;
      IF reason = 'awaits_second' AND NOT current_setting('backup.stale')::boolean THEN
        RAISE;
      END IF;
    END;
    -- with a leader, the cluster is only slow
    EXIT WHEN (SELECT leader IS NULL FROM quorum.status);
  END LOOP;
  own := quorum.revision(serializable => true);
  IF NOT current_setting('backup.stale')::boolean THEN
    RAISE 'this member reaches no majority, so its state may lack writes'
      USING DETAIL = format('The cause: %s.', cause),
        HINT = 'Make the backup on another member.  To save this state all the same, add --stale.';
  END IF;
  SET backup.serializable = on;
  RAISE WARNING 'this member reaches no majority, so the backup has its own state, of revision %', own
    USING DETAIL = format('Other members may have later writes.  The cause: %s.', cause),
      HINT = 'If several members have survived, keep the backup with the highest revision.';
END $$;
SET pg_quorum.request_timeout = '10min';
SQL

# The command that runs the server of a stopped member in single-user mode
sub single_user_command
{
	my ($member) = @_;
	my @settings =
	  qw(exit_on_error=on search_path=pg_catalog quorum.prefix= lc_messages=C log_destination=stderr);
	my @options = map { ('-c', $_) } @settings;
	return ("$member->{bin}/postgres", '--single', '-D', $member->config_folder, @options,
		'postgres');
}

# The first error among the server's messages, or else their first line
sub cause_in
{
	my ($messages) = @_;
	my ($error) = $messages =~ /(?:ERROR|FATAL|PANIC): +(.*)/;
	return $error if defined $error;
	return $messages =~ s/\n.*//sr;
}

# Execute queries in one session, and call a function with each line of their output.  Returns
# nothing after a success, and otherwise the cause, which may be empty.
#
#   offline     the member is stopped
#   errors      a function that gets each line of the server's messages; the cause then lacks them
sub each_line
{
	my ($member, $queries, $on_line, %how) = @_;
	my @command;
	if ($how{offline})
	{
		@command = single_user_command($member);
		$member->remove_stale_lock;
	}
	else
	{
		@command = $member->psql(map { ('-c', $_) } @$queries);
	}

	# Single-user mode prints its prompts before the first row.
	my $without_prompts = sub { return $on_line->($_[0] =~ s/\A(?:backend> )+//r) };
	my $messages = '';
	my $child = PgQuorum::Base::Child->start(
		[ as_user($member->{user}, @command) ],
		lines => 1,
		output => $without_prompts,
		errors => $how{errors} // \$messages);
	if ($how{offline})
	{
		# Single-user mode takes each line for a whole query.
		my @lines = map { tr/\n/ /r } @$queries;
		$child->feed(join("\n", @lines) . "\n");
	}
	return if $child->finish == 0;
	return $child->error // cause_in($messages);
}

# Call a function with the bytes of each row of quorum.export().  Returns what each_line() does.
#
#   arguments         those of quorum.export(), as SQL
#   limit             the most rows that are read
#   before            statements to execute first
#   offline, errors   as for each_line()
sub each_row
{
	my ($member, $on_row, %how) = @_;
	my $limit = $how{limit} // 'ALL';
	my @queries = (REQUIRE_EXTENSION);
	push(@queries, $how{before}) if defined $how{before};
	push(@queries,
		"COPY (SELECT encode(quorum.export($how{arguments}), 'hex') LIMIT $limit) TO STDOUT");

	my $on_line = sub {
		my ($line) = @_;
		my ($digits) = $line =~ /\A([0-9a-f]+)$/;
		$on_row->(pack('H*', $digits)) if defined $digits;
		return;
	};
	return each_line($member, \@queries, $on_line, %how);
}

# Write the store as a snapshot file of etcd to an open handle, which messages call $target.
# Returns the number of bytes.  Ends the command unless all is written, and fits its digest.
#
#   stale             without a majority, take the member's own state
#   serializable      do not try to reach a majority first
#   room              end the command when more bytes than this have been written
#   offline, errors   as for each_row()
sub stream
{
	my ($member, $target, $out, %how) = @_;
	my $sha = Digest::SHA->new(256);
	my $bytes = 0;

	# The last DIGEST_BYTES so far.  They are hashed only when more follow.
	my $tail = '';

	my $write_piece = sub {
		my ($piece) = @_;
		fail("there is too little room for $target") if defined $how{room} && $bytes > $how{room};
		write_all($out, $piece) or fail("could not write $target: $!");
		$bytes += length($piece);
		$tail .= $piece;
		my $before_tail = substr($tail, 0, -DIGEST_BYTES(), '');
		$sha->add($before_tail);
		progress('saving, megabytes', $bytes >> 20);
		return;
	};
	my $choose_state = 'SET backup.stale = ' . ($how{stale} ? 'on' : 'off') . "; $CHOOSE_STATE";
	my $cause = each_row(
		$member, $write_piece,
		arguments =>
		  q{serializable => current_setting('backup.serializable')::boolean, format => 'etcd'},
		before => $how{serializable} ? 'SET backup.serializable = on' : $choose_state,
		offline => $how{offline},
		errors => $how{errors});
	if (defined $cause)
	{
		fail($bytes ? 'the backup is not complete' : 'nothing was saved', $cause || undef);
	}
	fail('the backup is damaged: its digest does not match its contents') if $sha->digest ne $tail;
	return $bytes;
}

1;
