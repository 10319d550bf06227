# PgQuorum::Backup::Import - loading a backup with quorum.import(), and telling what has come of it.
#
# One psql copies the file into a temporary table, and then calls the function.  The server checks
# the backup, and sends it to the members in chunks.  Only the last chunk replaces the store.
# A file with a "staged" copy (Staging.pm) needs no table.
#
# The server reports each chunk in a debug message before it sends it.  That shows the progress,
# and after a failure whether the last chunk may have gone out.  And when this process is killed,
# the next message ends psql, and with it the import.
#
# $import is a hash with what is known so far:
#
#   has_begun          psql has got as far as the call
#   is_before_last     the last chunk that the server has reported is not the final one
#   has_failed_early   the server has reported an error at such a time
#   is_replaced        the server has reported that the store is replaced
#   sqlstate           that of the call
#   revision           its result
#   messages           the other output of psql, for the operator
#   is_interrupted     this process has got a signal
#   has_resent_sigint  psql has got a second SIGINT for that
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Import.pm

package PgQuorum::Backup::Import;

use strict;
use warnings;
use Fcntl 'SEEK_CUR';
use PgQuorum::Backup::Snapshot;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;

my @SIGNALS = qw(INT TERM HUP);

use constant { SUCCESSFUL_COMPLETION => '00000', CONNECTION_FAILURE => '08006' };

# By the reason of the error.  The server's own hints name the arguments of quorum.import(), not
# the options of a command.
my %HINT_FOR = (
	import_not_empty =>
	  'Add --replace to put the keys of the backup in place of the present ones. '
	  . 'With --everything, its users, roles and locks come too.',
	import_scope => '"create --restore" takes it whole. So does --everything, '
	  . 'which replaces the present users, roles and locks too.',
	import_revision => 'Omit --revision, or give a greater one, to restore them as later ones.',
	wrong_clock =>
	  'Correct the clock, or give --revision a number above all that clients have seen.',
	import_damaged => 'Take another backup.');

# The last chunk brings all leases, users and writes of etcd's WAL into the store at once, which can
# take longer than the usual timeout.
my $SETTINGS = PgQuorum::Backup::Snapshot::PROLOGUE . <<'SQL';
SET pg_quorum.request_timeout = '10min';
SET client_connection_check_interval = '100ms';
SQL

my $BEGIN_ROWS = <<'SQL';
CREATE TEMP TABLE snapshot (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
ALTER TABLE snapshot ALTER chunk SET STORAGE EXTERNAL;
COPY snapshot (chunk) FROM STDIN;
SQL

# Only the command uses this function, so the extension does not declare it.
use constant DECLARE_IMPORT_PATH => <<'SQL';
SELECT probin FROM pg_proc WHERE prosrc = 'quorum_get_status' AND probin IS NOT NULL LIMIT 1 \gset
CREATE FUNCTION pg_temp.import_path(path text, revision text, replace boolean, everything boolean DEFAULT false)
RETURNS bigint AS :'probin', 'quorum_import_path' LANGUAGE C;
SQL

# The end of psql's input.  It prints "begins" before the call, and "ends" with the outcome.
sub final_script
{
	my ($file, $how) = @_;
	my $arguments =
	  "revision => '$how->{revision}', replace => " . ($how->{replace} ? 'true' : 'false');

	# Until the SQL is updated, import() lacks this argument.
	$arguments .= ', everything => true' if $how->{everything};
	my $call = "quorum.import('SELECT chunk FROM pg_temp.snapshot ORDER BY n', $arguments)";
	if ($file->{staged})
	{
		my $path = $file->{staged}->filename =~ s/'/''/gr;
		$call = "pg_temp.import_path('$path', $arguments)";
	}
	return <<"SQL";
SET client_min_messages = debug1;
\\warn begins
\\set ON_ERROR_STOP off
SELECT $call AS revision \\gset
\\warn ends :SQLSTATE :revision
SQL
}

sub send_rows
{
	my ($import, $child, $file) = @_;
	$child->feed($BEGIN_ROWS);
	my $send = sub {
		my ($text) = @_;
		$child->feed($text) if !$import->{is_interrupted};
		progress('sending', sysseek($file->{in}, 0, SEEK_CUR), $file->{size});
		return;
	};
	PgQuorum::Backup::Snapshot::write_rows($file, $send);
	$child->feed("\\.\n") if !$import->{is_interrupted};
	return;
}

# Give psql all of its input.  After a signal it gets no more, and so makes no call.
sub send_input
{
	my ($import, $child, $file, $final_script) = @_;
	$child->feed($SETTINGS);
	if ($file->{staged})
	{
		$child->feed(DECLARE_IMPORT_PATH);
	}
	else
	{
		send_rows($import, $child, $file);
	}
	$child->feed($final_script) if !$import->{is_interrupted};
	return;
}

# Record what a line of psql's output tells.  src/sql/copy/copy.c writes the server's reports.
sub record_line
{
	my ($import, $line) = @_;
	if ($line eq "begins\n")
	{
		$import->{has_begun} = 1;
		return;
	}
	if ($line =~ /\Aends (\w+) (\S+)/)
	{
		$import->{sqlstate} = $1;
		$import->{revision} = $2;
		return;
	}

	$line =~ s/\Apsql:<stdin>:\d+: //;
	if ($line =~ /import has replaced the store$/)    # no error of SQL: a debug message
	{
		$import->{is_replaced} = 1;
		return;
	}
	my ($verb, $number, $total) = $line =~ /import (checks|sends) chunk (\d+)(?: of (\d+))?$/;
	if (defined $verb)
	{
		$import->{is_before_last} = !defined $total || $number < $total;
		progress($verb eq 'sends' ? 'restoring' : 'the server checks it, chunks', $number, $total);
		return;
	}

	$import->{has_failed_early} = 1 if $import->{is_before_last} && $line =~ /\A(?:ERROR|FATAL):/;
	return if $line =~ /\A(?:DEBUG|CONTEXT):/;
	return if $line =~ /\ACancel request sent/;    # no error of SQL: psql's own line
	$import->{messages} .= $line;
	return;
}

# psql ignores a signal between two statements.  So it gets another once the call is seen to run.
sub repeat_cancel
{
	my ($import, $child) = @_;
	return if !$import->{is_interrupted} || !$import->{is_before_last};
	return if $import->{has_resent_sigint};
	$import->{has_resent_sigint} = 1;
	$child->signal('INT');
	return;
}

# Pass on psql's messages.  Then print the store's revision, or end the command with what is known.
sub report_outcome
{
	my ($import) = @_;
	my $error = PgQuorum::Base::Error->parse($import->{messages});
	my $hint = $HINT_FOR{ PgQuorum::Base::Error::reason($error) };
	my $messages = "$error";
	$messages =~ s/^HINT: .*\n//mg if $hint;
	relay($messages);

	if ($import->{sqlstate} eq SUCCESSFUL_COMPLETION)
	{
		say_line("the store is at revision $import->{revision}");
		return;
	}
	if ($import->{is_replaced})
	{
		fail('the store was restored, but roles for applications or named watches may be missing',
			'"pg_quorum role" lists them.');
	}
	my $may_have_sent_all = $import->{has_begun} && !$import->{has_failed_early};
	if ($may_have_sent_all && PgQuorum::Base::Error::is_uncertain($import->{sqlstate}))
	{
		fail('it is not known whether the store was restored', 'Look at its revision and keys.');
	}
	return fail('nothing was restored', $hint);
}

# Load a file of PgQuorum::Backup::Snapshot::open_file() into a running cluster, and print the new revision.
# $how has the arguments revision, replace and everything of quorum.import(), and @psql is a command
# that ends with psql's options.  A failure ends the command; its message says whether the store was
# restored.
sub load
{
	my ($file, $how, @psql) = @_;

	# Until psql tells the outcome, the connection counts as lost.
	my $import = { messages => '', sqlstate => CONNECTION_FAILURE };
	my $child;
	my $on_line = sub {
		my ($line) = @_;
		record_line($import, $line);
		repeat_cancel($import, $child);
		return;
	};
	my $on_signal = sub {
		$import->{is_interrupted} = 1;
		$child->signal('INT');
		return;
	};

	# libpq would translate the names of the fields of an error.
	local $ENV{LANGUAGE} = 'C';
	$child = PgQuorum::Base::Child->start(
		[ @psql, '-q', '-v', 'VERBOSITY=verbose' ],
		output => $on_line,
		errors => $on_line,
		lines => 1);
	local @SIG{@SIGNALS} = ($on_signal) x @SIGNALS;
	send_input($import, $child, $file, final_script($file, $how));
	my $has_sent_input = !$child->error;
	$child->finish;    # unchecked: what psql has said tells more than its status
	if ($child->error)
	{
		warning($child->error);

		# This process may have missed the line "begins".
		$import->{has_begun} = 1 if $has_sent_input;
	}
	report_outcome($import);
	return;
}

1;
