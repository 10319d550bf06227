# One write, close or child process of the command fails (test/tools/failing.c).  Whichever it is:
#
#   - with the status 0, the command has done all its work;
#   - with another, it has said why, and can be repeated;
#   - every file is whole.
#
# PGQ_FAULT_SEED draws the steps.  PGQ_FAULT_KINDS is how many kinds of them each command gets.
# The first start of a member, which is costly, fails only with that variable or PGQ_SOAK.
#
# Tier: ci
# Needs: real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_failures.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'fraction_of';
use Digest::SHA 'sha256';
use FaultSeed 'fault_seed';
use File::Path 'remove_tree';
use IPC::Run;
use JSON::PP;
use List::Util qw(all head);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $tree = "$FindBin::RealBin/../..";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([qw(pg_config --bindir)]);
my ($port, $client_port, $peer_port) = map { PostgreSQL::Test::Cluster::get_free_port() } 1 .. 3;
my ($data, $tls) = map { "$folder/home/n1/$_" } qw(data tls);
my @program = ('env', "PG_QUORUM_HOME=$folder/home", "PG_QUORUM_BIN=$bin");
my $psql = Psql->of("host=$data port=$port user=postgres dbname=postgres", "$bin/psql");
my $runs = 0;
note('PGQ_FAULT_SEED=' . fault_seed());

sub output_of
{
	my (@command) = @_;
	my $output;
	return IPC::Run::run(\@command, '<', \'', '>', \$output, '2>', \my $errors)
	  ? $output =~ s/\n\z//r
	  : '';
}
sub command { my (@words) = @_; return output_of(@program, "$tree/cli/pg_quorum", @words) }

sub sql
{
	my ($sql) = @_;
	return ($psql->run("SET pg_quorum.request_timeout = '2min'; $sql", ON_ERROR_STOP => 1))[1];
}
sub text_of { my ($file) = @_; return -e $file ? slurp_file($file) : '' }

END { local $? = 0; command(qw(destroy --name n1 --yes)) }

# Returns the status, the output, the errors, and how many steps of each kind there were.
sub attempt
{
	my ($step, @words) = @_;
	my ($steps, $errors) = ("$folder/steps" . ++$runs, '');
	mkdir($steps) or die "could not create $steps: $!\n";
	my $job = IPC::Run::start(
		[
			@program,
			"LD_PRELOAD=$tree/test/build/failing.so " . ($ENV{LD_PRELOAD} // ''),
			"PGQ_STEPS=$steps",
			"PGQ_FAILING_STEP=$step",
			'ASAN_OPTIONS=' . ($ENV{ASAN_OPTIONS} // '') . ':verify_asan_link_order=0',
			$^X,
			"$tree/cli/pg_quorum",
			@words
		],
		'<',
		\'',
		'>',
		"$steps.out",
		'2>',
		\$errors,
		IPC::Run::timeout(300));
	if ($words[0] eq 'etcd')
	{
		$job->pump while $job->pumpable && $errors !~ /ready to serve|could not write the log/;
		$job->signal('TERM') if $job->pumpable;
	}
	$job->finish;
	return {
		status => $job->full_result(0) || 0,
		output => slurp_file("$steps.out"),
		errors => $errors,
		steps => { map { (s{.*/}{}r => -s) } glob("$steps/*") }
	};
}

# Each draw is independent of the others, since the number of steps varies with the timing.
sub draw { my (@purpose) = @_; return fraction_of(fault_seed(), @purpose) }

#   before   makes the state in which the command begins
#   done     gets the output and the errors, and tells whether all work is done
#   whole    tells whether each file has its old or its new contents
#   kinds    of steps that fail with PGQ_SOAK; otherwise half as many, rounded down
sub try_failures
{
	my ($words, %case) = @_;
	my $name = join(' ', grep { /\A(?:[a-z-]*[a-z]|-)\z/ } head(3, @$words));
	my $begin = sub { $case{before}->() if $case{before}; return attempt($_[0], @$words) };
	my $is_done = sub { $_[0]{status} == 0 && $case{done}->(@{ $_[0] }{qw(output errors)}) };
	my $plain = $begin->('none');
	ok($is_done->($plain) && %{ $plain->{steps} }, "$name works") or return diag(explain($plain));
	my @kinds = sort { draw($name, $a) <=> draw($name, $b) } keys %{ $plain->{steps} };
	for my $kind (
		head(
			$ENV{PGQ_FAULT_KINDS} // ($ENV{PGQ_SOAK} ? $case{kinds} : int($case{kinds} / 2) || 1),
			@kinds))
	{
		my $step = "$kind " . (1 + int(draw($name, $kind, 'step') * $plain->{steps}{$kind}));
		my $run = $begin->($step);
		my @flaws;
		push(@flaws, 'a file is not whole') if $case{whole} && !$case{whole}->();
		push(@flaws, 'a draft is left')
		  if output_of('find', $folder, qw(-name base -prune -o -type f -name *.new-* -print));
		push(@flaws, 'a message of Perl') if $run->{errors} =~ m{ at \S+/cli/\S+ line \d+};
		if ($run->{status} == 0)
		{
			push(@flaws, 'status 0, but the work is not done') if !$is_done->($run);
		}
		else
		{
			push(@flaws, 'no cause is given')
			  if $run->{errors} !~ /^pg_quorum: \S/m && $run->{output} !~ /"severity": "critical"/;
			my $again = $run->{again} = attempt('none', @$words);
			push(@flaws, 'it cannot be repeated')
			  if !$is_done->($again) && !$case{done}->(@$run{qw(output errors)});
		}
		is(join('; ', @flaws), '', "$name, $step: status " . ($run->{status} >> 8))
		  or diag(explain($run));
	}
	return;
}

sub public_key_of
{
	my ($file) = @_;
	return output_of('openssl',
		$file =~ /key(?:\.pem)?\z/ ? qw(pkey -pubout) : qw(x509 -noout -pubkey),
		'-in', $file);
}

sub is_pair
{
	my ($stem) = @_;
	my $key = public_key_of("$stem.key");
	return $key && $key eq public_key_of("$stem.crt");
}

sub are_readable
{
	my (@files) = @_;
	return all { public_key_of($_) } grep { -e } @files;
}

sub is_backup
{
	my ($bytes) = @_;
	return length($bytes) > 32 && sha256(substr($bytes, 0, -32)) eq substr($bytes, -32);
}
sub has_role { return sql(q{SELECT count(*) FROM pg_roles, quorum.logins() WHERE rolname = name}) }

for my $words (['completion'], [qw(etcd --version)])
{
	my $expected = command(@$words);
	try_failures($words, kinds => 3, done => sub { $_[0] eq "$expected\n" });
}

my @create = (qw(create --force --name n1 --address 127.0.0.1 --port), $port, '--bin', $bin);
try_failures(
	\@create,
	kinds => 1,
	before => sub { command(qw(destroy --name n1 --yes)) },
	whole => sub { are_readable(glob("$tls/*.{crt,key}")) },
	done => sub {
		$_[0] =~ /^  [\w-]{43}\.[\w-]{24}$/m
		  && is_pair("$tls/member")
		  && sql(q{SELECT 1 FROM quorum.put('a', '1')});
	});

try_failures(
	[qw(status --json)],
	kinds => 3,
	done => sub {
		eval { decode_json($_[0])->{works} }
	});

try_failures(
	[qw(role app --new-password --privileges writer)],
	kinds => 3,
	before => sub { sql(q{SELECT quorum.login_drop(name) FROM quorum.logins()}) },
	done => sub { $_[0] =~ /only now:\n  [\w-]{24}\n.*keepalives_interval=1\n/s && has_role() });

try_failures(
	[qw(role app --drop --yes)],
	kinds => 3,
	before => sub {
		sql(q{SELECT quorum.login_set('app', certificate => true); SELECT quorum.apply_logins()});
		has_role() or die "no role\n";
	},
	done => sub { sql(q{SELECT count(*) FROM pg_roles WHERE rolname = 'app'}) eq '0' });

my $old;
try_failures(
	[ qw(client-certificate app --out), "$folder/app" ],
	kinds => 4,
	before => sub { $old = text_of("$folder/app/app.crt") },
	whole => sub {
		are_readable(map { "$folder/app/$_" } qw(ca.crt app.crt app.key));
	},
	done => sub { is_pair("$folder/app/app") && text_of("$folder/app/app.crt") ne $old });

sql(q{SELECT quorum.put('large', repeat('x', 300000))});
try_failures([qw(backup -)], kinds => 3, done => \&is_backup);
try_failures(
	[ 'backup', "$folder/backup" ],
	kinds => 5,
	before => sub { sql("SELECT quorum.put('a', 'run $runs')"); $old = text_of("$folder/backup") },
	whole => sub { is_backup(text_of("$folder/backup")) },
	done => sub { is_backup(text_of("$folder/backup")) && text_of("$folder/backup") ne $old });

system_or_bail('tar', '-C', $folder, '-czf', "$folder/backup.tgz", 'backup');
try_failures(
	[ qw(restore --replace --yes), "$folder/backup.tgz" ],
	kinds => 3,
	before => sub { sql(q{SELECT quorum.delete('large')}) },
	done => sub { sql(q{SELECT length(quorum.get('large'))}) eq '300000' });

my $url = "http://127.0.0.1:$client_port";
my $lines_of = sub {
	join('', grep { !/listen_client_urls/ } split(/^/, text_of("$data/pg_quorum.conf")));
};
try_failures(
	[ qw(renew --client-url), $url ],
	kinds => 3,
	before => sub {
		system_or_bail(qw(sed -i /listen_client_urls/d), "$data/pg_quorum.conf");
		$old = [ $lines_of->(), text_of("$tls/member.crt") ];
	},
	whole => sub { $lines_of->() eq $old->[0] && are_readable(glob("$tls/*.{crt,key}")) },
	done => sub {
		is_pair("$tls/member")
		  && text_of("$tls/member.crt") ne $old->[1]
		  && sql('SHOW pg_quorum.listen_client_urls') eq $url;
	});

command('stop');
system_or_bail('cp', '-a', "$folder/home/n1", $folder);
try_failures(
	[qw(destroy --name n1 --yes)],
	kinds => 3,
	before => sub {
		remove_tree("$folder/home/n1");
		system_or_bail('cp', '-al', "$folder/n1", "$folder/home");
	},
	done => sub { !(() = glob("$folder/home/n1/*")) });

my @etcd = (
	qw(etcd --auto-tls --data-dir),
	"$folder/etcd",
	(map { "--$_-client-urls=https://127.0.0.1:$client_port" } qw(listen advertise)),
	map { "--$_=http://127.0.0.1:$peer_port" }
	  qw(listen-peer-urls initial-advertise-peer-urls initial-cluster=default));
try_failures(
	\@etcd,
	kinds => 1,
	before => sub { remove_tree("$folder/etcd") },
	whole => sub { are_readable(glob("$folder/etcd/pg_quorum/*-tls/*.pem")) },
	done => sub { $_[1] =~ /ready to serve|could not write the log/ }
) if $ENV{PGQ_SOAK} || $ENV{PGQ_FAULT_KINDS};

done_testing();
