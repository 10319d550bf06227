# The programs of docs/use/recipes in Node, Go and Java, as they are printed there.
#
# Tier: all
# Needs: pgbouncer, libraries, drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/more_recipes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Programs ':all';
use Recipes ':all';
use Test::More;

my %reason = (
	java => scalar missing('drivers/java'),
	map { $_ => scalar missing("libraries/$_") } qw(go node));
plan(skip_all => "node: $reason{node}") unless grep { !$_ } values %reason;

my ($cluster, undef, $pooler) = start_servers(members => 1);
local $ENV{JDBC_URL} =
  "jdbc:postgresql://127.0.0.1:$ENV{PGPORT}/postgres?user=$ENV{PGUSER}&prepareThreshold=0";
local $ENV{NODE_PATH} = "$program_folder/libraries/node/package/node_modules";

# A server that hangs.  All candidates go on after that, and each leads once.
my %command = (
	node => [ 'node', program('leader-election', 'js') ],
	go => ["$program_folder/libraries/go/package/leader"],
	java => [
		'java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp',
		"$program_folder/drivers/java/lib/*",
		program('leader-election', 'java', 'Leader.java')
	]);
my %candidates;
my $first = psql("SELECT quorum.acquire('reports', 'test', ttl => '1h')");
for my $language (sort keys %command)
{
  SKIP:
	{
		skip("$language: $reason{$language}", 1) if $reason{$language};
		$candidates{$language} = start(@{ $command{$language} });
	}
}
my %clients = %candidates;
$clients{subscriber} = start('node', program('publish-subscribe', 'js'), 'idle')
  if $candidates{node};
await_clients(scalar keys %clients);
$pooler->signal('STOP');
report_hang(%clients);
stop($clients{subscriber}) if $clients{subscriber};
each_leads($first, %candidates);

# Publish and subscribe
SKIP:
{
	skip("node: $reason{node}", 1) if $reason{node};
	my ($publish) = code('publish-subscribe', 'sql');
	my @subscriber = ('node', program('publish-subscribe', 'js'), 'mailer');
	psql($publish);
	my $subscriber = start(@subscriber);
	prints($subscriber, qr/^mailer received .*17.*\n/, 'a message from before');
	psql($publish =~ s/17/18/r);
	prints($subscriber, qr/17.*\n.*18.*\n/, 'a new one');
	$cluster->wait_until(
		'its position',
		sub {
			psql(
				"SELECT quorum.get('positions/orders/mailer')::bigint = max(create_revision) FROM quorum.range('topics/', prefix => true)"
			) eq 't';
		});
	stop($subscriber);
	psql($publish =~ s/17/$_/r) for 19, 20;
	$subscriber = start(@subscriber);
	prints($subscriber, qr/\A.*19.*\n.*20.*\n\z/, 'after a restart exactly what was missed');
	psql(q{SELECT quorum.put_sequential('topics/orders/'::bytea, '\xff'::bytea)});
	psql($publish =~ s/17/21/r);
	prints($subscriber, qr/"order": 21/, 'a message that is not text does not block the next');
	stop($subscriber);
}

stop_servers();
done_testing();
