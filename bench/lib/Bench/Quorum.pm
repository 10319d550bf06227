# Bench::Quorum - a cluster of pg_quorum members, as the command pg_quorum makes
# them.  run() measures scripts of pgbench; see also Bench::Cluster.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Quorum.pm

package Bench::Quorum;

use strict;
use warnings;
use parent 'Bench::Cluster';
use File::Basename qw(basename dirname);
use File::Path qw(make_path);
use FindBin;
use lib "$FindBin::RealBin/../cli";
use PgQuorum::Member::Sizes;
use POSIX ();
use Bench::Common qw(summarize run_all run_clients capture wait_until warm_up file_content write_file KEY_BASE VALUE);

my @clusters;

# Clients in SQL use TCP without TLS, as those of etcd do.
$ENV{PGSSLMODE} = 'disable';
use constant CLIENT_RULE => "host all postgres 127.0.0.1/32 trust\n";

sub new
{
	my ($class, %args) = @_;
	my $self = bless {
		dir     => $args{dir},
		port    => $args{port},
		bin     => $args{bin},
		# first port of the gateways; not set: no gateways
		grpc_port  => $args{grpc_port},
		# etcd's API refuses clients without a name
		is_closed => $args{is_closed},
		members => $args{members} // 3,
		options => $args{options} // [],
		running => {} }, $class;
	push @clusters, $self;
	return $self;
}

# Stop all servers, however the benchmark ends.
$SIG{INT} = $SIG{TERM} = sub { exit 130 };

END
{
	my $status = $?;
	Bench::Common::stop_all_children();
	$_->stop('immediate') for @clusters;
	$? = $status;
}

sub name { return 'pg_quorum' }

sub version
{
	my ($self) = @_;
	my ($version) = capture("$self->{bin}/postgres", '--version') =~ /\) (\S+)/;
	return "PostgreSQL $version";
}

sub data { return "$_[0]{dir}/home/m$_[1]/data" }
sub log_file { return $_[0]->data($_[1]) . '/server.log' }
sub port { return $_[0]{port} + $_[1] - 1 }
sub client_port { return $_[0]{grpc_port} + $_[1] - 1 }

# A setting, unless the command gives a member that much on this machine
sub at_least
{
	my ($name, $value) = @_;
	my %shipped = PgQuorum::Member::Sizes::for_clients();
	return $value > $shipped{$name} ? "$name = $value" : ();
}

# The setting that so many sessions need, beside the operator's and the other members'
sub room_for { my ($sessions) = @_; return at_least(max_connections => $sessions + 40) }

# Make a member with "pg_quorum create" or "join"; returns the command's output.
sub make_member
{
	my ($self, $i, $action, @arguments) = @_;
	local $ENV{PG_QUORUM_HOME} = "$self->{dir}/home";
	delete local $ENV{PGSSLMODE};
	$self->{running}{$i} = 1;
	push @arguments, '--anonymous' if $self->{grpc_port} && !$self->{is_closed};
	my $output = capture("$FindBin::RealBin/../cli/pg_quorum", $action, '--name', "m$i",
		'--address', '127.0.0.1', '--port', $self->port($i), '--bin', $self->{bin},
		($self->{grpc_port} ? ('--client-url', 'http://127.0.0.1:' . $self->client_port($i)) : ()), @arguments);
	my $rules = $self->data($i) . '/pg_hba.conf';
	write_file($rules, CLIENT_RULE, file_content($rules));
	kill('HUP', { $self->pids }->{$i});
	return $output;
}

# The command line of pg_quorum for a member
sub command
{
	my ($self, $i, @words) = @_;
	return ('env', "PG_QUORUM_HOME=$self->{dir}/home", "$FindBin::RealBin/../cli/pg_quorum", '--name', "m$i", @words);
}

sub make_cluster
{
	my ($self) = @_;
	local ($ENV{PG_QUORUM_TOKEN}) = $self->make_member(1, 'create') =~ /token:\n\s*(\S+)/;
	$self->make_member($_, 'join', '127.0.0.1:' . $self->port(1)) for 2 .. $self->{members};
	$self->{settings} = '';
	return;
}

# Start a plain instance as a proxy for one member; returns it as a cluster of one.
sub start_proxy
{
	my ($self, $dir, $port, $member) = @_;
	my $proxy = Bench::Quorum->new(dir => $dir, port => $port, bin => $self->{bin}, members => 1);
	my $config = $proxy->data(1) . '/postgresql.conf';
	make_path($proxy->data(1));
	capture("$self->{bin}/initdb", qw(-A trust -U postgres -E UTF8 --no-locale --no-sync), $proxy->data(1));
	write_file($config, file_content($config), <<"CONF");
port = $port
unix_socket_directories = ''
shared_preload_libraries = 'pg_quorum'
pg_quorum.proxy_for = 'host=127.0.0.1 port=${\$self->port($member)} user=postgres dbname=postgres sslmode=disable'
CONF
	$proxy->start_member(1);
	$proxy->sql(1, 'CREATE EXTENSION pg_quorum');
	return $proxy;
}

sub spare { my ($self) = @_; return "$FindBin::RealBin/../../spares/" . join(q{-}, basename($self->{dir}), @$self{qw(port members)}) }

# Making members takes a while, so it can be done ahead, for one start().  They are
# moved, since a member that was copied puts itself in quarantine.
sub make_spare
{
	my ($self) = @_;
	return if -d $self->spare;
	$self->make_cluster;
	$self->stop('fast');
	make_path(dirname($self->spare));
	rename($self->{dir}, $self->spare) or die "could not move $self->{dir}: $!\n";
	return;
}

sub start
{
	my ($self) = @_;
	rename($self->spare, $self->{dir}) or $self->make_cluster;
	$self->configure(@{ $self->{options} });
	return;
}

# Let these settings, and no others, differ from the command's.  A change restarts the members.
sub configure
{
	my ($self, @settings) = @_;
	my $text = join('', map { "$_\n" } @settings);
	return if %{ $self->{running} } && $text eq $self->{settings};
	my @members = 1 .. $self->{members};
	$self->{settings} = $text;
	$self->stop('fast');
	write_file($self->data($_) . '/postgresql.auto.conf', $text) for @members;
	$self->start_member($_) for @members;
	for my $i (@members)
	{
		wait_until(60, "a leader for member $i", sub { $self->sql($i, 'SELECT leader IS NOT NULL FROM quorum.status') eq 't' });
	}
	return;
}

sub start_member
{
	my ($self, $i, @options) = @_;
	delete local $ENV{PGSSLMODE};
	system("$self->{bin}/pg_ctl", '-D', $self->data($i), '-l', $self->log_file($i),
		'-w', '-t', 120, '-s', @options, 'start') == 0
	  or die "member $i did not start:\n", (split(/^/, file_content($self->log_file($i))))[ -3 .. -1 ];
	$self->{running}{$i} = 1;
	return;
}

sub stop_member
{
	my ($self, $i, $mode) = @_;
	return unless delete($self->{running}{$i}) && -e $self->data($i) . '/postmaster.pid';
	system("$self->{bin}/pg_ctl", '-D', $self->data($i), '-m', $mode // 'fast',
		'-w', '-t', 120, '-s', 'stop');
	return;
}

sub stop
{
	my ($self, $mode) = @_;
	$self->stop_member($_, $mode // 'immediate') for sort keys %{ $self->{running} };
	return;
}

sub psql
{
	my ($self, $i, $query) = @_;
	return ("$self->{bin}/psql", '-X', '-q', '-A', '-t', '-v', 'ON_ERROR_STOP=1',
		'-h', '127.0.0.1', '-p', $self->port($i), '-U', 'postgres', '-d', 'postgres', '-c', $query);
}

sub sql
{
	my ($self, $i, $query) = @_;
	my $result = capture($self->psql($i, $query));
	chomp $result;
	return $result;
}

sub pids
{
	my ($self) = @_;
	return map { ($_ => file_content($self->data($_) . '/postmaster.pid') =~ /^(\d+)/) } keys %{ $self->{running} };
}

sub flush
{
	my ($self) = @_;
	run_all(600, map { [ "$self->{dir}/checkpoint$_.log", $self->psql($_, 'CHECKPOINT') ] } keys %{ $self->{running} });
	return;
}

# The last lines that the members have logged
sub last_words
{
	my ($self) = @_;
	my @logs = map { file_content($self->log_file($_)) } 1 .. $self->{members};
	return join("\n", map { join('', grep { defined } (split(/^/))[ -10 .. -1 ]) } @logs);
}

# The number of checkpoints that a member has begun by itself
sub checkpoints
{
	my ($self, $i) = @_;
	return scalar(() = file_content($self->log_file($i)) =~ /checkpoint starting: (?:wal|time)/g);
}

sub generator
{
	my ($self, $i, $by_sql) = @_;
	return $by_sql ? ('sqlload', port => $self->port($i)) : $self->SUPER::generator($i);
}

sub leader
{
	my ($self) = @_;
	for my $i (sort keys %{ $self->{running} })
	{
		return $i if $self->sql($i, 'SELECT role FROM quorum.status') eq 'leader';
	}
	return 0;
}

# Write $count keys from number KEY_BASE + $first on, in transactions of 100,
# from $jobs sessions.  With $stride, each key is $stride after the previous
# one, modulo $count, which must have no common divisor with $stride.
sub load_keys
{
	my ($self, $count, $from, $jobs, $value, $stride) = @_;
	$from   //= 0;
	$jobs   //= 1;
	$value  //= VALUE;
	$stride //= 1;
	my $leader = $self->leader;
	my $share  = int(($count + $jobs - 1) / $jobs);
	my @commands;
	for my $job (0 .. $jobs - 1)
	{
		my $first = $from + $job * $share;
		my $last  = $first + $share - 1;
		$last = $from + $count - 1 if $last > $from + $count - 1;
		next if $last < $first;
		my $base  = KEY_BASE + $from;
		push @commands,
		  [
			"$self->{dir}/load$job.log", "$self->{bin}/psql", '-X', '-q', '-v', 'ON_ERROR_STOP=1',
			'-h', '127.0.0.1', '-p', $self->port($leader), '-U', 'postgres', '-d', 'postgres', '-c',
			"SET pg_quorum.commit_mode = immediate; DO \$\$ DECLARE i bigint; BEGIN
			   FOR i IN $first..$last BY 100 LOOP
			     PERFORM quorum.txn('{}'::quorum.compare[],
			       (SELECT array_agg(quorum.op_put(($base + (k - $from)::bigint * $stride % $count)::text, '$value'::text))
			          FROM generate_series(i, least(i + 99, $last)) k),
			       '{}'::quorum.op[]);
			   END LOOP; END \$\$" ];
	}
	run_all(7200, @commands);
	return;
}

# Make the ordinary table "plain" on a member, with the same rows as load_keys($count).
# Its columns are text, or of this type.
sub load_table
{
	my ($self, $i, $count, $type) = @_;
	$type //= 'text';
	$self->sql($i,
		"SET client_min_messages = warning; DROP TABLE IF EXISTS plain;
		 CREATE TABLE plain AS SELECT (${\KEY_BASE} + i)::text::$type AS key, '${\VALUE}'::$type AS value
		   FROM generate_series(0, $count - 1) i;
		 ALTER TABLE plain ADD PRIMARY KEY (key)");
	$self->sql($i, 'VACUUM ANALYZE plain');
	return;
}

# Run a script of pgbench; returns the same as Bench::Common::summarize.  Options: port
# (of the leader), settings of the sessions, variables of the script, protocol
# (prepared), rate (calls a second; no limit), may_conflict (the result counts the
# "failures" with 40001 or 40P01, which otherwise end the benchmark).
sub run
{
	my ($self, $script, $clients, $seconds, %options) = @_;
	local $ENV{PGOPTIONS} = join(' ', map { "-c $_" } @{ $options{settings} // [] });
	my $file = "$self->{dir}/pgbench";
	unlink(glob("$file.requests*"));
	open(my $fh, '>', "$file.sql") or die "could not write $file.sql: $!\n";
	print $fh $script;
	close($fh);
	my $processor = $self->usage;
	run_clients($processor, $seconds + 120,
		[
			"$file.out", "$self->{bin}/pgbench", '-n', '-M', $options{protocol} // 'prepared', '-f', "$file.sql",
			'-D', 'value=' . VALUE, (map { ('-D', "$_=$options{variables}{$_}") } keys %{ $options{variables} // {} }), '-c', $clients, '-j', ($clients > 1 ? 2 : 1),
			($options{rate} ? ('-R', $options{rate}) : ()),
			'-T', POSIX::ceil($seconds + warm_up($clients) + 0.2), '-l', "--log-prefix=$file.requests",
			'-h', '127.0.0.1', '-p', $options{port} // $self->port($self->leader), '-U', 'postgres', 'postgres' ]);
	my @requests;
	my $failures = 0;
	for my $log (glob("$file.requests*"))
	{
		open($fh, '<', $log) or die "pgbench left no log: $!\n";
		while (<$fh>)
		{
			my (undef, undef, $took, undef, $sec, $usec) = split;
			if ($took =~ /^\d+$/) { push @requests, [ $sec + $usec / 1e6, $took / 1e3 ] }
			else                  { $failures++ }
		}
		close($fh);
	}
	die "a transaction of pgbench failed\n" if $failures && !$options{may_conflict};
	return { %{ summarize(\@requests, $clients, $seconds, $processor) }, failures => $failures };
}

1;
