# The console in Chromium, for applications with a prefix, on members that the command has made.
# The program is test/clients/console/confined.mjs.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_confined.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use LocalMembers;
use PostgreSQL::Test::Cluster;
use Test::More;

my $reason = missing('clients/console');
plan(skip_all => $reason) if $reason;

my $members = LocalMembers->new;
my @endpoints = map { '127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port() } 1, 2;
like($members->create('n1', '--client-url', "http://$endpoints[0]"), qr/\A0: /, 'n1 is made');
like($members->join_to('n2', 'n1', '--client-url', "http://$endpoints[1]"), qr/\A0: /, 'n2 joins');
like($members->command('n1', qw(console --mode edit)), qr/\A0: /, 'the console is on');

for my $role (
	'shop --prefix shop/',
	'viewer --prefix shop/ --privileges reader',
	'rival --prefix rival/')
{
	my ($name, @options) = split(' ', $role);
	like(
		$members->command_with_input(
			"$name password\n",
			'n1', 'role', $name, '--password', @options),
		qr/\A0: /,
		"role $role");
}
local $ENV{OTHER_LEASE} = $members->sql('n1', <<'SQL');
SELECT quorum.put('shop/color', 'green'), quorum.put('rival/plan', 'of the rival') \g /dev/null
SELECT quorum.acquire('shop/till', 'till-1', '1h'), quorum.acquire('rival/job', 'rival-1', '1h') \g /dev/null
SELECT holder FROM quorum.locks WHERE name = 'rival/job';
SQL

run_program('confined',
	[ 'node', "$program_folder/clients/console/confined.mjs", join(',', @endpoints) ]);
done_testing();
