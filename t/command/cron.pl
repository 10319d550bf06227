# Root's commands work with the short PATH of cron, and with none.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/cron.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $program = "$FindBin::RealBin/../../cli/pg_quorum";
my $bed = Hosts->new;
my $host = $bed->add('n1');
$host->create;

my %environments = (cron => [qw(PATH=/usr/bin:/bin HOME=/root LOGNAME=root)], empty => []);
for my $name (sort keys %environments)
{
	my $file = "/srv/$name.snapshot";
	my @restore = ('create', '--restore', $file, $host->own_options);
	$host->sql("SELECT quorum.put('saved', '$name')");
	for my $words (['status'], [ 'backup', $file ], ['restart'], [qw(destroy --yes)], \@restore)
	{
		my ($status, undef, $errors) =
		  $host->run([ 'env', '-i', @{ $environments{$name} }, $program, @$words ]);
		is($status, 0, "$name: $words->[0]") or diag($errors);
	}
	$host->adopt_member;
	is($host->sql("SELECT quorum.get('saved')"), $name, "$name: the backup has the key");
}

done_testing();
