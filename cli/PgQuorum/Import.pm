# PgQuorum::Import - gives a backup to quorum.import(), and tells what has come of it.
#
# The server reports each chunk before it sends it to the members.  That shows the progress,
# and whether the last step may have been taken.  And when this process is killed, the next
# report ends psql, and with it the import.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Import.pm

package PgQuorum::Import;

use strict;
use warnings;
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Snapshot;

my @SIGNALS = qw(INT TERM HUP);

# The server's hints name the arguments of import(), not the options of a command.
my %HINT_FOR = (
	import_not_empty =>
	  'Add --replace to delete all keys, users and roles and put those of the backup in their place.',
	import_revision =>
	  'Add "--revision bump", or a greater revision, to restore them as later ones.',
	import_damaged => 'Take another backup.');

# With cluster version 1 and many keys, the last step of an import takes longer than other calls may.
my $BEFORE = PgQuorum::Snapshot::PROLOGUE . <<'SQL';
SET pg_quorum.request_timeout = '10min';
SET client_connection_check_interval = '100ms';
CREATE TEMP TABLE snapshot (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
ALTER TABLE snapshot ALTER chunk SET STORAGE EXTERNAL;
COPY snapshot (chunk) FROM STDIN;
SQL

sub send_file
{
	my ($run, $child, $file, $arguments) = @_;
	$child->feed($BEFORE);
	PgQuorum::Snapshot::each_row(
		$file,
		sub {
			$child->feed('\\\\x' . unpack('H*', $_[0]) . "\n") if !$run->{interrupted};
			progress('sending', tell($file->{in}), $file->{size});
		});
	$child->feed("\\.\nSET client_min_messages = debug1;\n\\warn begins\n\\set ON_ERROR_STOP off\n"
		  . "SELECT quorum.import('SELECT chunk FROM pg_temp.snapshot ORDER BY n', $arguments) AS revision \\gset\n"
		  . "\\warn ends :SQLSTATE :revision\n")
	  if !$run->{interrupted};
	return;
}

# Take in a line of psql.
sub hear
{
	my ($run, $line) = @_;
	return $run->{has_begun} = 1 if $line eq "begins\n";
	return @$run{qw(state revision)} = ($1, $2) if $line =~ /\Aends (\w+) (\S+)/;
	$line =~ s/\Apsql:<stdin>:\d+: //;
	return $run->{is_replaced} = 1
	  if $line =~
	  /import has replaced the store$/;   # no error of SQL: progress, which copy.c reports for this
	if (my ($verb, $number, $total) = $line =~ /import (checks|sends) chunk (\d+)(?: of (\d+))?$/)
	{
		$run->{is_early} = !defined $total || $number < $total;
		return progress($verb eq 'sends' ? 'restoring' : 'the server checks it, chunks', $number,
			$total);
	}
	$run->{has_failed_early} = 1 if $run->{is_early} && $line =~ /\A(?:ERROR|FATAL):/;
	$run->{said} .= $line
	  if $line !~ /\A(?:DEBUG:|CONTEXT:|Cancel request sent)/;    # no error of SQL: psql's own line
	return;
}

# Load an open file into a running cluster, and print its revision.  For $revision and $replace see
# quorum.import().  The command is psql with its options.
sub load
{
	my ($file, $revision, $replace, @psql) = @_;
	my $run = { said => '', state => '08006' };   # until it is known, the connection counts as lost
	my $child;
	my $take = sub {
		hear($run, $_[0]);

		# psql ignores a signal between two statements
		$child->signal('INT') if $run->{interrupted} && $run->{is_early} && !$run->{cancelled}++;
	};
	local $ENV{LANGUAGE} = 'C';                   # as in Error::capture_psql()
	$child = PgQuorum::Child->start(
		[ @psql, '-q', '-v', 'VERBOSITY=verbose' ],
		output => $take,
		errors => $take,
		lines => 1);
	local @SIG{@SIGNALS} = (sub { $run->{interrupted} = 1; $child->signal('INT') }) x @SIGNALS;
	send_file($run, $child, $file,
		"revision => '$revision', replace => " . ($replace ? 'true' : 'false'));
	my $is_sent = !$child->error;
	$child->finish;    # unchecked: what psql has said tells more than its status
	warning($child->error) if $child->error;
	$run->{has_begun} = 1 if $child->error && $is_sent;
	my $said = PgQuorum::Error->parse($run->{said});
	my $hint = $HINT_FOR{ PgQuorum::Error::reason($said) };
	relay($hint ? $said =~ s/^HINT: .*\n//mgr : "$said");
	return say_line("the store is at revision $run->{revision}") if $run->{state} eq '00000';
	fail('the store was restored, but roles for applications may be missing',
		'"pg_quorum role" lists them.')
	  if $run->{is_replaced};

	# a cancel or a shutdown can come after the last command was proposed
	fail('it is not known whether the store was restored', 'Look at its revision and keys.')
	  if $run->{has_begun} && !$run->{has_failed_early} && $run->{state} =~ /^(?:08|57(?!P03))/;
	return fail('nothing was restored', $hint);
}

1;
