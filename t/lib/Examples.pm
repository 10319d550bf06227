# Examples - runs a table of example programs through the same cases, side by side on one cluster.
#
#   test_examples(@rows);
#
# The cases are: a first run; a second one on what the first has left; the loss of the lock; and a run while the
# first member of the list is cut off from the others.  Each row has a role, a prefix and a folder of its own.
#
#   name       for the names of the tests
#   command    the program and its arguments
#   via        "members": all of them, in libpq's variables and in JDBC_URL
#              "login": the same, with the options that the recipes give for programs without a library
#              "proxy": a proxy for all of them, which has the tables.  MEMBERS has their URLs
#   keys       SQL that makes the keys which it expects
#   tables     SQL or a command that makes its tables
#   stays      true if it runs until it is stopped
#   shows      a pattern for the output; unless it stays, that begins with "STATUS: "
#   again      the pattern for the second run, if it differs
#   registers  a query whose result counts as output, with PID for the program's process
#   lock       the name of its lock, or the folder of its key with a lease
#   capacity   that of its semaphore
#   loss       when the lock is taken away: "running", "printing", "ended", or SQL for a transaction that
#              makes the program wait while it has the lock
#   then       the pattern for the output after that
#   no_loss    in place of those four: why the case does not apply
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Examples.pm

package Examples;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use Fcntl qw(O_NONBLOCK O_RDWR);
use List::Util 'any';
use Manual 'text_of';
use POSIX 'mkfifo';
use PostgreSQL::Test::Utils;
use Programs ':all';
use QuorumCluster;
use Test::More;
use Timeout 'wait_until';

our @EXPORT_OK = qw(test_examples);

use constant { CUT_OFF => 1, IN_MAJORITY => 2, DATABASE_OF_TABLES => 'shop' };

my ($cluster, $proxy);

sub sql { my ($query) = @_; return $cluster->sql(IN_MAJORITY, $query) }
sub proxy_sql { my ($query) = @_; return $proxy->safe_psql(DATABASE_OF_TABLES, $query) }

sub start_servers
{
	my (@rows) = @_;
	my $conf = "pg_quorum.request_timeout = '60s'\nmax_connections = 200";
	$cluster = QuorumCluster->new('examples', proxies => 1, conf => $conf)->start;
	$proxy = $cluster->start_proxy("$conf\npg_quorum.database = " . DATABASE_OF_TABLES);
	$proxy->safe_psql('postgres', 'CREATE DATABASE ' . DATABASE_OF_TABLES);

	my $roles = join(
		'',
		map {
			"CREATE ROLE $_ LOGIN IN ROLE quorum_writer; ALTER ROLE $_ SET quorum.prefix = '$_/';"
		} map { $_->{role} } @rows);
	$cluster->sql($_, $roles) for $cluster->members;
	proxy_sql("CREATE EXTENSION pg_quorum; $roles"
		  . join('', map { "CREATE SCHEMA AUTHORIZATION $_->{role};" } @rows));
	return;
}

sub environment
{
	my ($row) = @_;
	my @addresses = map { '127.0.0.1:' . $cluster->port($_) } $cluster->members;
	my %variables = (
		PGHOST => join(',', map { s/:.*//r } @addresses),
		PGPORT => join(',', map { s/.*://r } @addresses),
		PGUSER => $row->{role},
		PGDATABASE => 'postgres',
		PGSSLMODE => 'disable',    # handshakes are costly
		MEMBERS => join(' ', map { "postgresql://$_/postgres" } @addresses));
	if ($row->{via} eq 'proxy')
	{
		@variables{qw(PGHOST PGPORT PGDATABASE)} = ($proxy->host, $proxy->port, DATABASE_OF_TABLES);
	}
	if ($row->{via} eq 'login')
	{
		($variables{PGOPTIONS}) = text_of('docs/use/recipes/README.md') =~ /PGOPTIONS='(.*)'/;
		my $options = '&options=' . $variables{PGOPTIONS} =~ s/ /%20/gr =~ s/=/%3D/gr;
		$variables{JDBC_URL} =
		  'jdbc:postgresql://' . join(',', @addresses) . "/postgres?user=$row->{role}$options";
	}
	return map { "$_=$variables{$_}" } sort keys %variables;
}

sub launch
{
	my ($row, @command) = @_;
	return start('env', '-C', $row->{folder}, environment($row), @command);
}

sub make_keys
{
	my ($row) = @_;
	sql("SET quorum.prefix = '$row->{role}/'; SELECT quorum.delete('', prefix => true); "
		  . ($row->{keys} // ''));
	return;
}

sub make_tables
{
	my ($row) = @_;
	if (ref $row->{tables})
	{
		like(outcome(launch($row, @{ $row->{tables} })), qr/\A0: /, "$row->{name}: its tables");
	}
	elsif ($row->{tables})
	{
		proxy_sql("SET ROLE $row->{role}; $row->{tables}");
	}
	return;
}

# What the row's present run has to show
sub evidence
{
	my ($row) = @_;
	my $run = $row->{run};
	return has_ended($run) ? outcome($run) : 'running' if !$row->{stays};
	return output($run) if !$row->{registers};
	my $query = $row->{registers} =~ s/PID/$run->{pid}/r;
	return output($run) . sql("SET quorum.prefix = '$row->{role}/'; $query");
}

sub expect
{
	my ($row, $pattern, $case) = @_;
	$cluster->wait_until("$row->{name}: $case",
		sub { has_ended($row->{run}) || evidence($row) =~ $pattern });
	like(evidence($row), $pattern, "$row->{name}: $case") or diag(output($row->{run}));
	return;
}

sub run_all
{
	my ($case, $field, @rows) = @_;
	stop($_->{run}) for grep { $_->{run} } @rows;
	$_->{run} = launch($_, @{ $_->{command} }) for @rows;
	expect($_, $_->{$field} // $_->{shows}, $case) for @rows;
	return;
}

# The keys in the queue of the row's lock, for a FROM clause
sub queue
{
	my ($row) = @_;
	return "quorum.range('$row->{role}/$row->{lock}/', prefix => true)";
}

sub revoke
{
	my ($row) = @_;
	my $revoked = sql('SELECT count(quorum.lease_revoke(lease)) FROM ' . queue($row));
	cmp_ok($revoked, '>', 0, "$row->{name}: has a lock to lose");
	return;
}

# Whether a process of the program's session waits for room in a pipe
sub is_printing
{
	my ($program) = @_;
	my $read = sub {
		my ($file) = @_;
		return eval { slurp_file($file) } // '';
	};
	my @processes =
	  grep { $read->("$_/stat") =~ /\) \S+ \d+ \d+ $program->{pid} / } glob('/proc/[0-9]*');
	return any { $read->($_) =~ /pipe_write|pipe_wait/ } map { glob("$_/task/*/wchan") } @processes;
}

# The program has its lock only for one line of output.  While it waits for the lock, its pipe is filled, so it
# stands still at that line.
sub lose_while_printing
{
	my ($row) = @_;
	my ($lock, $capacity) = ("$row->{role}/$row->{lock}", $row->{capacity} // 1);
	mkfifo("$row->{folder}/pipe", 0600) or croak "could not make a pipe: $!";
	sysopen(my $pipe, "$row->{folder}/pipe", O_RDWR | O_NONBLOCK)
	  or croak "could not open the pipe: $!";
	sql("SELECT quorum.acquire('$lock', 'test' || n, '1h', capacity => $capacity) FROM generate_series(1, $capacity) n"
	);

	# Otherwise Python and Node would keep the line in a buffer.
	my @unbuffered = (
		'PYTHONUNBUFFERED=1',
		'NODE_OPTIONS=--import=data:text/javascript,process.stdout._handle.setBlocking(true)');
	$row->{run} =
	  launch($row, @unbuffered, 'sh', '-c', 'exec "$@" >pipe', 'sh', @{ $row->{command} });
	$cluster->wait_until("$row->{name} waits",
		sub { has_ended($row->{run}) || sql('SELECT count(*) FROM ' . queue($row)) > $capacity });
	for my $size (4096, 1)
	{
		1 while syswrite($pipe, '.' x $size);
	}
	sql(    'SELECT quorum.lease_revoke(lease) FROM '
		  . queue($row)
		  . " ORDER BY create_revision LIMIT $capacity");
	wait_until("$row->{name} prints", sub { has_ended($row->{run}) || is_printing($row->{run}) });
	revoke($row);
	sysread($pipe, my $filling, 1 << 20);
	$row->{pipe} = $pipe;    # stays open, so that the program can write the rest
	return;
}

sub lose_in_transaction
{
	my ($row) = @_;
	my $obstacle = $cluster->session_on($proxy->connstr(DATABASE_OF_TABLES));
	$cluster->send_to($obstacle, "SET ROLE $row->{role}; BEGIN; $row->{loss}; SELECT 'in place';");
	$cluster->hear($obstacle, qr/in place/);
	$row->{run} = launch($row, @{ $row->{command} });
	my $waiting =
	  "SELECT count(*) FROM pg_stat_activity WHERE usename = '$row->{role}' AND wait_event_type = 'Lock'";
	$cluster->wait_until("$row->{name} waits",
		sub { has_ended($row->{run}) || proxy_sql($waiting) });
	revoke($row);
	$cluster->close_session($obstacle);
	return;
}

sub lose_after_end
{
	my ($row) = @_;
	revoke($row);
	$row->{run} = launch($row, @{ $row->{command} });
	return;
}

sub lose_locks
{
	my (@rows) = @_;
	my %lose = (running => \&revoke, printing => \&lose_while_printing, ended => \&lose_after_end);
	note("$_->{name}: no loss of a lock, because $_->{no_loss}") for grep { !$_->{loss} } @rows;
	my @holders = grep { $_->{loss} } @rows;
	($lose{ $_->{loss} } // \&lose_in_transaction)->($_) for @holders;
	expect($_, $_->{then}, 'the loss of its lock') for @holders;
	return;
}

sub cut_off_first_member
{
	my @others = grep { $_ != CUT_OFF } $cluster->members;
	$cluster->set_links('freeze', $cluster->links_between([CUT_OFF], \@others));
	$cluster->leader(among => \@others);
	$cluster->wait_until('the first member has no leader',
		sub { $cluster->sql(CUT_OFF, 'SELECT leader IS NULL FROM quorum.status') eq 't' });
	return;
}

sub test_examples
{
	my (@rows) = @_;
	for my $number (0 .. $#rows)
	{
		my $row = $rows[$number];
		croak "$row->{name} needs either loss or no_loss" if !$row->{loss} == !$row->{no_loss};
		$row->{role} = "example$number";
		$row->{folder} = PostgreSQL::Test::Utils::tempdir();
	}
	start_servers(@rows);
	make_keys($_) for @rows;
	make_tables($_) for @rows;

	run_all('a first run', 'shows', @rows);
	run_all('a second run', 'again', @rows);
	lose_locks(@rows);

	stop($_->{run}) for @rows;
	make_keys($_) for @rows;
	cut_off_first_member();
	run_all('the first member is cut off', 'shows', @rows);

	stop_all();
	$proxy->stop;
	$cluster->stop;
	return;
}

1;
