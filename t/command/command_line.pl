# The command's table and what comes from it: help, manual page and completion.  Options and
# files as people type and save them.
#
# Tier: default
# Needs: groff
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_line.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../../cli", "$FindBin::RealBin/../lib";
use Encode 'encode';
use IPC::Run;
use PgQuorum::Backup::Unpack;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Command::Serve;
use PgQuorum::Usage::Commands;
use PgQuorum::Usage::Help;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'wait_until';

my $tree = "$FindBin::RealBin/../..";
my $program = "$tree/cli/pg_quorum";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my @commands = @PgQuorum::Usage::Commands::COMMANDS;
local $ENV{PG_QUORUM_HOME} = "$folder/home";

# The exit status, the errors and the output
sub outcome
{
	my (@words) = @_;
	IPC::Run::run(\@words, '<', \'', '>', \my $output, '2>', \my $errors, IPC::Run::timeout(180));
	return ($? >> 8) . ": $errors$output";
}

sub command { my (@words) = @_; return outcome($program, @words) }

sub save { my ($file, $text) = @_; unlink($file); append_to_file($file, $text); return }

END { local $? = $?; command(qw(destroy --yes)) if $folder }

# ---------------------------------------------------------------------------
# The table
# ---------------------------------------------------------------------------

my $overview = command('--help');
my $page = outcome("$tree/scripts/manual-page") =~ s/\A0: //r;
my %section = map { /\A\\&(\S+)/ ? ($1 => $_) : () } split(/^\.S[SH].*\n/m, $page =~ s/\\-/-/gr);
for my $command (@commands)
{
	my $name = $command->{name};
	my @options = PgQuorum::Usage::Commands::options_of($command);
	my $help = join('', PgQuorum::Usage::Help::of_command($command));
	my ($module, $function) = ($command->{run} // 'Launcher::main') =~ /(.*)::(.*)/;
	require("PgQuorum/$module.pm" =~ s{::}{/}gr);
	ok("PgQuorum::$module"->can($function) && $overview =~ /^  $name /m && $section{$name},
		"$name exists, and is in the help and the manual page");
	is( join(
			' ',
			grep {
					!$PgQuorum::Usage::Commands::OPTIONS{$_}
				  || $help !~ /^  --$_ /m
				  || $section{$name} !~ /^\\&--$_\b/m
			} @options),
		'',
		'so are its options');
	is( join(' ',
			grep { $section{$name} !~ /exit status $_$/m } keys %{ $command->{statuses} // {} }),
		'',
		'and its exit statuses') if $command->{statuses};
}
SKIP:
{
	skip('groff is not installed', 1) unless -x '/usr/bin/groff';
	save("$folder/page", $page);
	is(outcome(qw(groff -man -ww -z), "$folder/page"),
		'0: ', 'groff has nothing to say about the manual page');
}
like(command(@$_), qr/^0: Usage: pg_quorum join .*--address HOST/s, "@$_")
  for [qw(help join)], [qw(join --help)];
like(
	command(qw(help nothing)),
	qr/^1: .*unknown command "nothing"/,
	'there is no help for an unknown command');
like(command(), qr/^2: .*^  create /ms, 'no command gets the list');
my ($version) = slurp_file("$tree/META.json") =~ /^   "version": "(.*)"/m;
is(command('--version'), "0: pg_quorum $version\n", 'the version is that of META.json');
command_ok([ "$tree/scripts/version", '--check' ], 'as is that of the packages and libraries');
is((slurp_file("$tree/CHANGELOG.md") =~ /^## (.*)/m)[0], $version, 'and of the newest changes');

my %used =
  map { ($_ => 1) }
  map { slurp_file($_) =~ /^\s*(?:use|require) (?!PgQuorum)([A-Z][\w:]*)/mg } $program,
  glob("$tree/cli/PgQuorum/{,*/}*.pm");
my $spec = slurp_file("$tree/rpm/pg_quorum.spec");
is( join(' ',
		grep { $spec !~ /^(?:%global command_modules|Recommends:) .*perl\(\Q$_\E\)/m }
		sort keys %used),
	'',
	'rpm/pg_quorum.spec names each module that the command uses');

# ---------------------------------------------------------------------------
# Options
# ---------------------------------------------------------------------------

for my $words (
	[qw(stop --name n9)], [qw(--name n9 stop)],
	[qw(--name=n9 stop)], [ qw(stop --name), " n9 " ],
	[ qw(stop --name), "n9\r" ], [qw(psql --name=n9 -c x)])
{
	like(command(@$words), qr/^1: pg_quorum: there is no member "n9"/, "@$words" =~ s/\r/\\r/r);
}
like(command(qw(create --name n1), $_, 'x'), qr/^1: .*unknown option/, "$_ is no option")
  for qw(--client --client_url --CLIENT-URL -client-url -h);
like(
	command('-h'),
	qr/^1: .*two hyphens\nHint: See "pg_quorum --help"/,
	'nor is -h in place of a command');
like(
	command('stop', "${_}name", 'n9'),
	qr/^1: .*options begin with two hyphens/,
	'nor is a word with another sign') for "\xE2\x80\x93", '+';
for my $case ([ 'in UTF-16', encode('UTF-16', 'a' x 43 . '.' . 'b' x 24), qr/not as UTF-16/ ],
	[ 'wrapped', 'a' x 43 . ".\n> " . 'b' x 24, qr/has no token/ ])
{
	my ($how, $text, $cause) = @$case;
	save("$folder/token", $text);
	like(
		outcome(
			$^X, "-I$tree/cli", '-MPgQuorum::Command::Create', '-e',
			'PgQuorum::Command::Create::ask_token({ "token-file" => shift })',
			"$folder/token"),
		qr/^1: .*$cause/s,
		"a token that is $how gets its cause");
}
like(
	command(qw(create --name --address db1)),
	qr/^1: .*--name needs a value/ms,
	'so is a missing value');
like(command(qw(create --name n1 --port), $_), qr/^1: .*$_ is not a port/, "and the port $_")
  for qw(5440x 70000);
like(
	command(qw(create --address 127.0.0.1 --name), 'n' x 201),
	qr/^1: .*cannot be the name of a member.*at most 200/s,
	'and a name that is too long for the names of files');
like(
	command(qw(--yes destroy)),
	qr/^1: .*the command must come before "--yes"/,
	'and a wrong order');
like(command('restore'), qr/^1: .*argument FILE is missing/, 'and a missing argument');
like(
	command(qw(create --name n1 --address 127.0.0.1 --bin), $folder),
	qr/^1: .*has no program postgres/,
	'and a folder without PostgreSQL');

outcome('sh', '-c',
	'cd "$0" && mkdir -m 755 open && echo secret >open/file && tar -cf open.tar -C open .',
	$folder);
{
	my $mask = umask(oct(22));
	my ($extracted, @files) =
	  PgQuorum::Backup::Unpack::extract('open.tar', IO::File->new("$folder/open.tar", '<'));
	umask($mask);
	is(sprintf('%o %s', (stat("$extracted"))[2] & oct(777), map { slurp_file($_) } @files),
		"700 secret\n", 'no other user reads an archive that is being restored');
}

# ---------------------------------------------------------------------------
# A member
# ---------------------------------------------------------------------------

my $name = 'ip-10-0-1-13.ec2.internal';
my @new = (
	'--name', $name, '--bin', outcome(qw(pg_config --bindir)) =~ s/\A0: |\n//gr,
	'--port', PostgreSQL::Test::Cluster::get_free_port());
like(
	command('create', @new, qw(--address 192.0.2.1 --restore), "$folder/none"),
	qr/^1: .*192.0.2.1 is not an address of this machine/,
	"another machine's address is pointed out");
{
	local $ENV{PG_QUORUM_TOKEN} = 'a' x 43 . '.' . 'b' x 24;
	like(
		command('join', @new, qw(--address 127.0.0.2), "127.0.0.1:$new[-1]"),
		qr/^1: .*no member answers/,
		'a first attempt fails');
}
like(
	command('create', @new, qw(--address 127.0.0.1)),
	qr/^0: Member "$name" runs at 127.0.0.1/,
	'the second can have another address');

sub completes
{
	my (@words) = @_;
	return outcome('bash', '-c',
		'. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _pg_quorum; echo "${COMPREPLY[*]}"',
		"$folder/completion", 'pg_quorum', @words) =~ s/\A0: |\n//gr;
}
save("$folder/completion", command('completion') =~ s/\A0: //r);
is(completes(''), join(' ', map { $_->{name} } @commands), 'bash completes the commands');
is(completes(qw(help destr)), 'destroy', 'also after "help"');
is(completes(qw(destroy --)), '--name --yes --if-needed --data --help', 'the options of a command');
is(completes(qw(stop --name), @$_), $name, 'and the names of members') for ['ip'], [qw(= ip)];

my $file = "$folder/home/$name/member";
my $text = slurp_file($file);
my %saved = (
	'CRLF and a BOM' => "\xEF\xBB\xBF" . $text =~ s/\n/\r\n/gr,
	'other spaces' => $text =~ s/^(\w+) = (.*)/  $1=\t$2 /mgr,
	'comments and no last line break' => "# port = 1\n\n" . $text =~ s/\n\z//r);
for my $how (sort keys %saved)
{
	save($file, $saved{$how});
	is(command(qw(psql -XAtc), 'SELECT 1') . command('start'),
		"0: 1\n0: ", "the member's file may have $how");
}
for (
	[ encode('UTF-16', $text), qr/not as UTF-16/ ],
	[ $text =~ s/^data = (.*)/data = '$1'/mr, qr/line \d.*no quotes/ ],
	[ $text =~ s/^(data = .*)/$1  # moved/mr, qr/line \d.*no comment/ ],
	[ $text =~ s/^data = /data =\xC2\xA0/mr, qr/no special space/ ],
	[ $text =~ s/^data = ./data = /mr, qr/no absolute path/ ],
	[ "${text}Cluster = main\n", qr/line \d is not/ ],
	[ "${text}port = 1\n", qr/"port" twice/ ],
	[ $text =~ s/port = /port = x/r, qr/which is no number/ ],
	[ $text =~ s/^user = .*/user = Postgres./mr, qr/could not find out whether.*"user"/s ],
	[ $text =~ s/^bin = .*/bin = \/none/mr, qr{could not find out whether.*/none/pg_ctl} ])
{
	save($file, $_->[0]);
	like(
		command('stop'),
		qr/^1: .*$_->[1]/s,
		'a file that cannot be used is not taken for a stopped member');
}
save($file, $text);

# The rules for logins of 1.0.1, which the operator has narrowed
my $rules = "$folder/home/$name/data/pg_hba.conf";
save(
	$rules,
	slurp_file($rules) =~ s/^.*quorum_certificate.*\n.*\n//mr
	  . join('',
		map { "hostssl all all $_\n" } '10.0.0.9/32 reject',
		'10.0.0.0/24 scram-sha-256',
		'10.0.1.0 255.255.255.0 scram-sha-256'));
my $narrowed = slurp_file($rules);
is(command('start') . slurp_file($rules), "0: $narrowed", 'a member of today keeps such rules');
unlink("$folder/home/$name/fulfilled") or die "unlink: $!";
is(command('start'), '0: ', 'one of 1.0.1 is migrated');
is( command(
		qw(psql -XAtc),
		q{SELECT concat_ws(' ', address, auth_method) FROM pg_hba_file_rules WHERE address <> 'all' OR user_name::text ~ 'certificate'}
	),
	"0: 10.0.0.9 reject\n10.0.0.0 cert\n10.0.0.0 scram-sha-256\n10.0.1.0 cert\n10.0.1.0 scram-sha-256\n",
	'certificates are allowed only from where passwords are');

is( command(
		qw(psql -XAtc),
		q{SELECT source FROM pg_settings WHERE name = 'max_logical_replication_workers'}),
	"0: default\n",
	'subscriptions get their workers');

my $other = $name =~ s/13/14/r;
my $started = command(qw(psql -XAtc), 'SELECT pg_postmaster_start_time()');
for my $case (
	[ "start --foreground $other", 'does not take the argument.*--name chooses' ],
	[ "stop $other", 'does not take the argument.*--name chooses' ],
	[ "stop $name", 'does not take the argument' ],
	[ "serve off $other", 'does not take the argument' ],
	[ "destroy $other --yes", 'does not take the argument' ],
	[ 'status now', 'does not take the argument "now"' ],
	[ 'leave --check', '"leave" does not take --check' ],
	[ 'role shop --out shop', '"role" does not take --out' ],
	[ 'renew --keep-clients', 'does not take --keep-clients without --authority' ],
	[ 'renew --port 1', 'the port cannot be changed' ],
	[ "stop --name $other --name $name", '--name is given more than once' ],
	[ 'stop --data=', '--data is empty|requires an argument' ],
	[ "destroy --yes --data $folder", 'has no member in' ],
	[ "psql $other -c SELECT", qq(database "$other" does not exist) ])
{
	my ($line, $cause) = @$case;
	like(
		command(split(' ', $line)),
		qr/^[12]: .*(?:$cause)/s,
		$line =~ s/\Q$folder/FOLDER/r . ' is refused');
}
is(command(qw(psql -XAtc), 'SELECT pg_postmaster_start_time()'), $started, 'the member works on');
{
	local @ENV{qw(PGHOSTADDR PGSERVICE PGCHANNELBINDING PGOPTIONS PGAPPNAME)} =
	  ('127.0.0.1', 'none', 'require', '-c quorum.prefix=shop/', 'mine');
	like(command('status'), qr/^0: The cluster works/, "the shell's variables do not count");
	is(command(qw(psql -XAt -c), 'SHOW quorum.prefix', '-c', 'SHOW application_name'),
		"0: \nmine\n", 'for psql, only those of its looks do');
}
is(command('stop'), '0: ', 'the member stops');
# PostgreSQL says that of its own launcher at each stop
unlike(
	slurp_file("$folder/home/$name/data/server.log") =~ s/^.*"logical replication launcher".*//mgr,
	qr/exit code/,
	'and its log has nothing that looks like a failure');

# Under a supervisor, the server's log goes through a pipe.
{
	my $log = "$folder/home/$name/data/server.log";
	append_to_file($log, "an early line\n" x 400_000);
	my $supervisor =
	  IPC::Run::start([ $program, qw(start --foreground) ], '<', \undef, '>&', "$folder/output");
	ok(wait_until('the rotation', sub { slurp_file($log) =~ /earlier lines of the log/ }),
		'the server rotates the file that its supervisor writes');
	is(scalar(() = slurp_file("$log.old") =~ /^an early line$/mg), 400_000, 'and keeps the lines');
	unlike(slurp_file($log), qr/an early line|\0/, 'in one of the two files');
	$supervisor->signal('TERM');
	ok($supervisor->finish, 'the supervisor ends');
}
like(
	command('destroy'),
	qr/^1: .*no terminal to ask at\nHint: Add --yes/,
	'nothing is discarded without a question');

# As after "su postgres" in root's home
sub in_closed_folder
{
	my (@words) = @_;
	my $script =
	  'cd "$(mktemp -d -p "$0")" && chmod 0 . && "$@"; status=$?; rmdir "$PWD"; exit $status';
	return outcome('sh', '-c', $script, $folder, $program, @words);
}
like(
	in_closed_folder(qw(destroy --yes)),
	qr/^0: .* will be removed\.\n.* is removed from this machine\.\n\z/,
	'unless with --yes, also in a folder that the user cannot enter');

# Each finding is gone at the second look.
for my $case (
	[ 'worker-hangs', 5, 0 ],
	[ 'worker-hangs', 40, 1 ],
	[ 'no-quorum', 0, 0 ],
	[ 'no-quorum', 5, 1 ])
{
	my ($id, $seconds, $reported) = @$case;
	my @findings = ({ id => $id, seconds => $seconds });
	no warnings qw(once redefine);    ## no critic (ProhibitNoWarnings)
	local *PgQuorum::Cluster::Diagnosis::ask = sub { return { findings => [ splice(@findings) ] } };
	is(scalar @{ PgQuorum::Cluster::Diagnosis::of_server()->{findings} },
		$reported, "only what has lasted is reported at once: $id for $seconds s");
}

# What "doctor" reports of a member whose trouble changes so.  Each word is one second, "." a good one.
sub reported_of
{
	my (@seconds) = @_;
	my $now = 0;
	no warnings qw(once redefine);    ## no critic (ProhibitNoWarnings)
	local *PgQuorum::Cluster::Diagnosis::clock_gettime = sub { return $now };
	local *PgQuorum::Cluster::Diagnosis::wait_for =
	  sub { $now += 0.5 until $_[1]->() || $now > $_[0] };
	local *PgQuorum::Cluster::Diagnosis::ask = sub {
		my @ids = grep { $_ ne '.' } $seconds[$now] // '.';
		return { findings => [ map { { id => $_, severity => 'critical', text => '' } } @ids ] };
	};
	return join(' ', map { $_->{id} } @{ PgQuorum::Cluster::Diagnosis::watched()->{findings} });
}

for my $case (
	[ 'one election', '', qw(leader-unreachable no-quorum election election) ],
	[ 'a start, and then an election', '', qw(starting election . . .) ],
	[ 'two troubles that pass', '', qw(election . logins . prefix) ],
	[ 'an election long after another', '', qw(election . . . . . election) ],
	[ 'an election that lasts', 'election', ('election') x 12 ],
	[ 'a leader that is lost again', 'no-quorum', qw(election . . no-quorum) ],
	[ 'a worker that hangs again', 'worker-hangs', qw(worker-hangs . worker-hangs) ],
	[ 'no leader for most of the time', 'election', (('election') x 8, ('.') x 6) x 2 ])
{
	my ($title, $reported, @seconds) = @$case;
	is(reported_of(@seconds), $reported, ($reported ? 'a finding' : 'no finding') . " for $title");
}

my %audiences = (off => qr/^nobody/, on => qr/^whoever reaches it/);
for my $allowed (sort keys %audiences)
{
	my %settings = ('pg_quorum.allow_plain_listen' => $allowed);
	like(PgQuorum::Command::Serve::audience_of('http://192.0.2.1:2379', \%settings, 1),
		$audiences{$allowed}, "who gets plain HTTP with allow_plain_listen = $allowed");
}

done_testing();
