# The references of SQL and of the settings have what the catalog and pg_settings have, and the
# examples print what the page shows.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/server_reference.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use JSON::PP;
use Manual qw(text_of section rows quoted examples agree);
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new(
	'reference',
	conf => "pg_quorum.request_timeout = '60s'",
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate;')->start;
my $page = text_of('docs/reference/sql.md');

sub query
{
	my ($sql) = @_;
	return @{ decode_json($cluster->sql(1, "SELECT json_agg(q) FROM ($sql) q")) };
}

sub names_in
{
	my ($table) = @_;
	return map { quoted($_->[0]) } rows($page, $table);
}

# "name: type" for rows that have names in their first cell, and types in their second
sub with_types
{
	my (@rows) = @_;
	my @typed;
	for my $row (@rows)
	{
		for my $name (quoted($row->[0]))
		{
			push @typed, map { "$name: $_" } quoted($row->[1]);
		}
	}
	return @typed;
}

my %internal = map { ($_ => 1) } names_in('objects');

# ----- Functions

# A default of the catalog, as the manual writes it
sub literal
{
	my ($expression) = @_;
	return $expression =~ s/::.*//r =~ s/^NULL$/null/r =~ s/^'00:00:(\d+)'$/'$1s'/r;
}

my @functions = query(<<'SQL');
SELECT proname AS name,
       ARRAY(SELECT json_build_array(name, pg_get_function_arg_default(oid, n::int))
             FROM unnest(proargnames, proargmodes) WITH ORDINALITY a(name, mode, n)
             WHERE coalesce(mode, 'i') IN ('i', 'v') OR (mode = 'b' AND prokind = 'f') ORDER BY n) AS arguments
FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace
SQL
my @declared;
for my $function (@functions)
{
	my $arguments = join(', ',
		map { defined $_->[1] ? "$_->[0] => " . literal($_->[1]) : $_->[0] }
		  @{ $function->{arguments} });
	push @declared,
	  $internal{ $function->{name} } ? $function->{name} : "$function->{name}($arguments)";
}

# The dots in op_range stand for the arguments of range.
my ($of_range) = $page =~ /^\| `range\(key, (.*?), max_staleness/m;
my @signatures = map { s/\.\.\./$of_range/r } names_in('function');

# count has many forms that together act as the one in the manual, so take each argument by itself.
sub split_count
{
	my (@forms) = @_;
	return [
		map {
			/^count\(/
			  ? map { "count: $_" } /(?:\(|, )(\w+)/g
			  : $_
		} @forms
	];
}

agree(split_count(@signatures, grep { !/\./ } keys %internal),
	split_count(@declared), 'functions, with the names and defaults of their arguments');

# The manual leaves out the results of the forms for bytea keys and values.
my @results = query(<<'SQL');
SELECT proname AS name, replace(coalesce(pg_get_function_result(oid), 'procedure'), 'quorum.', '') AS type
FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace
AND (proname ^@ 'as_' OR NOT 'bytea'::regtype = ANY (proargtypes))
SQL
agree(
	[ map { ($_->[0] =~ /(\w+)/)[0] . ': ' . $_->[1] =~ tr/`//dr } rows($page, 'function') ],
	[ map { "$_->{name}: $_->{type}" } grep { !$internal{ $_->{name} } } @results ],
	'the types of results');

my @arguments = query(<<'SQL');
SELECT proname AS function, name, replace(type::regtype::text, 'quorum.', '') AS type
FROM pg_proc, unnest(proargnames, proargmodes, coalesce(proallargtypes, proargtypes::oid[])) a(name, mode, type)
WHERE pronamespace = 'quorum'::regnamespace AND coalesce(mode, 'i') <> 'o' AND type <> '"any"'::regtype
SQL
agree(
	[ with_types(rows($page, 'arguments')) ],
	[ map { "$_->{name}: $_->{type}" } grep { !$internal{ $_->{function} } } @arguments ],
	'the types of arguments');

$cluster->wait_until('the cluster can have logins',
	sub { defined $cluster->try_sql(1, "SELECT quorum.login_drop('nobody')") });
for my $example (examples($page, 'sql'))
{
	my ($sql, $printed) = @$example;
	my $output = $cluster->node(1)->safe_psql('postgres', "\\t off \\pset format aligned\n$sql");
	is($output =~ s/ +$//mgr, $printed, 'as printed: ' . $sql =~ s/\n.*//sr);
}

# ----- Views, tables, types and roles

my %columns = map { ($_->{name} => $_->{columns}) } query(<<'SQL');
SELECT 'quorum.' || typname AS name,
       ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped) AS columns
FROM pg_type WHERE typnamespace = 'quorum'::regnamespace AND typcategory <> 'A'
SQL
agree(
	[ names_in('relation'), names_in('type'), grep { /\./ } keys %internal ],
	[ keys %columns ],
	'views, tables and types');

for my $name (names_in('relation'))
{
	my $section =
	  $name eq 'quorum.keys'
	  ? section(text_of('docs/use/keys.md'), 'The keys as a table')
	  : section($page, $name);
	my @attributes = query(<<"SQL");
SELECT attname AS name, replace(atttypid::regtype::text, 'timestamp with time zone', 'timestamptz') AS type
FROM pg_attribute WHERE attrelid = '$name'::regclass AND attnum > 0 AND NOT attisdropped
SQL
	agree(
		[ with_types(rows($section, 'column')) ],
		[ map { "$_->{name}: $_->{type}" } @attributes ],
		"columns of $name, with their types");
}

# The description of a type names its columns outside of parentheses.  The name of another type
# stands for the columns of that.
sub described_columns
{
	my ($description) = @_;
	return map { /^(?:(?:audited_)?(?:kv|event)|difference)$/ ? @{ $columns{"quorum.$_"} } : $_ }
	  grep { /^[a-z]/ && $_ ne 'bytea' } quoted($description =~ s/\(.*?\)//gr);
}

for my $row (rows($page, 'type'))
{
	my ($name) = quoted($row->[0]);
	agree([ described_columns($row->[1]) ], $columns{$name}, "columns of $name")
	  if @{ $columns{$name} // [] };
}

my @roles = map { $_->{rolname} } query(<<'SQL');
SELECT rolname FROM pg_roles
WHERE rolname ^@ 'quorum_' AND rolname NOT IN ('quorum_managed', 'quorum_certificate')
SQL
agree([ map { quoted($_->[0]) } rows(section($page, 'Privileges'), 'role') ], \@roles, 'roles');

# ----- Settings

my %factor = (
	'' => 1,
	ms => 1,
	s => 1000,
	min => 60_000,
	h => 3_600_000,
	d => 86_400_000,
	B => 1,
	kB => 2**10,
	MB => 2**20,
	GB => 2**30,
	TB => 2**40);
my %change = (
	postmaster => 'restart',
	sighup => 'reload',
	backend => 'connection string',
	user => 'session',
	superuser => 'session, by a superuser');

# A value without its markup; a time in milliseconds, a size in bytes
sub value
{
	my ($text) = @_;
	my ($number, $unit) = $text =~ /^(\d[\d,.e+]*) ?(\w*)$/
	  or return $text eq 'empty' ? '' : $text =~ tr/`//dr;
	return sprintf('%.0f', ($number =~ tr/,//dr) * $factor{$unit});
}

my %settings =
  map { ($_->{name} => $_) } query(q{SELECT * FROM pg_settings WHERE name ~ '^(pg_)?quorum\.'});
my (@described, @defined);
for my $row (rows(text_of('docs/reference/settings.md'), 'setting'))
{
	my ($name, $default, $range, $change) = @$row;
	$name = value($name);
	my $is_text = $settings{$name} && $settings{$name}{vartype} eq 'string';
	my @range = $is_text ? () : sort map { value($_) } split(/ to |, /, $range);
	push @described, "$name = " . value($default) . " (@range) $change";
}
for my $setting (values %settings)
{
	my ($default, @bounds) =
	  map { value(join(' ', $_, $setting->{unit} // ())) } $setting->{boot_val} // '',
	  grep { defined } @$setting{qw(min_val max_val)};
	my @range = $setting->{vartype} eq 'bool' ? 'boolean' : sort @bounds,
	  @{ $setting->{enumvals} // [] };
	push @defined, "$setting->{name} = $default (@range) $change{ $setting->{context} }";
}
agree(\@described, \@defined, 'settings, with their defaults, ranges and contexts');

$cluster->stop;
done_testing();
