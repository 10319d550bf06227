# The command pg_quorum keeps the programs of the server's user away from the caller's terminal.
#
# Tests do not run as root.  So the programs that change the user are replaced by one that
# records what it could do with the terminal.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_terminal.pl

use strict;
use warnings;
use FindBin;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $folder = PostgreSQL::Test::Utils::tempdir();
$ENV{PG_QUORUM_HOME} = $folder;
$ENV{PATH}  = "$folder:$FindBin::RealBin/../../cli:$ENV{PATH}";
$ENV{SHELL} = '/bin/sh';
IPC::Run::run([qw(script -qec true /dev/null)], '<', \undef, '>&', \my $ignored)
  or plan(skip_all => 'this system has no pseudo-terminals');

mkdir("$folder/$_") for qw(n1 n1/data);
append_to_file("$folder/n1/member", "port = 1\nversion = 15\nbin = /none\nuser = another\nstandalone = n1\ndata = $folder/n1/data\n");
append_to_file("$folder/n1/data/PG_VERSION", "15\n");
append_to_file("$folder/runuser", "#!$^X\n" . <<'PERL');
my @access = grep { readlink("/proc/self/fd/$_") =~ m{/pts/} } 0 .. 9;
push @access, 'session' if open(my $terminal, '<', '/dev/tty');
open(my $record, '>>', "$ENV{PG_QUORUM_HOME}/record") or die;
print $record $ARGV[0] eq '--pty' ? 'own' : "@access" || 'none', "\n";
close($record);
$| = 1;
$SIG{INT} = sub { print "cancelled\n"; exit 4 };
print "output\n";
print STDERR "errors\n";
if ($ARGV[-1] eq 'wait') { sleep(1) for 1 .. 180 }
if ($ARGV[-1] eq 'copy') { print <STDIN>; exit 3 }
PERL
chmod(0755, "$folder/runuser");

# Run a line of the shell in a terminal, and answer a prompt.  Returns the kinds of access that
# the programs had, the screen, and the exit status.
sub in_terminal
{
	my ($line, $prompt, $answer) = @_;
	my ($keys, $screen) = ('', '');
	unlink("$folder/record");
	my $run = IPC::Run::start([ 'script', '-qec', "exec 7>&1; $line", '/dev/null' ], '<', \$keys, '>', \$screen, IPC::Run::timeout(180));
	if ($prompt)
	{
		$run->pump until $screen =~ $prompt;
		$keys = $answer;
	}
	$run->finish;
	my %access = map { $_ => 1 } split(/\n/, slurp_file("$folder/record"));
	return (join(', ', sort keys %access), $screen =~ s/\r//gr, $run->full_result(0) >> 8);
}

is((in_terminal('runuser'))[0], '0 1 2 7 session', 'a program usually has the terminal');
is((in_terminal("pg_quorum $_"))[0], 'none', "not under \"$_\"") for 'status', 'stop', 'backup "$PG_QUORUM_HOME/copy"';
is((in_terminal('pg_quorum psql'))[0], 'own', 'an interactive psql gets another one');

is_deeply([ in_terminal('echo input | pg_quorum psql copy') ], [ 'none', "output\nerrors\ninput\n", 3 ],
	'psql after a pipe has none, but its input, output and status');
is_deeply([ in_terminal("pg_quorum psql >'$folder/output'") ], [ 'none', "errors\n", 0 ], 'so has psql that writes to a file');
is(slurp_file("$folder/output"), "output\n", 'which gets the output unchanged');
like((in_terminal('exec pg_quorum psql wait </dev/null', qr/errors/, "\cC"))[1], qr/cancelled/, 'Ctrl-C reaches it');

is((in_terminal('pg_quorum destroy', qr/Type its name/, "n1\n"))[0], 'none', '"destroy" asks at the terminal');
ok(!-e "$folder/n1", 'and gets the answer');
done_testing();
