# A holder on a member that is cut off commits no rows, because its lock may have been freed by force.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/cut_off_holder.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new('forced', proxies => 1)->start;
my ($away) = $cluster->followers;
my @others = grep { $_ != $away } $cluster->members;
$cluster->sql($away, 'CREATE TABLE work (n int)');

my $holder = $cluster->session_on($cluster->node($away), '-v', 'VERBOSITY=verbose');
$cluster->send_to($holder,
	"SELECT quorum.session_lease('1h'), 'held ' || quorum.lock('job'); SET pg_quorum.request_timeout = '1s';"
);
$cluster->hear($holder, qr/held/);
$cluster->set_links('cut', $cluster->links_between([$away], \@others));
$cluster->sql($others[0],
	"SELECT quorum.read_barrier(); SELECT quorum.lease_revoke(holder) FROM quorum.locks");
$cluster->wait_until('the member has no leader',
	sub { $cluster->sql($away, 'SELECT leader IS NULL FROM quorum.status') eq 't' });

$cluster->send_to($holder, "INSERT INTO work VALUES (1);\n\\echo END");
$cluster->hear($holder, qr/END/);
like($holder->{out}, qr/ERROR:  57P03/, 'the commit of a holder fails');
$cluster->sql($away, 'INSERT INTO work VALUES (2)');
is($cluster->sql($away, 'SELECT n FROM work'), 2, 'and that of another session does not');

$cluster->heal;
$cluster->agreed;
$cluster->send_to($holder, 'INSERT INTO work VALUES (3);');
ok($cluster->hear($holder, qr/FATAL:  57P01: .* has lost a lock/),
	'the holder ends when its member is back');
is($cluster->sql($away, 'SELECT n FROM work'), 2, 'and has committed nothing');

$cluster->stop('immediate');
done_testing();
