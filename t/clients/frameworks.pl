# The programs of docs/use/frameworks.md, on a member and on a proxy, beside live keys that they must not touch.
#
# Tier: all
# Needs: drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/frameworks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use IPC::Run;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

missing("drivers/$_") and plan(skip_all => missing("drivers/$_")) for qw(frameworks drizzle);

my $top = "$FindBin::RealBin/../..";
my $page = slurp_file("$top/docs/use/frameworks.md");

my $sources = join('',
	map { slurp_file("$top/examples/$_") }
	  qw(django/shop/models.py django/shop/tests.py sqlalchemy/models.py sqlalchemy/migrations/env.py sqlalchemy/test_flags.py drizzle/flags.js)
);
ok(index($sources =~ s/\s+/ /gr, s/\s+/ /gr) >= 0, 'the page quotes the examples: ' . s/\n.*//sr)
  for $page =~ /^```(?:python|js)\n(.*?)\n^```/msg;

sub succeeds
{
	my ($name, $folder, @command) = @_;
	my $output = '';
	ok( IPC::Run::run(
			[ 'env', '-C', $folder, @command ],
			'<', \undef, '>&', \$output, IPC::Run::timeout(600)),
		$name) or diag($output);
	return $output;
}

sub python
{
	my ($name, $example, @arguments) = @_;
	return succeeds($name, "$top/examples/$example",
		"$program_folder/drivers/frameworks/bin/python", @arguments);
}

my $cluster =
  QuorumCluster->new('frameworks', members => 1, conf => "pg_quorum.request_timeout = '60s'")
  ->start;
my %server = (
	member => $cluster->node(1),
	proxy => $cluster->start_proxy("pg_quorum.request_timeout = '60s'"));
my @pytest = qw(-m pytest -q -p no:cacheprovider);
$cluster->sql(1, q{SELECT quorum.put('flags/beta', 'live'), quorum.put('shop/flags/beta', 'live')});

for my $kind (sort keys %server)
{
	my $in_full = $kind eq 'member' || $ENV{PGQ_SOAK};
	succeeds(
		"$kind: the setup",
		$top, 'psql', '-X', '-v', 'ON_ERROR_STOP=1', '-d',
		$server{$kind}->connstr('template1'),
		map { ('-c', $_) } ($page =~ /^```sql\n(.*?)^```/ms)[0] =~ /^(\w.*?;)/mg);
	local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE)} =
	  ($server{$kind}->host, $server{$kind}->port, 'shop', 'shop');
	local @ENV{qw(PYTHONPATH PYTHONDONTWRITEBYTECODE)} = ("$top/clients/python/src", 1);

	python("$kind: Django migrates", 'django', qw(manage.py migrate));
	python(
		"$kind: and misses no migration",
		'django',
		qw(manage.py makemigrations --check --dry-run)) if $in_full;
	like(
		python("$kind: manage.py test", 'django', qw(manage.py test --noinput)),
		qr/Ran 3 tests/,
		'runs its tests');
	like(python("$kind: pytest-django", 'django', @pytest), qr/3 passed in/, 'runs them too')
	  if $in_full;

	succeeds("$kind: a test database", $top, qw(createdb test_flags));
	local $ENV{PGDATABASE} = 'test_flags';
	python("$kind: Alembic migrates", 'sqlalchemy', qw(-m alembic upgrade head));
	python("$kind: and proposes no change", 'sqlalchemy', qw(-m alembic check)) if $in_full;
	like(
		python("$kind: pytest", 'sqlalchemy', @pytest),
		qr/4 passed in/,
		'runs the tests with SQLAlchemy');

	like(
		succeeds("$kind: Drizzle", "$program_folder/drivers/drizzle", qw(node flags.js), $kind, $_),
		qr{^flags/$kind = $_$}m,
		"sets a flag to $_") for qw(on off);
}
is( $cluster->sql(
		1,
		q{SELECT string_agg(key || ' ' || value || ' ' || version, ', ') FROM quorum.keys WHERE key !~ '^test'}
	),
	'flags/beta live 1, shop/flags/beta live 1',
	'the live keys are untouched');

$server{proxy}->stop;
$cluster->stop;
done_testing();
