# Each error in the source has a reason, and the manual explains them all.
# t/sql/error_reasons.pl shows that they reach a client.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/reasons.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util 'all';
use Manual qw(TOP text_of rows quoted agree);
use Test::More;

chdir(TOP) or die "could not change to the top of the source: $!\n";

my %implied = text_of('src/util/reason.c') =~ /\{(ERRCODE_\w+), "(\w+)"/g;
my $arguments = qr/(\((?:"(?:[^"\\]|\\.)*+"|'(?:[^'\\]|\\.)'|[^()"]|(?-1))*+\))/;

sub has_reason
{
	my ($report) = @_;
	return 1
	  if $report =~ /\A\((?:DEBUG\d|LOG|INFO|NOTICE|WARNING),|errreason\(|PG_DIAG_CONSTRAINT_NAME/;
	my ($code) = $report =~ /\berrcode$arguments/ or return 1;
	my @sqlstates = $code =~ /ERRCODE_\w+/g;
	return @sqlstates && all { $implied{$_} } @sqlstates;
}

sub without_reason
{
	my ($source) = @_;
	my @raises = $source =~ /\bRAISE (?!DEBUG|LOG|INFO|NOTICE|WARNING)(?:'[^']*'|[^';])*/g;
	return ((grep { !has_reason($_) } $source =~ /\bereport$arguments/g),
		grep { !/\bCONSTRAINT = '/ } @raises);
}

# In a table of errors, the reason follows the SQLSTATE.
sub reasons_in
{
	my ($source) = @_;
	return ((map { /"(.*?)"/g } $source =~ /\berrreason$arguments/g),
		$source =~ /(?|\{(?:\w+, )?ERRCODE_\w+,\s+"(.*?)"|\bCONSTRAINT = '(.*?)')/g);
}

# This released script can refuse an update, and cannot be changed.
my %source = map { ($_ => text_of($_) =~ s{^\s*/\*.*?\*/}{}msgr) }
  grep { $_ ne 'control/pg_quorum--1.0--1.1.sql' }
  glob('src/{,*/,*/*/,*/*/*/}*.[ch] control/*.sql');
is( join(
		'',
		map {
			my $file = $_;
			map { "$file: $_\n" } without_reason($source{$file})
		} sort keys %source),
	'',
	'each error has errreason(), USING CONSTRAINT, or an SQLSTATE of src/util/reason.c');
is(scalar(my @found = without_reason($_)), 1, "that is not so in $_") for split(/\n/, <<'SOURCE');
ereport(ERROR, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("a \" :-)")));
ereport(level, errcode(sqlstate), errmsg("a"));
ereport(FATAL, errcode(a ? ERRCODE_DISK_FULL : ERRCODE_UNDEFINED_OBJECT));
RAISE EXCEPTION 'a; b';
SOURCE
is( join(', ', grep { $source{$_} =~ /\bPrevent(?:Command|InTransaction)\w+\(/ } sort keys %source),
	'',
	"no call is refused by PostgreSQL's functions, which give no reason");

my @reasons = map { reasons_in($_) } values %source;
is(join(', ', grep { !/\A[a-z]+(?:_[a-z]+)*\z/ } @reasons), '', 'reasons are in snake_case');
my @explained = grep { $_->[2] =~ /\w\W*\.\z/ } rows(text_of('docs/reference/errors.md'), 'reason');
agree([ map { $_->[0] =~ tr/`//dr } @explained ],
	\@reasons, 'the manual explains each reason in a row of its own');

my $gateway = text_of('src/gateway/call/errors.c');
my @messages =
  grep { /\Aetcdserver: / } map { $_->[0] } rows(text_of('docs/etcd/errors.md'), 'message');
agree(
	\@messages,
	[ grep { $gateway =~ /"\Q$_\E"/ } @messages ],
	"the manual quotes the gateway's messages exactly");

# A word that is mistyped in the command would never match.
my $module = text_of('cli/PgQuorum/Base/Error.pm');
my %known = map { ($_ => 1) } @reasons, 'no_answer', $module =~ /(?|(\w+) +=> qr|=> '(\w+)')/g,
  reasons_in(text_of('cli/PgQuorum/Migration.pm'));
my @used = map { /\w+/g } map {
	text_of($_) =~
	  /(?|Error::reason\(\$\w+\) (?:eq|ne) '(\w+)'|has_reason\(\$\w+, (?:qw\(|')([\w\s',]+))/g
} glob('cli/PgQuorum/{,*/}*.pm');
is(join(', ', grep { !$known{$_} } @used), '', 'the command asks for no others');

done_testing();
