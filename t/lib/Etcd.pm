# Etcd - a cluster of Debian's etcd, the reference for what we do; and etcdctl.
#
#   my $etcd = Etcd->new(members => 3)->start;
#   $etcd->endpoints;                  # 127.0.0.1:PORT,...
#   my $restored = Etcd->new(snapshot => $file)->start;   # one member
#   my $result = etcdctl($etcd->endpoints, 'get', 'a');
#   $result->{out}, $result->{err}, $result->{code}
#
# It ends with the test.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Etcd.pm

package Etcd;

use strict;
use warnings;
use Carp;
use EtcdProcess qw(member_flags restore_flags start_process stop_processes);
use Exporter 'import';
use File::Path 'rmtree';
use File::Temp 'tempdir';
use IPC::Run;
use PostgreSQL::Test::Cluster;
use Timeout qw(happens_within wait_until);

our @EXPORT_OK = qw(etcdctl etcdctl_start etcdctl_stop etcd_tool);

# A variable of the machine must not change what is tested.
delete $ENV{$_} for grep { /^ETCD/ } keys %ENV;
$ENV{ETCDCTL_API} = 3;

use constant PATIENCE => qw(--dial-timeout=120s --command-timeout=120s);

# Further threads of Go spin, and a short run is not worth a garbage collection.
my %spare_processor = (GOMAXPROCS => 1, GOGC => 800);
sub spare_processor { @ENV{ keys %spare_processor } = values %spare_processor; return }

# The proxy of a machine is not for its own loopback.
delete $ENV{$_} for qw(http_proxy https_proxy HTTP_PROXY HTTPS_PROXY all_proxy ALL_PROXY);

sub new
{
	my ($class, %args) = @_;
	my $self = bless { members => $args{members} // 1, extra => $args{extra} // [], runs => [],
		program => $args{program} // 'etcd' }, $class;
	for my $i (1 .. $self->{members})
	{
		push @{ $self->{$_} }, PostgreSQL::Test::Cluster::get_free_port() for qw(client peer);
	}
	$self->{folder} = tempdir('pgq_etcd_XXXXXX', TMPDIR => 1);
	$self->restore($args{snapshot}, $args{restore} // 'etcdctl') if defined $args{snapshot};
	return $self;
}

# A program that scripts/etcd-tools has built; undef if there is none
sub etcd_tool
{
	my ($name) = @_;
	my $path = ($ENV{PGQ_ETCD_TOOLS} // '/var/tmp/pg_quorum-etcd') . "/$name";
	return -x $path ? $path : undef;
}

# Make the data folder of the only member from a snapshot, with etcdctl or etcdutl
sub restore
{
	my ($self, $file, $program) = @_;
	my $output = '';
	IPC::Run::run([ $program, 'snapshot', 'restore', $file, restore_flags($self->member(1)) ],
		'<', \undef, '>&', \$output) or croak "$program could not restore \"$file\": $output";
	return;
}

# What EtcdProcess.pm needs to know of a member
sub member
{
	my ($self, $i) = @_;
	return (name => "n$i", data_dir => $self->data_folder($i), client_url => 'http://' . $self->endpoint($i), peer_url => $self->peer_url($i),
		cluster => [ map { ("n$_" => $self->peer_url($_)) } 1 .. $self->{members} ]);
}

sub data_folder { return "$_[0]{folder}/n$_[1]" }
sub log_file    { return "$_[0]{folder}/n$_[1].log" }

sub endpoint  { return '127.0.0.1:' . $_[0]{client}[ $_[1] - 1 ] }
sub peer_url  { return 'http://127.0.0.1:' . $_[0]{peer}[ $_[1] - 1 ] }
sub endpoints { my ($self) = @_; return join(',', map { $self->endpoint($_) } 1 .. $self->{members}) }

sub start
{
	my ($self) = @_;
	$self->start_member($_) for 1 .. $self->{members};
	happens_within(120, sub { etcdctl($self->endpoints, qw(endpoint health))->{code} == 0 }, first_pause => 0.2)
	  or croak 'etcd did not start: ' . join('', map { PostgreSQL::Test::Utils::slurp_file($self->log_file($_)) } 1 .. $self->{members});
	return $self;
}

# Start a member for the first time, or again with the data that it has
sub start_member
{
	my ($self, $i) = @_;
	my @flags = (member_flags($self->member($i)), qw(--bcrypt-cost 4 --logger zap --log-level error), @{ $self->{extra} });
	$self->{runs}[ $i - 1 ] = start_process([ $self->{program}, @flags ], $self->log_file($i), %spare_processor);
	return;
}

# End a member in order, and keep its data
sub stop_member
{
	my ($self, $i) = @_;
	my $run = $self->{runs}[ $i - 1 ] // return;
	$self->{runs}[ $i - 1 ] = undef;
	stop_processes('TERM', $run);
	return;
}

sub shut_down { my ($self) = @_; $self->stop_member($_) for 1 .. $self->{members}; return }

sub stop
{
	my ($self) = @_;
	local ($?, $!, $@);
	$_->kill_kill(grace => 5) for grep { defined } splice(@{ $self->{runs} });
	rmtree($self->{folder}) if defined $self->{folder};
	return;
}

sub DESTROY { my ($self) = @_; $self->stop; return }

# ---------------------------------------------------------------------------
# etcdctl
# ---------------------------------------------------------------------------

# Run etcdctl to its end.  A reference to a text among the arguments is its input;
# a hash has options: limit, in seconds, and input.
sub etcdctl
{
	my ($endpoints, @arguments) = @_;
	my %option = map { %$_ } grep { ref eq 'HASH' } @arguments;
	my ($out, $err) = ('', '');
	my $input = $option{input} // '';
	my @command = ('etcdctl', "--endpoints=$endpoints", PATIENCE, grep { !ref } @arguments);
	my $ended = eval {
		IPC::Run::run(\@command, '<', \$input, '>', \$out, '2>', \$err, init => \&spare_processor, IPC::Run::timeout($option{limit} // 300));
		1;
	};
	return { out => $out, err => $err . ($ended ? '' : $@), code => $ended ? $? >> 8 : -1 };
}

# One that goes on: {out} fills while it is pumped.
sub etcdctl_start
{
	my ($endpoints, @arguments) = @_;
	my $run = { in => '', out => '', err => '' };
	$run->{run} = IPC::Run::start([ 'etcdctl', "--endpoints=$endpoints", PATIENCE, @arguments ],
		'<', \$run->{in}, '>', \$run->{out}, '2>', \$run->{err}, init => \&spare_processor, IPC::Run::timeout(1200));
	return $run;
}

sub etcdctl_stop
{
	my ($run, $signal) = @_;
	return unless $run->{run};
	eval { $run->{run}->signal($signal // 'INT'); };
	wait_until('the end of etcdctl', sub {
			eval { $run->{run}->pump_nb } if $run->{run}->pumpable;
			return !$run->{run}->pumpable;
		});
	$run->{run}->kill_kill(grace => 1);
	$run->{code} = $run->{run}->result(0);
	delete $run->{run};
	return $run;
}

1;
