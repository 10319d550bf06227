# The strings of "pg_quorum role --driver" work as they stand in their drivers, for passwords and
# certificates, with members at IPv6 addresses.  t/clients/advised_setups.pl has those of IPv4.
#
# Tier: all
# Needs: hosts, pools
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/driver_strings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Advice::Client;
use Advice::Commands qw(DRIVERS watch_command);
use ClientPrograms 'missing';
use Hosts;
use Test::More;

my $reason = missing('clients/pools');
plan(skip_all => $reason) if $reason;

my $bed = Hosts->new;
$bed->add($_, family => 6) for qw(n1 n2);
my ($first) = $bed->cluster(2);
my $folder = Advice::Client::FOLDER;

# Such names need escapes in a URL.
my @roles = ('web@shop', 'job@shop');
$first->must([ qw(pg_quorum role --password), $roles[0] ], stdin => 'secret');
$first->pg_quorum(qw(role --certificate), $roles[1]);
$first->pg_quorum('client-certificate', $roles[1], '--out', $folder);
$first->must("umask 077; echo '*:*:*:$roles[0]:secret' >$folder/pgpass");
$first->sql("SELECT quorum.put('app/color', 'green')");

for my $role (@roles)
{
	my @clients;
	for my $driver (DRIVERS)
	{
		my ($string) = $first->pg_quorum('role', $role, '--driver', $driver) =~ /^ *(.*)\z/m;
		note($string);
		my %env = (QUORUM => $string, PGPASSFILE => "$folder/pgpass");
		push(@clients, Advice::Client->start($first, \%env, watch_command($driver)));
		ok($clients[-1]->await_start && $clients[-1]->says('KEYS .*green'), "$driver, as $role")
		  or diag($clients[-1]->all_output);
	}
	$_->stop for @clients;
}
done_testing();
