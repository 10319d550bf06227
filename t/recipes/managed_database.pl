# The statements of docs/use/managed.md, in a PostgreSQL without pg_quorum, against three members
# that the command has made.  Only addresses and the password are replaced.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/recipes/managed_database.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use LocalMembers;
use Manual qw(text_of section examples fits);
use PostgreSQL::Test::Cluster;
use Test::More;
use Timeout qw(eventually);

my $page = text_of('docs/use/managed.md');
my @names = qw(n1 n2 n3);
my $members = LocalMembers->new;
like($members->create('n1'), qr/\A0: /, 'a cluster is made');
like($members->join_to($_, 'n1'), qr/\A0: /, "$_ joins") for qw(n2 n3);

my ($role) = $page =~ /^ {4}pg_quorum (role .*)/m;
my $made = $members->command('n1', split(' ', $role));
my ($password) = $made =~ /shown only now:\n +(\S+)/ or die "no password in: $made";

my $database = PostgreSQL::Test::Cluster->new('managed');
$database->init;
$database->start;
$database->safe_psql('postgres', 'CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app');

sub blocks { my ($heading) = @_; return section($page, $heading) =~ /^```sql\n(.*?)^```$/msg }

# What psql prints for a script of the application, up to its first error
sub as_app
{
	my ($script, @options) = @_;
	my @psql = (
		qw(psql -Xq -v ON_ERROR_STOP=1 -v VERBOSITY=verbose),
		@options ? @options : '-At',
		$database->connstr('postgres') . ' user=app');
	IPC::Run::run(\@psql, '<', \$script, '>&', \my $output, IPC::Run::timeout(180));
	return $output =~ s/\n+\z//r;
}

# A line for psql, with which a superuser runs a statement on n3 in the middle of a script
sub meanwhile
{
	my ($sql) = @_;
	my $place = '-h ' . $members->home('n3') . '/n3/data -p ' . $members->port('n3');
	return "\\! psql -Xq -o /dev/null $place -U postgres postgres -c \"$sql\"\n";
}

# Is there a row for this host, and is there a key?
sub traces_of
{
	my ($host) = @_;
	return as_app("SELECT count(*) FROM servers WHERE host = '$host'") . ' '
	  . $members->sql('n3', "SELECT quorum.count('shop/state/$host')");
}

# ----- The set-up, and keys

my ($by_administrator, $by_application) = blocks('Set it up');
my $ports = join(',', map { $members->port($_) } @names);
$by_application =~ s/host '.*?', port '\d+'/host '127.0.0.1,127.0.0.1,127.0.0.1', port '$ports'/
  or die 'the page has no addresses';
$database->safe_psql('postgres', $by_administrator);
is(as_app($by_application =~ s/PASSWORD/$password/r), '', 'a role without privileges sets it up');

$members->sql('n1', "SELECT quorum.put('other/state/web2', 'secret')");
my ($example) = examples($page, 'sql');
my $joined = as_app($example->[0], '--pset=format=aligned');
ok(fits($joined, $example->[1]), 'the join is as printed') or diag($joined);
is($members->sql('n2', "SELECT quorum.get('shop/state/web1')"), 'draining', 'below the prefix');
is(as_app('SELECT key FROM quorum.keys'), 'state/web1', 'no other key is seen');
like(
	as_app($example->[0] =~ s/.*^(?=SELECT)/EXPLAIN VERBOSE /msr),
	qr/Remote SQL: .* WHERE .*\^@ 'state/,
	'the member gets the condition');

is(as_app(<<'SQL'), "state/web1\nstate/web1", 'ROLLBACK and savepoints undo changes');
BEGIN;
SAVEPOINT s;
DELETE FROM quorum.keys WHERE key = 'state/web1';
ROLLBACK TO s;
SELECT key FROM quorum.keys;
INSERT INTO quorum.keys (key, value) VALUES ('state/web9', 'up');
ROLLBACK;
SELECT key FROM quorum.keys;
SQL
like(
	as_app(
			"BEGIN; UPDATE quorum.keys SET value = 'mine' WHERE key = 'state/web1';\n"
		  . "INSERT INTO servers VALUES ('web8');\n"
		  . meanwhile("SELECT quorum.put('shop/state/web1', 'theirs')")
		  . 'COMMIT;'),
	qr/ERROR:  40001/,
	'a concurrent change fails the commit');
is(traces_of('web8'), '0 0', 'of the rows too');

for my $strength (qw(UPDATE SHARE))
{
	like(
		as_app(
				"BEGIN; SELECT FROM quorum.keys WHERE key = 'state/web1' FOR $strength;\n"
			  . "INSERT INTO servers VALUES ('web7');\n"
			  . meanwhile("SELECT quorum.put('shop/state/web1', 'again')")
			  . 'COMMIT;'),
		qr/ERROR:  40001/,
		"so does that of a key which was read FOR $strength");
	is(traces_of('web7'), '0 0', 'and no row is written');
}

# ----- Locks

is(as_app(blocks('Take a lock')), '', 'the functions are made');
like(
	as_app(
		<<'SQL'), qr/\At\nit's\|me\n00:00:\d.*\nt\nt\z/, 'a lock is taken, renewed and released');
SELECT quorum.acquire('it''s', 'me', '50s') AS token \gset
SELECT quorum.acquire('it''s', 'another') IS NULL;
SELECT name, holder_name FROM quorum.locks;
SELECT quorum.renew('it''s', :token);
SELECT quorum.release('it''s', :token);
SELECT quorum.renew('it''s', :token) IS NULL;
SQL

# ----- The fence

my ($fenced) = blocks('Fence a transaction');
is(as_app($fenced), 't', 'the holder commits');
is(traces_of('web3'), '1 1', 'its row and its key');

# The example for another host, with more lines before the line that begins with $place
sub fenced_with
{
	my ($host, $place, $lines) = @_;
	return $fenced =~ s/web3/$host/gr =~ s/^(?=\Q$place\E)/$lines/mr;
}

my $revoke = meanwhile('SELECT quorum.lease_revoke(holder) FROM quorum.locks');
my %losses = (
	'before the fence' => fenced_with('lost', 'BEGIN', $revoke),
	'just before COMMIT' => fenced_with('lost', 'COMMIT', $revoke),
	'to another holder' => fenced_with(
		'lost', 'COMMIT', $revoke . meanwhile("SELECT quorum.acquire('shop/nightly', 'next', '1h')")
	),
	'in a transaction that changes no key' => fenced_with('lost', 'COMMIT', $revoke) =~
	  s/^INSERT INTO quorum.keys.*//mr,
	'after a rollback to a savepoint before the fence' => fenced_with('lost', 'COMMIT', $revoke) =~
	  s/^(INSERT INTO quorum.fence.*)/SAVEPOINT s; $1 ROLLBACK TO s;/mr);
for my $case (sort keys %losses)
{
	like(
		as_app($losses{$case}),
		qr/\AERROR:  40001: .*token \d+ (?:is not|was lost)/s,
		"a lock is lost $case");
	is(traces_of('lost'), '0 0', 'nothing is written');
	as_app($revoke);
}

my $contend = meanwhile("SELECT quorum.acquire('shop/nightly', 'other')");
is(as_app(fenced_with('web4', 'COMMIT', $contend)), 't', 'a contender does not disturb the holder');
like(
	as_app("INSERT INTO quorum.fence VALUES ('nightly', NULL)"),
	qr/ERROR: .*token/,
	'who did not get the lock does not pass the fence');

# ----- A member fails

my $stop = '\! pg_ctl stop -s -m immediate -D ' . $members->home('n1') . "/n1/data\n";
like(as_app(fenced_with('cut', 'COMMIT', $stop) =~ s/^INSERT INTO quorum.keys.*//mr),
	qr/ERROR: /, 'a transaction whose member has failed does not commit');
eventually('the next member answers',
	sub { as_app("SELECT value FROM quorum.keys WHERE key = 'state/web3'") eq 'up' });
is(traces_of('cut'), '0 0', 'and there is no row');

done_testing();
