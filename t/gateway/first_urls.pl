# At a cluster's first start, a client that takes its endpoints from the list of members finds the
# member that it asks, and each that has served it under a leader.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/first_urls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use JSON::PP 'decode_json';
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new(
	'first_urls',
	members => 3,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '120s'");
my $http = HTTP::Tiny->new(timeout => 300, proxy => undef, http_proxy => undef);

sub url { my ($i) = @_; return 'http://' . $cluster->endpoint($i) }

# The answer of a member, as soon as it gives one
sub call
{
	my ($i, $path, $body) = @_;
	my $answer;
	$cluster->wait_until("$path on n$i",
		sub { ($answer = $http->post(url($i) . "/v3/$path", { content => $body }))->{success} });
	return decode_json($answer->{content});
}

sub listed_urls
{
	my ($i, $body) = @_;
	my $members = call($i, 'cluster/member/list', $body)->{members};
	return [ sort map { @{ $_->{clientURLs} // [] } } @$members ];
}

$cluster->make_member(1);
is_deeply(listed_urls(1, '{}'), [ url(1) ], 'a member lists its own URL before it has a leader');

$cluster->make_member($_) for 2, 3;
for my $i ($cluster->members)
{
	# A call that comes earlier does not wait for the URL.  Then only its own member lists that.
	$cluster->wait_until("a leader for n$i",
		sub { $cluster->try_sql($i, 'SELECT leader FROM quorum.status') });
	call($i, 'kv/put', '{"key": "YQ=="}');
	ok(grep({ $_ eq url($i) } @{ listed_urls($i % 3 + 1, '{"linearizable": true}') }),
		"once n$i has taken a write, another member lists its URL");
}

$cluster->stop;
done_testing();
