# Named watches are rows of a table, and nobody can silence the other watches with them.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/named_watches.pl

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

my $cluster = QuorumCluster->new('named', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $writer = $cluster->conninfo(1) =~ s/user=\S+/user=writes_all/r;
my $written = 0;

sub sql { return $cluster->sql(1, $_[0]) }

# Another session receives an event that happens now.
sub others_hear
{
	my ($when) = @_;
	my $watcher = Watchers->new($cluster->conninfo(1), 1, "SELECT quorum.watch('key')");
	$written++;
	sql("SELECT quorum.put('key', 'value $written')");
	ok($watcher->heard_until(sub { grep { /value $written/ } $watcher->payloads(0) }), "$when: another watch receives its events");
	$watcher->finish;
	return;
}

# What a role with pg_write_all_data gets for a statement
sub as_writer
{
	my ($statement) = @_;
	my ($out, $err) = ('', '');
	$cluster->node(1)->psql('postgres', $statement, connstr => $writer, stdout => \$out, stderr => \$err);
	return "$out$err";
}

my $columns = "(channel, key, range_end, puts, deletes, payload, prev_value, start_revision, created_by)";
sql('CREATE ROLE writes_all LOGIN IN ROLE pg_write_all_data, pg_read_all_data');
sql("SELECT quorum.create_watch('events', 'key'), quorum.create_watch('dropped', 'key')");
like(as_writer("INSERT INTO quorum.named_watch $columns VALUES ('', 'a', 'b', true, true, 'event', false, 0, 'postgres')"),
	qr/row-level security/, 'a role that writes all tables adds no named watch');
is(as_writer('UPDATE quorum.watch_progress SET told_revision = 0 RETURNING 1'), '', 'nor changes the progress');
is(as_writer('SELECT 1 FROM quorum.watch_progress FOR UPDATE'), '', 'nor locks it');

# A superuser can add any row.
sql("INSERT INTO quorum.named_watch $columns VALUES ('', 'key', '', true, true, 'event', false, 0, 'postgres'),
	('long', repeat('k', 100000)::bytea, '', true, true, 'event', false, 0, 'postgres')");
sql("SELECT quorum.create_watch('again', 'key')");  # the notifier reads the table
others_hear('rows that are not valid');
like(slurp_file($cluster->node(1)->logfile), qr/named watch "long" is not valid and is ignored/, 'and the log names the rows');
sql("SELECT quorum.drop_watch(''), quorum.drop_watch('long')");

# Everybody can lock the extension, with a function of their own.
my $session = $cluster->session(1);
$cluster->send_to($session, "SET ROLE writes_all; BEGIN; CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
	ALTER FUNCTION pg_temp.f() DEPENDS ON EXTENSION pg_quorum; SELECT 'is locked';");
$cluster->hear($session, qr/is locked/);
others_hear('a locked extension');
$cluster->close_session($session);

# The progress that is saved does not pass a watch whose transaction is still open.
$session = $cluster->session(1);
$cluster->send_to($session, "BEGIN; SELECT 'begins after ' || quorum.create_watch('open', 'key') || '.';");
$cluster->hear($session, qr/begins after \d+\./);
my ($start) = $session->{out} =~ /begins after (\d+)/;
others_hear('a named watch that is not committed');
sql("SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE backend_type = 'pg_quorum notifier'");
is(sql('SELECT told_revision FROM quorum.watch_progress'), $start, 'a restart would not skip the first events of that watch');
$cluster->wait_until('a notifier', sub { $cluster->try_sql(1, "SELECT quorum.watch('key')") });

# Another session waits for that name, while the notifier has to read the table.
my $second = $cluster->session(1);
$cluster->send_to($second, "BEGIN; SELECT quorum.create_watch('open', 'key');");
$cluster->wait_until('the wait', sub { sql('SELECT count(*) FROM pg_locks WHERE NOT granted') > 0 });
sql("SELECT quorum.drop_watch('again')");
others_hear('a call of create_watch() that waits');
$cluster->close_session($_) for $session, $second;

# The notifier has to change a row that a session is dropping.
$session = $cluster->session(1);
$cluster->send_to($session, "BEGIN; SELECT 'dropped ' || quorum.drop_watch('dropped');");
$cluster->hear($session, qr/dropped true/);
sql("SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()");
others_hear('a named watch that is being dropped');
is(sql("SELECT ended_by FROM quorum.named_watch WHERE channel = 'events'"), 'permission', 'another named watch has ended');
$cluster->send_to($session, "ROLLBACK; SELECT 'rolled back';");
$cluster->hear($session, qr/rolled back/);
is(sql("SELECT state FROM quorum.watches WHERE channel = 'dropped'"), 'denied', 'so has that one');
$cluster->close_session($session);

$cluster->stop;
done_testing();
