# A session that is told of the loss of its lease has lost it for good.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lost_lease.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

my $cluster = QuorumCluster->new('lost', members => 1, conf => "pg_quorum.request_timeout = '1h'")->start;
my $ttl = 200;

sub request { my ($session, $sql) = @_; $session->{out} = ''; $cluster->send_to($session, "$sql\n\\echo END"); return }
sub answer { my ($session) = @_; $cluster->hear($session, qr/^END$|connection to server was lost/m); return $session->{out} }
sub ask { my ($session, $sql) = @_; request($session, $sql); return answer($session) }

sub has_keys
{
	my ($name, $n) = @_;
	return $cluster->wait_until("$name has $n keys", sub { $cluster->sql(1, "SELECT quorum.count('$name/', prefix => true)") == $n });
}

# Nobody renews leases for longer than the TTL, but nobody lets them expire either.
my ($holder, $waiter, $revoked) = map { $cluster->session(1) } 1 .. 3;
ask($_, "SELECT quorum.session_lease('${ttl}s');") for $holder, $waiter;
ask($holder, "SELECT quorum.lock('first');");
ask($waiter, "SELECT quorum.put('second/', '', lease => quorum.session_lease());");
request($waiter, "SELECT quorum.lock('first');");
has_keys('first', 2);
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->stop_asleep(1, $worker);
$cluster->advance_clock($ttl);
like(ask($holder, "SELECT quorum.unlock('first');"), qr/FATAL: .* has lost a lock/, 'a holder ends when its lease is lost');
like(answer($waiter), qr/lease of this session expired/, 'a session that only waits gets an error');
kill('CONT', $worker);

# A session without locks gets a new lease.
ask($revoked, "SELECT quorum.session_lease('${ttl}s'); SELECT quorum.session_lease() AS old \\gset\nSELECT quorum.lease_revoke(:old);");
$cluster->advance_clock($ttl / 3);
$cluster->wait_until('a new lease', sub { ask($revoked, "SELECT quorum.session_lease('1h') <> :old;") =~ /^t$/m });
ask($revoked, "SELECT quorum.put('alive', 'x', lease => quorum.session_lease());");
like(ask($revoked, "SELECT lease = quorum.session_lease() FROM quorum.get_kv('alive');"), qr/^t$/m, 'the new lease stays');
unlike(ask($revoked, "SELECT quorum.lock('fourth'); DISCARD ALL; SELECT quorum.session_lease('1h'), quorum.lock('fifth');"), qr/ERROR|FATAL/, 'what the session gives up is no loss');

ok(has_keys('first', 0), 'the lock of the holder becomes free');
ok(has_keys('second', 0), 'and the key of the session that waited');

$cluster->stop('immediate');
done_testing();
