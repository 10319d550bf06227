# QuorumCluster - a cluster of pg_quorum members for TAP tests.
#
#   my $cluster = QuorumCluster->new('crash', members => 3, proxies => 1);
#   $cluster->start;
#   my $leader = $cluster->leader;
#   $cluster->under_load('what happens', sub { ... });
#
# Members are numbered from 1 and called n1, n2, ...; each is a
# QuorumNode that listens on 127.0.0.1.  With proxies, member A
# reaches member B only by a link "A>B" of its own (test/tools/proxy.c), which can be
# cut, frozen and healed one way, while tests and clients connect directly.  All
# links to a member have one address, which the cluster records.
#
# With founders => N only the first N members found the cluster; the others are
# instances that join it later (add_member).
#
# With gateway => 1 each member serves etcd's clients too (endpoint, endpoints).
#
# The members log in to each other as quorum_peer, which can do nothing else, and as those of
# "pg_quorum create" do: over TLS, with a certificate.  Those in plain => [ numbers ] connect
# without TLS, so that their messages take the other path (src/member/network/README.md).
# login => conninfo replaces pg_quorum.peer_conninfo.  options => text is added to
# the conninfos in pg_quorum.initial_cluster, and links => text to all addresses.  With urls => 1
# the addresses are URLs that require TLS.  With host => name the members reach each other by that name.
#
# hba => text is pg_hba.conf; by default everybody else on this machine is trusted.
# setup => SQL is executed in the transaction that creates the extension.
#
# postgres => folder is another installation of PostgreSQL for the members.
#
# Every wait has a limit, and everything ends with the test.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/QuorumCluster.pm

package QuorumCluster;

use strict;
use warnings;
use Carp;
use Certificates 'issue_certificate';
use Cwd 'abs_path';
use File::Basename 'dirname';
use IO::Socket::INET;
use IPC::Open2;
use IPC::Run;
use LoadErrors qw(crashes odd_errors);
use POSIX ':sys_wait_h';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumNode;
use Test::More;
use Time::HiRes qw(sleep time clock_gettime CLOCK_MONOTONIC);
use Timeout 'happens_within';

my $tools = abs_path(dirname(__FILE__) . '/../../test/build');

# How long anything that should happen soon may take.
use constant SOON => 30;

# A condition that is not true by then never will be.
use constant NEVER => 120;

# A query that takes longer hangs.
use constant LONGEST => 300;

# The clients of a load use TLS only where a server demands it: handshakes are costly.
use constant LOAD_SSLMODE => 'allow';

# Later versions of PostgreSQL::Test::Cluster die on these signals.  In a process that a
# test has forked, this would stop all servers.
INIT
{
	my $test = $$;
	$SIG{TERM} = $SIG{INT} = sub { $$ == $test ? die 'death by signal' : POSIX::_exit(1) };
}

sub new
{
	my ($class, $name, %args) = @_;
	my $self = bless {
		name    => $name,
		count   => $args{members} // 3,
		size    => $args{founders} // $args{members} // 3,
		proxies => $args{proxies},
		conf    => $args{conf} // '',
		links   => $args{links} // '',
		urls    => $args{urls},
		host    => $args{host} // '127.0.0.1',
		login   => $args{login},
		plain   => { map { $_ => 1 } @{ $args{plain} // [] } },
		options => $args{options} // '',
		gateway => $args{gateway},
		hba     => $args{hba},
		setup   => $args{setup} // '',
		nodes   => [],
		loads   => 0,
		clients => 0 }, $class;
	$self->{founders} = [ 1 .. $self->{size} ];
	make_clock();
	for my $i (1 .. $self->{count})
	{
		push @{ $self->{nodes} },
		  QuorumNode->new("${name}_n$i", $args{postgres} ? (install_path => $args{postgres}) : ());
		push @{ $self->{gateway_ports} }, PostgreSQL::Test::Cluster::get_free_port() if $self->{gateway};
	}
	return $self;
}

sub node    { return $_[0]{nodes}[ $_[1] - 1 ] }
sub members { return (1 .. $_[0]{count}) }
sub port    { return $_[0]->node($_[1])->port }

# The address under which clients reach a member.
sub conninfo
{
	my ($self, $i) = @_;
	return 'host=127.0.0.1 port=' . $self->port($i) . ' dbname=postgres user=' . $self->superuser;
}

# Where etcd's clients reach a member, and all of them.
sub gateway_port { return $_[0]{gateway_ports}[ $_[1] - 1 ] }
sub endpoint     { return '127.0.0.1:' . $_[0]->gateway_port($_[1]) }
sub endpoints    { my ($self) = @_; return join(',', map { $self->endpoint($_) } @{ $self->{founders} }) }

sub superuser { return scalar getpwuid($<) }

# The address at which member $from reaches member $to.
sub peer_conninfo
{
	my ($self, $from, $to) = @_;
	my $port = $self->{link}{"$from>$to"} || $self->{address}{$to} || $self->port($to);
	return "https://127.0.0.1:$port" if $self->{urls};
	return "host=$self->{host} port=$port" . ($self->{links} ? " $self->{links}" : '');
}

# What member $from has as pg_quorum.initial_cluster.
sub initial_cluster
{
	my ($self, $from) = @_;
	my @named = @{ $self->{founders} };
	push @named, $from unless grep { $_ == $from } @named;
	return join(';', map { "n$_=" . $self->peer_conninfo($from, $_) . ($self->{options} ? " $self->{options}" : '') } @named);
}

# ---------------------------------------------------------------------------
# Start and stop
# ---------------------------------------------------------------------------

# The folder with an authority, and the certificate that all members at this host share.
sub tls_folder
{
	my ($self) = @_;
	my $folder = abs_path($PostgreSQL::Test::Utils::tmp_check) . "/tls_$self->{host}";
	return $folder if -d $folder;
	mkdir($folder) or croak "could not create $folder: $!";

	issue_certificate("$folder/ca", subject => '/CN=authority', days => 3650);
	issue_certificate("$folder/member", subject => '/CN=quorum_peer', issuer => "$folder/ca", days => 3650,
		extensions => [ 'basicConstraints=CA:FALSE', "subjectAltName=IP:127.0.0.1,DNS:localhost,DNS:$self->{host}" ]);
	return $folder;
}

# What member $i has as pg_quorum.peer_conninfo.
sub login
{
	my ($self, $i) = @_;
	my $tls = $self->tls_folder;
	return $self->{login} if defined $self->{login};
	return 'user=quorum_peer sslmode=disable' if $self->{plain}{$i};
	return "user=quorum_peer sslmode=verify-full sslrootcert=$tls/ca.crt sslcert=$tls/member.crt sslkey=$tls/member.key";
}

# Give a new member its settings.
sub configure
{
	my ($self, $i) = @_;
	my $cluster = $self->initial_cluster($i);
	my $login   = $self->login($i);
	my $tls     = $self->tls_folder;
	$self->node($i)->append_conf('postgresql.conf', <<"CONF");
listen_addresses = '127.0.0.1'
fsync = on
restart_after_crash = on
log_statement = none
shared_buffers = '32MB'
max_connections = 60
max_worker_processes = 16
ssl = on
ssl_ca_file = '$tls/ca.crt'
ssl_cert_file = '$tls/member.crt'
ssl_key_file = '$tls/member.key'
shared_preload_libraries = 'pg_quorum'
pg_quorum.member_name = 'n$i'
pg_quorum.initial_cluster = '$cluster'
pg_quorum.peer_conninfo = '$login'
pg_quorum.request_timeout = '5s'
$self->{conf}
CONF
	$self->node($i)->append_conf('postgresql.conf', "pg_quorum.listen_client_urls = 'http://" . $self->endpoint($i) . "'")
	  if $self->{gateway};

	my $file = $self->node($i)->data_dir . '/pg_hba.conf';
	my $hba = $self->{hba} // (defined $self->{login} ? '' : "hostssl all quorum_peer all cert\n") . slurp_file($file);
	unlink($file);
	$self->node($i)->append_conf('pg_hba.conf', $hba);
	return;
}

# Make and start all members, and wait until one leads.
sub start
{
	my ($self, $limit) = @_;
	$self->start_proxies if $self->{proxies};
	$self->copy_member($_) for @{ $self->{founders} };
	$self->agreed($limit) or croak "the members do not agree on a leader";
	$self->await_secret;
	$self->await_gateways;
	return $self;
}

# Until all members have the secret of the cluster on their disks.  The first leader
# records it a moment after its election.  A copy or a crashed member without it
# cannot check the refusals of its peers, and is not quarantined.
sub await_secret
{
	my ($self) = @_;
	for my $i ($self->running)
	{
		# the message makes the commit flush the WAL
		$self->wait_until("the secret on n$i", sub {
				$self->try_sql($i, q{SELECT pg_logical_emit_message(true, 'test', '') FROM quorum.raft_log, quorum.status
					WHERE type = 'configuration' AND index <= applied_index}) })
		  or croak "n$i does not have the secret of the cluster";
	}
	return;
}

# Until the gateways of running members take connections.
sub await_gateways
{
	my ($self) = @_;
	return unless $self->{gateway};
	for my $i ($self->running)
	{
		$self->wait_until("the gateway of n$i", sub { IO::Socket::INET->new(PeerAddr => $self->endpoint($i)) ? 1 : 0 })
		  or croak "n$i has no gateway";
	}
	return;
}

# Make a certificate for a name and 127.0.0.1 that vouches for itself, in the folder as cert.pem and key.pem.
sub make_certificate
{
	my ($folder, $name) = @_;
	issue_certificate("$folder/$name", out => "$folder/cert.pem", keyout => "$folder/key.pem", days => 2,
		extensions => [ 'subjectAltName=IP:127.0.0.1', 'basicConstraints=critical,CA:FALSE' ]);
	return;
}

# Have a member's gateway serve TLS too, with a certificate that is made in the folder.  Restarts the
# member; returns the address.
sub serve_tls
{
	my ($self, $i, $folder) = @_;
	make_certificate($folder, 'localhost');

	my $address = '127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();
	$self->node($i)->append_conf('postgresql.conf', <<"CONF");
pg_quorum.listen_client_urls = 'http://@{[ $self->endpoint($i) ]},https://$address'
pg_quorum.cert_file = '$folder/cert.pem'
pg_quorum.key_file = '$folder/key.pem'
CONF
	$self->node($i)->restart;
	$self->agreed or croak "the members do not agree on a leader";
	$self->await_gateways;
	return $address;
}

# Have all members serve TLS, each with a certificate of its own, and tell clients of no other address.
# Returns the addresses, separated by commas, and a file with the certificates.
sub serve_tls_everywhere
{
	my ($self, $folder) = @_;
	my @addresses;
	for my $i ($self->members)
	{
		mkdir("$folder/$i");
		push @addresses, $self->serve_tls($i, "$folder/$i");
		$self->node($i)->append_conf('postgresql.conf', "pg_quorum.advertise_client_urls = 'https://$addresses[-1]'");
		$self->node($i)->reload;
		append_to_file("$folder/all.pem", slurp_file("$folder/$i/cert.pem"));
	}
	$self->wait_until('addresses with TLS', sub {
		($self->try_sql(1, "SELECT count(*) = 3 AND bool_and(client_urls[1] LIKE 'https:%') FROM quorum.members") // '') eq 't' })
	  or croak 'the members do not advertise TLS';
	return (join(',', @addresses), "$folder/all.pem");
}

# What creates the extension.
sub extension
{
	my ($self) = @_;
	return "BEGIN; CREATE EXTENSION pg_quorum; ALTER ROLE quorum_peer LOGIN; $self->{setup}; COMMIT";
}

# A fresh instance, started, with the extension and these settings besides.
sub make_member
{
	my ($self, $i, $conf) = @_;
	$self->node($i)->init(allows_streaming => 1, extra => [ '-A', 'trust' ]);

	# The module of PostgreSQL 18 sets this for earlier versions too, which do not know it.
	$self->node($i)->adjust_conf('postgresql.conf', 'autovacuum_worker_slots', undef) if $self->node($i)->pg_version < 18;
	$self->configure($i);
	$self->node($i)->append_conf('postgresql.conf', $conf) if defined $conf;
	$self->node($i)->start;
	$self->sql($i, $self->extension) unless $ENV{PGQ_INITDB_SQL};
	return;
}

# The same from a data folder that has the extension already (t/bin/initdb), where that is possible.
sub copy_member
{
	my ($self, $i, $conf) = @_;
	my $is_usual = $ENV{PGQ_TEMPLATES} && !$ENV{PGQ_SOAK} && !$self->{setup} && !$self->node($i)->{_install_path};
	local $ENV{PGQ_INITDB_SQL} = $self->extension if $is_usual;
	return $self->make_member($i, $conf);
}

# Call a function that changes the membership, until the members are connected, and
# have been for long enough: a change is refused within five seconds of another.
sub change_members
{
	my ($self, $i, $call) = @_;
	my ($result, $message);
	$self->wait_until(
		$call,
		sub {
			my $rc = $self->node($i)->psql('postgres', "SELECT $call", stdout => \$result, stderr => \$message);
			return 1 if $rc == 0;
			return 0 if $message =~ /without a running quorum|has not caught up/;
			croak "$call: $message" unless $message =~ /connected for long enough/;
			$self->advance_clock(1) if $ENV{FAULT_POINTS};
			return 0;
		}) or croak "$call did not succeed: $message";
	return $result;
}

# Add members, and start instances that take their places; returns when they vote.
sub add_members
{
	my ($self, $through, @new) = @_;
	$self->change_members($through, "quorum.member_add('n$_', '" . $self->peer_conninfo($through, $_) . "')") for @new;
	$self->copy_member($_, "pg_quorum.initial_cluster_state = existing\n") for @new;
	$self->{size} += @new;
	$self->await_vote($_) for @new;
	return;
}

# Until a learner knows that it is a voter.  quorum.rejoin() returns before that.
sub await_vote
{
	my ($self, $i) = @_;
	$self->wait_until("n$i votes", sub {
			($self->try_sql($i, "SELECT NOT is_learner FROM quorum.members WHERE is_self") // '') eq 't' })
	  or croak "n$i did not become a voter";
	return;
}

# Remove a member; its instance runs on.
sub remove_member
{
	my ($self, $through, $i) = @_;
	$self->change_members($through, "quorum.member_remove('n$i')");
	$self->{size}--;
	return;
}

# Start a member again.  After a kill its orphans need a moment to notice.
sub start_member
{
	my ($self, $i) = @_;
	my $deadline = time() + NEVER;
	my $killed = delete $self->{killed}{$i};
	happens_within(NEVER, sub { !kill(0, $killed) }, first_pause => 0.05) if $killed;
	my $start = sub {
		return 1 if $self->node($i)->start(fail_ok => 1);
		undef $self->node($i)->{_pid};
		return 0;
	};
	happens_within($deadline - time(), $start, first_pause => 0.2) or croak "member n$i did not start again";
	return;
}

sub stop
{
	my ($self, $mode) = @_;
	$self->node($_)->stop($mode // 'fast', fail_ok => 1) for $self->members;
	$self->stop_proxies;
	return;
}

sub is_running { return defined $_[0]->node($_[1])->{_pid} }
sub running    { my ($self) = @_; return grep { $self->is_running($_) } $self->members }

# ---------------------------------------------------------------------------
# Questions
# ---------------------------------------------------------------------------

# The result of a query; dies where it fails.  A request timeout of a few seconds is meant for
# calls that must fail.  These wait longer, for a repeated election or a slow apply.
sub sql
{
	my ($self, $i, $query) = @_;
	my ($stdout, $stderr) = ('', '');
	$query = "SET pg_quorum.request_timeout = '@{[ SOON ]}s'; $query" if $self->{conf} !~ /request_timeout = '(?!\ds)/;
	$self->node($i)->psql('postgres', $query, stdout => \$stdout, stderr => \$stderr,
		on_error_die => 1, on_error_stop => 1, timeout => LONGEST);
	return $stdout;
}

# The same, undef where it fails, as it may while a member comes back.
sub try_sql
{
	my ($self, $i, $query) = @_;
	my ($stdout, $stderr);
	my $rc = eval {
		$self->node($i)->psql('postgres', $query, stdout => \$stdout, stderr => \$stderr, timeout => 20);
	};
	return defined $rc && $rc == 0 ? $stdout : undef;
}

# Run a query that must fail; returns its SQLSTATE and the whole message.
sub sql_error
{
	my ($self, $i, $query) = @_;
	my ($stdout, $stderr) = ('', '');
	$self->node($i)->psql('postgres', $query, stdout => \$stdout, stderr => \$stderr,
		extra_params => [ '-v', 'VERBOSITY=verbose' ], timeout => 60);
	my ($state) = $stderr =~ /(?:ERROR|FATAL):\s+([0-9A-Z]{5}):/;
	return ($state // '', $stderr);
}

sub wait_until
{
	my ($self, $what, $test, $limit) = @_;
	return Psql::keep_sessions(sub { Timeout::wait_until($what, $test, $limit // NEVER, first_pause => 0.05) });
}

# The number of the member that leads, once most of the running members agree
# that it does.  Dies if none is found in time.
sub leader
{
	my ($self, %args) = @_;
	my @among = $args{among} ? @{ $args{among} } : $self->running;
	my $leader = $self->wait_until(
		'election of a leader among ' . join(',', @among),
		sub {
			my %votes;
			my %leads;
			for my $i (@among)
			{
				my $row = $self->try_sql($i, 'SELECT role, term FROM quorum.status') // next;
				my ($role, $term) = split(/\|/, $row);
				$leads{$i} = $term if $role eq 'leader';
				$votes{$term}++ if $role eq 'leader' || $role eq 'follower';
			}
			for my $i (keys %leads)
			{
				return $i if $votes{ $leads{$i} } * 2 > $self->{size};
			}
			return 0;
		},
		$args{timeout});
	croak "no leader" unless $leader;
	return $leader;
}

# Wait until every running member names the same leader in the same term.
sub agreed
{
	my ($self, $limit) = @_;
	return $self->wait_until(
		'agreement on a leader',
		sub {
			my %said;
			$said{ $self->try_sql($_, 'SELECT term, leader FROM quorum.status WHERE leader IS NOT NULL') // '' }++
			  for $self->running;
			return keys %said == 1 && !exists $said{''};
		}, $limit);
}

sub followers
{
	my ($self) = @_;
	my $leader = $self->leader;
	return grep { $_ != $leader } $self->running;
}

# The same when not all members count.
sub followers_among
{
	my ($self, @among) = @_;
	my $leader = $self->leader(among => \@among);
	return grep { $_ != $leader } @among;
}

sub worker_pid
{
	my ($self, $i, $type) = @_;
	return $self->try_sql($i, "SELECT pid FROM pg_stat_activity WHERE backend_type = '$type'");
}

# Do all running members say the same of the store, as of one revision?  Writes
# may go on.  Returns '' or what is wrong.
sub differences
{
	my ($self, @among) = @_;
	@among = $self->running unless @among;
	my %hash;
	my $same = $self->wait_until(
		'equal hashes',
		sub {
			my $revision;
			%hash = ();
			for my $i (@among)
			{
				$revision //= $self->try_sql($i, 'SELECT quorum.read_barrier() \\g /dev/null' . "\nSELECT quorum.revision()");
				return 0 unless defined $revision;
				$hash{$i} = $self->try_sql($i,
					'SELECT quorum.read_barrier() \\g /dev/null' . "\nSELECT hash, compacted_revision FROM quorum.hash_kv($revision)");
				return 0 unless defined $hash{$i};
			}
			my ($first) = values %hash;
			return !grep { $_ ne $first } values %hash;
		});
	return '' if $same;
	return join(', ', map { "n$_: " . ($hash{$_} // 'no answer') } @among);
}

# What quorum.check() finds on any running member, '' if all is sound.
sub findings
{
	my ($self, @among) = @_;
	@among = $self->running unless @among;
	return join("\n", grep { $_ ne '' }
		  map { my $i = $_; my $rows = $self->sql($i, 'SELECT * FROM quorum.check()'); $rows eq '' ? '' : "n$i: $rows" } @among);
}

# ---------------------------------------------------------------------------
# Sessions that stay open
# ---------------------------------------------------------------------------

# A psql that reads what it is sent; ends with the test or by close_session.
sub session { my ($self, $i) = @_; return $self->session_on($self->conninfo($i)) }

# The same for any node or connection string, with more options for psql.
sub session_on
{
	my ($self, $target, @options) = @_;
	my $session = { in => '', out => '' };
	$session->{run} = IPC::Run::start(
		[ 'psql', '-X', '-q', '-A', '-t', @options, '-d', ref $target ? $target->connstr('postgres') : $target ],
		'<', \$session->{in}, '>', \$session->{out}, '2>&1',
		IPC::Run::timeout(1200));
	push @{ $self->{sessions} }, $session;
	return $session;
}

# Like sql(), for views: first wait until the member has applied what was committed.
sub current_sql
{
	my ($self, $i, $sql) = @_;
	return $self->sql($i, "SELECT quorum.read_barrier() \\g /dev/null\n$sql");
}

# Start a proxy for all members, with these settings.  Returns its node.
sub start_proxy
{
	my ($self, $conf) = @_;
	my $members = join('; ', map { $self->conninfo($_) } $self->members);
	my $proxy = QuorumNode->new('proxy');
	$proxy->init;
	$proxy->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '$members'\n" . ($conf // ''));
	$proxy->start;
	$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	return $proxy;
}

sub send_to { my ($self, $session, $text) = @_; $session->{in} .= "$text\n"; $session->{run}->pump_nb; return }

# Does the kernel check within five seconds whether the silent clients of these sessions still
# exist?  While a packet is not acknowledged, it shows another timer than that one.
sub checks_clients_soon
{
	my ($self, $n, $which) = @_;
	my %checked;
	return $self->wait_until("the sessions with $which are checked soon", sub {
		my @ports = split(/\n/, $self->sql($n, "SELECT client_port FROM pg_stat_activity WHERE $which"));
		my $sockets = slurp_file('/proc/net/tcp');
		for my $port (@ports)
		{
			my $ends = sprintf('0100007F:%04X 0100007F:%04X', $self->port($n), $port);
			$checked{$port} = 1 if $sockets =~ /$ends \w+ \w+:\w+ 02:(\w+)/ && hex($1) <= 500;
		}
		return @ports && !grep { !$checked{$_} } @ports;
	});
}

# Wait for words in what a session says; true if they came.
sub hear
{
	my ($self, $session, $words, $limit) = @_;
	my $heard = $self->wait_until("words $words", sub { $session->{run}->pump_nb; $session->{out} =~ $words }, $limit);
	diag($session->{out}) unless $heard;
	return $heard ? 1 : 0;
}

sub close_session { my ($self, $session) = @_; $session->{run}->kill_kill(grace => 1); return }

# ---------------------------------------------------------------------------
# Faults
# ---------------------------------------------------------------------------

# The file by which all servers of the test read their clock (src/util/fault.c).
sub make_clock
{
	return if $ENV{PGQ_CLOCK};
	$ENV{PGQ_CLOCK} = abs_path($PostgreSQL::Test::Utils::tmp_check) . "/clock_$$";
	append_to_file($ENV{PGQ_CLOCK}, pack('q', 0));
	return;
}

sub add_to_clock
{
	my ($seconds) = @_;
	my $advance = unpack('q', slurp_file($ENV{PGQ_CLOCK})) + $seconds * 1e6;
	open(my $file, '+<', $ENV{PGQ_CLOCK}) or croak "could not open the clock: $!";
	syswrite($file, pack('q', $advance));
	close($file);
	return;
}

# Let seconds pass at once on the clock of src/util/clock.h, in all servers of the test.  The time of
# day, PostgreSQL's own timeouts and the clock of max_staleness stay.  To a member a jump looks
# like a pause, in which leases expire.
sub advance_clock
{
	my ($self, $seconds) = @_;
	return sleep($seconds) unless $ENV{FAULT_POINTS};
	add_to_clock($seconds);

	# wakes the processes that sleep until a certain time
	kill('HUP', $self->node($_)->{_pid}) for $self->running;
	return;
}

# kill -9 of a member's postmaster; its children end as soon as they notice.
sub kill_postmaster
{
	my ($self, $i) = @_;
	$self->{killed}{$i} = $self->node($i)->{_pid};
	$self->node($i)->kill9;
	return;
}

sub stop_immediately { my ($self, $i) = @_; $self->node($i)->stop('immediate'); return }

# kill -9 of one worker: PostgreSQL then restarts all of the member's processes.
sub kill_worker
{
	my ($self, $i, $type) = @_;
	my $pid = $self->worker_pid($i, $type);
	croak "member n$i has no worker \"$type\"" unless $pid;
	kill('KILL', $pid);
	return $pid;
}

# Stop a process of a member while it sleeps, and so holds no lock that others need.
sub stop_asleep
{
	my ($self, $i, $pid) = @_;
	$self->wait_until("the sleep of process $pid", sub {
			kill('STOP', $pid);
			$self->wait_until('its stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
			return 1 if ($self->try_sql($i, "SELECT wait_event_type FROM pg_stat_activity WHERE pid = $pid") // '') =~ /^(?:Extension|Activity|Client)$/;
			kill('CONT', $pid);
			return 0;
		}) or croak "process $pid does not sleep";
	return;
}

# Wait until a worker runs under another pid than before.
sub worker_came_back
{
	my ($self, $i, $type, $old) = @_;
	return $self->wait_until("restart of $type on n$i",
		sub { my $pid = $self->worker_pid($i, $type); return $pid && $pid ne $old });
}

# ---------------------------------------------------------------------------
# Links
# ---------------------------------------------------------------------------

sub start_proxies
{
	my ($self) = @_;
	my @specs;
	for my $to ($self->members)
	{
		my $port = $self->{address}{$to} = PostgreSQL::Test::Cluster::get_free_port();
		push @specs, ">$to:$port:" . $self->port($to);
		for my $from (grep { $_ != $to } $self->members)
		{
			$self->{link}{"$from>$to"} = $port;
			push @specs, "$from>$to:$port:" . $self->port($to);
		}
	}
	$self->{proxy_pid} = open2($self->{proxy_out}, $self->{proxy_in}, "$tools/proxy", @specs);
	my $line = readline($self->{proxy_out});
	croak "the links did not come up" unless defined $line && $line eq "ok\n";
	return;
}

sub stop_proxies
{
	my ($self) = @_;
	return unless $self->{proxy_pid};
	close($self->{proxy_in});
	waitpid($self->{proxy_pid}, 0);
	delete $self->{proxy_pid};
	return;
}

# Set a directed link, or all links of a member in both directions with '*'.
sub set_links
{
	my ($self, $mode, @links) = @_;
	for my $link (@links)
	{
		my $in = $self->{proxy_in};
		print $in "$link $mode\n";
		$in->flush;
		my $line = readline($self->{proxy_out});
		croak "the links are gone" unless defined $line;
	}
	return;
}

# All links by which two groups of members talk, one direction or both.
sub links_from
{
	my ($self, $from, $to) = @_;
	return map { my $a = $_; map { "$a>$_" } grep { $_ != $a } @$to } @$from;
}

sub links_between
{
	my ($self, $left, $right) = @_;
	return ($self->links_from($left, $right), $self->links_from($right, $left));
}

sub heal { my ($self) = @_; $self->set_links('pass', sort keys %{ $self->{link} }); return }

# ---------------------------------------------------------------------------
# Load
# ---------------------------------------------------------------------------

sub history_file { my ($self, $name) = @_; return "$PostgreSQL::Test::Utils::tmp_check/$self->{name}_$name.tsv" }

# Start clients against all members; ends by stop_load or after its time.
sub start_load
{
	my ($self, %args) = @_;
	croak "a load runs already" if $self->{load_pid};
	my $number = ++$self->{loads};
	my $file   = $self->history_file("load$number");
	my $log    = "$file.log";
	my $clients = $args{clients} // 2 * $self->{count};
	my @command = (
		"$tools/load",
		(map { ('--member', "n$_=" . $self->conninfo($_)) } @{ $args{members} // [ $self->members ] }),
		'--history', $file, '--clients', $clients,
		'--first',   $self->{clients},
		'--prefix',  "load$number/",
		'--keys',     $args{keys}     // 8,
		'--duration', $args{duration} // 900,
		'--rate',     $args{rate}     // 40,
		'--timeout',  $args{timeout}  // NEVER,
		'--seed', $args{seed} // $number);
	push @command, '--mix', $args{mix} if $args{mix};
	$self->{clients} += $clients;
	my $pid = fork() // croak "could not fork: $!";
	if ($pid == 0)
	{
		open(STDIN,  '<', '/dev/null');
		open(STDOUT, '>', $log);
		open(STDERR, '>&', \*STDOUT);
		local $ENV{PGSSLMODE} = LOAD_SSLMODE;
		exec(@command) or POSIX::_exit(127);
	}
	$self->{load_pid} = $pid;
	$self->{load} = { number => $number, file => $file, log => $log };
	return $self->{load};
}

# End the load; returns its counters.
sub stop_load
{
	my ($self) = @_;
	my $pid = delete $self->{load_pid} // croak "no load runs";
	my $load = delete $self->{load};
	kill('TERM', $pid);
	if (!happens_within(LONGEST, sub { waitpid($pid, WNOHANG) != 0 }))
	{
		kill('KILL', $pid);
		waitpid($pid, 0);
		croak "the load did not end";
	}
	my $status = $?;
	my $words  = slurp_file($load->{log});
	croak "the load failed: $words" if $status != 0;
	my %counter = $words =~ /^(\w+)=(\d+)$/mg;
	$load->{counter} = \%counter;
	return $load;
}

# Start sessions that increment counters (test/tools/counters.c has the options).
sub start_counters
{
	my ($self, %options) = @_;
	my $run = { out => '', err => '' };
	my @command = ("$tools/counters", (map { ('--member', $self->conninfo($_)) } $self->members),
		map { ("--$_", $options{$_}) } sort keys %options);
	local $ENV{PGSSLMODE} = LOAD_SSLMODE;
	$run->{run} = IPC::Run::start(\@command, '<', \undef, '>', \$run->{out}, '2>', \$run->{err},
		IPC::Run::timeout(($options{duration} // 10) + 100));
	push @{ $self->{sessions} }, $run;
	return $run;
}

# End them; returns what was counted.
sub stop_counters
{
	my ($self, $run) = @_;
	$run->{run}->signal('TERM');
	$run->{run}->finish or croak "the counters failed: $run->{err}";
	diag($run->{err}) if $run->{err} ne '';
	return $run->{out} =~ /^(\w+)=(\d+)$/mg;
}

# Append every member's own account of the changes and judge the history.
# Returns '' or what is wrong.
sub judge
{
	my ($self, $load) = @_;
	my @running = $self->running;
	my ($out, $err);
	for my $n (@running)
	{
		$self->wait_until("a read on n$n", sub { defined $self->try_sql($n, 'SELECT quorum.read_barrier()') });
	}
	my @tell = (
		"$tools/load",
		(map { ('--member', "n$_=" . $self->conninfo($_)) } @running),
		'--history', $load->{file}, '--prefix', "load$load->{number}/", '--tell');
	local $ENV{PGSSLMODE} = LOAD_SSLMODE;
	run_for(LONGEST, \@tell, \$out, \$err)
	  or return "the members did not tell their changes: $err";
	run_for(LONGEST, [ "$tools/linearize", '--complete', scalar @running, $load->{file} ], \$out, \$err)
	  or return "$out$err";
	return '';
}

# Run a program for some seconds at most; false, with a word in $$err, if it fails or
# does not end in time.
sub run_for
{
	my ($limit, $command, $out, $err) = @_;
	my $done = eval { IPC::Run::run($command, '>', $out, '2>', $err, IPC::Run::timeout($limit)) };
	$$err .= "$command->[0]: $@" if $@;
	return $done;
}

sub server_logs
{
	my ($self) = @_;
	return map { slurp_file($_) } grep { -e } map { $_->logfile } grep { defined } map { $self->node($_) } $self->members;
}

# Run $faults while clients work, then demand what must hold after any fault:
# a leader, progress, equal members, sound pages, a linearizable history in
# which nothing acknowledged is missing.
sub under_load
{
	my ($self, $name, $faults, %args) = @_;
	my $load = $self->start_load(%args);
	$self->await_answers($load);
	$faults->();
	my $leader = eval { $self->leader };
	ok($leader, "$name: the cluster has a leader");
	$self->await_more_answers($load);
	$load = $self->stop_load;
	my $counter = $load->{counter};
	note("$name: ", join(', ', map { "$_=$counter->{$_}" } sort keys %$counter));
	is(odd_errors($counter, @{ $args{expect} // [] }), '', "$name: no call hung or failed in an odd way");
	is(crashes($self->server_logs), '', "$name: no process has crashed by itself");
	is($self->differences, '', "$name: all members are equal");
	is($self->findings,    '', "$name: all pages are sound");
	is($self->judge($load), '', "$name: the history is linearizable and complete");
	return $load;
}

# Count the answered calls in a history that is being written.  The writer
# buffers, so this lags.
sub answered
{
	my ($self, $load) = @_;
	return -e $load->{file} ? -s $load->{file} : 0;
}

# The load works: wait until it has got something done.
sub await_answers
{
	my ($self, $load, $limit) = @_;
	return $self->wait_until('answers to the load', sub { $self->answered($load) > 0 }, $limit);
}

# And works still: a whole buffer more, after now.
sub await_more_answers
{
	my ($self, $load) = @_;
	my $now = $self->answered($load);
	my $sql = $self->wait_until(
		'writes after the fault',
		sub {
			!grep { !defined $self->try_sql($_, "SELECT quorum.put('after', '$now')") } $self->running;
		});
	ok($sql, 'writes work on every member');
	$self->wait_until('more answers to the load', sub { $self->answered($load) > $now });
	return;
}

# Nanoseconds of the clock that histories use.
sub now_ns { return int(clock_gettime(CLOCK_MONOTONIC) * 1e9) }

# The first write that was made after a moment and answered well: when it was
# answered, in ns.  Reads the history of a load that has ended.
sub first_write_after
{
	my ($self, $load, $moment) = @_;
	my $first;
	open(my $fh, '<', $load->{file}) or croak "no history: $!";
	while (<$fh>)
	{
		my ($type, undef, undef, $kind, undef, $invoked, $returned, $outcome) = split(/\t/);
		next if $type ne 'O' || $kind ne 'put' || $outcome ne 'ok' || $invoked < $moment;
		$first = $returned if !defined $first || $returned < $first;
	}
	close($fh);
	return $first;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $!, $@);
	if ($self->{load_pid})
	{
		kill('KILL', $self->{load_pid});
		waitpid($self->{load_pid}, 0);
	}
	# at the end of the program, Perl may have destroyed them already
	$_->{run}->kill_kill(grace => 1) for grep { $_->{run} } @{ $self->{sessions} // [] };
	$self->stop_proxies;
	return;
}

1;
