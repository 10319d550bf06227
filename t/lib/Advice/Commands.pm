# Advice::Commands - the command lines of the programs in test/clients/pools.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Advice/Commands.pm

package Advice::Commands;

use strict;
use warnings;
use ClientPrograms '$program_folder';
use Exporter 'import';
use Manual 'TOP';

our @EXPORT_OK = qw(DRIVERS lock_command pool_command watch_command);

# The choices of "pg_quorum role --driver"
use constant DRIVERS => qw(libpq jdbc pgx asyncpg node-postgres);

my $built = "$program_folder/clients/pools";
my @python = ("$built/python/bin/python", '-Bu');
my @java = (qw(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp), "$built/classes:$built/lib/*");

my %POOLS = (
	HikariCP => [ @java, 'Pool' ],
	ActiveRecord => [ 'ruby', "$built/pool.rb" ],
	SQLAlchemy => [ @python, "$built/pool.py", 'SQLAlchemy' ],
	psycopg_pool => [ @python, "$built/pool.py", 'psycopg_pool' ],
	pgxpool => ["$built/pool-pgx"],
	'node-postgres' => [ 'node', "$built/pool.js" ]);

my %WATCHES = (
	libpq => [ @python, "$built/manual/watch_psycopg.py" ],
	jdbc => [ @java, 'Watch' ],
	pgx => ["$built/watch-pgx"],
	asyncpg => [ @python, "$built/manual/watch_asyncpg.py" ],
	'node-postgres' => [ 'node', "$built/manual/watch.js" ]);

sub pool_command { my ($pool) = @_; return @{ $POOLS{$pool} } }
sub watch_command { my ($driver) = @_; return @{ $WATCHES{$driver} } }

sub lock_command
{
	my ($name) = @_;
	return ('env', 'PYTHONPATH=' . TOP . '/clients/python/src', @python, "$built/hold.py", $name);
}

1;
