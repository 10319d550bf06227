# Bench::Puts - a modest client, which shows how long other work delays a put.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Puts.pm

package Bench::Puts;

use strict;
use warnings;
use Bench::Common qw(file_content spawn wait_until);
use Exporter 'import';
use Time::HiRes 'time';

our @EXPORT_OK = qw(beside_puts);

# Puts, one after another with a pause, until the key "stop" exists
my $PUTS = <<'SQL';
SET pg_quorum.request_timeout = '10min';
SET pg_quorum.commit_mode = immediate;
DO $$
DECLARE
	began timestamptz;
	longest interval := '0';
BEGIN
	RAISE NOTICE 'begun';
	WHILE quorum.get('stop', serializable => true) IS NULL LOOP
		began := clock_timestamp();
		PERFORM quorum.put('steady', 'x');
		longest := greatest(longest, clock_timestamp() - began);
		PERFORM pg_sleep(0.01);
	END LOOP;
	PERFORM quorum.delete('stop');
	RAISE NOTICE 'longest %', extract(epoch FROM longest);
END $$
SQL

# Call a function.  Returns its seconds, and those of the longest put on the leader meanwhile.
sub beside_puts
{
	my ($cluster, $work) = @_;
	my $log = "$cluster->{dir}/puts.log";
	unlink($log);
	my $pid = spawn($log, $cluster->psql($cluster->leader, $PUTS));
	wait_until(60, 'the first put', sub { -s $log });
	my $began = time();
	$work->();
	my $seconds = time() - $began;
	$cluster->sql(1, q{SELECT quorum.put('stop', '')});
	waitpid($pid, 0);
	my ($longest) = file_content($log) =~ /longest ([\d.]+)/
	  or die 'the puts have failed: ', file_content($log), "\n";
	return ($seconds, $longest);
}

1;
