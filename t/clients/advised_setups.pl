# Each set-up that the manual advises, with the real pools and the watches of the recipe, against a
# member that fails while it has all their connections.  Within 15 seconds calls succeed again and
# stay so, each watch has the current value and has missed no event, and no lock is lost.
#
# An election ends no session, and locks outlast the application's database as the manual says.
# PGQ_CASES names the rounds to run, such as "silent,elections".
#
# Tier: all
# Needs: hosts, haproxy, pgbouncer, pools
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/advised_setups.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Advice::Commands qw(lock_command pool_command watch_command);
use Advice::Site;
use ClientPrograms 'missing';
use Hosts;
use List::Util qw(any none pairs);
use Test::More;
use Time::HiRes qw(sleep time);
use Timeout 'happens_within';

# The seconds after a fault within which clients must serve, and for which they are observed
use constant { LIMIT => 15, OBSERVED => 20 };

my $reason = missing('clients/pools');
plan(skip_all => $reason) if $reason;

sub pool
{
	my ($name, $driver, $way, @options) = @_;
	my @command = (pool_command($name), @options);
	return { kind => 'pool', name => $name, driver => $driver, way => $way, command => \@command };
}

sub watch
{
	my ($driver, $way, %more) = @_;
	my @command = watch_command($driver);
	my %row = (name => "watch, $driver", driver => $driver, way => $way, command => \@command);
	return { kind => 'watch', %row, %more };
}

sub holder
{
	my ($way, %more) = @_;
	my %row = (name => 'lock', driver => 'libpq', way => $way, command => [ lock_command($way) ]);
	return { kind => 'lock', %row, %more };
}

my @SETUPS = (
	pool('HikariCP', 'jdbc', 'members'),
	pool('ActiveRecord', 'libpq', 'members'),
	pool('SQLAlchemy', 'libpq', 'members'),
	pool('psycopg_pool', 'libpq', 'members'),
	pool('pgxpool', 'pgx', 'members'),
	pool('node-postgres', 'node-postgres', 'HAProxy'),
	pool('psycopg_pool', 'libpq', 'PgBouncer', 'behind-pooler'),
	pool('psycopg_pool', 'libpq', 'proxy'),
	watch('libpq', 'members'),
	watch('jdbc', 'members'),
	watch('pgx', 'members'),
	watch('asyncpg', 'members', not_for => 'silent'),
	watch('asyncpg', 'HAProxy'),
	watch('node-postgres', 'HAProxy'),
	watch('libpq', 'proxy'),
	holder('members'),
	holder('PgBouncer'),
	holder('proxy', needs_database => 1),
	holder('PgBouncer and proxy', needs_database => 1));

my $bed = Hosts->new;
my $site = Advice::Site->new($bed);
my ($victim, @others) = $site->members;
my $witness = $others[0];

# The victim leads where it can, so that an election adds to the time.
my @FAULTS = (
	stopped => {
		begin => sub { $victim->pg_quorum('stop') },
		end => sub { $victim->start_server }
	},
	silent => { begin => sub { $victim->link_down }, end => sub { $victim->link_up } },
	'cut off' => { begin => sub { $bed->partition($victim, \@others) }, end => sub { $bed->heal } },
	'half connected' => {
		leader => $witness,
		begin => sub { $bed->bar($victim, \@others, $victim->port, 'drop') },
		end => sub { $bed->heal }
	});

# ---------------------------------------------------------------------------
# The steps of a round
# ---------------------------------------------------------------------------

sub is_chosen
{
	my ($round) = @_;
	return !$ENV{PGQ_CASES} || any { $_ eq $round } split(/,/, $ENV{PGQ_CASES});
}

sub label { my ($setup) = @_; return "$setup->{name} ($setup->{way})" }

sub of_kind
{
	my ($kind, @setups) = @_;
	return grep { $_->{kind} eq $kind } @setups;
}

sub await_cluster
{
	my ($leader) = @_;
	for my $member ($site->members)
	{
		$bed->wait_until('a write', sub { $member->try_sql("SELECT quorum.put('probe', '')") });
	}
	my $move = "SELECT quorum.move_leader('" . $leader->name . "')";
	$bed->wait_until('the leader', sub { $leader->try_sql($move); $bed->leader == $leader });
	return;
}

sub sessions_on
{
	my ($member) = @_;
	return $member->sql("SELECT pid FROM pg_stat_activity WHERE usename = 'app'");
}

# Clients that choose a member at random find only the victim meanwhile.
sub start_clients
{
	my (@setups) = @_;
	$site->restart_middle;
	$bed->bar($site->application, \@others, $victim->port, 'reject');
	for my $setup (@setups)
	{
		$setup->{client} = $site->start_client(@$setup{qw(driver way)}, @{ $setup->{command} });
	}
	$_->{client}->await_start or BAIL_OUT(label($_) . ': ' . $_->{client}->all_output) for @setups;
	is(join('', map { sessions_on($_) } @others), '', 'all sessions are on one member');
	$bed->heal;
	return;
}

sub stop_clients
{
	my (@setups) = @_;
	for my $setup (@setups)
	{
		$setup->{client}->stop;
		note(label($setup), ":\n", $setup->{client}->all_output =~ s/^\S+ (?:ok|PUT .*)\n//mgr);
	}
	note($site->daemon_logs);
	return;
}

# Five times a second, two keys get the time as their value, in one revision.
sub start_writer
{
	my $put = sub { "quorum.op_put('app/$_[0]', extract(epoch FROM now())::text)" };
	my $sql =
	  'SELECT FROM quorum.txn(NULL, ARRAY[' . $put->('a') . ', ' . $put->('b') . '], NULL);';
	return $witness->start(
		'while read -rt 0.2; (($? > 128)); do echo "$SQL"; done | psql -Xq "$SERVER"',
		env => { SQL => $sql, SERVER => $witness->conninfo });
}

sub keeps_lock
{
	my ($setup, $round) = @_;
	$setup->{client}->finish;
	my $is_kept = happens_within(5, sub { $setup->{client}->says('fenced') });
	ok($is_kept, "$round: " . label($setup) . ' is kept, and passes its fence');
	return $is_kept;
}

# ---------------------------------------------------------------------------
# A member fails
# ---------------------------------------------------------------------------

sub judge_time
{
	my ($setup, $round, $began, $since) = @_;
	my $cell = $setup->{cells}{$round} = $since ? sprintf('%.1f', $since - $began) : 'never';
	ok($since && $since - $began <= LIMIT, "$round: " . label($setup) . " serves again ($cell)");
	return;
}

sub judge_events
{
	my ($round, $revision, @watches) = @_;
	my @written = split(/\n/,
		$witness->sql("SELECT key, value FROM quorum.changes($revision, 'app/', prefix => true)"));
	cmp_ok(scalar(@written), '>', 2 * OBSERVED, "$round: there were events");
	happens_within(
		5,
		sub {
			none { $_->{client}->missing_events(@written) } @watches;
		});
	is(scalar($_->{client}->missing_events(@written)),
		0, "$round: " . label($_) . ' has all events')
	  for @watches;
	return;
}

sub fail_member
{
	my ($round, $fault) = @_;
	my @setups = grep { ($_->{not_for} // '') ne $round } @SETUPS;
	await_cluster($fault->{leader} // $victim);
	start_clients(@setups);
	my $revision = $witness->sql('SELECT quorum.revision()');
	my $writer = start_writer();
	for my $setup (of_kind('watch', @setups))
	{
		$bed->wait_until('an event', sub { $setup->{client}->events }, 30)
		  or BAIL_OUT($writer->errors . $setup->{client}->all_output);
	}

	my $began = time();
	note("$round at $began");
	$fault->{begin}->();
	my $complete = time();
	sleep(OBSERVED);
	$writer->finish;

	judge_time($_, $round, $began, $_->{client}->serves_since($complete))
	  for of_kind('pool', @setups);
	judge_events($round, $revision, of_kind('watch', @setups));
	judge_time($_, $round, $began, $_->{client}->is_current_since($complete))
	  for of_kind('watch', @setups);
	$_->{cells}{$round} = keeps_lock($_, $round) ? 'kept' : 'lost' for of_kind('lock', @setups);
	stop_clients(@setups);
	$fault->{end}->();
	return;
}

sub print_table
{
	my (@rounds) = @_;
	my @rows = ([ 'client', 'connects to', @rounds ]);
	for my $setup (@SETUPS)
	{
		push(@rows, [ @$setup{qw(name way)}, map { $setup->{cells}{$_} // '' } @rounds ]);
	}
	diag(sprintf('%-22s%-21s' . '%15s' x @rounds, @$_)) for @rows;
	return;
}

# ---------------------------------------------------------------------------
# Other rounds
# ---------------------------------------------------------------------------

# The libraries and the proxy change their connections as they like.
sub crash_leaders
{
	my @setups = grep { $_->{kind} ne 'lock' && $_->{way} ne 'proxy' } @SETUPS;
	await_cluster($witness);
	start_clients(@setups);
	my @sessions = split(/\n/, sessions_on($victim));
	for my $leader (@others, @others)
	{
		await_cluster($leader);
		$leader->kill_processes_of($leader->server_user);
		$bed->leader(grep { $_ != $leader } $site->members);
		$leader->start_server;
	}
	await_cluster($witness);
	my %remains = map { ($_ => 1) } split(/\n/, sessions_on($victim));
	cmp_ok(scalar(@sessions), '>', scalar(@setups), 'the pools are filled');
	is(scalar(grep { !$remains{$_} } @sessions), 0, 'four elections end no session');
	stop_clients(@setups);
	return;
}

sub interrupt_database
{
	my ($seconds) = @_;
	$site->stop_database;
	sleep($seconds);
	$site->database->start_server;
	return;
}

sub fail_database
{
	my @holders = of_kind('lock', @SETUPS);
	await_cluster($victim);
	start_clients(@holders);
	interrupt_database(4);
	my $is_lost = happens_within(
		12,
		sub {
			any { $_->{client}->says('failed') } @holders;
		});
	ok(!$is_lost, 'all locks outlast a restart of the database');

	interrupt_database(20);
	keeps_lock($_, 'without the database') for grep { !$_->{needs_database} } @holders;
	for my $setup (grep { $_->{needs_database} } @holders)
	{
		$setup->{client}->finish;
		ok( happens_within(5, sub { $setup->{client}->says('failed') }),
			'without the database: ' . label($setup) . ' is lost, as the manual says');
	}
	stop_clients(@holders);
	return;
}

my %in_yaml = $site->block('ActiveRecord', 'yaml') =~ /^  (\w+): (.*)/mg;
@in_yaml{qw(dbname user)} = delete @in_yaml{qw(database username)};
delete $in_yaml{adapter};
is_deeply(
	\%in_yaml,
	{ $site->string('libpq', 'members') =~ /(?|(\w+)='(.*?)'|(\w+)=(\S+))/g },
	'database.yml says what the string for libpq says');

my @faults = grep { is_chosen($_->key) } pairs(@FAULTS);
fail_member(@$_) for @faults;
print_table(map { $_->key } @faults) if @faults;
crash_leaders() if is_chosen('elections');
fail_database() if is_chosen('database');
done_testing();
