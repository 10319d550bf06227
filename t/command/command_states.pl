# The commands against the states of a member.  Status 0 means that what was asked is true; data
# goes only after it was named and copied; and commands at the same time take turns.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_states.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use Dice 'pick';
use FaultSeed 'fault_seed';
use IPC::Run;
use PgQuorum::Backup::Contents;
use PgQuorum::Command::Create;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();
srand(fault_seed());

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([qw(pg_config --bindir)]);
my %port = map { ($_ => PostgreSQL::Test::Cluster::get_free_port()) } qw(n1 n2 client peer);
my $cli = "$FindBin::RealBin/../../cli";
local @ENV{qw(PATH SHELL PG_QUORUM_BIN)} = ("$cli:$ENV{PATH}", '/bin/sh', $bin);

END
{
	local $? = $?;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $_ ])
	  for $folder ? glob("$folder/{n?/n?,etcd/pg_quorum}/data") : ();
}

# Start a line of the shell on the "machine" of a member.  With what is typed, it has a terminal.
sub begin
{
	my ($name, $line, $typed) = @_;
	$line =~ s/NEW/--name $name --address 127.0.0.1 --port $port{$name} --bin $bin/;
	$line =~ s/FIRST/127.0.0.1:$port{n1}/;
	$line = "cd $folder; export PG_QUORUM_HOME=$folder/$name; $line";
	my $job = { typed => $typed // '', said => '' };
	local @SIG{qw(INT QUIT)} = ('DEFAULT') x 2;
	$job->{run} = IPC::Run::start(
		[ defined $typed ? ('script', '-qec', $line, '/dev/null') : ('sh', '-c', $line) ],
		'<', \$job->{typed}, '>&', \$job->{said}, IPC::Run::timeout(600));
	return $job;
}

sub hear { my ($job, $words) = @_; $job->{run}->pump until $job->{said} =~ $words; return $job }

sub outcome
{
	my ($job) = @_;
	$job->{run}->finish;
	return (($job->{run}->full_result(0) || 0) >> 8) . ": $job->{said}" =~ tr/\r//dr;
}
sub shell { my (@arguments) = @_; return outcome(begin(@arguments)) }

sub sql
{
	my ($name, $sql) = @_;
	return (
		Psql->of("host=$folder/$name/$name/data port=$port{$name} user=postgres dbname=postgres",
			"$bin/psql")->run("SET pg_quorum.request_timeout = '2min'; $sql", timeout => 180))[1];
}

sub await_role
{
	my ($name, $role) = @_;
	return QuorumCluster->wait_until($role,
		sub { sql($name, 'SELECT role FROM quorum.status') eq $role });
}

sub facts_of
{
	my ($name) = @_;
	return sql($name,
		q{SELECT format('cluster %s, revision %s, %s key', cluster_id, revision, keys) FROM quorum.status}
	);
}

sub contents
{
	my ($path) = @_;
	return PgQuorum::Backup::Contents->of_path($path =~ m{\A/} ? $path : "$folder/$path")->in_words;
}

# A row has commands, their status, a pattern for their output, and perhaps an answer at a terminal.
# Of several commands one is drawn, except with PGQ_SOAK.  Returns the last output.
sub in_state
{
	my ($state, $name, $table) = @_;
	my $said;
	for my $row (split(/\n/, $table))
	{
		my ($commands, $status, $words, $typed) = split(/ +! */, $row, -1);
		my @commands = split(/, /, $commands);
		for my $command ($ENV{PGQ_SOAK} ? @commands : pick(@commands))
		{
			$said = shell($name, "pg_quorum $command; exit", $typed && "$typed\n");
			like($said, qr/\A$status: (?!.*\.pm line \d).*$words/s, "$state: $command");
		}
	}
	return $said;
}

sub copy_in { my ($said) = @_; return ($said =~ /A copy is kept in "(.*?)"/)[0] // 'none' }

my $others = 'token, backup none, restore --replace blank, history 1h, console';

in_state('no member', n1 => <<"TABLE");
$others, start, stop, destroy --yes                  ! 1 ! there is no member
create NEW --client-url http://FIRST                 ! 1 ! of --client-url is in use
create NEW >invitation                               ! 0 !
backup blank                                         ! 0 !
TABLE
sql(n1 =>
	  q{SELECT quorum.put('a', '1'), quorum.put('b', '2'), quorum.user_add('root', 'r'), quorum.user_grant_role('root', 'root'), quorum.user_add('mapped', NULL)}
);
my $first = facts_of('n1');

append_to_file("$folder/foreign", 'a' x 43 . '.' . 'b' x 24 . "\n");
in_state('half made', n2 => <<"TABLE");
join NEW FIRST <blank                                ! 1 ! is not plain text
join NEW FIRST <foreign                              ! 1 ! does not belong to the cluster
$others                                              ! 1 ! is not complete
start                                                ! 1 ! is not complete
doctor                                               ! 3 ! pg_quorum destroy --name n2
create NEW --restore blank                           ! 0 ! The backup: cluster
TABLE

append_to_file("$folder/n2/n2/unfinished", "start\n");
shell(n1 => 'pg_quorum backup first');
in_state('create was interrupted', n2 => <<'TABLE');
join NEW FIRST <invitation                           ! 1 ! begun by "pg_quorum create".*destroy
create NEW --restore first                           ! 1 ! has loaded another backup
TABLE
unlink("$folder/n2/n2/unfinished");

sql(n2 =>
	  q{SELECT quorum.put('own', '1'), quorum.user_add('root', 'other'), quorum.user_grant_role('root', 'root'), quorum.user_add('ann', 'a'), quorum.auth_enable()}
);
my $own = facts_of('n2');
shell(n2 => 'cp first nightly; echo precious >thesis');
my $said = in_state('of another cluster', n2 => <<"TABLE");
join NEW FIRST <invitation, join --name n2           ! 1 ! has not joined.*destroy
create --name n3 --address 127.0.0.1 --port $port{n2} --bin $bin ! 1 ! has the member "n2" already.*cannot be used
backup nightly                                       ! 0 ! of another cluster, so it is kept
backup thesis                                        ! 0 ! is not a backup
restore --check first                                ! 0 ! $first.*$own.*ANOTHER.*stay as they are
restore --check --everything first                   ! 0 ! $first.*$own.*ANOTHER.*authentication OFF.*go: "ann".*come: "mapped".*password.*"root"
restore --everything first                           ! 1 ! nothing was restored: the store is not empty
restore --replace - <first >log                      ! 1 ! $first.*$own.*Type "yes" ! no
restore --replace first 2>&1 | cat                   ! 0 ! nothing was restored ! no
restore --replace - <first & wait \$!                ! 1 ! nothing was restored: there is no terminal ! yes
restore --replace first                              ! 1 ! nothing was restored: there is no terminal
restore --replace --everything --yes - <first        ! 0 ! A copy is kept.*the store is at revision
TABLE
unlike($said, qr/without (?:a|their) password/, 'a user who never had a password has not lost one');
like(contents(copy_in($said)), qr/\A$own/, 'the copy has what was replaced');
is((stat(copy_in($said)))[2] & oct(77), 0, 'and is private');
like(slurp_file("$folder/thesis.kept") . contents('nightly.kept') . contents('nightly'),
	qr/\Aprecious\n$first.*$own/, 'no backup has cost a file');

sql(n2 => q{SELECT quorum.delete(key) FROM unnest('{a,b}'::text[]) key});
in_state('emptied',
	n2 => 'backup nightly ! 0 ! the store has none, so it is kept as "nightly.kept2"');
sql(n2 => q{SELECT quorum.put('last', 'words')});
$own = facts_of('n2');
append_to_file("$folder/n2/.discarded/n2\@$_-2001-01-01.snapshot", 'old') for 7 .. 11;
$said = in_state('stopped', n2 => <<"TABLE");
stop                                                 ! 0 !
$others                                              ! 1 ! is not running
destroy --yes                                        ! 0 ! $own.*A copy is kept
TABLE
my $last_words = copy_in($said);
is(join(' ', sort { $a <=> $b } map { /@(\d+)/ } glob("$folder/n2/.discarded/*")),
	'8 9 10 11 12', 'the last five copies outlast the member');

my @joins = map { begin(n2 => 'pg_quorum join NEW FIRST --learner <invitation') } 1, 2;
like(outcome($_), qr/\A0: .*has joined the cluster as a learner/s, 'one of two joins at once')
  for @joins;
in_state('running', n2 => <<"TABLE");
join NEW FIRST                                       ! 1 ! as a learner.*promote
promote n2                                           ! 0 !
join NEW FIRST --learner                             ! 0 ! warning: .*not as a learner.*has joined the cluster\\.
join NEW 127.0.0.1:$port{peer}                       ! 1 ! knows no member at
join NEW FIRST --client-url http://127.0.0.1:2379    ! 1 ! does not serve
join NEW FIRST --data elsewhere, create NEW          ! 1 ! exists already
join --name n2 --port 1, join --name n2 --address 127.0.0.2 ! 1 ! has the (?:port|address)
history 24M                                          ! 1 ! was not changed
history forever, history 2 weeks                     ! 1 ! is not an amount
auth enable                                          ! 1 ! is neither
history 24min                                        ! 1 ! was not changed: there is no terminal
history 24min                                        ! 0 ! A copy is kept.*last 24 minutes ! yes
history 1M                                           ! 0 ! The cluster keeps the history of the last 31 days
TABLE

# A command that asks holds the lock.
my $asking = hear(begin(n2 => "exec pg_quorum history 1m", ''), qr/Type "yes"/);
my $waiting = hear(begin(n2 => 'pg_quorum start'), qr/Waiting for another command/);
like(
	shell(
		n2 =>
		  "perl -I$cli -MPgQuorum::Base::Lock -e '\$PgQuorum::Base::Lock::PATIENCE = 0; do(\$0 = shift)' $cli/pg_quorum stop"
	),
	qr{\A1: .*gave up .*\(process \d+ at pts/\d+: pg_quorum history 1m\)}s,
	'a wait ends, and names the holder');
in_state('locked', n2 => 'status, psql -c "SELECT 1", history, backup - >/dev/null ! 0 !');
$asking->{typed} = "no\n";
like(
	outcome($asking),
	qr/\A1: .*last minute, in place of .* 31 days.*$first.*was not changed/s,
	'less history needs a yes');
like(outcome($waiting), qr/\A0: /, 'then the next command has its turn');
like(
	shell(n2 => 'set -m; pg_quorum history 2d & wait $!', "yes\n"),
	qr/\A1: .*no terminal/s,
	'a job in the background cannot be asked');
like(
	shell(n2 => 'exec pg_quorum history 1d >log 2>&1', "no\n"),
	qr/\A1: .*Type "yes"/s,
	'one whose output goes to a file is');
like(outcome($_), qr/\A0: (?:Waiting.*\n)?\z/, 'one of two backups to one file')
  for map { begin(n1 => 'pg_quorum backup first') } 1, 2;

in_state('needed for the majority', n2 => <<'TABLE');
destroy                                              ! 1 ! removed there.\n[^\n]*takes part.*nothing was removed ! no
stop                                                 ! 1 ! no majority.*was not stopped
stop --yes                                           ! 0 ! warning: .*no majority
TABLE
in_state('no majority', n1 => <<"TABLE");
restore --replace blank, history 1h                  ! 1 ! reaches no majority
token                                                ! 0 ! warning: .*no leader.*this token
start                                                ! 0 ! has no leader
destroy                                              ! 1 ! $first.*no terminal
TABLE

shell(n2 => 'pg_quorum start');
QuorumCluster->wait_until(
	'the removal',
	sub {
		sql(n1 => q{SELECT quorum.member_remove('n2')});
		sql(n1 => 'SELECT count(*) FROM quorum.members') eq '1';
	});
await_role(n2 => 'removed');
sql(n1 => q{SELECT quorum.put('c', '3')});
shell(n1 => 'pg_quorum backup first');
$said = in_state('removed', n2 => <<"TABLE");
start                                                ! 0 ! warning: .*was removed
token, restore --replace blank, join NEW FIRST       ! 1 ! was removed
backup first                                         ! 1 ! may lack writes
backup first --stale                                 ! 0 ! has a later state, so it is kept
destroy --yes                                        ! 0 ! $first
TABLE
like(contents(copy_in($said)), qr/\A$first/, 'its copy');

# Random changes: a file without the label, as etcd writes it, is counted right.
sql(n1 => join(
		';',
		map {
			sprintf(
				rand() < 0.3
				? q{SELECT quorum.delete('k%d')}
				: "SELECT quorum.put('k%d', repeat('x', " . int(rand(6000)) . '))',
				rand(60))
		} 1 .. 200));
$first = facts_of('n1');
shell(n1 => q{pg_quorum stop; echo "pg_quorum.initial_cluster = ';'" >>n1/n1/data/postgresql.conf});
in_state('misconfigured', n1 => 'start ! 0 ! is wrong.*Correct it');
shell(n1 => q{pg_quorum stop; sed -i '$d' n1/n1/data/postgresql.conf});
append_to_file("$folder/n1/n1/data/pg_quorum.unsafe", "00000000-0000-0000-0000-000000000000\n");
shell(n1 => 'pg_quorum start');
await_role(n1 => 'quarantined');
shell(n1 => q{mkdir full; printf '#!/bin/sh\necho disk 9 8 1 99%% /\n' >full/df; chmod +x full/df});
like(
	shell(n1 => "PATH=$folder/full:\$PATH pg_quorum destroy", "n1\nno\n"),
	qr/\A1: .*No copy is kept: there is too little room.*Type "yes"/s,
	'without a copy, it asks again');
$said = in_state('quarantined', n1 => <<"TABLE");
start                                                ! 0 ! warning: .*is quarantined
token, restore --replace blank, history 1h           ! 1 ! quarantined
destroy --yes                                        ! 0 ! $first
TABLE
my $bytes = slurp_file(copy_in($said)) =~ s/pg_quorum\.label/pg_quorum.other/r;
append_to_file("$folder/unlabelled", $bytes);
like(
	contents('unlabelled'),
	qr/\Athe cluster of "n1"${\ ($first =~ s{[^,]*}{}r)}/,
	'the keys of its copy are counted');
append_to_file("$folder/cut", substr($bytes, 0, 10_000));
like(contents('cut'), qr/\Aunknown contents/, 'a part of a file has no contents');

my $launcher = hear(
	begin(
		n1 => join(' ',
			'exec pg_quorum etcd --data-dir etcd',
			(map { "--$_-client-urls=http://127.0.0.1:$port{client}" } qw(listen advertise)),
			map { "--$_=http://127.0.0.1:$port{peer}" }
			  qw(listen-peer-urls initial-advertise-peer-urls initial-cluster=default))),
	qr/ready to serve/);
in_state('launched', n1 => <<"TABLE");
token --data etcd, stop --data etcd, destroy --data etcd ! 1 ! is not for member
restore --data etcd $last_words                      ! 0 ! $own
psql --data etcd -c "SELECT quorum.get('last')"      ! 0 ! words
history --data etcd 1h --yes                               ! 0 ! A copy is kept in "$folder/etcd/
TABLE
$launcher->{run}->signal('TERM');
outcome($launcher);

my $invitation = slurp_file("$folder/invitation");
my ($token) = $invitation =~ /(\S+)\n\z/;
is(PgQuorum::Command::Create::token_in($_), $token, 'a token as it was pasted')
  for "\xEF\xBB\xBF$token\r\n", "`$token`.", "PG_QUORUM_TOKEN='$token'", "\xC2\xA0$token",
  $invitation =~ s/\n/\r\n/gr;

done_testing();
