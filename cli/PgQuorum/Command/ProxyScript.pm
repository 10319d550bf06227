# PgQuorum::Command::ProxyScript - the script of "role --driver proxy", which makes a server a proxy.
#
# The login's files lie outside of the data directory.  So a base backup that is restored for tests
# has the settings, but cannot reach the live keys.  The password passes no SQL, and so no log.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/ProxyScript.pm

package PgQuorum::Command::ProxyScript;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

my $ARGUMENTS = <<'SH';
#!/bin/sh
# Makes a PostgreSQL server a proxy of pg_quorum.  Run it as the server's user, on the primary and
# on each standby.  PGHOST and PGPORT choose the server.
#
#   sh -s DATABASE [FOLDER] < THIS_FILE
set -eu
database=${1:?name the database of the application}
folder=${2:-$HOME/.pg_quorum_proxy}
case $folder in
	[!/]* | *[!A-Za-z0-9_./@+-]*)
		echo "the folder \"$folder\" must be an absolute path without special characters" >&2
		exit 1 ;;
esac
sql() { psql -XqAt -v ON_ERROR_STOP=1 -d "$database" "$@"; }

# The server would not start with a library that is not installed.
sql -c "LOAD 'pg_quorum'" </dev/null
umask 077
mkdir -p "$folder"
SH

# The files may have a list that waits for a restart.
my $SETTINGS = <<'SH';
sql -v members="$members" <<'SQL'
SET search_path = pg_catalog;
LOAD 'pg_quorum';
SELECT context <> 'postmaster' OR setting <> current_database()
	OR current_setting('pg_quorum.proxy_for') = ''
	AS needs_restart FROM pg_settings WHERE name = 'pg_quorum.database' \gset
SELECT format('ALTER SYSTEM SET pg_quorum.database = %L', current_database()) \gexec
ALTER SYSTEM SET pg_quorum.proxy_for = :'members';
SELECT 'ALTER SYSTEM SET shared_preload_libraries = '
	|| concat_ws(', ', string_agg(quote_literal(library), ', ' ORDER BY n), 'pg_quorum')
FROM coalesce((SELECT setting FROM pg_file_settings WHERE name = 'shared_preload_libraries'
		ORDER BY seqno DESC LIMIT 1), current_setting('shared_preload_libraries')) AS list,
	string_to_table(list, ',') WITH ORDINALITY AS items (item, n),
	btrim(item, ' "') AS library
WHERE library <> ''
HAVING count(*) FILTER (WHERE library ~ '(^|/)pg_quorum(\.so)?$') = 0 \gexec
SELECT pg_reload_conf() AS reloaded \gset
\if :needs_restart
\echo Restart the server.
\else
\echo The proxy has the new settings.
\endif
SQL
SH

sub quoted { my ($text) = @_; return q{'} . $text =~ s/'/'\\''/gr . q{'} }

sub write_to
{
	my ($file, $text) = @_;
	return 'printf %s ' . quoted($text) . qq{ >"\$folder/$file"\n};
}

sub require_file
{
	my ($file, $advice) = @_;
	my $message = qq{"\$folder/$file is missing. "} . quoted($advice);
	return qq{[ -f "\$folder/$file" ] || { echo $message >&2; exit 1; }\n};
}

# Returns the options of libpq for the login, and the lines that provide their files.
sub credentials
{
	my ($login) = @_;
	my ($name, $password) = @$login{qw(name password)};
	if ($login->{method} eq 'certificate')
	{
		my $advice = "Put the files of \"pg_quorum client-certificate $name\" there.";
		return (
			"sslcert=\$folder/$name.crt sslkey=\$folder/$name.key",
			map { require_file("$name.$_", $advice) } qw(crt key));
	}
	my $file = "$name.pass";
	my $lines =
	  defined $password
	  ? write_to($file, "*:*:postgres:$name:" . $password =~ s/([:\\])/\\$1/gr . "\n")
	  : require_file($file, 'Print this script again with --rotate start, or with --password.');
	return ("passfile=\$folder/$file", $lines);
}

# $login is as in Drivers.pm, and can have a "password".  $authority is the text of ca.crt.
sub text
{
	my ($login, $authority) = @_;
	my $name = $login->{name};
	my ($options, @files) = credentials($login);
	my @members =
	  map { quoted("host=$_->{host} port=$_->{port} ") . '"$login"' } @{ $login->{servers} };
	return join('',
		$ARGUMENTS,
		@files,
		write_to("$name.ca.crt", $authority),
		qq{login="dbname=postgres user=$name sslmode=verify-full sslrootcert=\$folder/$name.ca.crt $options"\n},
		'members=' . join(q{'; '}, @members) . "\n",
		$SETTINGS);
}

# Make a file private that the shell has opened for the script.  That fails for the file of another
# user, so it must come before a password is changed.
sub protect_output
{
	return if !-f STDOUT || ((stat(STDOUT))[2] & oct(77)) == 0;
	chmod(0600, \*STDOUT)
	  or fail("could not make the script private: $!",
		'Run "chmod 600" on the file, and repeat this command.');
	return;
}

# Print the script to the standard output, after protect_output().
sub show
{
	my ($member, $login) = @_;
	PgQuorum::Base::Files::write_all(\*STDOUT, text($login, read_file($member->file('tls/ca.crt'))))
	  or fail("could not write to the standard output: $!");
	say_line(
		"Install pg_quorum on the application's server and its standbys. Run the script on each, and restart it:\n"
		  . "  sudo -u postgres sh -s DATABASE < SCRIPT\n"
		  . "Then, in that database:\n"
		  . "  CREATE EXTENSION pg_quorum;\n"
		  . "  GRANT quorum_writer TO APPLICATION_ROLE;");
	return;
}

1;
