# Members that know each other by names: with IPv6 and IPv4 addresses of which one works, with a name
# server that is silent, and with one that gives a new address.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/member_names.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(pg_ctl);
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my @members = map { $bed->add("n$_") } 1 .. 3;
my ($n1, $n2, $n3) = @members;
$n1->create('--address', $n1->dns_name);
$_->join_cluster($n1, '--address', $_->dns_name) for $n2, $n3;

sub takes_write
{
	my ($host) = @_;
	return $bed->wait_until('a write on ' . $host->name,
		sub { $host->try_sql("SELECT quorum.put('a', 'b')") });
}

# The member opens all its connections anew, and so do the others to it.
sub restart_worker
{
	my ($host) = @_;
	$host->sql(
		"SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'"
	);
	return;
}

# A new server knows no address that has worked.
sub restart_server { my ($host) = @_; pg_ctl($host, 'restart'); return }

my ($follower) = $bed->followers;
for my $verdict ('reject with tcp reset', 'drop')
{
	$_->must(
		[
			'nft',
			"add table ip6 wall; flush table ip6 wall; add chain ip6 wall in { type filter hook input priority 0; };"
			  . "add rule ip6 wall in tcp dport 5440 $verdict"
		]) for @members;
	like($follower->must([qw(getent ahosts n1.test)]), qr/^fd77:/, 'the IPv6 address comes first');
	restart_server($follower);
	ok(takes_write($follower), "a member finds the others by IPv4 if IPv6 says \"$verdict\"");
}
$_->must([qw(nft delete table ip6 wall)]) for @members;

$bed->silence_names;
restart_worker($follower);
ok(takes_write($follower), 'while the name server is silent, the last addresses are used');
restart_server($follower);
ok( $bed->wait_until(
		'the cause', sub { $follower->server_log =~ /could not look up host name "n\d\.test"/ }),
	'a server that knows none logs the cause');
$bed->answer_names;
ok(takes_write($follower), 'and joins in when the name server answers');

my $leader = $bed->leader;
$leader->new_address;
ok(takes_write($_), 'the leader has a new address: ' . $_->name . ' takes writes') for @members;

done_testing();
