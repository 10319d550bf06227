# pg_quorum_run below an interactive shell: input, Ctrl-C, Ctrl-Z, pipelines and scripts.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/shell/shell_terminal.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Handle;
use POSIX 'mkfifo';
use PostgreSQL::Test::Utils;
use Programs ':all';
use QuorumCluster;
use Test::More;
use Timeout qw(eventually wait_until);

my $cluster =
  QuorumCluster->new('terminal', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $folder = PostgreSQL::Test::Utils::tempdir();
local @ENV{qw(PGHOST PGPORT PGDATABASE PGSSLMODE)} =
  ('127.0.0.1', $cluster->port(1), 'postgres', 'disable');
local @ENV{qw(PS1 TERM HISTFILE SHELL)} = ('prompt> ', 'dumb', '/dev/null', '/bin/sh');
use_python_source();

append_to_file("$folder/ask",
	qq{echo "asks \$\$"; read -r answer </dev/tty; echo "got \$answer"\n});
append_to_file("$folder/orphan", "#!/missing/interpreter\n");
chmod(0755, "$folder/orphan");
my $lock = 'pg_quorum_run -q lock --ttl 1h a';

mkfifo("$folder/keys", 0600) or die "could not make a pipe: $!\n";
my $terminal = start('env', '-C', $folder, 'sh', '-c',
	'exec script -qc "exec bash --norc --noediting -ib" /dev/null <keys');
open(my $keys, '>', "$folder/keys")    ## no critic (RequireBriefOpen)
  or die "could not open the pipe: $!\n";
$keys->autoflush;

# Type keys, and test that a pattern appears after them.  Returns its first group.
sub answers
{
	my ($typed, $pattern, $name) = @_;
	my $seen = length(output($terminal));
	print {$keys} $typed;
	my $screen = sub { substr(output($terminal), $seen) =~ tr/\r//dr };
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	eventually($name, sub { $screen->() =~ $pattern }) or BAIL_OUT(output($terminal));
	return ($screen->() =~ $pattern)[0];
}

sub holders { return $cluster->sql(1, 'SELECT count(*) FROM quorum.locks') }

my $asks = qr/asks (\d+)\n/;
answers("echo \$((1 + 1))\n", qr/2\nprompt> /, 'a shell');

my $command = answers("$lock sh ask\n", $asks, 'a command asks');
answers("\cZ", qr/Stopped.*prompt> /s, 'Ctrl-Z returns to the shell');
is(state_of($command), 'T', 'and stops the command');
answers("bg\n", qr/Stopped/, 'in the background, it stops for its input');
answers("fg\n", qr/sh ask\n/, 'fg');
answers("one\n", qr/got one\nprompt> /, 'gives it the terminal again');

answers("$lock sh ask | cat\n", $asks, 'in a pipeline');
answers("two\n", qr/got two\nprompt> /, 'it gets the terminal when it reads');

$command = answers("$lock sh -c 'echo asks \$\$; exec sleep 300' </dev/null\n",
	$asks, 'without the terminal');
answers("\cZ", qr/Stopped.*prompt> /s, 'Ctrl-Z works too');
is(state_of($command), 'T', 'for the command');
answers("fg\n", qr/null\n/, 'fg');
wait_until('the command goes on', sub { state_of($command) eq 'S' });
answers("\cC", qr/prompt> /, 'and so does Ctrl-C');
is(holders(), 0, 'which releases the lock');

answers("bash -c '$lock true; $lock ./orphan; . ./ask'\n", $asks, 'a script goes on');
answers("three\n", qr/got three\nprompt> /, 'and has the terminal back, also after a failed start');

answers("bash -c 'while :; do $lock sh ask; done'\n", $asks, 'a loop in a script');
answers("\cZ", qr/Stopped.*prompt> /s, 'stops as a whole');
answers("fg\n", qr/done'\n/, 'fg');
answers("four\n", qr/got four\n$asks/, 'goes on');
answers("\cC", qr/prompt> /, 'and ends at Ctrl-C');
is(holders(), 0, 'without its lock');

# The shell sees the script stop, and continues it, before the front has stopped.
append_to_file("$folder/sitecustomize.py", <<'END');
import signal, time
def slow(numbers, wait=signal.sigwaitinfo):
    info = wait(numbers)
    time.sleep(0.3)
    return info
signal.sigwaitinfo = slow
END
append_to_file("$folder/poll", qq{echo "asks \$\$"; until rm go 2>&-; do sleep 0.1; done\n});
for my $input ('/dev/tty', '/dev/null')
{
	answers("bash -c 'PYTHONPATH=.:\$PYTHONPATH $lock sh poll <$input; . ./ask'\n",
		$asks, "a slow front, with input from $input");
	answers("\cZ", qr/Stopped.*prompt> /s, 'Ctrl-Z');
	answers("fg\n", qr/ask'\n/, 'and fg at once');
	append_to_file("$folder/go", '');
	answers("five\n", qr/got five\nprompt> /, 'leave nothing stopped');
}

append_to_file("$folder/handle", "trap 'exit 1' INT; . ./ask\n");
append_to_file("$folder/caller", qq{trap 'echo caller too' INT; $lock sh \$1; echo "status \$?"\n});
answers("bash caller handle\n", $asks, 'a command handles Ctrl-C');
answers("\cC", qr/caller too\nstatus 1\nprompt> /, 'and the script gets it too');
$command = answers("bash caller handle\n", $asks, 'once more');
kill('INT', -$command);
wait_until('the prompt', sub { output($terminal) =~ /prompt> \z/ });
like(
	output($terminal),
	qr/asks $command\s+status 1\s/,
	'a SIGINT of another process does not reach the script');

$command = answers("$lock sh ask\n", $asks, 'a last command');
kill('KILL', $terminal->{pid});
eventually('ends with the terminal', sub { !state_of($command) && holders() == 0 });

close($keys);
$cluster->stop;
done_testing();
