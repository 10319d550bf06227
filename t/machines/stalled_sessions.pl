# A member whose disk stalls ends the sessions with pg_quorum.require_leader=always, although the
# server's log is on that disk.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/stalled_sessions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;
use Timeout 'eventually';

my $ALWAYS = '-c pg_quorum.require_leader=always';

my $bed = Hosts->new;
$bed->cluster(3);
my $client = $bed->add('client');

# It waits for notifications, and prints how that ends.
my $LISTEN = <<'PYTHON';
import sys, psycopg
db = psycopg.connect(sys.argv[1], options=sys.argv[2], autocommit=True)
db.execute("SELECT quorum.watch('a')")
print("listens", flush=True)
try:
    for _ in db.notifies():
        pass
except psycopg.OperationalError as error:
    print("ended:", error)
PYTHON

for my $part (qw(follower leader))
{
	my $leader = $bed->leader;
	my ($follower, $other) = $bed->followers;
	my $victim = $part eq 'leader' ? $leader : $follower;
	$bed->wait_until('the service', sub { $victim->try_sql("SELECT quorum.put('a', 'b')") });
	my $listener =
	  $client->start([ '/usr/bin/python3', '-c', $LISTEN, $victim->conninfo, $ALWAYS ]);
	$listener->hear(qr/listens/) or BAIL_OUT($listener->errors);
	my $writes_until_end = sub {
		$other->try_sql("SELECT quorum.put('a', 'b')");
		return $listener->output =~ /^ended/m;
	};
	$victim->with_frozen_disk(
		sub {
			ok($bed->wait_until('the end of the session', $writes_until_end, 30),
				"the session on a stalled $part ends");
			my $conninfo = $victim->conninfo . " connect_timeout=20 options='$ALWAYS'";
			my (undef, undef, $errors) = $client->run([ 'psql', '-Xc', 'SELECT', $conninfo ]);
			like($errors, qr/this member has no leader/, 'and a new one is refused');
		});
	$listener->stop('KILL');
	eventually('the log tells of it afterwards',
		sub { $victim->server_log =~ /"always" were terminated/ });
}
done_testing();
