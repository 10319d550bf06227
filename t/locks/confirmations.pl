# Confirmations: which of them count, and many of them at a time.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/confirmations.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('confirmations', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;

sub sql { return $cluster->sql(1, $_[0]) }
sub late { my ($topic, $revision) = @_; return sql("SELECT quorum.wait_confirmed('$topic', $revision, '0')") }

sql("SELECT quorum.confirm(topic, name, 1, '1h') FROM unnest('{t,other}'::text[]) topic, unnest('{a,b}'::text[]) name");
sql("SELECT quorum.confirm('t', 'a', 5, '1h')");
is(late('t', 5), 'b', 'a confirmation counts');
is(late('t', 6), "a\nb", 'but not for a later revision');
is(late('other', 5), "a\nb", 'nor for another topic');

is(($cluster->sql_error(1, "SELECT quorum.wait_confirmed('t', 0)"))[0], '22023', 'nobody can wait for revision 0');
sql("SELECT quorum.confirm('largest', 'a', 9223372036854775807, '1h')");
is(late('largest', 5), '', 'the largest revision can be confirmed');
my $token = sql("SELECT quorum.acquire('both', 'a', '1h')");
sql("SELECT quorum.confirm('both', 'a', 1, '1h'), quorum.release('both', $token)");
is(late('both', 5), 'a', 'a subscriber does not share its lease with a holder of the same name');
sql("SELECT quorum.put('settings/max', '9999999999'), quorum.put('settings/port', '5432', lease => quorum.lease_grant('1h'))");
is(($cluster->sql_error(1, "SELECT quorum.wait_confirmed('settings', 5, '0')"))[0], '55000', 'other keys with numbers confirm nothing');
is(late('settings', 6000), 'port', 'and one that is behind is named');

$cluster->node(1)->pgbench('--no-vacuum --client=8 --transactions=100 --define=n=0', 0, [qr{processed: 800/800}], [qr/^$/],
	'many confirmations at a time',
	{ confirm => "\\set n :n + 1\nSELECT quorum.confirm('many', 's' || :client_id, :n, '1h');" });
is(sql("SELECT count(*) FROM quorum.range('many/', prefix => true) WHERE value = '100' AND version = 100"), 8, 'each is written once');

sql(q{CREATE ROLE onlooker IN ROLE quorum_writer;
	SELECT quorum.user_add('root', 'pw'), quorum.user_grant_role('root', 'root');
	SELECT quorum.user_add('onlooker'), quorum.role_add('look'), quorum.user_grant_role('onlooker', 'look');
	SELECT quorum.role_grant_permission('look', 'read', 't/', prefix => true), quorum.auth_enable()});
is(($cluster->sql_error(1, "SET ROLE onlooker; SELECT quorum.confirm('t', 'b', 5, '1h')"))[0], '42501', 'a confirmation needs the right to write');
is(late('t', 5), 'b', 'the call of a user who may not write the key never counts');

$cluster->stop('immediate');
done_testing();
