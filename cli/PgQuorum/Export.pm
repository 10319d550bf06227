# PgQuorum::Export - reading the store of a member, whether that runs or not.
#
# A stopped member is read in single-user mode.  If it were started, it would vote and serve.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Export.pm

package PgQuorum::Export;

use strict;
use warnings;
use Digest::SHA;
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;

use constant DIGEST_BYTES => 32;

# In the catalog of the first release, quorum.export() has no argument "format".
my $REQUIRE_FORMAT = <<'SQL';
DO $$ BEGIN
  IF to_regprocedure('quorum.export()') IS NOT NULL THEN
    RAISE EXCEPTION 'this version of the extension cannot save snapshot files' USING HINT = 'Run ALTER EXTENSION pg_quorum UPDATE.';
  END IF;
END $$;
SQL

# A backup is wanted most when the majority is lost.
my $CHOOSE_STATE = <<'SQL';
SET pg_quorum.request_timeout = '5s';
SET backup.serializable = off;
DO $$ DECLARE
  cause text;
  own bigint;
BEGIN
  FOR attempt IN 1 .. 12 LOOP
    BEGIN
      PERFORM quorum.revision();
      RETURN;
    EXCEPTION WHEN cannot_connect_now OR connection_exception OR object_not_in_prerequisite_state THEN
      cause := SQLERRM;
    END;
    -- with a leader, the cluster is only slow
    EXIT WHEN (SELECT leader IS NULL FROM quorum.status);
  END LOOP;
  own := quorum.revision(serializable => true);
  SET backup.serializable = on;
  RAISE WARNING 'this member reaches no majority, so the backup has its own state, of revision %', own
    USING DETAIL = format('Other members may have later writes.  The cause: %s.', cause),
      HINT = 'If several members have survived, keep the backup with the highest revision.';
END $$;
SET pg_quorum.request_timeout = '10min';
SQL

# Call a function for each row of quorum.export().  Returns the cause if that has failed.
#
#   arguments  of the call
#   limit      of the rows
#   before     statements to execute first
#   offline    the member is stopped
#   errors     a function for the server's messages
sub each_row
{
	my ($member, $take, %how) = @_;
	my @queries = (
		REQUIRE_EXTENSION, $REQUIRE_FORMAT, $how{before} // (),
		"COPY (SELECT encode(quorum.export($how{arguments}), 'hex') LIMIT "
		  . ($how{limit} // 'ALL')
		  . ') TO STDOUT');
	my @command =
	   !$how{offline}
	  ? $member->psql(map { ('-c', $_) } @queries)
	  : (
		"$member->{bin}/postgres",
		'--single',
		'-D',
		$member->config_folder,
		(   map { ('-c', $_) }
			  qw(exit_on_error=on search_path=pg_catalog quorum.prefix= lc_messages=C log_destination=stderr)
		),
		'postgres');
	$member->remove_stale_lock if $how{offline};
	my $errors = '';
	my $child = PgQuorum::Child->start(
		[ as_user($member->{user}, @command) ],
		lines => 1,
		errors => $how{errors} // \$errors,
		output => sub {
			my ($digits) = $_[0] =~ /\A(?:backend> )*([0-9a-f]+)$/ or return;
			$take->(pack('H*', $digits));
		});
	$child->feed(join('', map { tr/\n/ /r . "\n" } @queries)) if $how{offline};
	return if $child->finish == 0;
	return $child->error // ($errors =~ /(?:ERROR|FATAL|PANIC): +(.*)/)[0] // $errors =~ s/\n.*//sr;
}

# Write a snapshot file to a handle, and return the number of bytes.  With "own", the member does
# not ask the others whether it is up to date.  "room" limits the bytes.
sub stream
{
	my ($member, $target, $out, %how) = @_;
	my ($sha, $tail, $bytes) = (Digest::SHA->new(256), '', 0);
	my $take = sub {
		my ($piece) = @_;
		fail("there is too little room for $target") if defined $how{room} && $bytes > $how{room};
		write_all($out, $piece) or fail("could not write $target: $!");
		$tail .= $piece;
		$sha->add(substr($tail, 0, -DIGEST_BYTES(), ''));
		progress('saving, megabytes', ($bytes += length($piece)) >> 20);
	};
	my $cause = each_row(
		$member, $take, %how,
		before => $how{own} ? 'SET backup.serializable = on' : $CHOOSE_STATE,
		arguments =>
		  q{serializable => current_setting('backup.serializable')::boolean, format => 'etcd'});
	fail($bytes ? 'the backup is not complete' : 'nothing was saved', $cause || undef)
	  if defined $cause;
	fail('the backup is damaged: its digest does not match its contents') if $sha->digest ne $tail;
	return $bytes;
}

1;
