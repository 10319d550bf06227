# After "leave", "destroy" leaves no secret on the machine, but never takes what may be a last copy.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/departure.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2) = map { $bed->add("n$_") } 1, 2;

# The files on n2 that have this text
sub files_with
{
	my ($text) = @_;
	my (undef, $files) =
	  $n2->run([ qw(grep -rlF -e), $text, qw(/var/lib/pg_quorum /etc/pg_quorum /var/log) ]);
	return $files;
}

my $one_copy = qr{\A\S+/\.discarded/n2@\S+\.snapshot\z};
$n2->create;
$n2->sql(q{SELECT quorum.put('a', 'of-another-cluster')});
like(
	$n2->pg_quorum(qw(destroy --yes)),
	qr/have secrets, and stay.*\n +\S+n2\@1-/,
	'a member that has not left keeps a copy, and says so');

$n1->create;
$n2->join_cluster($n1, qw(--client-url http://127.0.0.1:2379));
$n1->sql(q{SELECT quorum.put('a', 'still-in-use')});
$n2->must('pg_quorum history 7d && pg_quorum history --yes 1h && pg_quorum auth on --yes');
$n1->pg_quorum(qw(remove n2 --yes));
$bed->wait_until('the removal', sub { $n2->sql('SELECT role FROM quorum.status') eq 'removed' });
$n2->must('pg_quorum rejoin --yes', stdin => $n1->token);
my $password = $n2->must('cat /var/lib/pg_quorum/n2.root-password');
like(files_with('still-in-use'), qr/n2\Q$_\E/, "the machine has a copy n2$_") for '@2', '+history';

$n2->pg_quorum('leave');
isnt(($n2->run('pg_quorum destroy'))[0], 0, 'without a yes, nothing goes');
isnt(files_with($password), '', 'not even the password');

# A start, as for a last backup, changes nothing about that.
$n2->run('pg_quorum start');
like(
	$n2->pg_quorum(qw(destroy --yes)),
	qr/no copy is kept.*root-password" will be removed/s,
	'"destroy" says what goes');
is(files_with($_), '', 'no file has a secret') for 'still-in-use', $password, 'PRIVATE KEY';
like(files_with('of-another-cluster'), $one_copy, "the other cluster's last copy stays");

# A member that has left can still become a cluster.
$n2->join_cluster($n1);
$n2->must('pg_quorum leave; pg_quorum start; pg_quorum recover --force --yes');
$n2->sql(q{SELECT quorum.put('a', 'only-here')});
$n2->must('pg_quorum stop --yes && pg_quorum destroy --yes');
like(files_with('only-here'), $one_copy, 'then its store is kept');

done_testing();
