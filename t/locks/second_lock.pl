# A session's lock has one caller: a second call, of an inner function or of another client of a
# pooler, is refused.  An unlock that fails still frees the lock.
#
# Tier: ci
# Needs: pgbouncer
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/second_lock.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Pooler;
use QuorumCluster;
use RowLocker;
use Test::More;
use Timeout 'eventually';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new('second', members => 2)->start;
my $proxy = RowLocker::start_proxy($cluster, 'proxy', 1);
my @ways = (
	[ "lock('l')", 'unlock' ],
	[ "try_lock('l')", 'unlock' ],
	[ "campaign('l', 'me')", 'resign' ],
	[ "semaphore_acquire('l', 2)", 'semaphore_release' ]);

sub keys_below
{
	my ($prefix) = @_;
	return $cluster->sql(1, "SELECT quorum.count('$prefix', prefix => true)");
}

sub session
{
	my ($node) = @_;
	my $session = RowLocker->new($cluster, $node->connstr('postgres'));
	$session->run("SELECT quorum.session_lease('1h')");
	return $session;
}

for my $node ($cluster->node(1), $proxy)
{
	my $session = session($node);
	for my $way (@ways)
	{
		my ($take, $give) = ("quorum.$way->[0]", "quorum.$way->[1]('l')");
		my $name = $node->name . ", $way->[0]";

		is( $session->run(
				"BEGIN; SELECT $take > 0; DO \$\$BEGIN PERFORM $take, $give; END\$\$; ROLLBACK"),
			't 55006',
			"$name: an inner call is refused");
		is($session->run("SELECT $take; CALL quorum.wait_lock('l')"),
			'55006 55006', "$name: so are those of later transactions");
		is(keys_below('l/'), 1, "$name: the outer lock stays");
		is($session->run("SELECT $give; SELECT $give"), 't f', "$name: a refusal does not count");
		is(keys_below('l/'), 0, "$name: the lock is free");
	}
}

my $pooler = Pooler->start($cluster->port(1), 1);
my ($first, $next) =
  map { RowLocker->new($cluster, 'host=127.0.0.1 dbname=postgres port=' . $pooler->port) } 1, 2;
is($first->run("SELECT quorum.lock('pooled') > 0"), 't', 'a client of a pooler takes a lock');
is($next->run("SELECT quorum.lock('pooled')"),
	'55006', 'the next client of its connection does not get it');
undef $pooler;

# Without a majority, one call times out and one is cancelled
my @holders = map { session($cluster->node(1)) } @ways;
$holders[$_]->run("SELECT quorum.lock('kept/$_'), quorum." . ($ways[$_][0] =~ s/'l'/'freed\/$_'/r))
  for keys @ways;
$holders[0]->run("SET statement_timeout = '300ms'");
$_->run("SET pg_quorum.request_timeout = '1s'") for @holders;
$cluster->node(2)->stop('immediate');
$holders[$_]->start("SELECT quorum.$ways[$_][1]('freed/$_')") for keys @ways;
like($holders[$_]->result, qr/^(57014|57P03|08007)$/, "$ways[$_][1] fails without a majority")
  for keys @ways;
$cluster->start_member(2);
$cluster->leader;
eventually('the locks become free all the same', sub { keys_below('freed/') == 0 });
is(keys_below('kept/'), scalar(@ways), 'and the sessions keep their other locks');
is( $holders[1]->run(
		"RESET pg_quorum.request_timeout; SELECT quorum.unlock('freed/1'), quorum.lock('freed/1') > 0"
	),
	'f|t',
	'a session can repeat the call, and take the lock anew');

# The call of a proxy reaches no member.  It may have learned of the second one.
my $remote = session($proxy);
$remote->run("SELECT quorum.lock('remote')");
$cluster->node($_)->stop('fast') for 1, 2;
$cluster->send_to($remote->{session}, "SELECT quorum.unlock('remote');");
ok($cluster->hear($remote->{session}, qr/57P0[13]/), 'unlock fails on a proxy without members');
$cluster->start_member($_) for 1, 2;
$cluster->leader;
eventually('that lock becomes free too', sub { keys_below('remote/') == 0 }, 40);

$proxy->stop;
$cluster->stop;
done_testing();
