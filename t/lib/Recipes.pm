# Recipes - the programs of docs/use/recipes, as they are printed there.
#
#   my ($cluster, $proxy, $pooler, $folder) = start_servers();
#   my $program = start('/usr/bin/python3', program('run-once', 'python'));    # Programs.pm
#   prints($program, qr/sending/, 'it runs');
#   stop_servers();
#
# The programs connect as a quorum_writer, through a transaction pooler and a proxy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Recipes.pm

package Recipes;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use IPC::Run;
use Pooler;
use PostgreSQL::Test::Utils;
use Programs qw(output stop stop_all use_python_source);
use QuorumCluster;
use QuorumNode;
use Test::More;

our @EXPORT_OK =
  qw(start_servers stop_servers code program psql await_clients report_hang each_leads);
our %EXPORT_TAGS = (all => \@EXPORT_OK);

my $pages = abs_path(dirname(__FILE__) . '/../../docs/use/recipes');
my ($cluster, $proxy, $pooler, $folder);

sub start_servers
{
	my (%options) = @_;
	$folder = PostgreSQL::Test::Utils::tempdir();
	$cluster =
	  QuorumCluster->new('recipes', conf => "pg_quorum.request_timeout = '60s'", %options)->start;
	my $role = 'CREATE ROLE app LOGIN IN ROLE quorum_writer';
	$cluster->sql($_, $role) for $cluster->members;
	$proxy = QuorumNode->new('proxy');
	$proxy->init;
	$proxy->append_conf(
		'postgresql.conf',
		"listen_addresses = '127.0.0.1'\nmax_connections = 50\nshared_preload_libraries = 'pg_quorum'\n"
		  . "pg_quorum.proxy_for = '"
		  . join('; ',
			map { $cluster->conninfo($_) =~ s/user=.*/user=app sslmode=disable/r }
			  $cluster->members)
		  . "'\n");
	$proxy->start;
	$proxy->safe_psql('postgres',
		"CREATE EXTENSION pg_quorum; $role; GRANT CREATE ON SCHEMA public TO app");
	$pooler = Pooler->start($proxy->port, 20);

	## no critic (RequireLocalizedPunctuationVars): for the rest of the test
	@ENV{qw(PGHOST PGPORT PGUSER PGDATABASE)} = ('127.0.0.1', $pooler->port, 'app', 'postgres');
	## use critic
	use_python_source();
	return ($cluster, $proxy, $pooler, $folder);
}

sub stop_servers
{
	stop_all();
	$proxy->stop;
	$cluster->stop;
	return;
}

# The code blocks in one language of a page
sub code
{
	my ($page, $language) = @_;
	return slurp_file("$pages/$page.md") =~ /^```$language\n(.*?)^```$/msg;
}

# The first of them as a file
sub program
{
	my ($page, $language, $name) = @_;
	my ($code) = code($page, $language) or die "$page.md has no program in $language\n";
	my $file = "$folder/" . ($name // "$page.$language");
	append_to_file($file, $code) unless -e $file;
	return $file;
}

# What psql prints for a script, with these variables
sub psql
{
	my ($script, %variables) = @_;
	my ($out, $err) = ('', '');
	IPC::Run::run(
		[
			'psql', '-AtXq', '-v', 'ON_ERROR_STOP=1', '-v', 'VERBOSITY=verbose',
			map { ('-v', "$_=$variables{$_}") } sort keys %variables
		],
		'<',
		\$script,
		'>',
		\$out,
		'2>',
		\$err,
		IPC::Run::timeout(120));
	chomp $out;
	return $out . $err;
}

# Wait until so many programs are connected to the pooler.
sub await_clients
{
	my ($count) = @_;
	$cluster->wait_until(
		'all clients',
		sub {
			local @ENV{ 'PGDATABASE', 'PGUSER' } = ('pgbouncer', $cluster->superuser);
			my @clients = psql('SHOW CLIENTS') =~ /^C\|[^|]*\|postgres\|/mg;
			return @clients >= $count;
		},
		120);
	return;
}

# The pooler has been stopped.  When these programs have noticed that, it starts again.
sub report_hang
{
	my (%clients) = @_;
	my $silent = sub {
		join ' ',
		  grep { output($clients{$_}) !~ /timeout|timed out|closed|I\/O error|attempt failed/i }
		  sort keys %clients;
	};
	$cluster->wait_until('their errors', sub { $silent->() eq '' }, 120);
	is($silent->(), '', 'all programs report a server that hangs');
	$pooler->signal('CONT');
	$pooler->restart;
	return;
}

# Release the lock that has this token, and let each candidate lead once.
sub each_leads
{
	my ($first, %candidates) = @_;
	my ($who_leads) = code('leader-election', 'sql');
	psql("SELECT quorum.release('reports', $first)");
	my $previous = 0;
	while (%candidates)
	{
		my $leader;
		$cluster->wait_until(
			'a leader',
			sub {
				($leader) = grep { output($candidates{$_}) =~ /^leads.*\n/m } keys %candidates;
				$leader;
			},
			120) or croak 'no leader';
		my ($token) = output($candidates{$leader}) =~ /^leads with token (\d+)$/m;
		like(
			psql($who_leads),
			qr/\b$candidates{$leader}{pid}(?:#.*)?\|$token$/,
			"$leader leads, as a process and not as a host");
		cmp_ok($token, '>', $previous, 'with a greater token than the leader before');
		my @others = grep { $_ ne $leader && output($candidates{$_}) =~ /leads/ } keys %candidates;
		is("@others", '', 'no other one does');
		stop(delete $candidates{$leader});
		# the first leader is replaced when its time is over, the others at once
		psql("SELECT quorum.release('reports', $token)") if $previous;
		$previous = $token;
	}
	return;
}

1;
