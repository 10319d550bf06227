# A REVOKE ends whatever a role follows, on a member and on a proxy.  And a session that is never
# idle for long gets its events there too.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_privileges.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession 'bytes_of';
use QuorumCluster;
use Test::More;

my $cluster =
  QuorumCluster->new('revoked', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $proxy = $cluster->start_proxy("listen_addresses = '127.0.0.1'");
my %nodes = (member => $cluster->node(1), proxy => $proxy);

sub put { my ($value) = @_; return $cluster->sql(1, "SELECT quorum.put('k', '$value')") }

# The session's next notification, or the error of its statement
sub news_of
{
	my ($session) = @_;
	return eval { $session->hear } // $@;
}

for my $place (sort keys %nodes)
{
	my $node = $nodes{$place};
	$node->safe_psql('postgres', 'CREATE ROLE app LOGIN IN ROLE quorum_reader');
	my $first = put('before');
	my %sessions =
	  map { $_ => IdleSession->on_port($node->port, 'app', 'postgres') } qw(watch stream);
	$sessions{watch}->sql("SELECT quorum.watch('k', start_revision => $first)");
	$sessions{stream}->begin("CALL quorum.watch_stream('k', start_revision => $first)");
	like(news_of($sessions{$_}), qr/before/, "$place: a $_ has begun") for sort keys %sessions;
	my $polling = IdleSession->on_port($node->port, 'app', 'postgres');
	my $subscribed = $polling->poll({ id => 1, watch => { key => bytes_of('k') } })->{subscribed};

	$node->safe_psql('postgres', 'REVOKE quorum_reader FROM app');
	put('secret');
	like(news_of($sessions{$_}), qr/permission denied/, "$place: REVOKE ends a $_")
	  for sort keys %sessions;
	ok($subscribed && $polling->hear->{poll}, "$place: and a subscription") if $place eq 'member';

	# All statements are sent at once, so the session is never idle.
	my $busy = IdleSession->on_port($node->port, $cluster->superuser, 'postgres');
	$busy->begin(
		"SELECT quorum.watch('k', start_revision => $first)",
		('SELECT pg_sleep(0.1)') x 30,
		'SELECT pg_sleep(600)');
	like(news_of($busy) . news_of($busy), qr/before.*secret/s, "$place: a busy session catches up");
}

$proxy->stop;
$cluster->stop;
done_testing();
