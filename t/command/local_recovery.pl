# "rejoin" and "recover" on two members of one machine.  command_repair.pl has more cases, on hosts.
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
use PostgreSQL::Test::Utils;
use Programs qw(start has_ended output status);
use Test::More;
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

done_testing();
