# The command sizes a member by its machine.  When applications fill the members, the operator still gets in,
# and the doctor's advice makes room.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/full_members.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Fleet::Crowd;
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;

sub sizes
{
	my ($host) = @_;
	return $host->sql(
		"SELECT current_setting('max_connections'), current_setting('pg_quorum.max_watches')");
}
sub doctor { my ($host) = @_; return $host->try_sql('SELECT quorum.diagnose()') }

$n1->set_size(64, 'memory.max' => 2**29);
$n2->set_size(64, 'memory.max' => 'max', 'pids.max' => 210);
$n3->set_size(24);
$bed->cluster(2);
is(sizes($n1), '120|1024', 'a container with little memory gets a small member');
is(sizes($n2), '125|1050', 'and so does one with few processes');
is($n1->sql('SHOW pg_quorum.client_memory'), '208MB', "etcd's clients cannot fill that memory");

my @crowds = map { Fleet::Crowd->new($_) } $n1, $n2;
is($crowds[0]->fill, 94,
	'applications get all but the connections of superusers, the other member and the operator');
unlike(doctor($n1), qr/"connections"/, 'one full member is no finding');
$crowds[1]->fill;
like(
	causes('connections', sub { doctor($n1) })->{text},
	qr/The members have room for only 193\./,
	'two of two are');

$n1->must([qw(pg_quorum role ops --privileges admin --password)], stdin => "only-for-this-test\n");
ok( $bed->wait_until(
		'the role',
		sub {
			$n3->try_sql('SELECT 1', on => $n1->conninfo . ' user=ops password=only-for-this-test');
		}),
	'an administrator gets in');
$n3->join_cluster($n1);
is(sizes($n3), '788|7680', 'a large machine joins the full members');

$bed->wait_until('three voters', sub { (doctor($n3) // '') =~ /After the loss/ });
my $finding = causes('connections', sub { ($n3->run([qw(pg_quorum doctor --json)]))[1] });
like(
	$finding->{text},
	qr/After the loss of "n3", the others would have room for only 187\./,
	'a member without clients knows that they would not fit');
is($finding->{run_on}, 'n1', 'the smallest member should grow');

# as a release has made it
$n1->must([ 'sed', '-i', '/max_connections\|max_watches/d', $n1->config_dir . '/pg_quorum.conf' ]);
$n1->must($finding->{command});
$crowds[0]->leave;
is($crowds[0]->fill(100), 100, 'after that command, more clients get in');
ok( $bed->wait_until(
		'no finding',
		sub { my $now = doctor($n1) // ''; $now =~ /"survives": ?1/ && $now !~ /"connections"/ }),
	'and would survive the loss');

done_testing();
