# EtcdTrial - starts etcd or "pg_quorum etcd" with a configuration of EtcdDraw.pm, and looks at it from outside.
#
#   EtcdTrial::prepare(etcd => [...], ours => [...]);    # once, as root, with the two commands
#   EtcdTrial::isolate();                                # in each process that runs trials
#   my $result = EtcdTrial::run('ours', $drawn, 'blank');
#
# A process has a network, and a folder /run/trial in memory, that nobody else sees.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdTrial.pm

package EtcdTrial;

use strict;
use warnings;
use Carp;
use Certificates 'certificate_command';
use EtcdDraw;
use File::Basename 'dirname';
use Hosts::System qw(must read_file write_file);
use IO::Select;
use IO::Socket::UNIX;
use List::Util 'uniq';
use POSIX 'WNOHANG';
use Protobuf qw(field fields_of varint_field);
use Socket qw(AF_INET AF_INET6 inet_ntop);
use Timeout 'wait_until';

use constant { PATIENCE => 120, PEER_PORT => 2380, FIRST_FREE_PORT => 32_768, MNT_DETACH => 2 };

my ($uid, $gid) = (getpwnam($ENV{USER} // 'postgres'))[ 2, 3 ];
my %command;

my $FILES = <<'SH';
mount -t tmpfs -o "mode=755,uid=$0" trials /run
cd /run
mkdir trial tls data
printf '127.0.0.1 localhost\n::1 localhost\n10.77.0.1 member\n' >hosts
echo 'nameserver 127.0.0.1' >resolv.conf
mount --bind hosts /etc/hosts
[ ! -e /etc/resolv.conf ] || mount --bind resolv.conf /etc/resolv.conf
SH

my $CERTIFICATES = join(
	"\n",
	'cd /run/tls',
	certificate_command('ca'),
	certificate_command(
		'member',
		issuer => 'ca',
		extensions => [
			'basicConstraints=CA:FALSE',
			'subjectAltName=DNS:member,DNS:localhost,IP:127.0.0.1,IP:::1,IP:10.77.0.1'
		]),
	<<'SH');
printf '[ca]\ndatabase = index\ncrlnumber = number\n' >ca.cnf
: >index
echo 01 >number
openssl ca -gencrl -config ca.cnf -name ca -cert ca.crt -keyfile ca.key -md sha256 -crldays 30 | openssl crl -outform DER -out ca.crl
chown -R "$0" /run/tls /run/data
SH

my $NETWORK = <<'SH';
ip link set lo up
ip link add name lan up type bridge
ip address add 10.77.0.1/24 dev lan
ip route add default dev lan src 10.77.0.1
mount -t tmpfs -o "mode=755,uid=$0" trial /run/trial
SH

# Dies before anything is started if there can be no namespaces.
sub isolate
{
	Hosts::System::leave_machine();
	must('sh', '-ec', $NETWORK, $uid);
	chdir('/run/trial') or croak "could not enter the folder: $!";
	return;
}

# Make the data directories with which a trial can begin:
#
#   etcd, ours   a member with the default flags has run there, and has a key
#   blank        our PostgreSQL instance before its first start; making it takes longer than a trial
sub prepare
{
	(%command) = @_;
	Hosts::System::leave_machine();
	must('sh', '-ec', $FILES . $CERTIFICATES, $uid);
	write_file('/run/members', pack('x N/a', ''));
	write_file('/run/put', pack('x N/a', field(1, 'k') . field(2, 'kept') . varint_field(4, 1)));
	isolate();

	my $make =
	  'my $instance = PgQuorum::Launcher::Instance->take("/run/data/blank"); $instance->choose_postgres; $instance->make';
	waitpid(start({}, $^X, '-I' . dirname($command{ours}[0]), '-MPgQuorum::Launcher', '-e', $make),
		0);
	croak 'could not make an instance: ' . read_file('log') if $?;
	# the templates of databases are two thirds of the files
	must(
		'sh',
		'-ec',
		'cd /run/data/blank/pg_quorum/data; rm base/[14]/[0-9]*; ls pg_wal/0* | xargs -n 1 fallocate --dig-holes; printf "%s\n" "$@" >>postgresql.auto.conf',
		'-',
		qw(shared_buffers=8MB wal_buffers=256kB max_pred_locks_per_transaction=10));
	for my $who (qw(etcd ours))
	{
		my $result = run(
			$who,
			{ arguments => ['--data-dir=data'], variables => {}, stop_cleanly => 1 },
			$who eq 'ours' ? 'blank' : ());
		croak "$who does not serve with the defaults: $result->{log}" if !$result->{seen};
		my %is_seen = map { ($_ => 1) } @{ $result->{seen} };
		croak "$who does not answer the probe $_->[0]"
		  for grep { !$is_seen{"127.0.0.1:2379 http $_->[0]"} } probes('http');
		must(qw(cp -a --sparse=always data), "/run/data/$who");
	}
	return;
}

sub start
{
	my ($variables, @words) = @_;
	my $pid = fork() // croak "could not fork: $!";
	return $pid if $pid;
	local %ENV = (
		%ENV{ grep { /^PGQ_|SAN_OPTIONS$/ } keys %ENV },
		PATH => Hosts::System::PATH,
		PG_QUORUM_BIN => $ENV{PG_BIN},
		NOTIFY_SOCKET => '@ready',
		GOMAXPROCS => 1,
		GOGC => 800,
		%$variables);
	open(STDOUT, '>>', 'log')
	  and open(STDERR, '>&', \*STDOUT)
	  and exec('setpriv', "--reuid=$uid", "--regid=$gid", '--clear-groups', @words);
	return POSIX::_exit(127);
}

sub renew_folder
{
	my ($type) = @_;
	Hosts::System::system_call('umount2', '/run/trial', MNT_DETACH);
	Hosts::System::system_call('mount', 'trial', '/run/trial', $type, 0, 'mode=755');
	chdir('/run/trial') and chown($uid, $gid, '.') or croak "could not enter the folder: $!";
	return;
}

# Start with a copy of these data directories.  Returns the "log", and what was "seen" if it has served,
# or else its "status" if it has ended.
sub run
{
	my ($who, $drawn, @data) = @_;
	# on a tmpfs, etcd would spend most of its time on allocating its WAL
	renew_folder($who eq 'etcd' ? 'ramfs' : 'tmpfs');
	must(qw(cp -aT), "/run/data/$_", 'data') for @data;
	write_file('etcd.yml', $drawn->{file}) if defined $drawn->{file};
	my $systemd = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "\0ready")
	  // croak "could not listen: $!";
	my $pid = start($drawn->{variables}, @{ $command{$who} }, @{ $drawn->{arguments} });

	my %result;
	my $has_ended =
	  sub { return defined($result{status} //= waitpid($pid, WNOHANG) > 0 ? $? : undef) };
	my $is_ready = sub {
		my $news;
		return
			 IO::Select->new($systemd)->can_read(0.1)
		  && defined $systemd->recv($news, 4096)
		  && $news =~ /^READY=1/m;
	};
	if (wait_until(
			'the start or the end of the member',
			sub { $is_ready->() || $has_ended->() },
			PATIENCE)
		&& !$has_ended->())
	{
		my $seen = look($who, scalar(EtcdDraw::as_text($drawn) =~ /https:/i));
		# etcd is ready before it has loaded its certificates
		$result{seen} = $seen
		  if read_file('log') !~ /listener failed|setting up serving from embedded etcd failed/
		  || !wait_until('the end of the member', $has_ended, PATIENCE);
	}
	if (!$has_ended->())
	{
		kill($who eq 'ours' || $drawn->{stop_cleanly} ? 'TERM' : 'KILL', $pid);
		waitpid($pid, 0);
	}
	delete $result{seen} if defined $result{status};
	return { %result, log => join('', map { read_file($_) // '' } qw(etcd.log log)) };
}

# The name of each listening socket, and curl's options for it.  IPv4 and IPv6 count as one for the
# loopback and the wildcard.
sub listeners
{
	my @all = map { [ $_, '--unix-socket', $_ ] } grep { -S } glob('*');
	for my $line (map { split(/\n/, read_file("/proc/self/net/$_") // '') } qw(tcp tcp6))
	{
		my ($hex, $port) = $line =~ /^\s*\d+: (\w+):(\w+) \S+ 0A / or next;
		my $host = inet_ntop(
			length($hex) == 8 ? AF_INET : AF_INET6,
			pack('L*', map { hex } unpack('(A8)*', $hex)));
		my $name = { '::' => '0.0.0.0', '::1' => '127.0.0.1' }->{$host} // $host;
		$port = hex($port);
		push @all,
		  [
			"$name:" . ($port < FIRST_FREE_PORT ? $port : 0),
			'--connect-to',
			'::' . ($host =~ /:/ ? '[::1]' : $host =~ s/^0.*/127.0.0.1/r) . ":$port"
		  ];
	}
	return @all;
}

# Pairs of a name and curl's options.  A port of its own gives a call of gRPC a connection of its own.
sub probes
{
	my ($scheme) = @_;
	my @grpc =
	  (qw(--http2-prior-knowledge -H content-type:application/grpc -H te:trailers --data-binary));
	my @tls = $scheme eq 'https' ? qw(--cert /run/tls/member.crt --key /run/tls/member.key) : ();
	my @http = ('--http1.1', @tls);
	return (
		(map { [ $_, @http, "$scheme://localhost/$_" ] } qw(livez metrics)),
		# a member that gets no processor for a while is not ready
		(map { [ $_, qw(--retry 5), @http, "$scheme://localhost/$_" ] } qw(health readyz)),
		[ 'JSON', @http, '-d', '{"key":"aw=="}', "$scheme://localhost/v3/kv/range" ],
		[ @tls ? 'no-certificate' : 'other-host', '--http1.1', "$scheme://other.test/health" ],
		[
			'MemberList', @tls, @grpc, '@/run/members',
			"$scheme://localhost:1/etcdserverpb.Cluster/MemberList"
		],
		[ 'Put', @tls, @grpc, '@/run/put', "$scheme://localhost:2/etcdserverpb.KV/Put" ]);
}

# Sorted lines: the sockets, the probes that each answers, the members, and whether the old key is there
sub look
{
	my ($who, $has_tls) = @_;
	my (@seen, @names, @words, $has_key);
	for my $listener (listeners())
	{
		my ($socket, @way) = @$listener;
		push @seen, $socket;
		next if $socket =~ /:${\ PEER_PORT}\z/;
		for my $scheme ('http', $has_tls ? 'https' : ())
		{
			for my $probe (probes($scheme))
			{
				my ($name, @options) = @$probe;
				# no web page reaches a Unix socket, so we take any host there
				next if $name eq 'other-host' && -S $socket;
				push @names, "$socket $scheme $name";
				push @words, qw(--next -sk --noproxy * -m), PATIENCE, '-w', '%{http_code} ', '-o',
				  "answer$#names", @way, @options;
			}
		}
	}
	my @codes =
	  @words ? split(' ', must('sh', '-c', 'curl -q "$@"; true', '-', @words[ 1 .. $#words ])) : ();
	for my $i (0 .. $#names)
	{
		my $body = read_file("answer$i") // '';
		# etcd's JSON API is there, but fails, if it cannot connect to its own URL
		next
		  if $body eq ''
		  || $codes[$i] !~ ($who eq 'etcd' && $names[$i] =~ /JSON/ ? qr/200|503/ : qr/200/);
		push @seen, $names[$i],
		  $names[$i] =~ /MemberList/ ? map { member($_) } values_of(substr($body, 5), 2) : ();
		$has_key //= $body =~ /kept/ if $names[$i] =~ /Put/;
	}
	return [ sort { $a cmp $b } uniq @seen, $has_key ? 'the old key' : () ];
}

sub member
{
	my ($bytes) = @_;
	return (
		'member ' . join('', values_of($bytes, 2)),
		(map { "peer URL $_" } values_of($bytes, 3)),
		map { "client URL $_" } values_of($bytes, 4));
}

# The values of the field with this number in a message of protobuf
sub values_of
{
	my ($message, $number) = @_;
	return @{ fields_of($message)->{$number} // [] };
}

1;
