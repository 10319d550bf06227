# Damage on members of "pg_quorum create" and of "pg_quorum etcd": the doctor's commands mend it.
#
# Tier: soak
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/damaged_machines.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use JSON::PP;
use Launched;
use List::Util 'first';
use Test::More;

plan skip_all => 'needs PGQ_SOAK=1; damaged_members.pl has such cases in SQL' unless $ENV{PGQ_SOAK};

use constant STORE => "SELECT pg_relation_filepath('quorum.mvcc')";
use constant FILL =>
  "SELECT quorum.put('victim', repeat('x', 20000) || 'the-value' || repeat('x', 20000))"
  ;    # on a page of its own

my $bed = Hosts->new;
my ($n1, $n2) = $bed->cluster(2);
my %machine = (n1 => $n1, n2 => $n2);

sub change
{
	my ($host, $file, $text) = @_;
	return $host->must(
		[
			'perl',
			'-0777',
			'-e',
			'open(F, "+<", shift) && ($_ = <F>) =~ s/$ARGV[0]/\U$&/g && seek(F, 0, 0) && print(F) && close(F) or die',
			$file,
			$text
		]);
}

sub spoil
{
	my ($host, $text) = @_;
	$host->sql('SELECT quorum.read_barrier()');
	my $file = $host->data_dir . '/' . $host->sql(STORE);
	$host->must('pg_quorum stop --yes');
	change($host, $file, $text);
	note($host->run('pg_quorum start'));
	$host->try_sql("SELECT quorum.get('victim', serializable => true)");
	return;
}

sub follow
{
	my ($host, $word, $input) = @_;
	my $output;
	my $finding = $bed->wait_until(
		"the advice $word",
		sub {
			sleep(1);
			(undef, $output) = $host->run('pg_quorum doctor --json');
			return first
			{
				$_->{id} =~ /^(?:damaged|removed)/ && ($_->{command} // '') =~ /^pg_quorum $word/
			} @{ decode_json($output)->{findings} };
		},
		60) or die "$output\n";
	my $command =
	  $finding->{command} =~ s/pg_quorum (?:remove|recover|rejoin|destroy)\K/ --yes/gr =~
	  s/ADDRESS/$n2->address/er =~ s{FILE}{/srv/backup}gr;
	return like(join(': ', $machine{ $finding->{run_on} }->run($command, stdin => $input)),
		qr/\A0: /, $command);
}

sub is_sound
{
	my ($member, $what) = @_;
	return is($member->sql("SELECT btrim(quorum.get('victim'), 'x'), count(*) FROM quorum.check()"),
		'the-value|0', $what);
}

$n1->sql(FILL);
spoil($n2, 'the-value');
follow($n1, 'remove');
follow($n2, 'rejoin', $n1->token);
is_sound($n2, 'one of two is mended');

spoil($n2, 'host=');
follow($n1, 'recover');
is_sound($n2, 'also one that cannot read its list of members');

# The settings of the first member name no other one.
spoil($n1, 'host=');
$n1->must('pg_quorum stop --yes');
$bed->wait_until('no leader', sub { $n2->sql('SELECT leader IS NULL FROM quorum.status') eq 't' });
$n2->must('pg_quorum recover --yes');
note($n1->run('pg_quorum start'));
follow($n1, 'rejoin');
is_sound($n1, 'and one that the others have left behind meanwhile');

$n1->must('pg_quorum remove --yes n2 && pg_quorum backup /srv/backup');
spoil($n1, 'the-value');
follow($n1, 'restore');
is_sound($n1, 'the only member is mended');

my @hosts = map { $bed->add("infra$_") } 1 .. 3;
my @members = map { Launched->start($_, [ Launched::cluster_flags($_, \@hosts) ]) } @hosts;
$_->await_ready for @members;
$members[0]->sql(FILL);
my $file = Launched::DATA_DIR . '/pg_quorum/data/' . $members[0]->sql(STORE);
$members[0]->stop;
change($hosts[0], $file, 'infra');
$members[0] = $members[0]->again;
$members[0]->await_ready;
is_sound($members[0], 'a member of the launcher mends itself');
like(($hosts[0]->run('pg_quorum doctor'))[1], qr/was\s+repaired/, 'and says so');

done_testing();
