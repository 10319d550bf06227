# ClientPrograms - programs that test a cluster through a real client library.
#
#   test_client('go');                  # a whole test: test/clients/go on three members
#   run_program($name, \@command);      # any program that prints TAP: its tests become ours
#   test_driver($cluster, $pooler, $name, @command);    # a program under test/drivers/, on one member
#   my $reason = missing('drivers/go'); # why scripts/client-programs has not built a program, if so
#
# A program under test/clients/ gets the endpoints of the members, and optionally an endpoint with TLS
# and the file with its certificate.  If it prints "stop N" or "start N", the test stops or starts
# the Nth member, and answers with a line when that is done.  After "expire N" it lets time pass
# until the leases of N seconds have expired.
#
# With PGQ_SUBJECT=etcd in the environment, or the path of another etcd, the members are
# of that etcd: this checks the program itself.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/ClientPrograms.pm

package ClientPrograms;

use strict;
use warnings;
use Cwd 'abs_path';
use Etcd;
use Exporter 'import';
use File::Basename 'dirname';
use IPC::Run;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

our @EXPORT = qw($program_folder expire_leases missing run_program test_client test_driver);

# What scripts/client-programs has built
our $program_folder = $ENV{PGQ_CLIENTS} // '/var/tmp/pg_quorum-clients';
my %command = (
	go   => ["$program_folder/clients/go/client"],
	java => [ 'java', '-XX:TieredStopAtLevel=1', '-cp', "$program_folder/clients/java/classes:$program_folder/clients/java/lib/*", 'Client' ],
	node => [ 'node', "$program_folder/clients/node/client.js" ],
	rust => ["$program_folder/clients/rust/target/debug/client"]);

sub missing
{
	my ($program) = @_;
	my $built = "$program_folder/$program";
	return 'not in PGQ_DRIVERS' if $ENV{PGQ_DRIVERS} && !grep { $program eq 'libraries/' . s/.*pg$/python/r } split(/,/, $ENV{PGQ_DRIVERS});
	BAIL_OUT("test/$program: " . slurp_file("$built/failed")) if -e "$built/failed";
	return slurp_file("$built/missing") =~ s/\n.*//sr if -e "$built/missing";
	return -d $built ? undef : "test/$program is not built for this run";
}

# Run a program, and answer its requests with the functions stop, start and expire.
sub run_program
{
	my ($name, $command, %answer) = @_;
	my ($in, $out, $err) = ('', '', '');
	my ($count, $planned) = (0, 'no plan');
	my $read = sub {
		while ($out =~ s/\A(.*)\n//)
		{
			my $line = $1;
			if    ($line =~ /^(not )?ok \d+ - (.*)/) { ok(!$1, "$name: $2"); $count++ }
			elsif ($line =~ /^1\.\.(\d+)$/)          { $planned = $1 }
			elsif ($line =~ /^(stop|start|expire) (\d+)$/)  { $answer{$1}->($2); $in .= "done\n" }
			else                                     { diag($line) }
		}
	};
	my $run = IPC::Run::start($command, '<', \$in, '>', \$out, '2>', \$err, IPC::Run::timeout(600));
	my $ended = eval {
		while ($run->pumpable) { $run->pump; $read->() }
		$run->finish;
		$read->();
		1;
	};
	is($count, $planned, "$name: to the end") or diag($err, $ended ? '' : $@);
	$run->kill_kill(grace => 1) unless $ended;
	return;
}

sub expire_leases
{
	my ($cluster, $ttl) = @_;
	return $cluster->wait_until("the expiry of the leases of $ttl s", sub {
		$cluster->advance_clock(10);
		return $cluster->current_sql(1, "SELECT count(*) FROM quorum.leases WHERE granted = '$ttl s'") == 0;
	});
}

# The lease of 60 s that a program holds would outlast the restarts without any renewal.  So see
# one: its time grows while the term stays.
sub is_renewed
{
	my ($cluster) = @_;
	my %before;
	return $cluster->wait_until('a renewal', sub {
		my %now = split(/[|\n]/, $cluster->sql(1, q{SELECT l.id || ' ' || s.term, extract(epoch FROM t.remaining)
			FROM quorum.status s, quorum.leases l, quorum.lease_ttl(l.id) t WHERE l.granted = '60 s' AND t.remaining IS NOT NULL}));
		my $renewed = grep { exists $before{$_} && $now{$_} > $before{$_} } keys %now;
		%before = %now;
		return $renewed;
	});
}

sub test_client
{
	my ($language) = @_;
	my $reason = missing("clients/$language");
	plan(skip_all => $reason) if $reason;

	if (my $program = $ENV{PGQ_SUBJECT})
	{
		my $etcd = Etcd->new(members => 3, program => $program)->start;
		run_program('etcd', [ @{ $command{$language} }, $etcd->endpoints ],
			expire => sub { sleep($_[0]) },
			stop => sub { $etcd->stop_member($_[0]) }, start => sub { $etcd->start_member($_[0]) });
		done_testing();
		return;
	}

	my $files   = PostgreSQL::Test::Utils::tempdir();
	my $cluster = QuorumCluster->new("${language}_client", gateway => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
	my $secure  = $cluster->serve_tls(2, $files);
	run_program('pg_quorum', [ @{ $command{$language} }, $cluster->endpoints, $secure, "$files/cert.pem" ],
		expire => sub { expire_leases($cluster, @_) },
		stop => sub { $cluster->node($_[0])->stop },
		start => sub {
			$cluster->start_member($_[0]);
			$cluster->await_gateways;
			ok(is_renewed($cluster), 'the client renews its lease after the restarts') if $_[0] == 3 && $language ne 'rust';
		});
	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings,    '', 'all pages are sound');
	$cluster->stop;
	done_testing();
	return;
}

sub test_driver
{
	my ($cluster, $pooler, $name, @command) = @_;
	local $ENV{PGHOST}     = '127.0.0.1';
	local $ENV{PGUSER}     = $cluster->superuser;
	local $ENV{PGDATABASE} = 'postgres';
	for my $way ([ 'directly', $cluster->port(1) ], [ 'through a pooler', $pooler->port, 'pooled' ])
	{
		my ($how, $port, @option) = @$way;
		# each run begins with an empty store
		$cluster->sql(1, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum');
		local $ENV{PGPORT}   = $port;
		local $ENV{JDBC_URL} = "jdbc:postgresql://127.0.0.1:$port/postgres?user=$ENV{PGUSER}";
		run_program("$name $how", [ @command, abs_path(dirname(__FILE__) . '/../../test/drivers/cases.json'), @option ]);
	}
	return;
}

1;
