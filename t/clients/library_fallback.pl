# The released calls of the present libraries with SQL 1.1: on the server of that release, then with the
# present library of the server, and across ALTER EXTENSION.
#
# Tier: all
# Needs: libraries, releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_fallback.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Local;
use Fleet::Worker qw(drivers latest order said);
use List::Util qw(first uniq);
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;

use constant LONG => 3600;

my $release = first { $_->{name} eq '751f9a5' } releases();
plan(skip_all => 'release 1.1 does not support this version of PostgreSQL') if !$release;
my @drivers = drivers(sub { missing("libraries/$_[0]") });

my @scripts = map { slurp_file("$FindBin::RealBin/../../clients/$_") =~ /^(SELECT .*)^(?:`|""")/ms }
  qw(go/fallback.go node/src/fallback.ts python/src/pg_quorum/_fallback.py);
is_deeply(
	[ scalar @scripts, scalar uniq(@scripts) ],
	[ 3, 1 ],
	'the libraries have the same script');

my $cluster = QuorumCluster->new(
	'fallback',
	members => 1,
	postgres => $release->{postgres},
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none")->start;

sub sql { my ($statement) = @_; return $cluster->sql(1, $statement) }
sql(q{CREATE ROLE app LOGIN IN ROLE quorum_writer; ALTER ROLE app SET pg_quorum.commit_mode = on_commit;
	CREATE TABLE fenced (job text); GRANT INSERT ON fenced TO app});

my $url = 'postgresql://app@127.0.0.1:' . $cluster->port(1) . '/postgres?sslmode=disable';
my @workers = map {
	my $way = $_;
	map {
		Fleet::Worker->new(
			host => Fleet::Local->new($way),
			driver => $_,
			way => $way,
			urls => [$url])
	} @drivers
} 'members', $ENV{PGQ_SOAK} ? 'pool' : ();

sub await
{
	my ($what, $test) = @_;
	return $cluster->wait_until($what, sub { $_->read_on for @workers; $test->() })
	  || BAIL_OUT(join("\n", $what, map { $_->{process}->errors } @workers));
}

sub hear
{
	my ($job, $event) = @_;
	await("$job->{name}$job->{id} $event", sub { said($job, $event) || said($job, 'ended') });
	return (said($job, $event))[0];
}

sub each_starts
{
	my (@words) = @_;
	return map { $_->start(@words) } @workers;
}

sub ends
{
	my ($how, $name, @jobs) = @_;
	return is_deeply([ map { hear($_, 'ended') } @jobs ], [ ($how) x @jobs ], $name);
}

sub has_keys
{
	my ($prefix, $count) = @_;
	return await("$count keys in $prefix",
		sub { sql("SELECT quorum.count('$prefix/', prefix => true)") == $count });
}

sub have
{
	my ($words, $name, @jobs) = @_;
	return ok(
		await(
			$name,
			sub {
				!grep { (latest($_, 'has') // '-') !~ /^\d+ ?\Q$words\E$/ } @jobs;
			}),
		$name);
}

# Holders in SQL fill a semaphore, and then the workers wait for it.
sub line_up
{
	my ($name, $capacity) = @_;
	my @tokens = split(
		' ',
		sql("SELECT quorum.acquire('$name', 'sql' || i, '1h', $capacity) FROM generate_series(1, $capacity) i"
		));
	my @jobs;
	for my $worker (@workers)
	{
		push @jobs, $worker->start('lock', $name, $capacity, LONG);
		has_keys($name, $capacity + @jobs);
	}
	return ($tokens[0], @jobs);
}

sub served_in_order
{
	my ($name, $token, @jobs) = @_;
	my $newest = sql('SELECT quorum.revision()');
	sql("SELECT quorum.release('$jobs[0]{lock}', $token)");
	while (my $job = shift @jobs)
	{
		cmp_ok(hear($job, 'held') // 'Inf', '<=', $newest, "$job->{name}keeps its place $name");
		ends('ok', 'its fence holds', $job->{worker}->start('fence', $job->{id}, 'now'));
		is(scalar(grep { said($_, 'held') } @jobs), 0, 'the others wait');
		order('end', $job);
		ends('ok', 'it releases', $job);
	}
	return;
}

my $long = 'x' x 100;    # PostgreSQL breaks the lines of base64
sql("SELECT quorum.put('flags/a', 0), quorum.put('flags/empty', ''), quorum.put('flags/gone', 'é$long'), quorum.put('flagship', '')"
);
my @configs = each_starts('config', 'flags/', 'seen');
my @instances = each_starts('register', 'web', "it's", LONG);
my $list = $workers[0]->start('discover', 'web');
my @holders = map { $_->start('lock', "\$1'$_->{name}", 1, LONG) } @workers;
have("a=0,empty=,gone=é$long", 'configurations load', @configs);
have(join(',', ("it's") x @workers), 'instances are discovered', $list);
hear($_, 'held') for @holders;
sql("SELECT quorum.delete('flags/gone')");

sub follow_a_change
{
	my ($value) = @_;
	my $revision = sql("SELECT quorum.put('flags/a', '$value')");
	sql("SELECT quorum.compact(quorum.put('other', ''))") if $value eq 'present';
	have("a=$value,empty=", "$value: configurations follow", @configs);
	has_keys('seen', scalar @workers);
	return ok(
		await(
			'confirmations',
			sub { sql("SELECT count(*) FROM quorum.wait_confirmed('seen', $revision, '0')") == 0 }),
		'and confirm');
}

sub released_calls
{
	my ($server, $capacity) = @_;
	follow_a_change($server);
	my @once = each_starts('once', "once-$server");
	ends('ok', 'once works', @once);
	is(scalar(grep { said($_, 'first') } @once), 1, 'for one caller');

	my @line = line_up($server, $capacity);
	ends(
		'timeout',
		'a wait ends at its timeout',
		map { each_starts('lock', $server, $capacity, LONG, $_) } 0, 1);
	ok(has_keys($server, $capacity + @workers), 'and leaves its place');
	ends('failed 54000', 'an item fails alone', each_starts('lock', 'x' x 5000, 1, LONG));
	served_in_order("with capacity $capacity", @line);
	return;
}

released_calls('released', 1);
ends('failed 42883', 'put needs SQL 1.2', each_starts('put', 'key', 'value'));
ends('failed 0A000', 'and so does observe', each_starts('observe', 'key'));

my @leaders = map { $_->start('lead', "leader/$_->{name}", 2) } @workers;
ok( await(
		'renewals',
		sub {
			my $token = latest($_, 'held') // 0;
			12 < grep { /^$token / } said($_, 'work');
		}),
	"$_->{name}leads for longer than the TTL") for @leaders;
my $revoked =
  sql("SELECT revision FROM quorum.txn(NULL, ARRAY[quorum.op_delete('leader/', prefix => true)])");
ok( await(
		'new tokens',
		sub {
			!grep { latest($_, 'held') <= $revoked } @leaders;
		}),
	'a renewal finds the loss');
order('end', @leaders);

$cluster->node(1)->stop;
use_release($cluster->node(1), undef);
$cluster->node(1)->start;
released_calls('present', 2);

my @line = line_up('updated', 1);
sql('ALTER EXTENSION pg_quorum UPDATE');
served_in_order('across the update', @line);
follow_a_change('updated');
ok( await(
		'polls',
		sub {
			sql(q{SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND query LIKE 'SELECT quorum.poll%'}
			) >= @workers;
		}),
	'all use poll now');
order('end', @holders, @instances);
ends('ok', 'locks and registrations have lasted', @holders, @instances);
have('', 'and are withdrawn', $list);

$_->{process}->stop for @workers;
$cluster->stop;
done_testing();
