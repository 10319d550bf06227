# An application that takes every connection that its roles can get, and takes them again after each restart,
# leaves the members the connections that they need, even if it calls itself a member.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/connections.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Select;
use IO::Socket::INET;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);

use constant CONNECTIONS => 25;

# One role gets only its share.
my @ROLES = qw(app1 app2 app3 app4);

my $cluster = QuorumCluster->new('connections', conf => 'max_connections = ' . CONNECTIONS,
	setup => join('', map { "CREATE ROLE $_ LOGIN;" } @ROLES))->start;

# The sessions of a machine that fails without a word must not take places for long.
ok($cluster->checks_clients_soon(1, "usename = 'quorum_peer'"), 'the sessions of other members are checked soon after the last sign of life');

# Start a client that has as many sessions on these members as they give it.
sub start_client
{
	my ($users, $application_name, @members) = @_;
	my $test = $$;
	my $pid = fork() // die "could not fork: $!\n";
	return $pid if $pid != 0;

	my %sessions = map { ($cluster->port($_) => []) } @members;
	my %refused = map { ($_ => 0) } keys %sessions;
	while (getppid() == $test)
	{
		for my $port (keys %sessions)
		{
			my $open = $sessions{$port};
			my $new = @$open < CONNECTIONS && time() > $refused{$port} + 0.3 && IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port");
			if ($new)
			{
				my $user = $users->[ @$open % @$users ];
				my $startup = pack('N', 196608) . "user\0$user\0database\0postgres\0application_name\0$application_name\0\0";
				syswrite($new, pack('N', 4 + length $startup) . $startup);
				push @$open, $new;
			}
			# Each attempt costs the server a process, so it gets a rest when it has no connection left.
			for my $socket (IO::Select->new(@$open)->can_read(0))
			{
				my $n = sysread($socket, my $bytes, 65536);
				$refused{$port} = time() if $n && $bytes =~ /\0C53300\0/;
				@$open = grep { $_ != $socket } @$open unless $n;
			}
		}
		select(undef, undef, undef, 0.01);
	}
	POSIX::_exit(0);
}

sub end_client
{
	my ($pid) = @_;
	kill('KILL', $pid);
	waitpid($pid, 0);
	return;
}

my $app = start_client(\@ROLES, 'pg_quorum/n1', $cluster->members);

# Of 25 connections, 3 are for superusers and 3 for each of the two other members.
sub sessions
{
	my ($i) = @_;
	return $cluster->try_sql($i, "SELECT count(*) FROM pg_stat_activity WHERE usename LIKE 'app_'") // 0;
}
sub is_full { return sessions(@_) >= CONNECTIONS - 10 }

for my $i ($cluster->members)
{
	ok($cluster->wait_until("application on n$i", sub { is_full($i) }, 120), "the application has what it can get on n$i");
}
for my $i ($ENV{PGQ_SOAK} ? $cluster->members : 1)
{
	$cluster->node($i)->restart;
	ok($cluster->wait_until("application on n$i", sub { is_full($i) }, 120), "n$i restarts, and the application has it again");
	ok( $cluster->wait_until("a write on n$i", sub { ($cluster->try_sql($i, "SELECT quorum.put('a', 'b') > 0") // '') eq 't' }, 120),
		"n$i takes a write");
}
cmp_ok(sessions($_), '<=', CONNECTIONS - 9, "the application does not have more on n$_") for $cluster->members;
is($cluster->differences, '', 'all members have the same contents');
ok($cluster->wait_until('a refusal', sub { $cluster->node(1)->log_contains(qr/reserved for other members/) }), 'the application was refused');

end_client($app);

# A superuser can take them all.  A member that needs one tries often, so that it gets the next that is free.
$cluster->node(1)->stop;
my $greedy = start_client([ $cluster->superuser ], 'greedy', 2);
ok($cluster->wait_until('no connection left on n2', sub { $cluster->node(2)->psql('postgres', '', connstr => $cluster->conninfo(2)) != 0 }, 120),
	'a superuser has all connections of n2');
$cluster->node(1)->start;

# After 30 other failures, each of the two links would pause for a second at least.  No slow machine makes them faster.
my @counts;
ok( $cluster->wait_until('attempts', sub {
			my $asked = time();
			my $count = $cluster->try_sql(1, "SELECT failures FROM quorum.pg_stat_quorum_peers WHERE name = 'n2'") || 0;
			push @counts, [ $asked, $count ] if $count >= 30;
			return grep { $count - $_->[1] > 2 * (time() - $_->[0]) + 4 } @counts;
		}),
	'n1 tries often to connect to it');
end_client($greedy);
ok( $cluster->wait_until('a connection', sub { ($cluster->try_sql(1, "SELECT connects FROM quorum.pg_stat_quorum_peers WHERE name = 'n2'") // 0) >= 2 }),
	'and is connected when there are some again');
$cluster->stop;
done_testing();
