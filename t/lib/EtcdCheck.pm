# EtcdCheck - gives an etcd drawn contents and defects, and runs "pg_quorum etcd --check" beside it and
# after its end.  The real takeover is the oracle.
#
#   compare_check($seed, $etcd);
#   compare_check($seed, $etcd, 'long key', 'TLS');    # with these traits
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdCheck.pm

package EtcdCheck;

use strict;
use warnings;
use Carp;
use Certificates 'issue_certificate';
use Dice;
use EtcdMembers;
use EtcdWal;
use Exporter 'import';
use File::Spec;
use FindBin;
use HTTP::Tiny;
use IPC::Run;
use JSON::PP;
use List::Util qw(any pairkeys pairmap);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT_OK = qw(compare_check start_check);

use constant MAX_KEY => 2656;

my ($cluster, $member, $dice, $folder);

sub put
{
	my ($key) = @_;
	return $cluster->must('kv/put', { key => $key, value => 1 })->{header}{revision};
}

sub put_and_delete
{
	my ($key) = @_;
	put($key);
	return $cluster->must('kv/deleterange', { key => $key });
}

sub raise
{
	my ($alarm) = @_;
	return $cluster->must('maintenance/alarm',
		{ action => 'ACTIVATE', alarm => $alarm, memberID => 1 });
}

# The other writes may bring it into a .snap file.
sub v2_call
{
	my ($method, $path) = @_;
	my $answer = HTTP::Tiny->new->request($method, "$member->{client}/v2/keys/$path");
	$answer->{success} or croak "$method $path: $answer->{content}";
	put('a') for 1 .. $dice->one_of(0, 12);
	return;
}

sub v2_write { my ($path) = @_; return v2_call($dice->one_of(qw(PUT PUT POST)), "$path?value=1") }

sub certificate
{
	my ($name, $key_type) = @_;
	issue_certificate(
		"$folder/$name",
		subject => '/O=etcd',
		key_type => $key_type,
		extensions => ['subjectAltName=IP:127.0.0.1']);
	return ("$folder/$name.crt", "$folder/$name.key");
}

sub tls_flags
{
	my ($side, $certificate, $key) = @_;
	my $url = EtcdMembers::free_url() =~ s/http/https/r;
	return (
		"--${side}cert-file=$certificate",
		"--${side}key-file=$key",
		"--${side}trusted-ca-file=$certificate",
		"--${side}client-cert-auth",
		$side ? "--listen-peer-urls=$url" : "--listen-client-urls=$member->{client},$url");
}

# In the order in which they are applied.
#
#   etcd, ours        return flags for etcd, and for pg_quorum; "both" for both
#   act, afterwards   are called while etcd runs, and after its end
#   problem, warning  what the check must say
my @TRAITS = (
	TLS => { both => sub { tls_flags('', certificate('client')) } },
	'wrong key' => {
		ours => sub { tls_flags('', (certificate('one'))[0], (certificate('other'))[1]) },
		problem => qr/other\.key/
	},
	'weak peer key' => {
		ours => sub { tls_flags('peer-', certificate('weak', 'rsa:512')) },
		problem => qr/weak\.crt/
	},
	'bad flags' => {
		ours => sub { qw(--election-timeout=60000 --auto-compaction-retention=x) },
		problem => qr/election-timeout.*retention/s
	},
	'other name' => { ours => sub { '--name=other' } },
	'compacted long key' => {
		act => sub {
			put($_) for 'c' x 9000, 'cd';
			my $deleted = $cluster->must('kv/deleterange', { key => 'c', range_end => 'd' });
			$cluster->must('kv/compaction',
				{ revision => $deleted->{header}{revision}, physical => \1 });
		}
	},
	'longest key' => { act => sub { put('m' x MAX_KEY) } },
	'long key in history' =>
	  { act => sub { put_and_delete('h' x 5000) }, problem => qr/"hhh|a key of more/ },
	'long key' => { act => sub { put('k' x (MAX_KEY + 1)) }, problem => qr/"kkk|a key of more/ },
	'v2 keys deleted' => {
		both => sub { '--enable-v2' },
		act => sub {
			v2_write('gone/a/b');
			v2_call(PUT => 'a%3Cb?value=1');
			v2_call(DELETE => $_) for 'gone?recursive=true', 'a%3Cb';
		}
	},
	'v2 keys in use' => {
		both => sub { '--enable-v2' },
		act => sub { v2_write('service/leader') },
		problem => qr{v2 API.*"/service/leader}
	},
	'v2 keys forgotten' => {
		etcd => sub { '--enable-v2' },
		act => sub { v2_write('service/leader') },
		warning => qr{v2 API.*"/service/leader}
	},
	'costly password' => {
		etcd => sub { '--bcrypt-cost=13' },
		warning => qr/"alice" will need a new password/,
		act => sub { $cluster->must('auth/user/add', { name => 'alice', password => 'alice' }) }
	},
	authentication => { act => sub { $cluster->enable_auth } },
	'absent learner' => { act => sub { $cluster->add(learner => 1, absent => 1) } },
	NOSPACE => { act => sub { raise('NOSPACE') }, warning => qr/NOSPACE/ },
	CORRUPT => { act => sub { raise('CORRUPT') }, problem => qr/CORRUPT/ },
	'absent voter' =>
	  { act => sub { $cluster->add(absent => 1) }, problem => qr/1 of the 2 voters/ },
	'long key in WAL' => {
		afterwards => sub {
			my $wal = EtcdWal->new($member->{dir});
			$wal->put($wal->{index} + 1, $wal->{term}, 'w' x 3000, 1);
		},
		problem => qr/a key of more/
	},
	damage => {
		afterwards => sub {
			truncate(
				$dice->one_of(
					"$member->{dir}/member/snap/db",
					glob("$member->{dir}/member/wal/*.wal")),
				10);
		},
		problem => qr/is damaged/
	});
my %TRAIT = @TRAITS;

# Half of the draws have no defect, and most others one, which then decides alone.
sub draw_traits
{
	my ($has_v2) = @_;
	my $v2 = $has_v2 ? $dice->one_of(grep { /v2/ } pairkeys @TRAITS) : '';
	my $without = $dice->one_of('authentication', ('costly password') x 3);
	my @names = grep { $_ ne $without && (!/v2/ || $_ eq $v2) } pairkeys @TRAITS;
	my @defects = grep { $TRAIT{$_}{problem} } @names;
	return (
		(grep { !$TRAIT{$_}{problem} && $dice->one_of(0, 1) } @names),
		map { $dice->one_of(@defects) } 1 .. $dice->one_of(0, 0, 0, 1, 1, 4));
}

# Returns the harness of IPC::Run
sub start_check
{
	my ($temporary, $output, @flags) = @_;
	local $ENV{PG_QUORUM_BIN} = (run_command([ $ENV{PG_CONFIG} // 'pg_config', '--bindir' ]))[0];
	local $ENV{TMPDIR} = $temporary;
	return IPC::Run::start([ "$FindBin::RealBin/../../cli/pg_quorum", qw(etcd --check), @flags ],
		'<', '/dev/null', '>', $output, '2>&1');
}

# The variables that stand for these flags: one for each, or the name of a file with all.  Paths become relative.
sub variables_for
{
	my ($source, @flags) = @_;
	my %value = pairmap { ($a => ($b // 'true') =~ s{\A(/.*)}{File::Spec->abs2rel($1)}er) }
	"@flags" =~ /--([\w-]+)(?:[= ](?!--)(\S+))?/g;
	return pairmap { ('ETCD_' . uc($a) =~ tr/-/_/r => $b) } %value if $source eq 'variables';
	for my $flag (keys %value)
	{
		my ($side, $key) = $flag =~ /\A(peer-)?(.*-file|client-cert-auth)\z/ or next;
		$value{ ($side // 'client-') . 'transport-security' }{$key} = delete $value{$flag};
	}
	unlink("$folder/etcd.json");
	append_to_file("$folder/etcd.json", encode_json(\%value));
	return (ETCD_CONFIG_FILE => "$folder/etcd.json");
}

my @sources = qw(file variables flags);

# Returns the exit status.  While etcd runs, it is kept busy.
sub check
{
	my ($name, $traits, @flags) = @_;
	my @list = (
		'find', $member->{dir}, $member->{run} ? qw(-name member -prune -o) : (),
		'-printf', '%p %s %C@\n');
	my ($before) = run_command(\@list);
	my $temporary = PostgreSQL::Test::Utils::tempdir_short();
	@flags = ($cluster->flags_of($member), @flags, "--log-outputs=$temporary/log");
	push @sources, my $source = shift @sources;
	$name .= ", with $source";
	local %ENV = (%ENV, $source eq 'flags' ? () : variables_for($source, splice(@flags)));
	my $run = start_check($temporary, \my $output, @flags);

	while ($member->{run} && $cluster->voters == 1 && $run->pumpable)
	{
		$cluster->call($member, 'kv/put', { key => 'busy', value => 'x' x 500 });
		$run->pump_nb;
	}
	$run->finish;
	note($output);
	is(join('', (run_command(\@list))[0], glob("$temporary/*")),
		$before, "$name: nothing is changed or left");
	for my $trait (@$traits)
	{
		like($output, qr/^\u$_: .*$TRAIT{$trait}{$_}/m, "$name: it tells of $trait")
		  for grep { $TRAIT{$trait}{$_} } qw(problem warning);
	}
	return $run->full_result >> 8;
}

# Returns the status that the check should have had
sub take_over
{
	my (@flags) = @_;
	$cluster->use_pg_quorum;
	$cluster->start($member, @flags);
	my $outcome =
	  qr/ready to serve client|waiting for the data directories|^pg_quorum: (?!warning)/m;
	eval {
		$cluster->await('the takeover', sub { $cluster->log_of($member) =~ $outcome });
		1;
	} or $cluster->log_of($member) =~ $outcome or croak $@;
	return $cluster->log_of($member) =~ /ready to serve client/ ? 0 : 1;
}

sub compare_check
{
	my ($seed, $etcd, @chosen) = @_;
	my ($version) = (run_command([ $etcd, '--version' ]))[0] =~ /Version: (\d+\.\d+)/;
	my $name = "seed $seed, etcd $version";
	$dice = Dice->with_generator(sha256 => $name);
	my %has = map { ($_ => 1) } @chosen ? @chosen : draw_traits($version < 3.6);
	my @traits = grep { $has{$_} } pairkeys @TRAITS;
	my $apply = sub {
		my ($step) = @_;
		return map { $_->() } grep { defined } map { $TRAIT{$_}{$step} } @traits;
	};
	note("$name: ", join(', ', @traits));

	$folder = PostgreSQL::Test::Utils::tempdir_short();
	$cluster = EtcdMembers->new($etcd, 0, '--snapshot-count', $dice->one_of(10, 100_000),
		'--backend-batch-interval', $dice->one_of(qw(1ms 1ms 100ms 1h)));
	$member = $cluster->enrol(state => 'new');
	my @flags = $apply->('both');
	$cluster->start($member, @flags, $apply->('etcd'));
	$cluster->settle;
	for my $round (1 .. $dice->one_of(1, 10, 30))
	{
		my $value = 'x' x $dice->one_of(10, 1000, 5000);
		$cluster->must(
			'kv/txn',
			{
				success =>
				  [ map { { request_put => { key => "$round/$_", value => $value } } } 1 .. 100 ]
			});
	}
	$apply->('act');
	push @flags, $apply->('ours');

	my $beside = check("$name, running", [ grep { !$TRAIT{$_}{afterwards} } @traits ], @flags);
	$cluster->stop($dice->one_of(qw(TERM KILL)), $member);
	$apply->('afterwards');
	my $after = check("$name, stopped", $has{damage} ? ['damage'] : \@traits, @flags);
	my $outcome = take_over(@flags);
	is($after, $outcome, "$name: the verdict is the outcome of the takeover, $outcome");
	is($beside, $outcome, "$name: also beside etcd") if !any { $TRAIT{$_}{afterwards} } @traits;
	is( $outcome,
		(any { $TRAIT{$_}{problem} } @traits) ? 1 : 0,
		"$name: only a defect stops the takeover");
	like($cluster->log_of($member), qr/WARNING.*v2 API/, "$name: it warns of the v2 keys")
	  if $has{'v2 keys forgotten'} && $outcome == 0;
	undef $cluster;
	return;
}

END { undef $cluster }

1;
