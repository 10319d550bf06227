# What a member gives to the watches of a proxy: only what they need, and only what the proxy's
# login may read.  Wrong arguments of quorum.pull().
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_pull.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster =
  QuorumCluster->new('pulled', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sql('CREATE ROLE app LOGIN IN ROLE quorum_reader; CREATE ROLE stranger');
my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '" . $cluster->conninfo(1) . " user=app'");
sub listener { my ($sql) = @_; return Watchers->new($proxy->connstr('postgres'), 1, $sql) }

sub heard
{
	my ($listener, $count) = @_;
	$listener->settles_at($count);
	return
	  join(' ',
		map { $_->{truncated} ? 'truncated' : $_->{value} // $_->{type} } $listener->events);
}

# Watches of one key that want different things
$proxy->safe_psql('postgres',
	"SELECT quorum.create_watch('pulse', 'a/', prefix => true, payload => 'revision')");
my $all = listener("SELECT quorum.watch('a/', prefix => true)");
my $deletes = listener("SELECT quorum.watch('a/1', events => 'DELETE', prev_value => true)");
my $pulse = listener('LISTEN pulse');
my $revision = sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('a/1', repeat('x', 1000000)), quorum.put('a/1', 'short'), quorum.delete('a/1') \\g /dev/null
	SELECT quorum.revision()");
is(heard($all, 3), 'truncated short DELETE', 'a value that is too long is left out');
is(heard($deletes, 1), 'DELETE', 'a watch of deletions gets no other event');
is(($deletes->events)[0]{prev_value}, 'short', 'and the previous value');
ok( $pulse->heard_until(
		sub {
			grep { $_->{revision} == $revision } $pulse->events;
		}),
	'a watch of revisions gets the last one');
$_->finish for $all, $deletes, $pulse;

# The login may read a/ and c/, but not what lies between them.
sql(<<'SQL');
SELECT quorum.user_add('root', 'Secret1!'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('app', 'Secret1!'), quorum.role_add('readers'), quorum.user_grant_role('app', 'readers');
SELECT quorum.role_grant_permission('readers', 'read', p, prefix => true) FROM unnest('{a/,c/}'::text[]) AS p;
SELECT quorum.auth_enable();
SQL
like(
	($proxy->psql('postgres', "SELECT quorum.watch('b')"))[2],
	qr/permission denied/,
	'a watch of other keys is refused');
my ($first, $third) = map { listener("SELECT quorum.watch('$_/', prefix => true)") } qw(a c);
sql("SELECT quorum.put(k, k) FROM unnest('{a/1,b,c/1}'::text[]) AS k");
is(heard($first, 1) . ' ' . heard($third, 1),
	'a/1 c/1', 'watches get their events, although a key between them may not be read');
sql("SET pg_quorum.commit_mode = immediate;
	SELECT quorum.role_revoke_permission('readers', 'c/', prefix => true), quorum.put('c/1', 'secret'), quorum.put('a/1', 'again')"
);
is(heard($third, 2),
	'c/1 CANCELED', 'a watch ends when the permission is revoked, without a later event');
is(heard($first, 2), 'a/1 again', 'the other one goes on');
sql("SELECT quorum.role_revoke_permission('readers', 'a/', prefix => true)");
is(heard($first, 3), 'a/1 again CANCELED', 'a watch without events notices it too');
$_->finish for $first, $third;

# A request for the puts of one key from revision 1 on, with their values
sub request_for
{
	my ($key) = @_;
	return sprintf(
		"'\\x280132%02x0a%02x%s180128013801'",
		length($key) + 6,
		length($key),
		unpack('H*', $key));
}

my $has_secret = "SELECT position('secret' IN quorum.pull(" . request_for('c/1') . ')) > 0';
is(sql($has_secret), 't', 'pull() returns a value to root');
is(sql("SET ROLE app; $has_secret"), 'f', 'but not to a user without the permission');
is(($cluster->sql_error(1, "SET ROLE stranger; $has_secret"))[0],
	'42501', 'and other roles may not call it');
is(($cluster->sql_error(1, "SELECT quorum.pull($_->[0])"))[0], $_->[1], "pull() refuses $_->[2]")
  for [ 'NULL', '22023', 'null' ], [ "'\\xff'", '22P03', 'other bytes' ],
  [ request_for(''), '22023', 'an empty key' ];

$proxy->stop;
$cluster->stop;
done_testing();
