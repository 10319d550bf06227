# scripts/quickstart and the example of README.md, on a host of their own.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/quickstart.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::System 'read_file';
use IO::Socket::INET;
use Manual qw(text_of examples fits readme_session);
use Test::More;

my $top = "$FindBin::RealBin/../..";
my $bed = Hosts->new;
my $host = $bed->add('laptop');
my $folder = '/srv/quickstart';
my %env = (
	PGQ_INSTALLED => 1,
	PGQ_BUILD_DIR => '/srv/build',
	PG_CONFIG => Hosts::Member::bin() . '/pg_config');

sub quickstart
{
	my (@words) = @_;
	my ($status, $output, $errors) =
	  $host->run([ "$top/scripts/quickstart", '--dir', $folder, @words ], env => \%env);
	is("$status $errors", '0 ', "quickstart @words");
	return $output;
}

sub on_port
{
	my ($port, $sql) = @_;
	my $password = $host->must("cat $folder/.password");
	return $host->sql("SET pg_quorum.request_timeout = '2min'; $sql",
		on => "host=127.0.0.1 port=$port user=postgres password=$password");
}

my $shown = quickstart('up');
like($shown, qr/quorum\.get\('hello'\); +-- world/, 'it shows the cluster at work');
my ($console) = $shown =~ m{(http://\S+/console/)};
like(($host->run([ 'curl', '-s', $console ]))[1],
	qr/<title>pg_quorum/, 'and the address of the console');

# The output of a line in a shell that has got the line which the quickstart prints
sub in_shell
{
	my ($line) = @_;
	my ($source) = $shown =~ /^  (\. .*)/m or die "no line for the shell in: $shown";
	return ($host->run([ qw(sh -c), "$source && $line 2>&1" ]))[1];
}
my ($doctor, $run) = $shown =~ /^  (pg_quorum doctor)\n  (pg_quorum_run .*)/m;
like(in_shell($doctor), qr/\AThe cluster /, 'and a short call of the command');
is(in_shell(q{psql -Atc 'SHOW pg_quorum.member_name'}), 'n1', 'psql needs no options');
is(in_shell(q{pg_quorum psql --name=n2 -Atc 'SHOW pg_quorum.member_name'}),
	'n2', 'the command takes another member');
like(in_shell("pg_quorum $_"), qr/\Apg_quorum /, "and \"$_\", which takes none")
  for '--version', 'help';
is(in_shell(q{/usr/bin/python3 -Bc 'import pg_quorum'}), '', 'Python finds the library');

# The shell's file does not belong to the members' user.
my $print_script = 'pg_quorum role proxied --driver proxy';
$host->must('install -m 644 /dev/null /srv/proxy.sh');
like(
	in_shell("{ runuser -u postgres -- $print_script > /srv/proxy.sh; }"),
	qr/could not make the script private.*chmod 600/s,
	'the script of a proxy is not written to a file that others can read');
unlike(in_shell('pg_quorum role'), qr/proxied/, 'and no role is made then');
in_shell("{ $print_script > /srv/proxy.sh; }");
like($host->must('stat -c %a /srv/proxy.sh; cat /srv/proxy.sh'),
	qr/\A600\n.*user=proxied/s, "the shell's command makes the file private");
in_shell('pg_quorum role proxied --drop --yes');

# Another account tries each door, also after it has sourced the file for the shell.
sub shuts_others_out
{
	my ($when) = @_;
	my $as_other = sub {
		my $line = "cd /; . $folder/.shell/env; $_[0]";
		return join(' ', $host->run([ qw(bash -c), $line ], user => 'nobody'));
	};
	like(
		$as_other->("psql -w -h 127.0.0.1 -p $_ -U postgres -c 'SELECT 1'"),
		qr/\A2 .*no password supplied/s,
		"$when, another account gets no session on port $_") for 5441 .. 5443;
	like(
		$as_other->(qq{curl -s -d '{"key": "aGVsbG8="}' http://127.0.0.1:$_/v3/kv/range}),
		qr/user name is empty/,
		"and no key on port $_") for 2379, 22379, 32379;

	# The search would find the password in its own command line, so it comes from a file.
	$host->must("install -m 600 -o nobody $folder/.password /srv/pattern");
	is( $as_other->("grep -rlsFf /srv/pattern $folder /proc/[0-9]*/cmdline") =~
		  s/\A\d+ (\S*).*/$1/sr,
		'',
		'nor can it read the password anywhere');
	$host->must('rm /srv/pattern');
	return;
}
shuts_others_out('after the first run');
my $first_password = $host->must("cat $folder/.password");
unlike($shown, qr/$first_password/, 'the password is not printed');

# The status without what differs between runs: who leads, ids, measurements and the widths of columns
sub comparable
{
	my ($status) = @_;
	$status =~ s/^-[-+]*$//mg;
	$status =~ s/\b(?:leader|follower)(?= +\|)/ROLE/g;
	$status =~ s/(?:this one|connected)\K +\|.*//g;
	$status =~ s/^ [0-9a-f]{16}(.*\|).* UTC$/$1/m;
	return $status =~ tr/ \n//sr =~ s/\n\z//r;
}

my ($tour) = examples(text_of('docs/start/tour.md'), 'sh');
ok( $bed->wait_until(
		'the status that the tour shows',
		sub {
			my $status = in_shell($tour->[0] =~ s/\n//r);
			note($status);

			# A crowded machine can have further findings.
			return index(comparable($status), comparable($tour->[1] =~ s/^advice: .*//mr)) == 0;
		}),
	'the status is as the tour shows it');

# As release 1.4.0 has left its members
$host->must(
	"sed -i '1a host     all       all          127.0.0.1/32  trust' $folder/n?/data/pg_hba.conf");
in_shell("psql -p $_ -c 'ALTER ROLE postgres PASSWORD NULL; SELECT pg_reload_conf()'")
  for 5441 .. 5443;
like($host->must('psql -w -h 127.0.0.1 -p 5441 -U postgres -l'),
	qr/postgres/, 'an older cluster is open');
$shown = quickstart('up');
shuts_others_out('after a run on an open cluster');
is($host->must("cat $folder/.password"), $first_password, 'a second run keeps the password');

is(in_shell($run), 'I have the lock', 'pg_quorum_run is at hand');
like(
	in_shell('cd / && pg_quorum backup store.snapshot'),
	qr/runs as the user postgres/,
	'a backup that fails names the user who writes it');
like(in_shell('pg_quorum stop n2'), qr/--name/, 'a member is only stopped by --name');
is(on_port(5441, 'SELECT 1'), 1, 'and no other one in its place');
like(in_shell("sh $top/scripts/quickstart-env"), qr/type a dot/, 'the file says how to source it');

my @console = (
	qw(runuser -u postgres -- env), "PG_QUORUM_HOME=$folder",
	"$top/cli/pg_quorum", qw(console --name n2));
like(($host->run([ @console, qw(--mode off) ]))[1],
	qr/is off/, 'the command switches the console off');
like(
	join(' ', $host->run(\@console)),
	qr/\A1 .*Hint: .*console --mode read/s,
	'and then says how to switch it on');
is( ($host->run([ @console, qw(--mode read) ]))[1] =~ s/\n//r,
	'http://127.0.0.1:22379/console/',
	'which prints the address');

my ($psql) = text_of('README.md') =~ /^ {4}(psql .*)/m;
my ($script, $printed) = readme_session();
my $session = in_shell("$psql -X -v ON_ERROR_STOP=1 2>&1 <<'END'\n${script}END\n:");
ok(fits($session, $printed), 'the examples of README.md print what it shows') or diag($session);
my ($etcdctl_of_readme) = text_of('README.md') =~ /^ {4}(etcdctl .*)/m;
is(in_shell("$etcdctl_of_readme --dial-timeout=2m --command-timeout=2m"),
	"state/web1\ndraining", 'and so does its etcdctl');
like(in_shell('pg_isready'), qr/no response/, 'the first member is dead');
quickstart('start');
is(on_port(5441, "SELECT quorum.get('state/web1')"), 'draining', 'and comes back');

quickstart('stop');
like(quickstart('start'), qr/leader/, 'the cluster works again');
is(on_port(5443, "SELECT quorum.get('state/web1')"), 'draining', 'with its keys');
like(quickstart('status'), qr/n3/, 'the status names the members');
my ($postmaster) = split(/\n/, read_file($host->path("$folder/n1/data/postmaster.pid")));
$host->run(
	[
		'sh', '-c',
		"kill -INT $postmaster; while [ -e $folder/n1/data/postmaster.pid ]; do sleep 0.1; done"
	]);
my (undef, $status) =
  $host->run([ "$top/scripts/quickstart", '--dir', $folder, 'status' ], env => \%env);
like($status, qr/n3/, 'also while the first one is stopped');
like(in_shell('pg_quorum status'), qr/^ n2 .*this one/m, 'the command then asks another');
like(in_shell($run), qr/^I have the lock\z/m, 'and so does pg_quorum_run');
quickstart('destroy');
ok(!-e $host->path($folder), 'nothing is left');

# Other programs have default ports, and the first that could take the place of one.
sub occupy
{
	my ($port) = @_;
	return $host->from_here(
		sub {
			IO::Socket::INET->new(LocalPort => $port, Listen => 1, ReuseAddr => 1)
			  or die "port $port: $!";
		});
}
my @sockets = map { occupy($_) } 5441, 2379, 2479;
for my $option ([ '--ports', '5441,5442,5443' ], [ '--client-ports', '2379,22379,32379' ])
{
	my @result =
	  $host->run([ "$top/scripts/quickstart", '--dir', $folder, @$option ], env => \%env);
	like(
		"@result",
		qr/\A1 .*is in use by another program; choose others with $option->[0]/s,
		"a port of $option->[0] must be free");
}
$shown = quickstart('up');
like(
	$shown,
	qr/^port 5441 is in use.*^port 2379 is in use/ms,
	'it says which default ports are in use');
my ($psql, $etcdctl, $workers) = $shown =~ /^  (psql [^#]*).*^  (etcdctl \N*)\n([^#]*)/ms
  or die "no commands in: $shown";
isnt($host->must("cat $folder/.password"), $first_password, 'a new cluster has another password');
is(in_shell(qq{$psql -Atc 'SHOW pg_quorum.member_name'}),
	'n1', 'the psql that it prints reaches the member');
is(in_shell("$etcdctl --dial-timeout=2m --command-timeout=2m"),
	"hello\nworld", 'and so does its etcdctl');
ok($bed->wait_until('the flag', sub { ($host->run("$workers flag format pdf"))[0] == 0 }),
	'and its example');

quickstart('stop');
push @sockets, occupy(22379);
my (undef, undef, $errors) =
  $host->run([ "$top/scripts/quickstart", '--dir', $folder, 'start' ], env => \%env);
like(
	$errors,
	qr/another program now has port 22379 of n2/,
	'it tells of a port that was taken in a pause');
quickstart('destroy');

# This compiler finds no library, and this apt installs none.
$host->must(
	'mkdir /srv/bin && ln -s /bin/true /srv/bin/apt-cache && ln -s /bin/false /srv/bin/gcc');
$host->write_file('/srv/bin/apt-get', qq{#!/bin/bash\n[[ \$* == *update ]]\n});
$host->must('chmod +x /srv/bin/apt-get');
my (undef, $announced) = $host->run("PATH=/srv/bin:\$PATH $top/scripts/quickstart");
like(
	$announced,
	qr/\AThis installs .*^installing: .*libnghttp2-dev/ms,
	'it says what it will install');
unlike(
	$announced,
	qr/etcd-server|patroni|pgbouncer|barman|clang-tidy/,
	'which is no server or tool of the tests');

done_testing();
