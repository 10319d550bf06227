# Root's commands work with the short PATH of cron and with none, in a folder that only root may enter.
#
# Tier: ci
# Needs: hosts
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
$host->must('mkdir -m 700 /srv/home');

my %environments = (cron => [qw(PATH=/usr/bin:/bin HOME=/root LOGNAME=root)], empty => []);
for my $name (sort keys %environments)
{
	my $file = "$name.snapshot";
	my @restore = ('create', '--restore', $file, qw(--revision keep), $host->own_options);
	$host->sql("SELECT quorum.put('saved', '$name')");
	for my $words (['status'], [ 'backup', $file ], ['restart'], [qw(destroy --yes)], \@restore)
	{
		my ($status, undef, $errors) =
		  $host->run([ qw(env -i -C /srv/home), @{ $environments{$name} }, $program, @$words ]);
		is($status, 0, "$name: $words->[0]") or diag($errors);
		is($errors, '', 'it gives cron no warning to mail') if $words->[0] ne 'destroy';
	}
	$host->adopt_member;
	is($host->sql("SELECT quorum.get('saved')"), $name, "$name: the backup has the key");
}

done_testing();
