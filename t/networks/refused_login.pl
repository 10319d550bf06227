# A member that refuses the login ends no raft worker of the others.  With its default sslmode, libpq
# then tries again without TLS, on a new socket that has the number of the old one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/refused_login.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2, $n3) = $bed->cluster(3);

sub worker { my ($host) = @_; return $host->sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'") }

for my $host ($n1, $n2)
{
	my $login = $host->sql('SHOW pg_quorum.peer_conninfo');
	$login =~ s/sslmode=\S+/sslmode=prefer/ or BAIL_OUT('the login has no sslmode');
	$host->sql("ALTER SYSTEM SET pg_quorum.peer_conninfo = \$login\$$login\$login\$");
	$host->pg_quorum($_) for qw(stop start);
}
$bed->leader;
my @workers = map { worker($_) } $n1, $n2;

my $hba = $n3->config_dir . '/pg_hba.conf';
my $rules = $n3->read_file($hba);
$n3->write_file($hba, "host all quorum_peer all reject\n$rules");
$n3->pg_quorum($_) for qw(stop start);
for my $host ($n1, $n2)
{
	ok($bed->wait_until('the refusal', sub { $host->server_log =~ /could not talk to member "n3".*rejects connection/ }, 30),
		$host->name . ' logs why it is refused');
	is($host->try_sql("SELECT quorum.put('a', 'b') > 0"), 't', 'and takes writes');
}
is_deeply([ map { worker($_) } $n1, $n2 ], \@workers, 'their workers go on');

$n3->write_file($hba, $rules);
$n3->sql('SELECT pg_reload_conf()');
ok($bed->wait_until('a write', sub { $n3->try_sql("SELECT quorum.put('a', 'c')") }), 'the member is back once it lets them in');

done_testing();
