# Every recipe and example, as it is printed: twice in a row, through the loss of its lock, and with its first
# member cut off.  t/lib/Examples.pm explains the fields of the table.
#
# Tier: all
# Needs: libraries, drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/every_example.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Examples 'test_examples';
use Manual qw(TOP text_of agree);
use PostgreSQL::Test::Utils;
use Programs 'use_python_source';
use Test::More;

my $top = TOP;
my $folder = PostgreSQL::Test::Utils::tempdir();
use_python_source();
local $ENV{PATH} = "$folder:$ENV{PATH}";
local $ENV{NODE_PATH} = "$program_folder/libraries/node/package/node_modules";

sub file
{
	my ($name, $text) = @_;
	append_to_file("$folder/$name", $text);
	chmod(0755, "$folder/$name");
	return "$folder/$name";
}

# The commands that the recipes leave to the reader
file('write-reports',
	qq{#!/bin/sh\nwhile sleep 1; do echo "leads with token \$PG_QUORUM_LOCK_TOKEN"; done\n});
file('send-report', "#!/bin/sh\necho sending the report\n");
file('export-table', "#!/bin/sh\necho exporting \$1\n");
file('reload-service', "#!/bin/sh\ncat flags.json\n");
file('systemctl', "#!/bin/sh\necho systemctl \$1\n");
file('health', 'ok');

# The blocks of code that have a row, as "PAGE LANGUAGE NUMBER", and the folders of examples/
# t/clients/random_patroni.pl runs the playbook, which takes no lock.
# t/kubernetes/statefulset.pl runs the manifest, which takes none either.
my @covered = ('examples/ansible', 'examples/kubernetes');

sub block
{
	my ($page, $language, $number) = @_;
	$page = "docs/use/recipes/$page.md" if $page !~ /\.md$/;
	$number //= 1;
	push @covered, "$page $language $number";
	my @blocks = text_of($page) =~ /^```$language\n(.*?)^```$/msg;
	return $blocks[ $number - 1 ] // die "$page has no block $number in $language\n";
}

sub example
{
	my ($name) = @_;
	push @covered, "examples/$name";
	return "$top/examples/$name";
}

sub python { my (@block) = @_; return [ '/usr/bin/python3', '-c', block(@block) ] }

sub bash
{
	my ($page, @arguments) = @_;
	return [ 'bash', '-c', block($page, 'bash'), $page, @arguments ];
}

sub psql
{
	my ($page, $number, @options) = @_;
	my $script = file("$page$number.sql", block($page, 'sql', $number));
	return [ qw(psql -AtX -v ON_ERROR_STOP=1 -v VERBOSITY=verbose), @options, '-f', $script ];
}

# A program that scripts/client-programs has made from a block
sub built
{
	my ($path, @block) = @_;
	block(@block);
	return "$program_folder/libraries/$path";
}

my $framework_python = "$program_folder/drivers/frameworks/bin/python";
my @django = ($framework_python, example('django') . '/manage.py');
my @in_sqlalchemy = ('env', '-C', example('sqlalchemy'), $framework_python);
my ($django_lock) = text_of('docs/use/frameworks.md') =~ /^```python\n(with Quorum.*?)^```$/ms;
my $flag = q{SELECT quorum.put('flags/new-checkout', 'on')};
my $subscriber = q{SELECT quorum.confirm('flags-seen', 'process', 9223372036854775807, '1h')};
my $not_held = qr/\A[1-9]\d*: .*(?:no longer held|lost)/s;

my %leader = (
	via => 'members',
	stays => 1,
	shows => qr/leads with token \d+/,
	lock => 'reports',
	loss => 'running',
	then => qr/token (\d+)\b.*token (?!\1\b)\d+\b(?!.*token \1\b)/s);
my %once = (
	via => 'members',
	shows => qr/\A0: .*sending the report/s,
	again => qr/\A0: (?!.*sending)/s,
	no_loss => 'it takes a key, which it does not renew');
my %limited = (
	via => 'members',
	shows => qr/\A0: .*exporting orders/s,
	lock => 'exports',
	capacity => 3,
	loss => 'printing',
	then => $not_held);
my %readme = (
	via => 'members',
	keys => $flag,
	shows => qr/\A0: .*new checkout: on\n.*token \d+\n.*first\n.*instances: \[?http/s,
	again => qr/\A0: (?!.*^first).*new checkout: on\n.*token \d+\n.*instances: \[?http/ms,
	lock => 'nightly',
	loss => 'printing',
	then => $not_held);
my %fenced = (
	via => 'proxy',
	lock => 'account/1',
	loss => 'SELECT FROM account FOR UPDATE');
my %no_lock = (no_loss => 'it holds none');
my %query = (via => 'login', %no_lock);

my @rows = (
	{ name => 'leader in Python', command => python('leader-election', 'python'), %leader },
	{
		name => 'leader in Node',
		needs => 'libraries/node',
		command => [ 'node', '-e', block('leader-election', 'js') ],
		%leader
	},
	{
		name => 'leader in Go',
		needs => 'libraries/go',
		command => [ built('go/package/leader', 'leader-election', 'go') ],
		%leader
	},
	{ name => 'leader in a shell', command => bash('leader-election'), %leader },
	{
		name => 'leader in Java',
		needs => 'drivers/java',
		command => [
			qw(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp),
			"$program_folder/drivers/java/lib/*",
			file('Leader.java', block('leader-election', 'java'))
		],
		%leader,
		via => 'login'
	},
	{
		name => 'who leads',
		command => psql('leader-election', 1),
		keys => q{SELECT quorum.acquire('reports', 'somebody', '1h')},
		shows => qr/\A0: somebody\|\d+$/,
		%query
	},

	{ name => 'once in Python', command => python('run-once', 'python'), %once },
	{ name => 'once in a shell', command => bash('run-once'), %once },

	{ name => 'limited jobs in Python', command => python('limited-jobs', 'python'), %limited },
	{ name => 'limited jobs in a shell', command => bash('limited-jobs'), %limited },
	{
		name => 'who runs',
		command => psql('limited-jobs', 1),
		keys => q{SELECT quorum.acquire('exports', 'somebody', '1h', capacity => 3)},
		shows => qr/\A0: somebody$/,
		%query
	},

	{
		name => 'flags in Python',
		command => python('feature-flags', 'python'),
		via => 'members',
		keys => $flag,
		stays => 1,
		registers =>
		  q{SELECT 'confirmed' FROM quorum.range('flags-seen/', prefix => true) WHERE key LIKE '%:PID#%'},
		shows => qr/new checkout: on.*confirmed/s,
		lock => 'flags-seen',
		loss => 'running',
		then => qr/confirmed/
	},
	{
		name => 'flags in a shell',
		command => bash('feature-flags'),
		via => 'members',
		keys => $flag,
		stays => 1,
		shows => qr/^\{"new-checkout": "on"\}$/m,
		%no_lock
	},
	{
		name => 'change a flag',
		command => psql('feature-flags', 1),
		keys => $subscriber,
		shows => qr/\A0: /,
		%query
	},
	{
		name => 'change two flags',
		command => psql('feature-flags', 2),
		keys => $subscriber,
		shows => qr/\A0: .*COMMIT/s,
		%query
	},

	{
		name => 'discovery in Python',
		command => python('service-discovery', 'python'),
		via => 'members',
		shows => qr{\A0: .*instances: smtp://10.0.1.20$}ms,
		no_loss => 'it holds none, and ends before it would renew its registration'
	},
	{
		name => 'registration in a shell',
		command => bash('service-discovery', 'web', "file://$folder"),
		via => 'login',
		stays => 1,
		registers =>
		  q{SELECT 'listed' FROM quorum.range('services/', prefix => true) WHERE key LIKE '%:PID'},
		shows => qr/listed/,
		lock => 'services/web',
		loss => 'running',
		then => qr/listed/
	},
	{
		name => 'find the instances',
		command => psql('service-discovery', 1),
		keys => q{SELECT quorum.put('services/web/a', 'address')},
		shows => qr/\A0: address$/,
		%query
	},
	{
		name => 'live services',
		command => psql('live-services', 1),
		via => 'proxy',
		keys => q{SELECT quorum.put('services/web/a', 'address')},
		shows => qr/\A0: .*^mail\|ben\|1\|0\nweb\|anna\|2\|1$/ms,
		%no_lock
	},

	{
		name => 'publish',
		command => psql('publish-subscribe', 1),
		shows => qr{\A0: .*topics/orders/\d{10}},
		%query
	},
	{
		name => 'subscribe',
		needs => 'libraries/node',
		command => [ 'node', file('subscribe.js', block('publish-subscribe', 'js')), 'mailer' ],
		via => 'login',
		keys => q{SELECT quorum.put_sequential('topics/orders/', 'paid')},
		stays => 1,

		# Each look publishes a message, so that the second run has something to receive too.
		registers => q{SELECT FROM quorum.put_sequential('topics/orders/', 'for PID')},
		shows => qr/^mailer received paid$/m,
		again => qr/^mailer received for \d+$/m,
		%no_lock
	},

	{
		name => 'a fence in SQL',
		command => psql('fencing', 1),
		shows => qr/\A0: .*^COMMIT\nt$/ms,
		then => qr/\A3: .*ERROR:  40001/s,
		%fenced
	},
	{
		name => 'a fence in Python',
		command => python('fencing', 'python'),
		tables => 'CREATE TABLE account AS SELECT 1 AS id, 100 AS balance',
		shows => qr/\A0: /,
		then => $not_held,
		%fenced
	},
	{
		name => 'another resource',
		command => psql('fencing', 2, '-v', 'token=7'),
		via => 'proxy',
		shows => qr/\A0: .*^UPDATE 1$/ms,
		no_loss => 'it only compares tokens; t/recipes/recipes.pl gives it an old one'
	},

	# With members as arguments, it must not reboot while one is cut off.  t/recipes/recipes.pl tests that.
	{
		name => 'reboots',
		command => bash('reboots', "$folder/health"),
		via => 'login',
		shows => qr/\A0: systemctl reboot$/,
		lock => 'reboot',
		loss => 'ended',
		then => qr/\A0: systemctl reboot$/
	},
	{
		name => 'who reboots',
		command => psql('reboots', 1),
		keys => q{SELECT quorum.acquire('reboot', 'somebody', '1h')},
		shows => qr/\A0: somebody$/,
		%query
	},

	{
		name => 'README for threads',
		command => python('clients/python/README.md', 'python'),
		%readme
	},
	{
		name => 'README for asyncio',
		needs => 'libraries/python',
		command => [
			"$program_folder/libraries/python/package/bin/python", '-c',
			block('clients/python/README.md', 'python', 2)
		],
		%readme
	},
	{
		name => 'README for Node',
		needs => 'libraries/node',
		command => [ 'node', built('node/package/example.mjs', 'clients/node/README.md', 'js') ],
		%readme
	},
	{
		name => 'README for Go',
		needs => 'libraries/go',
		command => [ built('go/package/example', 'clients/go/README.md', 'go') ],
		%readme
	},

	{
		name => 'a worker',
		command =>
		  [ 'sh', '-c', 'exec /usr/bin/python3 "$0" $MEMBERS', example('workers') . '/worker.py' ],
		tables => 'CREATE TABLE report (token bigint, format text)',
		%leader,
		via => 'proxy'
	},
	{
		name => 'the flag of the workers',
		command => [ '/usr/bin/python3', example('workers') . '/set_flag.py', 'format', 'pdf' ],
		via => 'proxy',
		tables => 'CREATE TABLE flag_change (name text, value text)',
		shows => qr/\A0: \z/,
		%no_lock
	},

	# The frameworks' tests first delete all keys, which would hide what a run leaves.  So these call their code.
	{
		name => 'Django',
		needs => 'drivers/frameworks',
		command => [ @django, 'shell', '-c', "from shop.tests import *\n$django_lock" ],
		via => 'proxy',
		tables => [ @django, 'migrate' ],
		shows => qr/\A0: /,
		lock => ($django_lock =~ /lock\("(.*?)"/)[0],
		loss => 'LOCK shop_flagchange',
		then => qr/\A1: .*OperationalError/s
	},
	{
		name => 'SQLAlchemy',
		needs => 'drivers/frameworks',
		command => [
			@in_sqlalchemy, '-c',
			'from test_flags import *; test_library(create_engine("postgresql+psycopg://"))'
		],
		via => 'proxy',
		tables => [ @in_sqlalchemy, qw(-m alembic upgrade head) ],
		shows => qr/\A0: /,
		lock => (text_of('examples/sqlalchemy/test_flags.py') =~ /lock\("(.*?)"/)[0],
		loss => 'LOCK flag_change',
		then => $not_held
	},
	{
		name => 'Drizzle',
		needs => 'drivers/drizzle',
		command =>
		  [ 'node', example('drizzle') =~ s/.*examples/$program_folder\/drivers/r . '/flags.js' ],
		via => 'proxy',
		shows => qr{\A0: flags/beta = on$},
		%no_lock
	});

chdir($top) or die "could not change to the top of the source: $!\n";
my @printed = grep { -d } glob('examples/*');

# The watches take no lock, and need a session; t/clients/watch_recipe.pl runs them.
# Nor do the statements that undo a change, which t/recipes/recipes.pl runs.
for my $page (grep { !m{/(?:watch|undo)\.md$} } glob('docs/use/recipes/*.md clients/*/README.md'))
{
	my %count;
	push @printed, map { "$page $_ " . ++$count{$_} } text_of($page) =~ /^```(\w+)$/mg;
}
agree([ keys %{ { map { ($_ => 1) } @covered } } ], \@printed, 'each recipe and example has a row');

my @runnable;
for my $row (@rows)
{
	my $reason = $row->{needs} && missing($row->{needs});
  SKIP:
	{
		skip("$row->{name}: $reason", 1) if $reason;
		push @runnable, $row;
	}
}
test_examples(@runnable);
done_testing();
