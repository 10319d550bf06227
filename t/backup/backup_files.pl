# What the command says of a backup file where no member runs: in each form, and with each damage.
#
# Tier: ci
# Needs: compressors
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/backup_files.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA 'sha256';
use IPC::Run ();
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use SmallDatabase 'small_database';
use Test::More;

my $top = "$FindBin::RealBin/../..";
my $folder = PostgreSQL::Test::Utils::tempdir();
local $ENV{PG_QUORUM_HOME} = "$folder/none";

sub output_of
{
	my ($input, @command) = @_;
	IPC::Run::run(\@command, '<', \$input, '>', \my $output) or die "$command[0] has failed\n";
	return $output;
}

# Returns the status and all output of a program that gets a file with these bytes.
sub outcome
{
	my ($bytes, @command) = @_;
	unlink("$folder/file");
	append_to_file("$folder/file", $bytes);
	IPC::Run::run([ @command, "$folder/file" ], '<', \undef, '>&', \my $output);
	return ($? >> 8) . ': ' . $output =~ s{\Q$folder/\E}{}gr;
}

sub check { my ($bytes) = @_; return outcome($bytes, "$top/cli/pg_quorum", qw(restore --check)) }

sub with_flipped_bit
{
	my ($bytes, $offset) = @_;
	substr($bytes, $offset, 1, substr($bytes, $offset, 1) ^ "\1");
	return $bytes;
}

my $cluster = QuorumCluster->new('backup_files', members => 1)->start;
$cluster->sql(
	1,
	q{SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('a', 'needle'), quorum.put('b', repeat('x', 300000)), quorum.put('c', ''),
		quorum.delete('c'), quorum.user_add('ann', 'secret')});
my $id = $cluster->sql(1, 'SELECT cluster_id FROM quorum.status');

sub copy_of
{
	my ($arguments, $format) = @_;
	return output_of('', 'psql', '-X', $cluster->conninfo(1),
		'-c', "COPY (SELECT quorum.export($arguments)) TO STDOUT (FORMAT $format)");
}

my %export = map { ($_ => copy_of('', $_)) } qw(binary text csv);
my $pieces = copy_of(q{format => 'etcd'}, 'csv');
my $snapshot = pack('H*', $pieces =~ s/\\x|\n//gr);
my %forms = (
	%export,
	snapshot => $snapshot,
	pieces => $pieces,
	'text with CRLF' => $export{text} =~ s/\n/\r\n/gr,
	'text with blank lines' => $export{text} =~ s/\n(?=.)/ \n\n/gr,
	'text without its last newline' => $export{text} =~ s/\n\z//r,
	map { ($_ => output_of($snapshot, $_, '-cq')) } qw(gzip zstd pzstd xz bzip2));
my $contents = "cluster $id, revision 5, 2 keys, 1 user";
for my $form (sort keys %forms)
{
	like(
		check($forms{$form}),
		qr/\A0: "file" is whole: \d+ bytes\nThe backup: $contents\.\nIts users: "ann"/,
		"$form is whole, and is described");
	like(
		check(substr($forms{$form}, 0, -5)),
		qr/\A1: .*"file" (?:is not a complete|could not be unpacked)/s,
		"$form is refused without its end");
}

$cluster->stop;

my $needle = unpack('H*', 'needle');
my $database = substr($snapshot, 0, -32);
my $compressed = output_of($database, qw(gzip -c));
my @damage = (
	[ '' => 'is not a complete snapshot: it has 0 bytes' ],
	[ "-- PostgreSQL database dump\n" => 'is not a snapshot of etcd, nor a copy' ],
	[ $snapshot =~ s/needle/noodle/r => 'is damaged: its digest does not match' ],
	[ substr($snapshot, 0, 8192) => 'is damaged: it is shorter than it should be' ],
	[ $database =~ s/authUsers/authUserz/r => 'is damaged: a bucket is missing' ],
	[ $export{binary} =~ s/needle/noodle/r => 'is damaged: at row \d: Its digest does not match' ],
	[ $export{text} =~ s/$needle/zz/r => 'is damaged: row \d is not hexadecimal' ],
	[ $export{text} =~ s/\n.*//r => 'is damaged: at row 2: Chunks are missing' ],
	[ $export{text} =~ tr/\n/\r/r => 'is damaged: row 1 is not hexadecimal' ],
	[ $export{text} x 2 => 'is damaged: at row \d: It continues after the last chunk' ],
	[ with_flipped_bit($compressed, -6) => 'could not be unpacked with gzip' ]);
like(check($_->[0]), qr/\A1: .*"file" $_->[1]/s, "a file $_->[1]") for @damage;

# A file of etcd has no label, so its keys are counted.
sub change
{
	my ($revision, $key, $mark) = @_;
	return (pack('Q> a Q>', $revision, '_', 0) . ($mark // '') => field(1, $key));
}
my $of_etcd = small_database(
	(map { ($_ => {}) } qw(auth authRoles authUsers lease meta)),
	members => { 1 => '{"id": 1, "name": "a\u0026b"}', 2 => '{"id":2,"name":""}' },
	key => {
		change(2, 'kept'),
		change(3, 'kept'),
		change(4, 'gone'),
		change(5, 'gone', 't'),
		change(6, 'back', 't'),
		change(7, 'back')
	});
my $of_members = 'The backup: the cluster of "2", "a&b", revision 7, 2 keys,';
like(check($of_etcd), qr/\A0: "file" has no digest.*\n$of_members/, 'a database is described');
like(check($of_etcd . sha256($of_etcd)), qr/\A0: "file" is whole/, 'a snapshot of etcd is whole');

# The command away from its source, beside a PostgreSQL that lacks the program
mkdir("$folder/$_") or die "could not make a folder: $!\n" for qw(bin lib);
output_of('', 'cp', '-r', "$top/cli", $folder);
append_to_file("$folder/cli/PgQuorum/NoPostgres.pm",
	'use PgQuorum::Member; no warnings; *PgQuorum::Member::all_postgres = sub { }; 1');
my @elsewhere = (
	'env', "PG_QUORUM_BIN=$folder/bin", $^X, "-I$folder/cli", '-MPgQuorum::NoPostgres',
	"$folder/cli/pg_quorum", qw(restore --check));
like(
	outcome($snapshot, @elsewhere),
	qr/\A1: .*program pg_quorum_inspect.* was not found\nHint: Install/,
	'without the program, the command names it');
my $libraries = output_of('', qw(pg_config --pkglibdir)) =~ s/\n\z//r;
output_of('', 'cp', "$libraries/pg_quorum_inspect", "$folder/lib");
like(outcome($snapshot, @elsewhere), qr/\A0: "file" is whole/, 'it is found beside the library');

my @script = ("$top/scripts/restore", '--check');
like(outcome($snapshot, @script), qr/\A0: "file" is whole/, 'scripts/restore checks too');
like(
	outcome($snapshot, @script, '--rep'),
	qr/\A1: restore: unknown option: rep\n/,
	'and takes no abbreviation');

done_testing();
