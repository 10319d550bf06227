# etcdctl 3.4 through all its commands that need no file of bbolt's: on our members by
# their gateways, and the same on Debian's etcd, with the same words and exit codes.
#
# What may differ is made equal first: ids, addresses, terms, sizes, times.  Revisions are
# compared: both begin with an empty store.
#
# PGQ_SUBJECT=etcd has a second etcd in our place, to test the test.  PGQ_SOAK adds further
# formats, mistakes that etcdctl refuses by itself, refusals that gateway_kv.pl,
# etcd_differential.pl and t/auth/gateway_auth.pl cover, and "check datascale".
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/etcd/etcdctl.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl etcdctl_start etcdctl_stop);
use File::Temp 'tempdir';
use Grpc 'b64';
use HTTP::Tiny;
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;
use Timeout qw(happens_within wait_until);

Psql::keep_all_sessions();

my $subject_is_etcd = ($ENV{PGQ_SUBJECT} // '') eq 'etcd';

# One member for the data; later three for what is about members.
my $etcds;
my $etcd    = Etcd->new(members => 1)->start;
my $cluster = $subject_is_etcd ? Etcd->new(members => 3)->start : QuorumCluster->new('etcdctl', gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $folder  = tempdir('pgq_etcdctl_XXXXXX', TMPDIR => 1, CLEANUP => 1);

# ---------------------------------------------------------------------------
# The same on both sides
# ---------------------------------------------------------------------------

# Words without what may differ.
sub plain
{
	my ($text) = @_;
	for ($text)
	{
		s/^\{"level":"warn".*"error":"(.*)"\}$/warning: $1/mg;
		s/^\{"level":"info".*\n//mg;
		s/127\.0\.0\.1:\d+/ADDRESS/g;
		s/host=\S+ port=\d+[^"|,]*(?=["|,])/http:\/\/ADDRESS/g;
		s/"(?:raft_term|raftTerm|RaftTerm)" ?: ?\d+/"term":TERM/g;
		s/"(cluster_id|member_id|ID|leader|lease)":\d{6,20}/"$1":ID/g;
		s/^("(?:ClusterID|MemberID|ID|Lease|Leader)" :) \d{6,20}/$1 ID/mg;
		# After the decimal ids, of which small ones look the same.  etcdctl pads an id that begins with a zero.
		s/ *\b[0-9a-f]{10,16}\b/ ID/g;
		s/took = [\d.]+\S+/took = TIME/g;
		s/"took":"[^"]*"/"took":"TIME"/g;
		s/\d+ B\b|[\d.]+ [kM]B\b/SIZE/g;
		# one for each endpoint that was tried
		s/^(warning: .*\n)\1+/$1/mg;
		s/^(ADDRESS is healthy.*\n)\1+/$1/mg;
		s/\Q$folder\E/FOLDER/g;
	}
	return $text;
}

sub shown
{
	my ($r) = @_;
	return "exit $r->{code}\n--- out\n" . plain($r->{out}) . "--- err\n" . plain($r->{err});
}

# Run a command on both, by these two lists of endpoints.
sub same_on
{
	my ($ours, $theirs, $name, @arguments) = @_;
	my ($mine, $reference) = map { etcdctl($_, @arguments) } $ours, $theirs;
	local $Test::Builder::Level = $Test::Builder::Level + 2;
	is(shown($mine), shown($reference), $name);
	return ($mine, $reference);
}

sub same { my ($name, @arguments) = @_; return same_on($cluster->endpoints, $etcd->endpoints, $name, @arguments) }

# With commas and quotes as one would type them: "get a --prefix".
sub typed { my ($line, @more) = @_; return same("etcdctl $line", split(/ /, $line), @more) }

sub further { my (@command) = @_; return $ENV{PGQ_SOAK} ? typed(@command) : () }

# Before a command that any member answers from what it has
sub catch_up
{
	$cluster->sql($_, 'SELECT quorum.read_barrier()') for $subject_is_etcd ? () : $cluster->members;
	return;
}

sub on_members { my ($line, @more) = @_; return same_on($cluster->endpoints, $etcds->endpoints, "etcdctl $line", split(/ /, $line), @more) }

# The same with ids that are not the same: a word "%" in the command stands for each
# side's own.
sub typed_with
{
	my ($line, $mine, $theirs) = @_;
	my @results;
	for ([ $cluster->endpoints, $mine ], [ $etcd->endpoints, $theirs ])
	{
		my ($endpoints, $id) = @$_;
		push @results, etcdctl($endpoints, map { s/%/$id/r } split(/ /, $line));
	}
	is(shown($results[0]), shown($results[1]), "etcdctl $line");
	return @results;
}

# etcdctl renews after a third of the TTL, in real time.  So that runs beside the tests up to those of leases.
my @renewed = map {
	my ($id) = ids(etcdctl($_, qw(lease grant 30)));
	[ $_, $id, etcdctl_start($_, qw(lease keep-alive), $id) ]
} $cluster->endpoints, $etcd->endpoints;

# ---------------------------------------------------------------------------
# Keys
# ---------------------------------------------------------------------------

further('version');
typed('get nothing');
typed('put a 1');
typed('put a 2 --prev-kv');
typed('put b 1');
same('put of a value from the input', 'put', 'c', { input => 'from input' });
same('put of a value with line breaks', 'put', 'd', "two\nlines");
same('put of an empty value', 'put', 'e', '');
typed('put a/1 x');
typed('put a/2 w');
typed('put a/2 v');
typed('put a/3 z --ignore-lease');
typed('put a/1 --ignore-value');
further('put none --ignore-value');
further('put none x --ignore-lease');
typed('get a');
typed('get a --prefix -w json');
further("get a $_") for '-w simple', '-w json', '-w fields', '--prefix -w simple', '--prefix -w fields';
further('get a -w table');
further('get a -w nonsense');
further('get a --hex');
typed('get a c');
further('get a --prefix --limit=2');
typed('get a --prefix --limit=2 -w json');
typed('get a --prefix --keys-only');
further('get a --prefix --print-value-only');
typed('get b --from-key');
same('get of everything', 'get', '', '--from-key');
typed("get --prefix a --order=$_") for qw(ASCEND DESCEND);
typed("get --prefix a --order=DESCEND --sort-by=$_") for qw(CREATE KEY MODIFY VALUE VERSION);
further("get --prefix a $_=NONSENSE") for '--order', '--order=DESCEND --sort-by';
further('get a --rev=2');
further('get a --rev=1000');
typed('get a --rev=2 --prefix -w json');
catch_up();
typed('get a --consistency=s');
further('get a --consistency=x');
further('get');
same('get of no key', 'get', '');
same('put of no key', 'put', '', 'x');
further('put x');
further('put a 1 --lease=77');
further('put a 1 --lease=nonsense');
further('del none');
typed('del a/1 --prev-kv');
typed('del a/ --prefix --prev-kv');
typed('del d e');
typed('put f 1');
typed('del f --from-key');
same('del of no key', 'del', '');

# ---------------------------------------------------------------------------
# Transactions
# ---------------------------------------------------------------------------

my @txns = (
	[ 'of all kinds of operations', "value(\"a\") = \"2\"\nmod(\"a\") > \"1\"\n\nput a 3\nget a\ndel b\n\nput a never\n\n" ],
	[ 'that fails', "create(\"a\") = \"0\"\n\nput a never\n\nget a\nget none\nput failed \"with spaces\"\n\n" ],
	[ 'of all kinds of comparisons', "version(\"a\") < \"99\"\ncreate(\"a\") > \"0\"\nvalue(\"a\") > \"1\"\n\nget a --prefix\n\n\n" ],
	[ 'of nothing', "\n\n\n" ],
	[ 'that writes a key twice', "\nput a 1\nput a 2\n\n\n" ],
	[ 'with a wrong comparison', "nonsense\n\nput a 1\n\n\n" ],
	[ 'with too many operations', "\n" . join('', map { "put many$_ x\n" } 1 .. 129) . "\n\n" ]);
for my $txn (@txns)
{
	same("txn $txn->[0]", 'txn', { input => $txn->[1] }) if $ENV{PGQ_SOAK};
	same("txn $txn->[0], as JSON", 'txn', '-w', 'json', { input => $txn->[1] });
}
same('txn, interactive', 'txn', '-i', { input => $txns[0][1] });

# ---------------------------------------------------------------------------
# Compaction
# ---------------------------------------------------------------------------

typed('compaction 5');
typed('compaction 5');
further('compaction 10000');
further('compaction nonsense');
typed('compaction 6 --physical');
typed('get a --rev=3');
catch_up();
typed('watch a --rev=3');

# ---------------------------------------------------------------------------
# Watches
# ---------------------------------------------------------------------------

# A get, put or del that is not under test needs no process.
sub call
{
	my ($endpoints, $command, $key, $value) = @_;
	my $method = { get => 'range', put => 'put', del => 'deleterange' }->{$command};
	my $answer = HTTP::Tiny->new(timeout => 120)->post('http://' . (split(/,/, $endpoints))[0] . "/v3/kv/$method",
		{ content => encode_json({ key => b64($key), defined $value ? (value => b64($value)) : () }) });
	$answer->{success} or die "$command $key: $answer->{content}";
	return decode_json($answer->{content});
}

# The same watch on both sides, from the next revision on, then some changes; until
# all lines have come, of which there are $count.
sub watches
{
	my ($name, $count, $changes, @arguments) = @_;
	my $input = ref $arguments[-1] ? pop(@arguments)->{input} : undef;
	my @said;
	for my $endpoints ($cluster->endpoints, $etcd->endpoints)
	{
		my $now = call($endpoints, qw(get a))->{header}{revision} + 1;
		my @from = defined $input ? () : ("--rev=$now");
		my $run = etcdctl_start($endpoints, 'watch', @from, @arguments);
		$run->{in} .= $input =~ s/%/$now/gr if defined $input;
		call($endpoints, split(/ /)) for @$changes;
		until_said($run, qr/\A(?:.*\n){$count}/);
		etcdctl_stop($run);
		# Two watches are in no order.
		$run->{out} = join("\n", sort split(/\n/, $run->{out})) if defined $input;
		push @said, shown($run);
	}
	is($said[0], $said[1], $name);
	return;
}

my $changes = [ 'put w/1 one', 'put w/2 two', 'del w/1', 'put w/1 again', 'put x other' ];
watches('watch of a key', 9, $changes, 'w/1');
watches('watch of a prefix, with what was before', 18, $changes, qw(w/ --prefix --prev-kv));
watches('watch of a range', 12, $changes, qw(w/1 w/3)) if $ENV{PGQ_SOAK};
watches('watch as JSON', 1, ['put w/1 one'], qw(w/1 -w json));
watches('watch of a deletion as JSON', 1, ['del w/1'], qw(w/1 -w json));
watches('watch as fields', 11, ['put w/1 one'], qw(w/1 -w fields)) if $ENV{PGQ_SOAK};
# Commands run behind all events of a response, and are told its revision, which may be any later one.
watches('watch that runs a command', 4, ['put w/1 one'], 'w/1', '--', 'sh', '-c', 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE');
watches('watch, interactive, of two ranges', 12, $changes, '-i', { input => "watch w/1 --rev=%\nwatch x --rev=%\n" });

# ---------------------------------------------------------------------------
# Leases
# ---------------------------------------------------------------------------

sub ids { return map { $_->{out} =~ /\b([0-9a-f]{10,16})\b/ ? $1 : '0' } @_ }

my @ids = ids(typed('lease grant 3600'));
further('lease grant nonsense');
typed('lease grant 3600 -w json');
typed_with('put leased/1 x --lease=%', @ids);
typed_with('put leased/2 y --lease=%', @ids);
typed_with('get leased/ --prefix -w json', @ids);
catch_up();
my @ttl = map { etcdctl($_->[0], 'lease', 'timetolive', '--keys', $_->[1])->{out} =~ s/remaining\(\d+s\)/remaining(TTL)/r }
  ([ $cluster->endpoints, $ids[0] ], [ $etcd->endpoints, $ids[1] ]);
is(plain(sorted_keys($ttl[0])), plain(sorted_keys($ttl[1])), 'etcdctl lease timetolive --keys');
sub sorted_keys { my ($text) = @_; return $text =~ s/\[(.*)\]/'[' . join(' ', sort split(' ', $1)) . ']'/er }
catch_up();
typed('lease list');
typed_with('lease keep-alive --once %', @ids);
typed('lease keep-alive --once 7777');
further('lease timetolive 7777');
further('lease revoke 7777');

my @kept;
for my $renewed (@renewed)
{
	my ($endpoints, $id, $run) = @$renewed;
	until_said($run, qr/(?:.*\n){3}/);
	my $still = etcdctl($endpoints, qw(lease timetolive), $id)->{out};
	push @kept, plain(join("\n", (split(/\n/, $run->{out}))[ 0 .. 2 ], $still =~ s/remaining\(\d+s\)/remaining(TTL)/r));
	etcdctl($endpoints, qw(lease revoke), $id);
}
for my $side (0, 1)
{
	my $run = $renewed[$side][2];
	$run->{run}->finish;
	$kept[$side] .= 'exit ' . $run->{run}->full_result(0) . ' ' . plain($run->{err});
}
is($kept[0], $kept[1], 'etcdctl lease keep-alive, until the lease is revoked');
typed_with('lease revoke %', @ids);
typed('get leased/ --prefix');
catch_up();
typed_with('lease timetolive %', @ids);
further('lease grant 9000000001');

# ---------------------------------------------------------------------------
# Locks and elections: etcdctl makes them of leases, transactions and watches
# ---------------------------------------------------------------------------

sub until_said
{
	my ($run, $words) = @_;
	$cluster->wait_until("words $words", sub { !eval { $run->{run}->pump_nb; 1 } || $run->{out} =~ $words });
	return $run->{out} =~ $words ? 1 : 0;
}

my @locked;
for my $endpoints ($cluster->endpoints, $etcd->endpoints)
{
	my $first = etcdctl_start($endpoints, qw(lock --ttl=3600 room));
	my $said = 'first: ' . until_said($first, qr/room\//);
	my $second = etcdctl_start($endpoints, qw(lock --ttl=3600 room echo held));
	$cluster->wait_until('the second key', sub { etcdctl($endpoints, qw(get room/ --prefix --keys-only))->{out} =~ /room.*room/s });
	$second->{run}->pump_nb;
	$said .= " second waits: '$second->{out}'";
	etcdctl_stop($first);
	$said .= ' second: ' . until_said($second, qr/held/);
	$second->{run}->finish;
	$said .= ' exit ' . $second->{run}->full_result(0);
	my $third = etcdctl($endpoints, qw(lock --ttl=3600 room sh -c), 'echo $ETCD_LOCK_KEY; exit 3');
	push @locked, $said . ' ' . shown($third);
}
is($locked[0], $locked[1], 'etcdctl lock');

my @elected;
for my $endpoints ($cluster->endpoints, $etcd->endpoints)
{
	my $listener = etcdctl_start($endpoints, qw(elect -l office));
	my $first    = etcdctl_start($endpoints, qw(elect office one));
	my $said = join(' ', until_said($first, qr/one\n/), until_said($listener, qr/one\n/));
	my $second = etcdctl_start($endpoints, qw(elect office two));
	$cluster->wait_until('the second key', sub { etcdctl($endpoints, qw(get office/ --prefix --keys-only))->{out} =~ /office.*office/s });
	etcdctl_stop($first);
	$said .= ' ' . join(' ', until_said($second, qr/two\n/), until_said($listener, qr/two\n/));
	etcdctl_stop($second);
	etcdctl_stop($listener);
	push @elected, $said . plain($listener->{out} . $second->{out});
}
is($elected[0], $elected[1], 'etcdctl elect');

# ---------------------------------------------------------------------------
# Users and roles
# ---------------------------------------------------------------------------

typed('auth enable');
same('user add with a password', qw(user add root:rootpw));
same('user add again', qw(user add root:rootpw));
same('user add with a password from the input', qw(user add app --interactive=false), { input => "apppw\n" });
same('user add without a password', qw(user add cert --no-password));
typed('user list');
typed('user get app');
further('user get none');
typed('role add root');
typed('role add app');
typed('role add app');
typed('role grant-permission app readwrite a');
typed('role grant-permission app read b c');
typed('role grant-permission app write d --from-key');
typed('role grant-permission app readwrite app/ --prefix');
further('role grant-permission none read a');
further('role grant-permission app nonsense a');
further('role get app');
typed('role get app -w json');
further('role get none');
typed('role list');
typed('role revoke-permission app b c');
typed('role revoke-permission app b c');
typed('user grant-role root root');
typed('user grant-role app app');
further('user grant-role app none');
further('user grant-role none app');
typed('user get app --detail');
further('user revoke-role cert app');
typed('auth enable');
catch_up();
typed('get a');
typed('put a x --user=app:apppw');
typed('get a --user=app:apppw');
typed('get b --user=app:apppw');
typed('get a --user=app:wrong');
further('get a --user=none:x');
typed('del app/ --prefix --user=app:apppw');
typed('txn --user=app:apppw', { input => "\nput b x\n\n\n" });
further('user list --user=app:apppw');
typed('user get app --user=app:apppw');
further('user get root --user=app:apppw');
typed('role get app --user=app:apppw');
further('role get root --user=app:apppw');
typed('watch b --user=app:apppw');
further('user add other:pw --user=app:apppw');
# etcd 3.4 lets everybody compact; later ones want the role root.
like(etcdctl($cluster->endpoints, qw(compaction 7 --user=app:apppw))->{err}, qr/Error: etcdserver: permission denied/,
	'etcdctl compaction 7 --user=app:apppw') unless $subject_is_etcd;
same('user passwd', qw(user passwd app --interactive=false --user=root:rootpw), { input => "new\n" });
typed('get a --user=app:apppw');
typed('get a --user=app:new');
further('user delete root --user=root:rootpw');
further('role delete root --user=root:rootpw');
further('user revoke-role root root --user=root:rootpw');
typed('user revoke-role app app --user=root:rootpw');
typed('get a --user=app:new');
typed('role delete app --user=root:rootpw');
typed('user delete cert --user=root:rootpw');
typed('endpoint health --user=app:new');
further('auth disable --user=app:new');
typed('auth disable --user=root:rootpw');
catch_up();
typed('user delete root');
typed('user delete app');
typed('user delete app');
typed('role delete root');
typed('user list');
typed('get a');

# ---------------------------------------------------------------------------
# Mirrors, in both directions
# ---------------------------------------------------------------------------

sub contents { my ($endpoints) = @_; return etcdctl($endpoints, 'get', '', '--from-key')->{out} }

sub mirrored
{
	my ($name, $from, $to) = @_;
	etcdctl($to, 'del', '', '--from-key');
	etcdctl($from, 'txn', { input => join('', "\n", (map { "put mirror/$_ value$_\n" } 1 .. 20), "\n\n") });
	my $run = etcdctl_start($from, 'make-mirror', (split(/,/, $to))[0]);
	my $await = sub {
		my ($wanted, $copy) = contents($from);
		happens_within(120, sub { eval { $run->{run}->pump_nb }; $copy = contents($to); $copy eq $wanted }, first_pause => 0.1);
		return is($copy, $wanted, $_[0]);
	};
	$await->("$name: what was there is copied");
	etcdctl($from, 'put', 'mirror/later', 'x');
	etcdctl($from, 'del', 'mirror/1');
	etcdctl($from, 'txn', { input => "\nput mirror/t1 1\nput mirror/t2 2\n\n\n" });
	$await->("$name: what happens goes on being copied");
	etcdctl_stop($run);
	return;
}

mirrored('make-mirror from etcd to us', $etcd->endpoints, $cluster->endpoints);
mirrored('make-mirror from us to etcd', $cluster->endpoints, $etcd->endpoints);

# ---------------------------------------------------------------------------
# Members
# ---------------------------------------------------------------------------

# Lines that come from all members at once are in no order.
sub sorted_same
{
	my ($line) = @_;
	my ($mine, $reference) = map { my $r = etcdctl($_, split(/ /, $line)); "exit $r->{code}\n" . join("\n", sort map { plain($_) } split(/\n/, $r->{out} . $r->{err})) }
	  $cluster->endpoints, $etcds->endpoints;
	is($mine, $reference, "etcdctl $line");
	return;
}

sub members
{
	my ($endpoints) = @_;
	my $list = etcdctl($endpoints, qw(member list -w json));
	return map { $_->{name} // '' => sprintf('%x', $_->{ID}) } @{ decode_json($list->{out})->{members} };
}

# The member list without its order.
sub same_members
{
	my ($name) = @_;
	my ($mine, $reference) = map { join("\n", sort split(/\n/, plain(etcdctl($_, qw(member list))->{out}))) } $cluster->endpoints, $etcds->endpoints;
	is($mine, $reference, "member list: $name");
	return;
}

$etcds = Etcd->new(members => 3, extra => [qw(--heartbeat-interval 500 --election-timeout 10000)])->start;
prevent_elections($cluster, timeout => '50s') unless $subject_is_etcd;
catch_up();
same_members('three members');
my ($json) = map { decode_json(etcdctl($_, qw(member list -w json))->{out}) } $cluster->endpoints;
is(join(' ', sort map { "@{ $_->{clientURLs} }" } @{ $json->{members} }),
	join(' ', sort map { "http://$_" } split(/,/, $cluster->endpoints)), 'members say where their clients are served');
sorted_same('endpoint health');
sorted_same('endpoint health --cluster');
sorted_same('endpoint health -w json');
for my $endpoints ($cluster->endpoints)
{
	my $status = etcdctl($endpoints, qw(endpoint status -w json));
	my @status = @{ decode_json($status->{out}) };
	is(scalar @status, 3, 'endpoint status of three members');
	my %leader = map { $_->{Status}{leader} => 1 } @status;
	my %member = map { $_->{Status}{header}{member_id} => 1 } @status;
	is(scalar keys %leader, 1, 'one leader is named');
	is(scalar keys %member, 3, 'three members answer');
	ok($member{ (keys %leader)[0] }, 'the leader is one of them');
	like($_->{Status}{version}, qr/^\d+\.\d+\.\d+$/, 'the version is numbers with dots') for @status;
	cmp_ok($_->{Status}{dbSize}, '>', 0, 'the store has a size') for @status;
	my $hashes = etcdctl($endpoints, qw(endpoint hashkv --cluster));
	my %hash = map { (split(/, /))[1] => 1 } split(/\n/, $hashes->{out});
	is(scalar keys %hash, 1, 'endpoint hashkv: the same on all members') or diag($hashes->{out}, $hashes->{err});
}
on_members("endpoint status -w $_") for qw(nonsense);
like(etcdctl($cluster->endpoints, qw(endpoint status -w), $_)->{out}, qr/127\.0\.0\.1/, "endpoint status -w $_") for qw(simple table fields);
sorted_same('defrag');
sorted_same('defrag --cluster');
on_members('alarm list');
on_members('alarm disarm');

# The leader moves.
my @moved;
for my $side ($cluster, $etcds)
{
	my $endpoints = $side->endpoints;
	my @status = @{ decode_json(etcdctl($endpoints, qw(endpoint status -w json))->{out}) };
	my ($leader)   = grep { $_->{Status}{leader} == $_->{Status}{header}{member_id} } @status;
	my ($follower) = grep { $_->{Status}{leader} != $_->{Status}{header}{member_id} } @status;
	my $target = sprintf('%x', $follower->{Status}{header}{member_id});
	my @said = map { shown($_) } (
		etcdctl($follower->{Endpoint}, 'move-leader', $target),
		etcdctl($endpoints, 'move-leader', 'nonsense'),
		etcdctl($endpoints, 'move-leader', '123456'),
		etcdctl($endpoints, 'move-leader', $target));
	my $now = '';
	wait_until('the move of the leader', sub {
			my $status = etcdctl($follower->{Endpoint}, qw(endpoint status -w json));
			$now = eval { sprintf('%x', decode_json($status->{out})->[0]{Status}{leader} // 0) } // '';
			return $now eq $target;
		}, 120, first_pause => 0.1);
	push @moved, join("\n", @said) . ($now eq $target ? 'moved' : "not moved: $now is not $target");
}
is($moved[0], $moved[1], 'etcdctl move-leader');

# Members that are added and removed again.  A change is refused while members have not
# been connected for some seconds.
sub change
{
	my ($endpoints, @arguments) = @_;
	my $r;
	$cluster->wait_until('a healthy cluster', sub { ($r = etcdctl($endpoints, @arguments))->{err} !~ /unhealthy cluster/ });
	return $r;
}

my %said;
for my $side ($cluster, $etcds)
{
	# By one member, which knows of the changes it has made: the lists that etcdctl 3.4 asks for are not linearizable.
	my ($endpoints) = split(/,/, $side->endpoints);
	my $port = PostgreSQL::Test::Cluster::get_free_port();
	my $url  = "http://127.0.0.1:$port";
	my @said;
	my $note = sub { my ($name, $r) = @_; push @said, "$name: " . shown($r) };
	my $list = sub {
		my $r = etcdctl($endpoints, qw(member list));
		# etcd 3.4 forgets with an update that a member is a learner.
		$r->{out} =~ s/^(\w+, unstarted, .*), false$/$1, true/mg;
		push @said, join("\n", sort split(/\n/, plain($r->{out})));
	};
	$note->('remove of no member', etcdctl($endpoints, qw(member remove 123456)));
	$note->('remove of nonsense', etcdctl($endpoints, qw(member remove nonsense)));
	$note->('update of no member', etcdctl($endpoints, 'member', 'update', '123456', "--peer-urls=$url"));
	$note->('promote of no member', etcdctl($endpoints, qw(member promote 123456)));
	my %member = members($endpoints);
	$note->('promote of a voter', etcdctl($endpoints, 'member', 'promote', $member{n1}));
	$note->('add without URLs', etcdctl($endpoints, qw(member add n4)));
	$note->('add with a wrong URL', etcdctl($endpoints, qw(member add n4 --peer-urls=nonsense)));
	my $added = change($endpoints, 'member', 'add', 'n4', '--learner', "--peer-urls=$url");
	push @said, plain((split(/\n/, $added->{out}))[0] // $added->{err});
	my ($id) = $added->{out} =~ /^Member\s+([0-9a-f]+) added/;
	$list->();
	$note->('a second learner', etcdctl($endpoints, 'member', 'add', 'n5', '--learner', '--peer-urls=http://127.0.0.1:1'));
	# etcd makes ids of the URL and the second, and looks at the id first.
	my $again = etcdctl($endpoints, 'member', 'add', 'n5', "--peer-urls=$url");
	s/member ID already exist/Peer URLs already exists/g for $again->{err};
	$note->('the same URL', $again);
	$note->('promote of a learner that is not there yet', etcdctl($endpoints, 'member', 'promote', $id // 'none'));
	$note->('update', etcdctl($endpoints, 'member', 'update', $id // 'none', '--peer-urls=http://127.0.0.1:2'));
	$list->();
	$note->('remove', change($endpoints, 'member', 'remove', $id // 'none'));
	$list->();
	$said{ $side == $cluster ? 'mine' : 'reference' } = join("\n", @said);
}
is($said{mine}, $said{reference}, 'etcdctl member add, promote, update, remove');

# ---------------------------------------------------------------------------
# Copies and measurements
# ---------------------------------------------------------------------------

my $first = (split(/,/, $cluster->endpoints))[0];
same_on($first, $etcd->endpoints, 'etcdctl snapshot save', 'snapshot', 'save', "$folder/copy");
is((-s "$folder/copy") % 512, 32, 'a snapshot is whole blocks and a checksum');
on_members("snapshot save $folder/copy2");
ok(!-e "$folder/copy.part", 'no part is left');

# Its minute is too long for here (scripts/soak takes it); what it does is seen sooner.
my $check = etcdctl_start($cluster->endpoints, qw(check perf --load=s --prefix=check/));
my $checks = 0;
happens_within(300, sub {
		$check->{run}->pump_nb;
		($checks) = etcdctl($cluster->endpoints, qw(get check/ --prefix --limit=1 -w json))->{out} =~ /"count":(\d+)/;
		return ($checks // 0) > 150;
	}, first_pause => 0.5);
etcdctl_stop($check, 'KILL');
cmp_ok($checks // 0, '>', 150, 'etcdctl check perf writes');
etcdctl($cluster->endpoints, qw(del check/ --prefix));

if ($ENV{PGQ_SOAK})
{
	my $scale = etcdctl($cluster->endpoints, qw(check datascale --load=s), { limit => 300 });
	like($scale->{out}, qr/PASS: Approximate system memory used/, 'etcdctl check datascale') or diag($scale->{out}, $scale->{err});
}

if (!$subject_is_etcd)
{
	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings, '', 'all pages are sound');
}
$cluster->stop;
$_->stop for $etcd, $etcds;
done_testing();
