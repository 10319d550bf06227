# An application that fills the volumes of the members is refused before they are low, so the others
# keep their locks and small writes.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/filled_volumes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers 'be_patient';
use Test::More;

use constant VOLUME => '/srv/volume';

my $bed = Hosts->new;
$bed->add("n$_")
  ->must("mkdir @{[VOLUME]} && mount -n -t tmpfs -o mode=755,size=240m volume @{[VOLUME]}")
  for 1 .. 3;
my @hosts = $bed->cluster(3, '--data', VOLUME);
be_patient(@hosts);

for my $host (@hosts)
{
	# These bytes do not compress.
	my (undef, undef, $errors) = $host->psql(<<'SQL');
SET pg_quorum.commit_mode = immediate;
WITH noise AS MATERIALIZED (SELECT string_agg(sha512(int4send(i)), NULL) AS bytes FROM generate_series(1, 4000) i)
SELECT count(quorum.put('team/hot'::bytea, bytes)) FROM noise, generate_series(1, 1000);
SQL
	like($errors, qr/keys that begin with "team\/"/, 'the filler is refused by name');
	note($host->sql('SELECT size_in_use FROM quorum.status'), ' ', $host->must('df -m ' . VOLUME));
}
for my $host (@hosts)
{
	my ($status, undef, $errors) =
	  $host->psql(q{SELECT quorum.lock('jobs/a'), quorum.put('state', 'x')});
	is("$status$errors", '0', 'another application gets a lock, and writes');
}
cmp_ok($hosts[0]->sql('SELECT size_in_use >> 20 FROM quorum.status'),
	'>', 40, 'the filler had most of the room');

done_testing();
