# The command obeys a reserve that is set, when it keeps a copy and when it restores a backup.
#
# Its df reports the free space that the test chooses, on a volume whose default reserve is 256 MB.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/set_reserve.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([qw(pg_config --bindir)]);
my $data = "$folder/home/n1/data";
local @ENV{qw(PG_QUORUM_HOME PG_QUORUM_BIN TMPDIR)} = ("$folder/home", $bin, $folder);
local $ENV{PATH} = "$folder:$FindBin::RealBin/../../cli:$ENV{PATH}";

END
{
	local $? = $?;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $data ]) if $data;
}

append_to_file("$folder/df", <<'SH');
#!/bin/sh
echo "disk 100000000 1 $((${FREE_MB:-50000} * 1024)) 1% /"
SH
chmod(oct(755), "$folder/df") or die "could not make df executable: $!\n";

# The exit status, and all that the command has said
sub pg_quorum
{
	my (@arguments) = @_;
	my $said;
	IPC::Run::run([ 'pg_quorum', @arguments ], '<', \'', '>&', \$said);
	return ($? >> 8) . ": $said";
}

sub must
{
	my (@arguments) = @_;
	my $outcome = pg_quorum(@arguments);
	die "pg_quorum @arguments: $outcome\n" if $outcome !~ /\A0: /;
	return;
}

sub set_reserve
{
	my ($size) = @_;
	my $change = "ALTER SYSTEM SET pg_quorum.disk_reserve = '$size'";
	return must('psql', '-c', $change, '-c', 'SELECT pg_reload_conf()');
}

my $port = PostgreSQL::Test::Cluster::get_free_port();
my $puts = "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k' || i, repeat('x', 1000000)) FROM generate_series(1, 2) i";
my @restore = (qw(restore --replace --yes), "$folder/backup");
must(qw(create --name n1 --address 127.0.0.1 --bin), $bin, '--port', $port);
must('psql', '-c', $puts);
must('backup', "$folder/backup");

set_reserve('8MB');
{
	local $ENV{FREE_MB} = 40;
	like(
		pg_quorum(@restore),
		qr/\A0: .*A copy is kept/s,
		'a small reserve leaves room for a copy and a restore');
}

# The command cannot declare its function.
must('psql', '-c', <<'SQL');
CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';
CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('CREATE FUNCTION')
EXECUTE FUNCTION refuse()
SQL
like(pg_quorum(@restore), qr/\A0: .*A copy is kept/s, 'a server that cannot tell is no obstacle');
{
	local $ENV{FREE_MB} = 40;
	like(pg_quorum(@restore), qr/\A1: .*No copy is kept/s, 'but then a margin stays free');
}
must('psql', '-c', 'DROP EVENT TRIGGER refuse');

set_reserve('2GB');
{
	local $ENV{FREE_MB} = 1025;
	my $outcome = pg_quorum(@restore);
	like($outcome, qr/No copy is kept: there is too little room/, 'a large one leaves no copy');
	like(
		$outcome,
		qr/\A1: .*nothing was restored: .* can spare 1(?:\.0)? MB/s,
		'and a restore may take only half of it');

  SKIP:
	{
		local $ENV{TMPDIR} = '/tmp';
		skip('needs /tmp on another volume', 1) if (stat('/tmp'))[0] == (stat($folder))[0];
		like(pg_quorum(@restore), qr/\A0: /, 'on another volume, only the default is left free');
	}
}

set_reserve('8MB');
must('stop');
{
	local $ENV{FREE_MB} = 40;
	like(pg_quorum(qw(destroy --yes)), qr/\A0: .*A copy is kept/s, 'a stopped member tells too');
}

done_testing();
