# Random calls of quorum.poll() through all members and a proxy, against a model of the queues and
# the keys: order, exclusion, late polls, and each event once.  And the program of the manual.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/random_polls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp;
use Dice 'pick';
use FaultSeed 'fault_seed';
use IPC::Run;
use JSON::XS;
use List::Util 'shuffle';
use MIME::Base64;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

Psql::keep_all_sessions();
my $cluster = QuorumCluster->new('polls')->start;
my $proxy = $cluster->start_proxy;
$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
note('seed ' . fault_seed());
srand(fault_seed());

my %capacity = (one => 1, two => 1, three => 3);
my %queue = map { $_ => [] } keys %capacity;
my (%store, %loaded, @changes, @events, @late, @wrong, %happened);
my ($ids, $seen, $server) = (2, 0, 0);
my $lease = sql("SELECT quorum.lease_grant('1h')");
my $watch = { id => 1, watch => { key => b('c/'), prefix => \1, since => 0 } };
my $config = { id => 2, watch => { key => b('c/'), prefix => \1, latest => \1 } };

sub b { my ($text) = @_; return encode_base64($text, '') }
sub text { my ($bytes) = @_; return decode_base64($bytes // '') }
sub sql { my ($query) = @_; return $cluster->sql(pick($cluster->running), $query) }

sub expect
{
	my ($got, $wanted, $what) = @_;
	push @wrong, "$what: $got, not $wanted" if $got ne $wanted;
	return;
}

sub statement
{
	my (%request) = @_;
	return "SELECT quorum.poll('" . encode_json({ seen => $seen, %request }) . "')";
}

sub now { return clock_gettime(CLOCK_MONOTONIC) }
sub term { return $cluster->current_sql(($cluster->running)[0], 'SELECT term FROM quorum.status') }

# The term in which all members have served, before this round
my $calm_term;

# An outage needs an election, or a timeout that has really passed (docs/reference/errors.md#errors).
sub is_outage
{
	my ($error, $seconds) = @_;
	return 0 if $error !~ /no leader|no quorum|is unknown/;
	my ($timeout_ms) = $error =~ /within (\d+) ms/;
	return 1 if $timeout_ms && 1000 * $seconds >= $timeout_ms;
	return term() != $calm_term;
}

# Through the next server
sub send_poll
{
	my ($statement) = @_;
	my @servers = ($proxy, map { $cluster->node($_) } $cluster->running);
	my $began = now();
	my $answer = eval { $servers[ $server++ % @servers ]->safe_psql('postgres', $statement) };
	my $error = $@;
	croak $error if !$answer && !is_outage($error, now() - $began);
	return decode_json($answer // '{}');
}

# The answers to these items, in their order
sub answers
{
	my (@items) = @_;
	my ($bulk, %answer) = pick(\0, \0, \1);
	$server = int rand 4;
	$cluster->wait_until(
		'answers',
		sub {
			my $statement =
			  statement(bulk => $bulk, items => [ grep { !$answer{ $_->{id} } } @items ]);
			my $response = send_poll($statement);
			$seen = $response->{revision} // $seen;
			$answer{ $_->{id} } = $_ for @{ $response->{items} };
			return keys %answer == @items;
		}) or croak 'an item gets no answer';
	return @answer{ map { $_->{id} } @items };
}

# The same for items that must not fail
sub poll
{
	my (@items) = @_;
	my @answers = answers(@items);
	push @wrong, map { text($_->{error}{message}) } grep { $_->{error} } @answers;
	return @answers;
}

sub new_place
{
	my ($name) = @_;
	$ids++;
	return {
		id => $ids,
		lock => b($name),
		holder => b("h$ids"),
		address => b("a$ids"),
		capacity => $capacity{$name},
		ttl_ms => 3_600_000
	};
}

sub enter
{
	my ($name, $count) = @_;
	my @places = map { new_place($name) } 1 .. $count // 1 + rand 3;
	push @late, statement(items => \@places);
	for my $answer (poll(@places))
	{
		push @wrong, "$name: out of order"
		  if grep { $_->{token} >= $answer->{token} } @{ $queue{$name} };
		push @{ $queue{$name} }, { %{ shift @places }, token => $answer->{token} };
	}
	return;
}

sub try_to_enter
{
	my ($name) = @_;
	my $place = new_place($name);
	my ($answer) = poll({ %$place, try => \1 });
	expect(!$answer->{lost}, @{ $queue{$name} } < $capacity{$name}, "room in $name");
	push @{ $queue{$name} }, { %$place, token => $answer->{token} } if $answer->{token};
	return;
}

sub leave
{
	my ($name) = @_;
	my ($place) = splice(@{ $queue{$name} }, pick(0, rand @{ $queue{$name} }), 1) or return;
	my $how = pick('token', 'no token', 'revoked');
	sql("SELECT quorum.lease_revoke(lease) FROM quorum.range('$name/', prefix => true) WHERE create_revision = $place->{token}"
	) if $how eq 'revoked';
	my ($answer) = poll({ %$place, leave => \1, $how eq 'no token' ? (token => 0) : () });
	expect(!!$answer->{lost}, $how eq 'revoked', "lost before a leave with $how");
	expect((poll($place))[0]{lost} // 0, 1, 'a place that has left is lost');
	return;
}

sub overtake
{
	my ($name) = @_;
	my @items = (new_place($name), { id => ++$ids, key => b("s/$ids"), ttl_ms => 3_600_000 });
	push @late, statement(items => \@items);
	poll(map { +{ %$_, leave => \1 } } @items);
	return;
}

sub arrive_late { return send_poll(pick(@late) // statement()) }

# One revision, which can be larger than a page
sub change
{
	my @operations;
	for my $key ((shuffle map { "c/$_" } 1 .. 12)[ 0 .. rand 6 ])
	{
		my $value = $store{$key} && rand() < 0.3 ? '' : ++$ids;
		my $length = pick(9, 9, 9, 25_000);
		push @operations,
		  $value ? "quorum.op_put('$key', rpad('$value', $length))" : "quorum.op_delete('$key')";
		push @changes, "$key=$value";
		$store{$key} = $value;
	}
	return sql("SELECT quorum.txn('{}', ARRAY[" . join(', ', @operations) . '])');
}

sub contents
{
	my (%keys) = @_;
	return join(' ', map { "$_=$keys{$_}" } grep { $keys{$_} } sort keys %keys);
}

# Take one page.  Returns whether there is more.
sub follow
{
	my ($item) = @_;
	my ($answer) = poll($item);
	my @page =
	  map { [ text($_->{kv}{key}), text($_->{kv}{value}) =~ tr/ //dr ] } @{ $answer->{events} };
	$item->{position} = $answer->{position};
	$happened{$_}++ for $item->{position} =~ /([+:])/;
	if ($item == $watch)
	{
		push @events, map { join('=', @$_) } @page;
		expect(scalar @events, scalar @changes, 'events') unless $answer->{more};
	}
	else
	{
		%loaded = ($answer->{reset} ? () : %loaded, map { @$_ } @page);
		expect(contents(%loaded), contents(%store), 'configuration') unless $answer->{more};
	}
	return $answer->{more};
}

# It makes the store forget who has left, so no poll is later than that (docs/reference/poll.md#items).
sub compact
{
	change();
	1 while follow($watch);
	@late = ();
	return sql('SELECT quorum.compact(quorum.revision())');
}

sub look
{
	my ($name) = @_;
	my @queue = @{ $queue{$name} };
	my @asked = shuffle grep { rand() < 0.7 } keys @queue;
	my ($leader, @answers) = poll({ id => ++$ids, leader => b($name) },
		map { +{ %{ $queue[$_] }, peek => pick(\0, \1) } } @asked);
	expect($leader->{$_} // '', @queue ? $queue[0]{$_} : '', "$_ of the leader of $name")
	  for qw(token holder address);
	for my $i (@asked)
	{
		my $answer = shift @answers;
		expect($answer->{token} // 0, $queue[$i]{token}, "token $i of $name");
		expect(!!$answer->{admitted}, $i < $capacity{$name}, "admission $i of $name");
	}
	return;
}

# Another lock or a key with a lease lies below the name.  That refuses only those who come later.
sub obstruct
{
	my ($name) = @_;
	my $key = "$name/" . pick('', 'in/') . 'x' . ++$ids;
	my $item = pick(
		undef,
		{ id => $ids, key => b($key), ttl_ms => 3_600_000 },
		{ %{ new_place($name) }, lock => b($key) });
	if ($item)
	{
		my ($answer) = poll($item);
		expect($answer->{admitted} // 0, 1, "the lock below $name") if $item->{lock};
	}
	else
	{
		sql("SELECT quorum.put('$key', '', lease => $lease)");
	}
	look($name) if @{ $queue{$name} };

	my $place = new_place($name);
	my ($answer) = answers({ %$place, try => pick(\0, \1) });
	expect($answer->{error}{reason} // 'none', 'lock_blocked', "the error behind $key");
	sql("SELECT quorum.delete('$key')") unless $item;
	poll(map { +{ %$_, leave => \1 } } $place, $item // ());
	return;
}

my @steps = (
	\&try_to_enter, \&overtake, \&obstruct,
	(\&enter, \&arrive_late) x 2,
	(\&leave, \&change, sub { follow(pick($watch, $config)) }) x 4);
for my $round (1 .. ($ENV{PGQ_SOAK} ? 30 : 3))
{
	$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
	$calm_term = term();
	my $stopped = $round % 3 == 2 && $cluster->leader;
	$cluster->stop_immediately($stopped) if $stopped;
	for (1 .. 60)
	{
		my $name = pick(sort keys %queue);
		look($name);
		pick(@steps)->($name);
	}
	$cluster->start_member($stopped) if $stopped;
	compact();
}
1 while follow($config);
sql("SELECT quorum.lease_revoke($lease)");
note( ($happened{'+'} // 0)
	. ' pages ended within a revision, '
	  . ($happened{':'} // 0)
	  . ' within a load');
is_deeply(\@wrong, [], 'all answers are those of the model')
  or diag(join("\n", splice(@wrong, 0, 10)));
is_deeply(\@events, \@changes, 'each of ' . @changes . ' events came once, and in order');

my ($program) =
  slurp_file("$FindBin::RealBin/../../docs/reference/poll.md") =~ /^```python\n(.*?)^```/ms;
my $token = sql("SELECT quorum.acquire('nightly', 'first', '1h')");
my $run = IPC::Run::start([ '/usr/bin/python3', '-c', $program, $cluster->conninfo(1) ],
	'<', \undef, '>&', \my $output);
ok( $cluster->wait_until(
		'its place', sub { sql("SELECT quorum.count('nightly/', prefix => true)") == 2 }),
	"the manual's program waits");
sql("SELECT quorum.release('nightly', $token)");
$run->finish;
like($output, qr/\Aworking with token \d+\n\z/, 'and gets the lock');

my $index = 'SELECT applied_index FROM quorum.status';
my $before = $cluster->current_sql(1, $index);
enter('one', 200);
look('one');
my @leaves = map { +{ %$_, leave => \1 } } map { @{ $queue{$_} } } sort keys %queue;
poll(@leaves);
cmp_ok($cluster->current_sql(1, $index) - $before,
	'<', 200, 'many places enter and leave with few log entries');
is_deeply([ @wrong, grep { $_->{lost} } poll(@leaves[ 0 .. 4 ]) ],
	[], 'in their order, and a leave can be repeated');
is( $cluster->current_sql(
		1,
		"SELECT count(*), (SELECT count(*) FROM quorum.leases) FROM quorum.keys WHERE NOT key ^@ 'c/'"
	),
	'0|0',
	'no key and no lease is left');

my $refused = statement(items => [ new_place('one') ]);
like($proxy->safe_psql('postgres', "SET ROLE quorum_reader; $refused"),
	qr/"42501"/, "a proxy checks its own role's privileges");
is(($cluster->sql_error(1, statement(cluster => 1)))[0],
	'57P03', 'a request for another cluster is refused');

# A client may send "cluster" to the members that it has learned, and compare no prefix.
for my $own ('', 'shop/')
{
	my $ask =
	  "SET quorum.prefix = '$own'; SELECT quorum.poll(json_build_object('pid', pg_backend_pid(), 'members', true)::text)::json->>'cluster'";
	my $id;
	$cluster->wait_until('the members', sub { $id = $cluster->try_sql(1, $ask) });
	my $poll = statement(cluster => $id);
	ok( $cluster->sql(2, "SET quorum.prefix = '$own'; $poll"),
		"with the prefix \"$own\", another member serves");
	like(
		join(' ', $cluster->sql_error(2, "SET quorum.prefix = '$_'; $poll")),
		qr/^57P03 .*quorum.prefix/s,
		"but not with \"$_\"") for grep { $_ ne $own } '', 'shop/', 'other/';
}

$cluster->stop_immediately($_) for 2, 3;
unlike($cluster->try_sql(1, statement(items => [$config])) // '',
	qr/revision/, 'without a majority, nothing is answered');
ok($cluster->wait_until('an error', sub { ($cluster->sql_error(1, statement()))[0] eq '57P03' }),
	'and the client is sent away');

# How many of these pooled polls wait for the full time, if they are sent together?
sub patient_polls
{
	my (@items) = @_;
	my @errors = ('') x @items;
	my @psql = ('psql', '-X', '-d', $cluster->conninfo(1), '-c');
	$_->finish for map {
		IPC::Run::start([ @psql, statement(items => [ $items[$_] ]) ],
			'<', \undef, '>&', \$errors[$_])
	} keys @items;
	return scalar grep { /within 1500 ms/ } @errors;
}

my @kinds =
  ($config, new_place('one'), $leaves[0], { %{ $leaves[1] }, leave => \0, admitted => \1 });
ok($cluster->wait_until('polls that overlap', sub { patient_polls(@kinds) == 1 }),
	'only one pooled poll waits for a leader, of any kind');

$proxy->stop;
$cluster->stop;
done_testing();
