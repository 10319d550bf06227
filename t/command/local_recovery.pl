# "rejoin", "recover" and "replace" on one machine.  command_repair.pl has more cases, on hosts.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/local_recovery.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use LocalMembers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Programs qw(start has_ended output status);
use Test::More;
use Text::ParseWords 'shellwords';
use Timeout 'wait_until';

my $members = LocalMembers->new;
like($members->create('n1'), qr/\A0: /, 'a member');
like($members->join_to(qw(n2 n1 --learner)), qr/\A0: /, 'and a learner');

# The learner starts again, with a rule that keeps its leader out.
my $data = $members->home('n2') . '/n2/data';
my $log = $members->home('n2') . '/log';
my $rules = "$data/pg_hba.conf";
rename($rules, "$rules.kept") or die "could not rename $rules: $!\n";
append_to_file($rules, "host all all all reject\n" . slurp_file("$rules.kept"));
system_or_bail(qw(pg_ctl restart -D),
	$data, '-l', $log, '-o', '-c log_statement=all -c logging_collector=off');

my $rejoin = do
{
	local $ENV{PG_QUORUM_HOME} = $members->home('n2');
	start("$FindBin::RealBin/../../cli/pg_quorum", 'rejoin');
};
sub times_asked { return scalar(() = slurp_file($log) =~ /statement: SELECT .*report\(/g) }
wait_until('the questions of rejoin', sub { has_ended($rejoin) || times_asked() >= 6 });
rename("$rules.kept", $rules) or die "could not replace $rules: $!\n";
$members->sql(n2 => 'SELECT pg_reload_conf()');
is(status($rejoin), 0, '"rejoin" waits for the leader of a member that has just started');
like(output($rejoin), qr/needs no new data/, 'and leaves its data alone');

like($members->command(qw(n1 promote n2)), qr/\A0: /, 'it gets a vote');
my $revision = $members->sql(n1 => "SELECT quorum.put('last', 'write')");
system_or_bail(qw(pg_ctl stop -m immediate -D), $data);
like(
	$members->command(qw(n1 recover --yes)),
	qr/\A0: .*No acknowledged write will be lost.*works again/s,
	'one of two recovers');
is($members->sql(n1 => "SELECT mod_revision FROM quorum.get_kv('last')"),
	$revision, 'with the last write');
cmp_ok($members->sql(n1 => "SELECT quorum.put('next', 'write')") - $revision,
	'>=', 1_000_000_000, 'and skips revisions, which the other may use in a recovery of its own');

# Applications look for the successor of a member at the same ports.
my $url = 'http://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();
my $record = "SELECT conninfo, client_urls FROM quorum.members WHERE name = 'n3'";
sub has_url { return index($members->sql(n1 => $record), $url) >= 0 }
$members->new_token('n1');
like($members->join_to(qw(n3 n1 --learner --client-url), $url), qr/\A0: /, 'another member');
wait_until('its URL', \&has_url);
my $old_record = $members->sql(n1 => $record);
system_or_bail(qw(pg_ctl stop -m immediate -D), $members->home('n3') . '/n3/data');
my $id = $members->sql(n1 => "SELECT id FROM quorum.members WHERE name = 'n3'");
my ($join, $repeated) =
  map { $members->command(qw(n1 replace --yes), $id) =~ /^  pg_quorum (join .*)/m } 1, 2;
is($repeated, $join, 'a repeated "replace" prints the same command');
my ($bin) = run_command([qw(pg_config --bindir)]);
my @join = (shellwords($join =~ s/ADDRESS/127.0.0.1/gr), '--bin', $bin);
like($join, qr/--port ${\ $members->port('n3')} /, 'which has the port') or die "no port\n";
like($members->command_with_input($members->new_token('n1'), 'successor', @join),
	qr/\A0: /, 'and makes a member');
wait_until('the URL of that', \&has_url);
is($members->sql(n1 => $record), $old_record, 'where the old one was');

done_testing();
