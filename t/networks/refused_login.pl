# A member that refuses the login ends no raft worker of the others.  With its default sslmode, libpq
# then tries again without TLS, on a new socket that has the number of the old one.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/refused_login.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('refused', login => 'user=quorum_peer sslmode=prefer')->start;
my $n3 = $cluster->node(3);
my $hba = $n3->data_dir . '/pg_hba.conf';

sub workers
{
	return [ map { $cluster->worker_pid($_, 'pg_quorum raft') } 1, 2 ];
}
my $workers = workers();

rename($hba, "$hba.before") or die "could not rename $hba: $!\n";
append_to_file($hba, "host all quorum_peer all reject\n" . slurp_file("$hba.before"));
$n3->restart;
for my $i (1, 2)
{
	ok( $cluster->wait_until(
			'the refusal',
			sub {
				$cluster->node($i)
				  ->log_contains(qr/could not talk to member "n3".*rejects connection/);
			}),
		"n$i logs why it is refused");
	is($cluster->sql($i, "SELECT quorum.put('a', 'b') > 0"), 't', 'and takes writes');
}
like(
	slurp_file($n3->logfile),
	qr/rejects connection.*SSL encryption.*rejects connection.*no encryption/s,
	'libpq has tried both ways');
is_deeply(workers(), $workers, 'their workers go on');

rename("$hba.before", $hba) or die "could not restore $hba: $!\n";
$n3->reload;
ok($cluster->wait_until('a write', sub { $cluster->try_sql(3, "SELECT quorum.put('a', 'c')") }),
	'the member is back once it lets them in');
$cluster->stop;

done_testing();
