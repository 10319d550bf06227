# Members that reach each other by host names: the look-up needs no free worker slot, and a name server
# that fails or does not answer takes no address away that was known.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/host_names.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $answer = "$PostgreSQL::Test::Utils::tmp_check/names";

# What the name server says from now on: an address, "fail" or "hang".
sub set_answer
{
	my ($text) = @_;
	open(my $fh, '>', "$answer.new") or die "could not write $answer.new: $!\n";
	print $fh "$text\n";
	close($fh);
	rename("$answer.new", $answer) or die "could not rename $answer.new: $!\n";
	return;
}

# The raft, flusher and notifier workers and PostgreSQL's logical replication launcher take all slots.
my $cluster = QuorumCluster->new('names', host => 'member.test', conf => 'max_worker_processes = 4');
set_answer('127.0.0.1');
{
	local %ENV = (%ENV, PGQ_NAMES => $answer,
		LD_PRELOAD => abs_path("$FindBin::RealBin/../../test/build/names.so"));
	$cluster->start;
}
pass('the members find each other without a free worker slot');
unlike(slurp_file($cluster->node($_)->logfile), qr/FATAL:  cannot/, "n$_ can be called as soon as it runs") for $cluster->members;

# Can this member reach the others?  A follower can write only through its own connections.
sub takes_write
{
	my ($i) = @_;
	return ($cluster->try_sql($i, "SELECT quorum.put('a', 'b') > 0") // '') eq 't';
}

# A member whose worker begins anew, as after any error, and must connect again.
sub restart_worker
{
	my ($i) = @_;
	my $pid = $cluster->worker_pid($i, 'pg_quorum raft');
	$cluster->sql($i, "SELECT pg_terminate_backend($pid)");
	$cluster->worker_came_back($i, 'pg_quorum raft', $pid) or die "no raft worker on n$i\n";
	return;
}

for my $trouble ('fail', 'hang')
{
	my ($follower) = $cluster->followers;

	# addresses that are older than a second are looked up again
	set_answer($trouble);
	$cluster->advance_clock(1.5);
	my $from = time();
	restart_worker($follower);
	ok( $cluster->wait_until("a write on n$follower", sub { takes_write($follower) }),
		"name server says \"$trouble\": a member finds the others where they were");
	note(sprintf('after %.1f s', time() - $from));
	set_answer('127.0.0.1');
	$cluster->agreed;
}

# A name that leads to another address
my ($follower) = $cluster->followers;
set_answer('127.0.0.9');
$cluster->advance_clock(1.5);
restart_worker($follower);
$cluster->wait_until('a wrong address', sub {
		slurp_file($cluster->node($follower)->logfile) =~ /could not talk to member.*127\.0\.0\.9/ })
  or fail('the new address is used');
set_answer('127.0.0.1');
ok( $cluster->wait_until("a write on n$follower", sub { takes_write($follower) }),
	'a member follows a name to a new address');

$cluster->stop;
done_testing();
