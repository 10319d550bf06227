# A playbook's "join" and "rejoin" succeed again after the member or the cluster has changed.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/playbooks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use LocalMembers;
use Test::More;

my $members = LocalMembers->new;
my ($first_url, $later_url, $other_url) =
  map { 'http://127.0.0.1:' . $members->port($_) } qw(first later other);
my @join = (qw(n2 n1 --learner --client-url), $first_url);

like($members->create('n1'), qr/\A0: /, 'a member');
like($members->join_to(qw(n1 n1)),
	qr/\A0: /, 'a play for all machines runs "join" on the first one too');
like($members->join_to(@join), qr/\A0: .*as a learner/s, 'a learner joins');
like($members->command(qw(n2 serve), $later_url), qr/\A0: /, 'it gets another URL');
like($members->command(qw(n1 promote n2)), qr/\A0: /, 'and a vote');
like(
	$members->join_to(@join),
	qr/\A0: .*warning: .*does not serve.*warning: .*not as a learner.*has joined the cluster\./s,
	'the same "join" warns');
is( $members->sql(
		n2 =>
		  'SHOW pg_quorum.listen_client_urls; SELECT is_learner FROM quorum.members WHERE is_self'),
	"$later_url\nf",
	'and undoes nothing');
like(
	$members->join_to(qw(n2 n1 --client-url), $other_url),
	qr/\A1: .*does not serve/,
	'a URL that it has never served is no success');

like($members->join_to(qw(n3 n1 --learner)), qr/\A0: /, 'a third member joins');
like($members->command(qw(n3 stop --yes)), qr/\A0: /, 'and stops');
like(
	$members->command(qw(n2 rejoin --yes), '127.0.0.1:' . $members->port('n3')),
	qr/\A0: .*needs no new data/s,
	'"rejoin" may name a member that is down');

like($members->command(n1 => $_), qr/\A0: /, "$_ on the member that was joined")
  for qw(leave start);
$members->sql(n2 => 'SELECT quorum.revision()');
like(
	$members->join_to(@join),
	qr/\A0: .*not in the cluster of this member any more/s,
	'"join" succeeds all the same');

ok(unlink($members->home('n2') . '/n2/fulfilled'), 'a release has not noted the options');
like(
	$members->join_to(@join, qw(--data elsewhere)),
	qr/\A0: .*warning: .*with --data/s,
	'its members get warnings');

done_testing();
