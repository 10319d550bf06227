# The examples of the tour, and those at the top of the pages for applications, in psql.
# Only addresses, and numbers that stand for an earlier result, are replaced.
#
# Other files run README.md (t/command/quickstart.pl), the recipes (t/recipes) and the frameworks (t/clients).
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/first_examples.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use JSON::PP;
use Manual qw(text_of section quoted examples fits);
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Test::More;

my $cluster = QuorumCluster->new(
	'examples',
	gateway => 1,
	conf => "pg_quorum.request_timeout = '60s'",
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate;')->start;
my $session;

# The blocks of a text that are fenced as SQL, or indented
sub sql_blocks { my ($text) = @_; return $text =~ /^```sql\n(.*?)^```$/msg }

sub indented
{
	my ($text) = @_;
	return map { s/^ +//mgr } $text =~ /(?<=\n\n)((?: {4}.*\n)+)/g;
}

# Begin a page with a new session and an empty store; returns its text.
sub open_page
{
	my ($page) = @_;
	note($page);
	$cluster->close_session($session) if $session;
	$cluster->sql(1, "SELECT quorum.delete('', prefix => true)");
	$session = $cluster->session(1);
	return text_of($page);
}

# Type statements.  Returns their output, with errors but without notifications.
sub output_of
{
	my ($sql) = @_;
	my $before = length($session->{out});
	$cluster->send_to($session, "$sql\n\\echo end $before");
	$cluster->hear($session, qr/^end $before\n/m) or die "psql did not finish: $sql\n";
	return substr($session->{out}, $before) =~ s/^(?:end \d+|Asynchronous notification .*)\n//mgr;
}

# The same for statements that must succeed
sub type
{
	my ($sql) = @_;
	my $output = output_of($sql);
	unlike($output, qr/ERROR|WARNING|invalid command/, 'it runs: ' . $sql =~ s/(?: +--|\n).*//sr);
	return $output =~ s/\n\z//r;
}

# The payloads of the session's notifications, when it has so many.  psql shows them after a statement.
sub notifications
{
	my ($count) = @_;
	my @payloads;
	$cluster->wait_until(
		"$count notifications",
		sub {
			$cluster->send_to($session, 'SELECT 1 \g /dev/null');
			@payloads = $session->{out} =~ /with payload "(.*)" received/g;
			return @payloads >= $count;
		});
	return @payloads;
}

# The output of a command line of etcdctl, on the first member
sub etcdctl
{
	my ($command) = @_;
	my @words = split(' ', $command =~ s/127\.0\.0\.1:2379/$cluster->endpoint(1)/er);
	return (run_command(\@words))[0];
}

# psql's output without what differs between runs: the time that a lock has left, and its width
sub comparable
{
	my ($output) = @_;
	$output =~ tr/- //d if $output =~ s/\b00:(?:0\d|10):[\d.]+/TIME/;
	return $output =~ s/ +$//mgr =~ s/\n+\z//r;
}

# The tour shows revisions, so it comes first, after the two writes of scripts/quickstart.
{
	my $page = open_page('docs/start/tour.md');
	my @examples = examples($page, 'sql');
	is(scalar(@examples), scalar(my @blocks = sql_blocks($page)), 'the tour shows each output');
	$cluster->sql(1, "SELECT quorum.put('hello', 'world'); SELECT quorum.put('tour/stop', 'one')");
	output_of('\t off \pset format aligned \set QUIET off');
	for my $example (@examples)
	{
		my ($sql, $printed) = @$example;
		$printed =~ s/^Asynchronous notification .*\n//m;
		is(comparable(output_of($sql)), comparable($printed), 'as printed: ' . $sql =~ s/\n.*//sr);
	}
	is_deeply(
		[ notifications(1) ],
		[ $page =~ /with payload "(.*)" received/g ],
		'and so is the notification');
	my ($etcdctl) = grep { $_->[0] =~ /^etcdctl/ } examples($page, 'sh');
	is(etcdctl($etcdctl->[0]) . "\n", $etcdctl->[1], 'and the output of etcdctl');
}
{
	my ($put, $get, $value) = quoted(open_page('docs/start/concepts.md'));
	type("SELECT $put;");
	is($cluster->sql($_, "SELECT $get"), $value, "member $_ has the printed value")
	  for $cluster->members;
}
{
	my $page = open_page('docs/use/keys.md');
	like(
		type((indented($page))[0]),
		qr{\A\d+\ngreen\napp/color\|green\n1\n1\z},
		'a key is written, read and deleted');
	is(type(indented(section($page, 'Compare and swap'))), 't', 'the counter is swapped');
	type("SELECT quorum.put(k, 'v') FROM unnest('{app/a,app/color,app/size,b}'::text[]) k;");
	is(type(indented(section($page, 'Pagination'))),
		'app/size|v', 'a page begins after the last key');
}
{
	my ($prefixes) = grep { /^SELECT DISTINCT/ } quoted(open_page('docs/start/faq.md'));
	type("SELECT quorum.put(k, 'v') FROM unnest('{/service/a,app/a,app/b}'::text[]) k;");
	is(type("$prefixes;"), "/service\napp", 'prefixes are listed, also with a leading slash');
}
{
	for my $example (examples(open_page('docs/etcd/clients.md'), 'sh'))
	{
		my ($commands, $printed) = @$example;
		my ($output) =
		  run_command([ 'sh', '-c', $commands =~ s/127\.0\.0\.1:2379/$cluster->endpoint(1)/ger ]);
		ok(fits($output, $printed), 'as printed: ' . $commands =~ s/ -d .*//sr) or diag($output);
	}
	is(type("SELECT quorum.get('app/color');"), 'green', 'the base64 is what the text says');
}
{
	my ($with_table, $revision, $txn) = indented(open_page('docs/use/transactions.md'));
	like(type($txn), qr/\Af\|.*"range"/, 'the conditions fail in an empty store');
	type(
		"SELECT quorum.put('lock', 'me'), quorum.put('cfg', 'old'); CREATE TABLE flags AS SELECT 'beta' AS name, false AS enabled;"
	);
	like(type($txn), qr/\At\|.*"put".*"delete"/, 'and hold with the keys');
	type($with_table);
	is($cluster->sql(1, "SELECT enabled, quorum.get('flags/beta') FROM flags"),
		't|on', 'table and key have changed');
	like(type($revision), qr/\A-1000000\n\d+\z/, 'the revision is known after the commit');
}
{
	my ($watch, $result, $payloads, $range) = indented(open_page('docs/use/watches.md'));
	my ($header, $row) = split(/\n/, type("\\t off\n$watch\\t on"));
	my ($printed_header, undef, $printed_row) = split(/\n/, $result =~ tr/ //dr);
	is( "$header $row" =~ s/[0-9a-f]{32}\|\d+//r,
		"$printed_header $printed_row" =~ s/[0-9a-f]{32}\|\d+//r,
		'the result is as printed');

	my $shift = ($row =~ s/.*\|//r) - ($printed_row =~ s/.*\|//r);
	s/\b(\d{4})\b/$1 + $shift/ge for $payloads, $range;
	$cluster->sql(2, "SELECT quorum.put('app/a', '1'); SELECT quorum.delete('app/a')");
	is_deeply(
		[ map { decode_json($_) } notifications(2) ],
		[ map { decode_json($_) } $payloads =~ /\{.*?\}/sg ],
		'the notifications are as printed');
	is(type($range), '', 'the read has none of these changes');
}
{
	my ($lease) = indented(open_page('docs/use/leases.md'));
	like(type($lease), qr{\|\{workers/17\}\nt\z}, 'the lease has its key, and is revoked');
}
{
	my ($acquire, $rest) = split(/\n/, (indented(open_page('docs/use/locks.md')))[0], 2);
	my $token = type($acquire);
	like(type($rest =~ s/4711/$token/gr), qr/\A[\d:.]+\nt\z/, 'the lock is renewed and released');
}
{
	my ($setup, $calls) = indented(open_page('docs/use/prefixes.md'));
	my ($prefix) = $setup =~ /--prefix (\S+)/;
	my ($put, $list, $delete) = $calls =~ /^shop=> (.*)/mg;
	$cluster->wait_until(
		'the cluster can have logins',
		sub { $cluster->try_sql(1, "SELECT quorum.login_set('shop', NULL, NULL, true, '$prefix')") }
	);
	type("SELECT quorum.apply_logins(); SELECT quorum.put('other', '');\n\\connect - shop\n$put");
	is( $cluster->sql(1, "SELECT key FROM quorum.keys WHERE key <> 'other'"),
		$put =~ s/.*-- writes //r,
		'the whole key is as printed');
	is(type($list), $list =~ s/.*-- //r, 'and that which the role sees');
	is(type($delete), 1, 'the role deletes only its own key');
}
{
	my ($measure) = grep { /^SELECT/ } indented(open_page('docs/operate/production.md'));
	like(
		type($measure),
		qr/\A(?:n[23]\|.*\n){2}[\d.]+\|\d+\z/,
		'round trips and flushes are measured');
}

# A session on a new server with these settings and this database
sub new_server
{
	my ($name, $settings, $database) = @_;
	my $node = QuorumNode->new($name);
	$node->init;
	$node->append_conf('postgresql.conf',
		"fsync = on\npg_quorum.request_timeout = '60s'\n$settings");
	$node->start;
	$node->safe_psql('postgres', "CREATE DATABASE $database") if $database ne 'postgres';
	return $cluster->session_on($node->connstr($database));
}

{
	my $page = section(open_page('docs/reference/proxy.md'), 'The settings');
	my $settings = "shared_preload_libraries = 'pg_quorum'\n" . (indented($page))[0];
	my ($role) = grep { /^CREATE ROLE/ } quoted($page);
	$cluster->sql($_, $role) for $cluster->members;
	$settings =~ s/host=\S*(\d) port=\d+/'host=127.0.0.1 port=' . $cluster->port($1 + 1)/ge;
	die "the example has an address that was not replaced\n"
	  if $settings =~ /host=(?!127\.0\.0\.1 )/;
	$session =
	  new_server('proxy', $settings =~ s{/etc/postgresql}{PostgreSQL::Test::Utils::tempdir()}ger,
		'app');
	type("CREATE EXTENSION pg_quorum; SELECT quorum.put('app/color', 'green');");
	is($cluster->sql(3, "SELECT quorum.get('app/color')"),
		'green', 'the write of the proxy reaches the members');
}
{
	my ($settings, $sql) =
	  indented(section(open_page('docs/start/install.md'), 'In an existing instance'));
	$session = new_server('existing', $settings, 'postgres');
	type($sql);
	is(type("SELECT quorum.put('a', 'b');"), 2, 'an existing instance is a cluster of one');
}

$cluster->stop;
done_testing();
