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
use Manual 'text_of';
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

sub string_for
{
	my ($role, $driver) = @_;
	return ($first->pg_quorum('role', $role, '--driver', $driver) =~ /^ *(.*)\z/m)[0];
}

sub connects
{
	my ($driver, $string, $name) = @_;
	note($string);
	my %env = (QUORUM => $string, PGPASSFILE => "$folder/pgpass");
	my $client = Advice::Client->start($first, \%env, watch_command($driver));
	ok($client->await_start && $client->says('KEYS .*green'), $name) or diag($client->all_output);
	$client->stop;
	return;
}

for my $role (@roles)
{
	connects($_, string_for($role, $_), "$_, as $role") for DRIVERS;
}

my ($conversion) = text_of('docs/reference/drivers.md') =~ /^ +(openssl pkcs8 .*)/m;
$first->must("cd $folder && " . $conversion =~ s/app\./$roles[1]./gr);
my $converted = string_for($roles[1], 'jdbc') =~ s/\.key&pemKeyAlgorithm=EC/.pk8/r;
like($converted, qr/\.pk8/, 'the key can be converted as the manual says');
connects('jdbc', $converted, 'and JDBC takes that too');
done_testing();
