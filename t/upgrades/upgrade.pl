# A cluster of a release is upgraded member by member, under load: clients lose
# nothing and notice nothing.  The first member goes back once; only with PGQ_SOAK do etcd's clients
# and the contenders for locks run during that too.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdConsole;
use IdleSession 'bytes_of';
use IPC::Run;
use JSON::XS;
use Lockers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Releases;
use Test::More;

Psql::keep_all_sessions();

# That of the present tree
use constant CLUSTER_VERSION => 3;

my $cluster;

# Restart a member with another library: that of a release, if one is given.
sub restart
{
	my ($i, $release) = @_;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), $release);
	$cluster->start_member($i);
	return;
}

sub install
{
	my ($i, $release) = @_;
	restart($i, $release);
	$cluster->agreed or die "n$i does not take part";
	$cluster->wait_until("a write on n$i", sub { $cluster->try_sql($i, "SELECT quorum.put('installed', 'n$i')") }) or die "n$i does not catch up";
	$cluster->await_gateways;
	return;
}

sub log_of { return slurp_file($cluster->node($_[0])->logfile) }
sub problem { return $cluster->sql($_[0], 'SELECT reason FROM quorum.status') }

# The diagnosis is right, although only some members report.  The extension is not updated yet.
sub diagnoses
{
	my ($i, $upgraded) = @_;
	my $query = q{CREATE OR REPLACE FUNCTION pg_temp.diagnose() RETURNS jsonb AS '$libdir/pg_quorum', 'quorum_diagnose' LANGUAGE C;
		SELECT d->>'survives', jsonb_array_length(jsonb_path_query_array(d, '$.members[*] ? (@.version != null)')) FROM pg_temp.diagnose() d};
	return ok($cluster->wait_until('a diagnosis', sub { $cluster->sql($i, $query) eq "1|$upgraded" }), "n$i: one member may fail, and $upgraded have told their version");
}

# Each kind of call gives up its place on this member, in commands that the older members know.
sub gives_up_places
{
	my ($i) = @_;
	my $console = EtcdConsole->new;
	my $has = sub { my ($n) = @_; return $cluster->wait_until("$n places", sub { $cluster->sql($i, "SELECT quorum.count('mixed/', prefix => true)") == $n }) };
	my $lease = $cluster->sql($i, "SELECT quorum.lease_grant('1h')");
	$cluster->sql($i, "SELECT quorum.acquire('mixed', 'holder ' || n, '1h', 2) FROM generate_series(1, 2) n");
	is($cluster->sql($i, "SELECT quorum.acquire('mixed', 'late', '1h', 2, '100ms'), quorum.count('mixed/', prefix => true)"), '|2', 'mixed: acquire() times out');
	for my $call ("acquire('mixed', 'late', '1h', 2, '30s')", "lock('mixed')")
	{
		my $session = $cluster->session($i);
		$cluster->send_to($session, "SELECT quorum.$call;");
		$has->(3) or die 'the call does not wait';
		my $pid = $cluster->sql($i, "SELECT pid FROM pg_stat_activity WHERE query = \$\$SELECT quorum.$call;\$\$");
		$cluster->sql($i, 'SELECT quorum.read_barrier()');
		$cluster->wait_until('its sleep', sub { slurp_file("/proc/$pid/stat") =~ /\) S / });
		$cluster->sql($i, "SELECT pg_cancel_backend($pid)");
		ok($cluster->hear($session, qr/canceling statement/) && $has->(2), "mixed: $call is cancelled");
		$cluster->close_session($session);
	}
	for my $id ($lease, 0)
	{
		my $call = $console->begin($cluster->endpoint($i), 'Lock/Lock', { name => $console->bytes('mixed'), lease => $id });
		$has->(3) or die 'the call does not wait';
		$call->cancel;
		ok($has->(2), "mixed: Lock with the lease $id is cancelled");
	}
	return;
}

# What a poll says about each item
sub poll
{
	my ($i, @items) = @_;
	my $items = encode_json(\@items);
	my $query = qq{CREATE OR REPLACE FUNCTION pg_temp.poll(text) RETURNS text AS '\$libdir/pg_quorum', 'quorum_poll' LANGUAGE C;
		SELECT pg_temp.poll(json_build_object('seen', quorum.revision(), 'items', json '$items')::text)};
	my $answers;
	$cluster->wait_until('all answers', sub { @{ $answers = decode_json($cluster->sql($i, $query))->{items} // [] } == @items }) or die 'no answer';
	return join(', ', map { join(' ', grep { /admitted|error|lost|token/ } sort keys %$_) || 'left' } @$answers);
}

# Polls too write only what an older member knows.
sub polls
{
	my ($i, $older, $version) = @_;
	my @items = map { +{ %$_, ttl_ms => 3_600_000 } }
	  { key => bytes_of('polled') }, map { +{ lock => bytes_of('polled'), holder => bytes_of($_) } } qw(a b c never);
	my @leaves = map { +{ %$_, leave => \1 } } @items;
	is(poll($i, @items[ 0 .. 3 ]), 'token, admitted token, token, token', 'mixed: a poll enters');
	is(poll($i, @leaves[ 1, 2, 4 ], $items[3]), 'left, left, left, admitted token', 'mixed: it leaves, renews and is admitted');
	is($cluster->sql($older, "SELECT quorum.count('polled', prefix => true), quorum.acquire('polled', 'c', '1h') > 0"), '2|t', 'mixed: an older member agrees');
	is($cluster->sql($i, "SELECT count(*) FROM quorum.raft_log WHERE request ?| '{guard, leased_batch}'"), 0, 'mixed: no command has a guard or a batch')
	  if $version < 3;
	return;
}

# Puts, reads, watches and renewals of a lease through etcd's API, and contenders for two locks
sub start_clients
{
	my $steady = { out => '', err => '' };
	$steady->{run} = IPC::Run::start([ "$FindBin::RealBin/../../test/etcd/steady", $cluster->endpoints ], '<', \undef, '>', \$steady->{out}, '2>', \$steady->{err}, IPC::Run::timeout(1000));
	$cluster->wait_until('clients', sub { $cluster->sql(1, "SELECT quorum.count('steady/', prefix => true)") == 3 });

	# The short TTL frees the lock of a session that has ended with its member.  No check needs its lease.
	return ($steady, map { my ($name, @options) = @$_; ($name => Lockers->new($cluster, name => $name, sessions => 3, hold => 100, duration => 900, limit => 1000, @options)) }
		  [ 'session', ttl => 5 ], [ 'named', ttl => 3600, named => 1 ]);
}

sub check_clients
{
	my ($steady, %lockers) = @_;
	$cluster->wait_until('enough puts', sub { $cluster->sql(1, "SELECT min(version) > 100 FROM quorum.range('steady/', prefix => true)") eq 't' });
	$steady->{run}->signal('TERM');
	$steady->{run}->finish;
	note($steady->{out});
	my %count = $steady->{out} =~ /(\w+)=(\d+)/g;
	cmp_ok($count{$_} // 0, '>', 20, "the clients had $_") for qw(puts reads renewals events);

	# These clients give up before the members do.
	is("$count{failed} $count{missed}", '0 0', 'no call failed twice or waited for the request timeout, and no watch missed an event')
	  or diag($steady->{out} =~ /(failed: .*\n)/g, $steady->{err});
	cmp_ok($count{worst_ms}, '<', 4000, 'no call took longer than an election') if $ENV{PGQ_SOAK};

	for my $name (sort keys %lockers)
	{
		$lockers{$name}->await_rounds(30);
		$lockers{$name}->stop;
		%count = $lockers{$name}->finish;
		note("$name: ", join(', ', map { "$_=$count{$_}" } sort keys %count));
		cmp_ok($count{locked}, '>', 20, "$name: the lock goes round");
		is("$count{twice} $count{false_assert} $count{hung}", '0 0 0', "$name: no token was used twice");

		# A session ends with its member, and its lock with it, a moment before the client notices.
		is($count{overlaps}, 0, "$name: never two holders") if $name eq 'named';
	}
	return;
}

for my $release (grep { $_->{rolling} } releases())
{
	$cluster = QuorumCluster->new("upgrade_$release->{name}",
		postgres => $release->{postgres},
		gateway  => 1,
		conf     => "pg_quorum.election_timeout = '2s'\npg_quorum.request_timeout = '60s'");
	$cluster->start;
	is($cluster->sql($_, "SELECT setting FROM pg_config WHERE name = 'BINDIR'"), "$release->{postgres}/bin", "n$_ runs release $release->{name}")
	  for $cluster->members;

	# Members report to each other, and have longer keys, from cluster version 2 on.
	my $version = $release->{cluster_version};
	my $raises  = $version < CLUSTER_VERSION;
	$cluster->wait_until('its cluster version', sub { $version == 1 || log_of($_) =~ /raised from \d to $version/ }) for $cluster->members;

	my $token = $cluster->sql(1, "SELECT quorum.acquire('held', 'worker', ttl => '1h')");
	my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");
	$cluster->sql(1, "SELECT quorum.put('leased', 'x', lease => $lease)");

	# ---------------------------------------------------------------------------
	# The upgrade
	# ---------------------------------------------------------------------------

	my ($b, $c);
	my $long_put = "SELECT quorum.put(repeat('k', 2656), 'long') > 0";
	$cluster->under_load('upgrade', sub {
		my $leader = $cluster->leader;
		($b, $c) = grep { $_ != $leader } $cluster->members;
		my @clients = $ENV{PGQ_SOAK} ? start_clients() : ();
		install($b, undef);
		if ($raises)
		{
			ok($cluster->wait_until('both links', sub { problem($b) =~ /^Members have an older pg_quorum: n\d, n\d\.  The cluster version is $version\.$/ }),
				"n$b names the older ones") or diag(problem($b));
		}
		diagnoses($b, $version == 1 ? 1 : 3);
		gives_up_places($b);
		polls($b, $c, $version);
		is(($cluster->sql_error($b, $long_put))[0], '54000', "n$b refuses a key that the others would refuse") if $version == 1;
		install($b, $release);
		pass("n$b has gone back");
		@clients = start_clients() if !@clients;
		install($b, undef);
		install($c, undef);
		if ($raises)
		{
			ok($cluster->wait_until('a notice', sub { problem($_) =~ /older pg_quorum: n$leader\./ }), "n$_ has heard the versions of all") for $b, $c;
		}
		unlike(log_of($_), qr/cluster version raised from $version/, "n$_ works as the oldest member does") for $b, $c;
		diagnoses($c, $version == 1 ? 2 : 3);
		install($leader, undef);
		ok($cluster->wait_until("the new cluster version on n$_", sub { log_of($_) =~ /cluster version raised from \d to 3/ }), "n$_ has the new cluster version")
		  for $cluster->members;
		check_clients(@clients);
	}, rate => 10, timeout => 120);
	is($cluster->sql($b, $long_put), 't', 'keys can be longer now');

	is($cluster->sql(2, "SELECT quorum.acquire('held', 'other') IS NULL"), 't', 'the lock that was held is held');
	is($cluster->sql(3, "SELECT quorum.release('held', $token)"), 't', 'by its holder');
	is($cluster->sql(1, "SELECT quorum.get('leased')"), 'x', 'the lease lives');
	ok($cluster->wait_until('no reason', sub { problem($_) eq '' }), "n$_ has no problem") for $cluster->members;

	# ---------------------------------------------------------------------------
	# The old SQL, and the way back
	# ---------------------------------------------------------------------------

	$cluster->sql($_, 'ALTER EXTENSION pg_quorum UPDATE') for $cluster->members;
	is($cluster->sql($b, "SELECT quorum.put('updated', 'yes') > 0"), 't', 'the extension is updated');

	if (!$raises)
	{
		install($b, $release);
		is($cluster->differences, '', 'a release with the same cluster version can come back');
		$cluster->stop;
		next;
	}

	restart($b, $release);
	ok($cluster->wait_until('a refusal', sub { log_of($b) =~ /the cluster version is 3, this pg_quorum knows versions 1 to $version/ }), 'the release refuses to take part, and says why');
	is($cluster->sql($c, "SELECT quorum.put('without', 'it') > 0"), 't', 'the others work');
	install($b, undef);
	is($cluster->differences, '', 'with the new version it takes part again');

	$cluster->stop;
}

done_testing();
