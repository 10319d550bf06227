# The statements that a session of a proxy prepares on its member: failed
# transactions, new connections, an extension that is changed or created again.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_prepared.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('prepared', members => 1,
	conf => "pg_quorum.request_timeout = '120s'\nlog_min_duration_statement = 0")->start;
my $proxy = $cluster->start_proxy;
my $session = $cluster->session_on($proxy, '-v', 'VERBOSITY=sqlstate');

sub ask
{
	my ($sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql;\n\\echo END");
	$cluster->hear($session, qr/^END\n/m);
	return $session->{out} =~ s/\n?^END\n//mr;
}

sub parses { return scalar(() = slurp_file($cluster->node(1)->logfile) =~ /parse .*quorum\.get\(/g) }

my $write = "SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_put('a', '1')], NULL)";
my $read = "SELECT quorum.get('a'), (quorum.get_kv('a')).value, (SELECT value FROM quorum.range('a'))";

is(ask("$write; $read; $read"), "t\n1|1|1\n1|1|1", 'a value, a row and a set');
is(ask("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA quorum TO pg_monitor; $read"), '1|1|1', 'after GRANT');
is(parses(), 1, 'the member has parsed the statement once');
my $log_size = -s $cluster->node(1)->logfile;
ask("$write; $read");
is(scalar(() = slurp_file($cluster->node(1)->logfile, $log_size) =~ /(?<!scout) LOG: .* ms  (?:parse |execute |statement: )/g), 4, 'four calls take four round trips');
is(ask("DISCARD ALL; $write; $read"), "t\n1|1|1", 'a new connection');
is(parses(), 2, 'prepares it again');

is(ask("BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('b', '1', lease => 4711); ROLLBACK;
	SELECT quorum.put('b', '2') > 0"), "ERROR:  42704\nt", 'a statement outlasts the transaction that prepared it');

$cluster->sql(1, 'ALTER FUNCTION quorum.revision RENAME TO away');
is(ask('SELECT quorum.revision() > 0'), 'ERROR:  42883', 'a function that the member lacks');
$cluster->sql(1, 'ALTER FUNCTION quorum.away RENAME TO revision');
is(ask('SELECT quorum.revision() > 0'), 't', 'and has later');

my $recreate = 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum';
$cluster->sql(1, $recreate);
$cluster->wait_until('the new store', sub { $cluster->try_sql(1, "SELECT quorum.put('new', '1')") });
is(ask("$write; $read"), "t\n1|1|1", 'the extension is created again on the member');
is(parses(), 2, 'with the same connection');
is(ask("$recreate; $write; $read"), "t\n1|1|1", 'and on the proxy');

# What an update could do.  This library refuses a longer quorum.kv, so a function in SQL stands for a later one.
my $none = "SELECT count(*) FROM quorum.leader('none') WHERE key IS NOT NULL";
is(ask($none), '0', 'a statement is prepared');
$cluster->sql(1, q{ALTER FUNCTION quorum.leader(text) RENAME TO former;
	CREATE FUNCTION quorum.leader(text) RETURNS TABLE (first int, key text, value text, create_revision bigint,
		mod_revision bigint, version bigint, lease bigint, second bigint) LANGUAGE sql AS 'SELECT 1, *, 2 FROM quorum.former($1)'});
is(ask($none), '0', 'the member has a column more');
is(ask("ALTER TYPE quorum.kv RENAME ATTRIBUTE lease TO third; $none"), 'ERROR:  42703', 'a column less');
is(ask("ALTER TYPE quorum.kv RENAME ATTRIBUTE third TO second; $none"), '0', 'the same columns');

$cluster->close_session($session);
$proxy->stop;
$cluster->stop;
done_testing();
