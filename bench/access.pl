# access.pl - the instructions of the checks of access; called by bench/access.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/access.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common
  qw(capture file_content in_turn median tool wait_until write_file KEY_BASE VALUE);
use Bench::Quorum;
use Bench::Usage;
use Getopt::Long;
use List::Util qw(max min sum0);

use constant { KEYS => 10_000, PASSWORD => 'only-for-this-benchmark' };

my %option = (
	rounds => 3,
	seconds => 3,
	only => 'put,ten_puts,txn,get,sql_put,sql_get',
	limit => 3,
	port => 5681);
GetOptions(\%option, qw(rounds=i seconds=f only=s limit=f port=i dir=s bin=s)) or exit 2;
my @rows = split(/,/, $option{only});
STDOUT->autoflush(1);

my $member = Bench::Quorum->new(
	dir => $option{dir},
	port => $option{port},
	grpc_port => $option{port} + 1,
	bin => $option{bin},
	members => 1,
	is_closed => 1);
$member->start;

sub command
{
	my (@words) = @_;
	local $ENV{PG_QUORUM_HOME} = "$option{dir}/home";
	delete local $ENV{PGSSLMODE};
	return capture("$FindBin::RealBin/../cli/pg_quorum", @words);
}

write_file("$option{dir}/password", PASSWORD . "\n");
open(STDIN, '<', "$option{dir}/password") or die "could not read the password: $!\n";
command(qw(role shop --prefix shop/ --password));
$member->sql(1,
	"SELECT count(quorum.put('shop/' || ${\KEY_BASE} + i, '${\VALUE}')) FROM generate_series($_, $_ + 999) i"
) for map { 1000 * $_ } 0 .. KEYS / 1000 - 1;
my $rules = $member->data(1) . '/pg_hba.conf';
write_file($rules, "host all shop 127.0.0.1/32 trust\n", file_content($rules));

# A process writes its count when it ends, and when it reloads the settings.
my $counts = "$option{dir}/callgrind";
$member->stop('fast');
write_file("$option{dir}/postgres", <<"SH");
#!/bin/sh
[ "\$1" != -V ] || exec "$option{bin}/postgres" -V
exec valgrind -q --vgdb=no --tool=callgrind --dump-before=ProcessConfigFile \\
  --callgrind-out-file="$counts.%p" "$option{bin}/postgres" "\$@"
SH
chmod(0755, "$option{dir}/postgres");
$member->start_member(1, '-p', "$option{dir}/postgres");
wait_until(300, 'the member', sub { $member->leader });

my $postmaster = { $member->pids }->{1};
my @workers = split(' ',
	$member->sql(1, "SELECT pid FROM pg_stat_activity WHERE backend_type ~ '^pg_quorum (raft|gateway)'"));

# valgrind hides the titles of processes, so a session is what was not there at the start.
sleep(3);
my %is_lasting = map { $_ => 1 } Bench::Usage::children($postmaster);

sub sessions
{
	return scalar grep { !$is_lasting{$_} } Bench::Usage::children($postmaster);
}

# The instructions in the files that match
sub counts_in
{
	my ($pattern) = @_;
	return map { file_content($_) =~ /^totals: (\d+)\n/m } glob($pattern);
}

# Waits for the sessions to end.  Returns the instructions of these and of the two workers
# since the last call.
sub take_instructions
{
	wait_until(120, 'the end of the sessions', sub { !sessions() });
	unlink(glob("$counts.*.*"));
	my $total = sum0(counts_in("$counts.*"));
	kill('HUP', @workers);
	for my $worker (@workers)
	{
		wait_until(120, 'the count of a worker', sub { counts_in("$counts.$worker.*") });
		$total += sum0(counts_in("$counts.$worker.*"));
	}
	unlink(glob("$counts.*"));
	return $total;
}

# Returns the instructions and the calls of one run.
sub run
{
	my ($row, $seconds, @token) = @_;
	my ($by_sql, $workload) = $row =~ /^(sql_)?(.*)/;
	my @generator =
	  $by_sql
	  ? (tool('sqlload'), '--port', $member->port(1), qw(--user shop --clients 2))
	  : (tool('grpcload'), '--port', $member->client_port(1), qw(--name shop --clients 64), @token);
	my ($calls) =
	  capture(@generator, '--workload', $workload, '--keys', KEYS, '--seconds', $seconds) =~
	  / all (\d+)/;
	return (take_instructions(), $calls);
}

# The instructions of one call.  The shorter run takes away what it costs to connect.
sub measure
{
	my ($row, $is_closed) = @_;
	my @token;
	if ($is_closed && $row !~ /^sql_/)
	{
		my $login = $member->post(1, 'auth/authenticate', { name => 'shop', password => PASSWORD });
		@token = ('--token', $login->{token});
	}
	take_instructions();
	my ($few, $long) = map { [ run($row, $_, @token) ] } 0.1, $option{seconds};
	return ($long->[0] - $few->[0]) / ($long->[1] - $few->[1]);
}

my %counted;
my $is_closed = 1;
for my $round (1 .. $option{rounds})
{
	for my $wanted (in_turn($round, 1, 0))
	{
		command('auth', $wanted ? 'on' : 'off', '--yes') if $wanted != $is_closed;
		$is_closed = $wanted;
		for my $row (@rows)
		{
			push @{ $counted{$row}[$is_closed] }, measure($row, $is_closed);
			printf STDERR "%s, %s: %.0f\n", $row, $is_closed ? 'closed' : 'open',
			  $counted{$row}[$is_closed][-1];
		}
	}
}

my $highest = 0;
print "| call | auth off | closed | more, % | lowest and highest |\n|---|---|---|---|---|\n";
for my $row (@rows)
{
	my ($open, $closed) = @{ $counted{$row} };
	my @percent = map { 100 * ($closed->[$_] / $open->[$_] - 1) } 0 .. $#$open;
	printf "| %s | %.0f | %.0f | %.1f | %.1f to %.1f |\n", $row, median(@$open), median(@$closed),
	  median(@percent), min(@percent), max(@percent);
	$highest = max($highest, median(@percent));
}
exit($highest > $option{limit} ? 1 : 0);
