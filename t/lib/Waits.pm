# Waits - conditions for which tests of faults wait, in place of a fixed time.
#
#   await_writes($cluster, $member, 20);
#   await_failed_read($cluster, $member);
#   await_trim($cluster, $leader, $index);
#   make_leader($cluster, $member);
#
# They die if the condition does not come true.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Waits.pm

package Waits;

use strict;
use warnings;
use Carp;
use Exporter 'import';

our @EXPORT_OK = qw(await_writes await_failed_read await_trim make_leader);

# Until a member has applied so many more revisions.  One session asks, because a new one for
# each question would cost more than the writes.
sub await_writes
{
	my ($cluster, $i, $count) = @_;
	my $loop = <<"SQL";
DO \$\$
DECLARE
	goal bigint := quorum.revision(serializable => true) + $count;
BEGIN
	WHILE quorum.revision(serializable => true) < goal LOOP
		PERFORM pg_sleep(0.02);
	END LOOP;
END \$\$
SQL
	$cluster->wait_until("$count writes on n$i", sub { defined $cluster->try_sql($i, $loop) })
	  or croak "n$i gets no writes";
	return;
}

# Until a member has been without a quorum for so long that a call there has timed out.
sub await_failed_read
{
	my ($cluster, $i) = @_;
	$cluster->wait_until("a failed read on n$i",
		sub { ($cluster->sql_error($i, 'SELECT quorum.revision()'))[0] eq '57P03' })
	  or croak "n$i still has a quorum";
	return;
}

# Until a follower whose log ends at this index needs a snapshot.  The leader keeps more for a
# follower until it misses it.
sub await_trim
{
	my ($cluster, $leader, $index) = @_;
	$cluster->wait_until(
		"a shorter log on n$leader",
		sub { $cluster->sql($leader, "SELECT min(index) > $index + 1 FROM quorum.raft_log") eq 't' }
	) or croak "n$leader keeps its log";
	return;
}

# Until this member leads, and all know it.
sub make_leader
{
	my ($cluster, $i) = @_;
	$cluster->wait_until(
		"n$i to lead",
		sub {
			my $leader = $cluster->leader;
			return $cluster->agreed if $leader == $i;
			$cluster->try_sql($leader, "SELECT quorum.move_leader('n$i')");
			return 0;
		}) or croak "n$i does not lead";
	return;
}

1;
