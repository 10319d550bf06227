# A member that has lost what it promised is refused for ever, also by peers that
# were restarted meanwhile.  So an acknowledged write is never lost: without the
# members that have it there is no quorum.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/lost_data.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Basename 'dirname';
use File::Path 'rmtree';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

# Autovacuum would let the reset of the WAL damage PostgreSQL's own catalogs.
my $cluster = QuorumCluster->new('lost', conf => 'autovacuum = off')->start;
my $node = $cluster->node(3);
my $data = $node->data_dir;
my $saved = $node->basedir . '/saved';

# Member 2 is down while 1 and 3 acknowledge a write.  Then 1 goes down too, and
# 3 comes back without its memory.
sub loses_its_data
{
	my ($what, $before, $lose) = @_;
	$before->();
	$cluster->node(2)->stop('fast') if $cluster->is_running(2);
	$cluster->start_member(3) unless $cluster->is_running(3);
	$cluster->leader(among => [ 1, 3 ]);
	$cluster->sql(3, "SELECT quorum.put('acknowledged', '$what')");
	$cluster->node(1)->stop('fast');
	$lose->();
	$cluster->start_member(2);

	my $reason;
	ok( $cluster->wait_until("quarantine after $what",
			sub { $reason = $cluster->try_sql(3, 'SELECT quarantined FROM quorum.status') // ''; $reason ne '' }),
		"$what: the member is quarantined");
	like($reason, qr/quorum\.rejoin\(\)/, "$what: quorum.status names the way out");
	note("$what: $reason");
	my ($state, $message) = $cluster->sql_error(2, "SELECT quorum.get('acknowledged')");
	like($state, qr/^(?:57P03|08007)$/, "$what: no quorum rather than a wrong answer");
	($state) = $cluster->sql_error(2, "SET pg_quorum.request_timeout = '1s'; SELECT quorum.put('acknowledged', 'lost')");
	like($state, qr/^(?:57P03|08007)$/, "$what: and no write");

	$cluster->start_member(1);
	ok($cluster->leader(among => [ 1, 2 ]), "$what: the two others have a leader");
	is($cluster->sql(2, "SELECT quorum.get('acknowledged')"), $what, "$what: the write is there");
	($state, $message) = $cluster->sql_error(3, "SELECT quorum.get('acknowledged')");
	is($state, '57P03', "$what: it answers no client");
	like($message, qr/quorum\.rejoin\(\)/, "$what: and names the way out");
	$cluster->sql(3, 'SELECT quorum.rejoin()');
	is($cluster->differences, '', "$what: it joins again");
	$cluster->wait_until("n3 votes",
		sub { ($cluster->try_sql(3, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' });
	return;
}

sub save
{
	$node->stop('fast');
	rmtree($saved);
	system_or_bail('cp', '-a', $data, $saved);
	return;
}

# The first time all members are founders, whose ids are hashes of their names.
# The first leader records which instances they are.
for my $i (1 .. 3)
{
	$cluster->wait_until("the identities on n$i",
		sub { $cluster->sql($i, "SELECT count(DISTINCT r->>'id') FROM quorum.raft_log, jsonb_array_elements(request->'member_change'->'instances') AS r") == 3 })
	  or die 'the identities were not recorded';
}
loses_its_data(
	'replaced disk',
	sub { },
	sub {
		my $conf = slurp_file("$data/postgresql.conf");
		$node->stop('immediate');
		rmtree($data);
		system_or_bail('initdb', '-D', $data, '-A', 'trust', '-N');
		open(my $fh, '>', "$data/postgresql.conf") or die "could not write the configuration: $!";
		print $fh $conf;
		close($fh);
		$cluster->start_member(3);
		$cluster->sql(3, 'BEGIN; CREATE EXTENSION pg_quorum; ALTER ROLE quorum_peer LOGIN; COMMIT');
	});

# t/backup/restore_tools.pl has this loss too.
loses_its_data(
	'cold backup, as rsync puts it back',
	\&save,
	sub {
		$node->stop('fast');
		Damage::restore_like_rsync($saved, $data);
		$cluster->start_member(3);
	}) if $ENV{PGQ_SOAK};

loses_its_data(
	'cold backup, copied over the files',
	\&save,
	sub {
		$node->stop('fast');
		system_or_bail('cp', '-a', "$saved/.", $data);
		$cluster->start_member(3);
	});

# The member shows at intervals how far it has written, so a whole one must pass after the copy.
loses_its_data(
	'copy of the running member, copied over the files',
	sub {
		Damage->new($cluster)->snapshot(3, $saved);
		my %identities;
		$cluster->wait_until(
			'later writes',
			sub {
				$cluster->sql(3, "SELECT quorum.put('later', 'write')");
				$identities{ slurp_file("$data/pg_quorum.identity") } = 1;
				return keys %identities > 2;
			});
	},
	sub {
		$node->stop('fast');
		system_or_bail('cp', '-a', "$saved/.", $data);
		$cluster->start_member(3);
	});

# What it flushes after a crash is beyond the end of that recovery, and no sign of a copy.
$node->stop('immediate');
$cluster->start_member(3);
$cluster->leader;
$cluster->sql(3, "SELECT quorum.put('after', 'the crash')");
my $pid = $cluster->worker_pid(3, 'pg_quorum raft');
$cluster->sql(3, "SELECT pg_terminate_backend($pid)");
$cluster->worker_came_back(3, 'pg_quorum raft', $pid);
is($cluster->current_sql(3, "SELECT quorum.get('after')"),
	'the crash', 'a crash and a restart of the worker quarantine nobody');

# t/identity/reset_wal.pl has this loss too.
loses_its_data(
	'reset WAL',
	sub { },
	sub {
		$node->stop('immediate');
		system_or_bail('pg_resetwal', '-f', $data);
		$cluster->start_member(3);
	}) if $ENV{PGQ_SOAK};

# A volume that is rolled back keeps its inodes, so nothing in the data directory
# shows it.  But the others have heard from a later start, and remember that.
# A hard link keeps the inode of the file that tells copies apart.
my $identity = 'pg_quorum.identity';
save();
unlink("$saved/$identity");
link("$data/$identity", "$saved/$identity") or die "could not link file \"$identity\": $!";
$cluster->start_member(3);
$cluster->leader;
$cluster->sql(3, "SELECT quorum.put('acknowledged', 'later')");
is($cluster->differences, '', 'equal before the volume is rolled back');
$cluster->node($_)->stop('fast') for 1 .. 3;
rmtree($data);
rename($saved, $data) or die "could not rename \"$saved\": $!";
$cluster->start_member(3);
$cluster->start_member(2);
my ($state) = $cluster->sql_error(2, "SELECT quorum.get('acknowledged')");
is($state, '57P03', 'rolled back volume: no quorum rather than a wrong answer');
$cluster->start_member(1);
ok( $cluster->wait_until('quarantine',
		sub { ($cluster->try_sql(3, 'SELECT quarantined FROM quorum.status') // '') =~ /identity/ }),
	'rolled back volume: quarantined by the word of the others');
$cluster->node(3)->restart;
ok($cluster->wait_until('quarantine after a restart', sub { ($cluster->try_sql(3, 'SELECT quarantined FROM quorum.status') // '') ne '' }),
	'also after a restart');
$cluster->sql(3, 'SELECT quorum.rejoin()');
is($cluster->differences, '', 'rolled back volume: it joins again');
is($cluster->sql(3, "SELECT quorum.get('acknowledged')"), 'later', 'with all writes');
is($cluster->findings, '', 'all pages are sound');

$cluster->stop;
done_testing();
