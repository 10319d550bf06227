# Damaged members that cannot repair themselves: what they say, what they serve, and what mends them.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/damaged_members.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use BadPages qw(file_of blocks_with harm start_on_bad_disk fill);
use Findings 'causes';
use HTTP::Tiny;
use JSON::PP;
use List::Util qw(first uniq);
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'damaged',
	plain => [ 1 .. 3 ],
	gateway => 1,
	conf => "autovacuum = off\npg_quorum.scrub_interval = 0\n")->start;
my $http = HTTP::Tiny->new(timeout => 60, keep_alive => 0, no_proxy => '127.0.0.1');

sub diagnosis
{
	my ($i) = @_;
	return sub { $cluster->try_sql($i, 'SELECT quorum.diagnose()') }
}

sub page
{
	my ($i, $path) = @_;
	return
	  join(' ', @{ $http->get('http://' . $cluster->endpoint($i) . $path) }{qw(status content)});
}
sub state_of { my ($i, $query) = @_; return ($cluster->sql_error($i, $query))[0] }
sub id_of { my ($i) = @_; return $cluster->sql($i, 'SELECT member_id FROM quorum.status') }

sub failures
{
	my ($i, $worker) = @_;
	return
	  scalar(() = slurp_file($cluster->node($i)->logfile) =~ /"pg_quorum $worker" .*exit code 1/g);
}

# Spoil the pages with this text while the member is stopped.  Returns the file, and what it had.
sub spoil
{
	my ($i, $pattern, $how) = @_;
	my $file = file_of($cluster, $i, 'mvcc');
	$cluster->node($i)->stop;
	my $before = slurp_file($file);
	harm($file, $how // 'garbage', $_) for blocks_with($file, $pattern);
	start_on_bad_disk($cluster, $i);
	return ($file, $before);
}

sub meet
{
	my ($i) = @_;
	return is(state_of($i, "SELECT quorum.get('k/350', serializable => true)"),
		'XX001', "a read on n$i meets the damage");
}

# A member's finding about damage whose command matches, or undef
sub find_advice
{
	my ($i, $pattern) = @_;
	my $findings = decode_json(diagnosis($i)->() // '{}')->{findings} // [];
	return first { $_->{id} =~ /^damaged/ && ($_->{command} // '') =~ $pattern } @$findings;
}

# Wait for such a finding
sub advice
{
	my ($i, $pattern) = @_;
	return $cluster->wait_until("the advice $pattern", sub { find_advice($i, $pattern) })
	  // die diagnosis($i)->() . "\n";
}

# The name of the member that may rejoin, as this one sees it, or ''
sub who_may_go
{
	my ($i) = @_;
	my $finding = find_advice($i, qr/rejoin/);
	return $finding ? $finding->{run_on} : '';
}

sub follow
{
	my ($finding) = @_;
	return ok(
		$cluster->wait_until(
			$finding->{command},
			sub { defined $cluster->try_sql(substr($finding->{run_on}, 1), $finding->{command}) }),
		"$finding->{command} works on $finding->{run_on}");
}

# Two of three.  Nobody reads the page of the second one.
fill($cluster, 1);
my $ids = id_of(2) . id_of(3);
spoil($_, qr/VALUE350x/) for 2, 3;
$cluster->wait_until('n3 leads',
	sub { $cluster->try_sql(1, "SELECT quorum.move_leader('n3')"); $cluster->leader == 3 });
$cluster->sql(3,
	q{DO $$ BEGIN PERFORM quorum.get('k/350'); EXCEPTION WHEN OTHERS THEN NULL; END $$});
like(
	causes('damaged', diagnosis(3))->{text},
	qr/store of this member is damaged at block \d+/,
	'an error that was caught is noted too');
causes('damaged-member', diagnosis(1));
causes('damaged', diagnosis(2));
ok($cluster->wait_until('n1 leads', sub { $cluster->leader == 1 }),
	'the sound member gets the leadership');
$cluster->node(3)->restart;
$cluster->await_gateways;
like(page(3, '/health'), qr/^503 .*damaged/, 'after a restart, /health says it');
like(page(3, '/readyz'), qr/^503 .*data_corruption failed/s, 'and /readyz');
like(page(3, '/metrics'), qr/^pg_quorum_damaged 1$/m, 'and the metrics');
like($cluster->sql(3, "SELECT quorum.get('k/1')"), qr/^VALUE1x/, 'other keys are served');
like($cluster->sql(3, 'SELECT reason FROM quorum.status'), qr/is damaged/, 'the status says it');
like(page(3, '/livez'), qr/^200 /, 'the member counts as alive');

# a client that watches k/350 from its beginning, again and again
for (1 .. 3)
{
	$cluster->await_gateways;
	$http->post('http://' . $cluster->endpoint(3) . '/v3/watch',
		{ content => '{"create_request": {"key": "ay8zNTA=", "start_revision": 1}}' });
}
cmp_ok(failures(3, 'gateway'), '<=', 1, 'watches do not end the gateway in a loop');

$cluster->try_sql(1, "SELECT quorum.increment('k/350')");    # each member must read the value
ok( $cluster->wait_until(
		'refusals',
		sub {
			2 == grep { ($cluster->sql_error($_, "SELECT quorum.get('z')"))[1] =~ /57P03.*damaged/ }
			  2, 3;
		}),
	'members that cannot apply an entry send their clients away');
ok($cluster->sql(1, "SELECT quorum.put('z', 'written')"), 'but the cluster works with their votes');
is(failures(2, 'raft') . failures(3, 'raft'), '22', 'and their workers run on');
is(id_of(2) . id_of(3), $ids, 'both have kept their data');

# The permission to go must not jump to a member that connects again.
my $finding = advice(1, qr/rejoin/);
my $overlaps = 0;
for (1 .. 4)
{
	my $other = $finding->{run_on} eq 'n2' ? 3 : 2;
	$cluster->sql($other,
		"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'"
	);
	$cluster->wait_until(
		'all name the same member',
		sub {
			my @names = map { who_may_go($_) } 1, 2, 3, 2;
			$overlaps++ if "@names[ 1 .. 3 ]" eq 'n2 n3 n2';
			return $names[0] && uniq(@names) == 1;
		});
	$finding = advice(1, qr/rejoin/);
}
is($overlaps, 0, 'two members never have the permission at once');
is(state_of($finding->{run_on} eq 'n2' ? 3 : 2, 'SELECT quorum.rejoin()'),
	'55000', 'only one of them may go');
follow($finding);
like(
	causes('repaired', diagnosis($_))->{text},
	qr/repaired on \d{4}-.*member_remove\('n$_'\)/,
	"n$_ is repaired, and says what to do with a bad disk") for 2, 3;
causes('repaired-member', diagnosis(1));
$cluster->await_vote($_) for 2, 3;
is($cluster->differences, '', 'all are equal');

# Change a line in the note of a member
sub edit_note
{
	my ($i, $name, $value) = @_;
	my $file = $cluster->node($i)->data_dir . '/pg_quorum.damage';
	$cluster->node($i)->stop;
	my $text = slurp_file($file) =~ s/^$name \d+$/$name $value/mr;
	unlink($file);
	append_to_file($file, $text);
	$cluster->start_member($i);
	return;
}

edit_note(2, repaired => 1);
unlike(diagnosis(2)->(), qr/"repaired"/, 'an old repair is forgotten');

# A disk that fails again and again
fill($cluster, 1);
edit_note(3, repairs => 3);
spoil(3, qr/VALUE350x/);
meet(3);
$finding = advice(1, qr/member_remove\('n3'\)/);
like($finding->{text}, qr/repaired 3 times/, 'repairs come to an end');
follow($finding);
$cluster->node(3)->stop;

# A cluster of two
spoil(2, qr/VALUE350x/);
meet(2);
$finding = advice(1, qr/member_remove\('n2'\)/);
is(state_of(2, 'SELECT quorum.rejoin()'), '55000', 'one of two does not give up its vote');
follow($finding);
causes('removed', diagnosis(2));
$cluster->change_members(1, "quorum.member_add('n2', '" . $cluster->peer_conninfo(1, 2) . "')");
$cluster->sql(2, 'SELECT quorum.rejoin()');
$cluster->await_vote(2);
is($cluster->differences . $cluster->findings(2), '', 'it has joined again, and is sound');

spoil(2, qr/host=127/);
causes('damaged', diagnosis(2));
follow(advice(1, qr/new_cluster/));
$cluster->node(2)->stop;

# A cluster of one
my $backup = PostgreSQL::Test::Utils::tempdir() . '/backup';
append_to_file(
	$backup,
	pack(
		'H*',
		$cluster->sql(
			1, "SELECT encode(string_agg(c, ''), 'hex') FROM quorum.export(format => 'etcd') c")));
my ($file, $sound) = spoil(1, qr/VALUE350x/, 'sector');
isnt(state_of(1, "SELECT quorum.get('k/350')"), '', 'the disk fails to read a page');
causes('damaged', diagnosis(1));
ok($cluster->sql(1, "SELECT quorum.put('z', 'alone')"), 'the only member goes on');

# it reads them again
open(my $fh, '+<:raw', $file) or die "could not open \"$file\": $!\n";
sysseek($fh, $_ * 8192, 0) && syswrite($fh, $sound, 8192, $_ * 8192)
  for blocks_with($file, qr/^BAD SECTOR/);
close($fh);
causes('repaired', diagnosis(1));

$cluster->node(1)
  ->append_conf('postgresql.conf',
	"pg_quorum.initial_cluster = 'n1=" . $cluster->peer_conninfo(1, 1) . "'");
spoil(1, qr/./s, 'zero');
ok( $cluster->wait_until(
		'the advice',
		sub { (diagnosis(1)->() // '') =~ /No member has a sound copy.*quorum.import/ }),
	'without a store, it asks for a backup');
is(state_of(1, "SELECT quorum.get('z', serializable => true)"),
	'XX001', 'zeroes do not pass for an empty store');
$cluster->sql(1,
	'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum');
$cluster->wait_until('the new store', sub { $cluster->try_sql(1, 'SELECT quorum.revision()') });
$cluster->sql(1, "SELECT quorum.import(\$\$SELECT pg_read_binary_file('$backup')\$\$)");
like($cluster->sql(1, "SELECT quorum.get('k/350')"), qr/^VALUE350x/, 'the backup mends it');
unlike(diagnosis(1)->(), qr/"damaged"/, 'and ends the finding');

$cluster->stop;
done_testing();
