# Each revision has a time and an author, from whichever interface it came, and for as long as a key
# has its value.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/authors.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcdctl';
use HTTP::Tiny;
use JSON::XS;
use MIME::Base64;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $conf = "pg_quorum.request_timeout = '60s'\n";
my $cluster = QuorumCluster->new('authors', gateway => 1, conf => $conf)->start;
my ($member) = $cluster->followers;
my $superuser = $cluster->superuser;

sub sql { my ($sql) = @_; return $cluster->sql($member, $sql) }

sub as
{
	my ($role, $sql, $node) = @_;
	$node //= $cluster->node($member);
	return $node->safe_psql('postgres', $sql,
		connstr => $node->connstr('postgres') . " user=$role");
}

sub authors
{
	my ($key) = @_;
	return sql(
		"SELECT string_agg(type || ' ' || author, ', ') FROM quorum.audit('$key', prefix => true)");
}

sub await_authors
{
	my ($key, $expected, $name) = @_;
	$cluster->wait_until($name, sub { authors($key) =~ /DELETE/ });
	return is(authors($key), $expected, $name);
}

sub ctl
{
	my (@arguments) = @_;
	my $result = etcdctl($cluster->endpoint($member), @arguments);
	die "etcdctl @arguments: $result->{err}\n" if $result->{code} != 0;
	return $result->{out};
}

sql(q{CREATE ROLE shop LOGIN IN ROLE quorum_writer; CREATE ROLE pool LOGIN IN ROLE shop;
	CREATE ROLE tenant LOGIN IN ROLE quorum_writer; ALTER ROLE tenant SET quorum.prefix = 'tenant/';
	CREATE FUNCTION public.definer() RETURNS bigint SECURITY DEFINER RETURN quorum.put('definer', 'v')}
);

subtest 'SQL' => sub {
	as( 'shop',
		q{SELECT quorum.put('sql', '1'); INSERT INTO quorum.keys (key, value) VALUES ('sql2', '1');
		BEGIN; SELECT quorum.put('sql3', '1'); COMMIT; SELECT public.definer()});
	sql("SELECT quorum.delete('sql')");
	is( authors('sql'),
		"PUT shop, PUT shop, PUT shop, DELETE $superuser",
		'calls, statements and commits');
	is(authors('definer'), 'PUT shop', 'the caller of a SECURITY DEFINER function');
	as('pool',
		"SET ROLE shop; SELECT quorum.put('role', '1'); RESET ROLE; SELECT quorum.put('role', '2')"
	);
	is(authors('role'), 'PUT shop via pool, PUT pool', 'after SET ROLE, also the login');
};

subtest 'a proxy' => sub {
	my $proxy = $cluster->start_proxy(
		"${conf}pg_quorum.proxy_for = '" . $cluster->conninfo($member) . " user=shop'");
	$proxy->safe_psql('postgres',
		'CREATE ROLE web LOGIN IN ROLE quorum_writer; CREATE ROLE job ROLE web IN ROLE quorum_writer'
	);
	as( 'web',
		"SELECT quorum.put('proxy', '1'); BEGIN; SET LOCAL ROLE job; SELECT quorum.put('proxy', '2'); COMMIT",
		$proxy);
	is( authors('proxy'),
		'PUT web@postgres via shop, PUT job@postgres via shop',
		'the role that called');
	my $query =
	  "SELECT * FROM quorum.audit('proxy'), quorum.blame('proxy') AS b, quorum.revision_at(b.changed_at)";
	is(as('web', $query, $proxy), sql($query), 'it reads the same as a member');
	$proxy->stop;
};

subtest 'the ends of leases' => sub {
	as('shop', "SELECT quorum.put('expires', 'v', lease => quorum.lease_grant(10))");
	as('shop',
		"SELECT quorum.lease_grant(600) AS id \\gset\nSELECT quorum.put('revoked', 'v', :id); SELECT quorum.lease_revoke(:id)"
	);
	as('shop',
		"SELECT quorum.lock('unlocked'); SELECT quorum.unlock('unlocked'); SELECT quorum.lock('left')"
	);
	is(authors('revoked'), 'PUT shop, DELETE shop', 'a revocation');
	is(authors('unlocked'), 'PUT shop, DELETE shop', 'an unlock');
	await_authors('left', 'PUT shop, DELETE (end of session)', 'a lock that a session has left');
	await_authors('expires', 'PUT shop, DELETE (expiry)', 'an expiry');
};

subtest 'times' => sub {
	my @times =
	  map { sql("SELECT quorum.put('timed', '$_') \\gset\nSELECT clock_timestamp()") } 1 .. 3;
	is(sql("SELECT quorum.get('timed', revision => quorum.revision_at('$times[$_ - 1]'))"),
		$_, "a read as of time $_")
	  for 1 .. 3;
	is( sql("SELECT string_agg(value, '') FROM quorum.audit('timed') WHERE changed_at > '$times[0]'"
		),
		'23',
		'the changes since a time');
	is(sql("SELECT quorum.revision_at('infinity') = quorum.revision()"),
		't', 'the future has the present revision');
	like(
		($cluster->sql_error($member, "SELECT quorum.revision_at($_)"))[1],
		qr/22023: (history does not reach back|at must not be null)/,
		"$_ is no time of this cluster") for "now() - interval '1 day'", "'-infinity'", 'NULL';
};

subtest 'a prefix' => sub {
	as('tenant', "SELECT quorum.put('own', 'v')");
	is(as('tenant', "SELECT key, author FROM quorum.$_('', prefix => true)"),
		'own|tenant', "$_() shows only its keys")
	  for qw(audit blame);

	# "tenant/" itself has no name below the prefix
	my $before = sql('SELECT quorum.revision()');
	sql("SELECT quorum.put(k, 'later') FROM unnest('{other,tenant/,tenant/own}'::text[]) AS k");
	is(as('tenant', "SELECT * FROM quorum.diff('', $before)"), 'PUT|own|v|later', 'so does diff()');
	as('tenant', "SELECT quorum.revert('', $before)");
	is(sql("SELECT quorum.get('other'), quorum.get('tenant/'), quorum.get('tenant/own')"),
		'later|later|v', 'and revert() changes no others');
};

# Enough revisions for a sweep, in full blocks
sql(q{SET pg_quorum.commit_mode = immediate; SELECT count(quorum.put('fill', n)) FROM generate_series(1, 300) AS n}
);
my $all =
  q{SELECT md5(string_agg(a::text, '')), bool_and(author IS NOT NULL AND changed_at >= before AND quorum.revision_at(changed_at, true) >= mod_revision)
	FROM (SELECT *, lag(changed_at, 1, '-infinity') OVER () AS before FROM quorum.audit('', prefix => true)) AS a};
like(sql($all), qr/\|t$/, 'all revisions have an author, and times that never go back');
is($cluster->sql($_, $all), sql($all), "member $_ has the same") for $cluster->members;

subtest 'a compaction' => sub {
	my $blame = "SELECT * FROM quorum.blame('', prefix => true)";
	my $before = sql($blame);
	my $early = sql("SELECT changed_at FROM quorum.blame('timed')");
	sql('SELECT quorum.compact(quorum.revision(), physical => true)');
	$cluster->stop_immediately($member);
	$cluster->start_member($member);
	$cluster->wait_until('the member',
		sub { $cluster->try_sql($member, 'SELECT quorum.revision()') });
	is(sql($blame), $before, 'keys keep their times and authors, also through a crash');
	my $last = sql("SELECT changed_at FROM quorum.blame('fill')");
	like(
		($cluster->sql_error($member, "SELECT quorum.revision_at('$early')"))[1],
		qr/22023: history does not reach back.*earliest time that can be read is \Q$last\E/s,
		'an earlier time is refused');
	is(sql("SELECT quorum.revision_at('$last') = quorum.compacted_revision()"),
		't', 'and the time that the error names is not');
};

sub post
{
	my ($path, $request, $token) = @_;
	my $response = HTTP::Tiny->new(timeout => 300)->post(
		'http://' . $cluster->endpoint($member) . "/v3/$path",
		{
			content => encode_json($request),
			headers => { $token ? (authorization => $token) : () }
		});
	return decode_json($response->{content});
}

sub changes
{
	my ($key, $token, %request) = @_;
	my $answer = post('pg_quorum/changes', { key => encode_base64($key, ''), %request }, $token);
	return $answer->{message} // join(', ',
		(map { "$_->{version} " . decode_base64($_->{author}) } @{ $answer->{changes} }),
		grep { $answer->{$_} } qw(more compacted));
}

subtest 'what the console asks' => sub {
	$cluster->await_gateways;
	as('shop', "SELECT quorum.delete('timed'); SELECT quorum.put('timed', '4')");
	is( changes('timed'),
		"1 shop, 0 shop, 3 $superuser, compacted",
		'the changes of a key, across a deletion');
	is(changes('timed', undef, limit => 1), '1 shop, more', 'a page of them');
	is(changes('sql'), 'compacted', 'no deletion that was compacted');
	my ($last) = @{ post('pg_quorum/changes', { key => encode_base64('timed', '') })->{changes} };
	is( sql("SELECT (extract(epoch FROM changed_at) * 1000000)::bigint FROM quorum.blame('timed')"),
		$last->{time}, 'their times');
	is_deeply(
		post('pg_quorum/revision_at', { time => $last->{time} }),
		{ revision => $last->{revision} },
		'the revision for a time');
	is_deeply([ keys %{ post('pg_quorum/revision_at', { time => -5 }) } ],
		['earliest'], 'or the earliest time');
};

subtest "etcd's API" => sub {
	ctl(qw(put api 1));
	ctl(split)
	  for 'user add root:secret', 'user grant-role root root', 'user add reader:secret',
	  'role add reader',
	  'role grant-permission reader readwrite api', 'user grant-role reader reader', 'auth enable';
	ctl(qw(--user reader:secret put api 2));
	is(authors('api'), 'PUT 127.0.0.1, PUT reader', 'the address of a client, or its user');

	my $token = post('auth/authenticate', { name => 'reader', password => 'secret' })->{token};
	is( changes('api', $token),
		'2 reader, 1 127.0.0.1, compacted',
		'a user sees the changes of its keys');
	like(changes('timed', $token), qr/permission denied/, 'and no others');
	like(changes('api'), qr/user name is empty/, 'a stranger sees none');
	like(post('pg_quorum/revision_at', {})->{message}, qr/user name is empty/, 'and no times');

	sql("SELECT quorum.user_map('shop', 'reader')");
	as('shop', "SELECT quorum.put('api', '3')");
	is(as('shop', "SELECT author FROM quorum.blame('api')"),
		'shop', 'a role is not named by its user');
	like(
		eval { as('shop', "SELECT quorum.$_('timed')") } // $@,
		qr/permission denied/,
		"$_() needs the right to read") for qw(audit blame);
};

$cluster->stop('immediate');
done_testing();
