# The command has one way to write, to replace a file and to run a child, and ignores no result.
# Only Error.pm looks for words in errors.
# This reads its source; t/command/command_failures.pl makes its steps fail.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_checks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../../cli";
use List::Util 'any';
use PgQuorum::Base::Child;
use PgQuorum::Base::Files;
use PostgreSQL::Test::Utils;
use PPI;
use Test::More;

# The modules that may use a function or a flag
my %home = (
	(map { ($_ => '') } qw(printf say syswrite system readpipe open2 open3 truncate copy O_TRUNC)),
	(map { ($_ => 'Terminal') } qw(print printflush exec)),
	write => 'Files',
	O_APPEND => 'Rotation ServerLog',
	O_CREAT => 'Files Instance Lock Rotation ServerLog',
	O_WRONLY => 'Files Backup Rotation ServerLog',
	rename => 'Files Common Convert Directory Instance Owners Rotation',
	remove_tree => 'Common',
	tempfile => 'Unpack',
	(map { ($_ => 'Child Terminal Process Resources') } qw(fork pipe waitpid)));

# The others read what openssl, the parser of YAML and the server's log say.
my %reads_prose = map { ($_ => 1) } qw(Error Certificates ConfigFile Levels);

my %has_result = map { ($_ => 1) } keys %home,
  qw(open sysopen opendir close flush sync read sysread seek sysseek send dup2 setsid chdir
  unlink mkdir rmdir link symlink chmod chown lchown flock read_all write_all replace_files put capture capture_psql execute try_sql supervise);

sub ignores_result
{
	my ($word) = @_;
	my $statement = $word->parent;
	return 1 if $statement =~ /\A(?:my )?\(undef,/;
	return 0
	  if !$statement->parent->isa('PPI::Structure::Block')
	  && !$statement->parent->isa('PPI::Document');
	my $owner = $statement->parent->sprevious_sibling || '';
	return 0 if !$statement->snext_sibling && $owner =~ /\A(?:sub|eval|map|grep)\z/;

	# the result of "a and b" is that of b
	my $is_used = 0;
	for my $part ($statement->schildren)
	{
		last if $part == $word;
		$is_used ||= $part =~ m{\A(?:return|if|unless|while|until|(?:&&|\|\||//|\.)?=)\z};
	}
	for (
		my $part = $word;
		$part && $part !~ /\A(?:if|unless|for|while)\z/;
		$part = $part->snext_sibling)
	{
		$is_used ||= $part =~ m{\A(?:or|\|\||//|\?)\z};
	}
	return !$is_used;
}

# Is it a pattern with words of a sentence, in Perl or in SQL?
sub matches_prose
{
	my ($token) = @_;
	my $text = $token->isa('PPI::Token::HereDoc') ? join('', $token->heredoc) : "$token";
	return 0 if $token->isa('PPI::Token::Comment');
	return 1 if $text =~ /\b(?:SQLERRM|reason|quarantined) +(?:!?~|(?:NOT )?I?LIKE)/;
	my $is_pattern = ref($token) =~ /Regexp::Match|QuoteLike::Regexp/
	  || $token->isa('PPI::Token::Quote') && ($token->sprevious_sibling =~ /\A[=!]~\z/
		|| $token->parent->parent->sprevious_sibling eq 'index');
	return $is_pattern
	  && $text =~ /(?<!\\)\b[A-Za-z]+ [a-z]{2}|(?:ERROR|FATAL|DETAIL|HINT): +\$?\w/;
}

# The line of a token, and the last line of its statement, to which perltidy moves a comment.
sub lines_for_comment
{
	my ($token, $lines) = @_;
	my $statement = $token->parent;
	$statement = $statement->parent
	  until $statement->parent->isa('PPI::Structure::Block')
	  || $statement->parent->isa('PPI::Document');
	my $last = $statement->last_token eq ';' ? $statement->last_token : $token;
	return join("\n", @$lines[ $token->line_number, $last->line_number ]);
}

sub flaws_of
{
	my ($module, $source) = @_;
	my $document = PPI::Document->new(\$source) // return "$module cannot be parsed";
	my @lines = ('', split(/\n/, $source));
	my @flaws;
	for my $token ($document->tokens)
	{
		my $report =
		  sub { push(@flaws, "$module, line " . $token->line_number . ": $token $_[0]") };
		$report->('bypasses Child.pm') if ref($token) =~ /QuoteLike::(?:Backtick|Command)/;
		$report->('bypasses Files.pm or Child.pm')
		  if $token->isa('PPI::Token::Quote')
		  && $token->string =~ /\A(?:\+?>>?|\+<|-\||\|-)(?::\w+)?\z/
		  && $module ne 'Log';
		$report->('bypasses Error.pm')
		  if !$reads_prose{$module}
		  && matches_prose($token)
		  && lines_for_comment($token, \@lines) !~ /# no error of SQL: \w/;
		next
		  if !$token->isa('PPI::Token::Word')
		  || $token->parent->isa('PPI::Statement::Sub')
		  || $token->snext_sibling eq '=>';
		my $name = $token =~ s/.*:://r;
		$report->('is not for this module')
		  if defined $home{$name} && !any { $_ eq $module } split(' ', $home{$name});
		$report->('is not checked')
		  if ($has_result{$name} || $name eq 'finish' && $token->parent =~ /child/i)
		  && ignores_result($token)
		  && lines_for_comment($token, \@lines) !~ /# unchecked: \w/;
	}
	return @flaws;
}

my $cli = "$FindBin::RealBin/../../cli";
is( join("\n",
		map { flaws_of(m{(\w+)(?:\.pm)?\z}, slurp_file($_)) } "$cli/pg_quorum",
		"$cli/../scripts/restore",
		glob("$cli/PgQuorum/{,*/}*.pm")),
	'',
	'the source keeps the rules of cli/README.md');
ok(scalar flaws_of('New', "sub f { $_; return }"), "they forbid $_") for split(/\n/, <<'PERL');
print $out $text or fail()
close($out)
unlink($name) if -e $name or -l $name
write_all($out, $text) and close($out)
open(my $out, '>', $name) or fail()
open(my $in, '-|', 'ls') or fail()
my $text = `ls`
my (undef, $output) = capture(@command)
$member->try_sql($sql)
$child->feed($text)->finish
return if $output =~ /not caught up/
my $gone = qr/member does not exist/
return if index($output, 'no leader') >= 0
$member->sql("SELECT 1 FROM quorum.status WHERE reason ~ 'lost'")
PERL

my $large = join("\n", 1 .. 200_000);
my $child =
  PgQuorum::Base::Child->start([qw(tee /dev/stderr)], output => \my $output, errors => \my $errors);
ok($child->feed($large)->finish == 0 && $output eq $large && $errors eq $large,
	'a child can fill all three pipes at once');
$child = PgQuorum::Base::Child->start(['true'], output => \$output);
like(
	$child->feed($large)->finish . ' ' . $child->error,
	qr/^125 .*not read all/,
	'one that leaves input unread has not succeeded');

my $folder = PostgreSQL::Test::Utils::tempdir_short();

sub file_with
{
	my ($name, $content) = @_;
	return { name => "$folder/$name", content => $content, mode => oct(600) };
}

sub contents
{
	return join(' ', map { slurp_file($_) } glob("$folder/*"));
}

ok( replace_files(file_with(a => 'old'))
	  && !replace_files(file_with(a => 'new'), file_with('none/b' => 'new')),
	'the second of two files cannot be written');
is(contents(), 'old', 'then the first stays, without a draft');

my $killed_writer = sub {
	replace_files(file_with(a => sub { write_all($_[0], 'half') && kill('KILL', $$) }));
};
ok( !replace_files(
		file_with(
			a => sub {
				write_all($_[0], 'new')
				  && PgQuorum::Base::Child->start($killed_writer, output => \$output)->finish;
			})),
	'a writer fails if another overtakes it');
is(contents(), 'old half', "and does not put the other's half in place");
ok(replace_files(file_with(a => 'new')) && contents() eq 'new', 'the next one removes that');

done_testing();
