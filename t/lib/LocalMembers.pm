# LocalMembers - members that the command pg_quorum makes on the loopback, each in a home of its own.
#
#   my $members = LocalMembers->new;
#   like($members->create('n1'), qr/\A0: /);
#   like($members->join_to('n2', 'n1', '--learner'), qr/\A0: /);
#
# The result of a command is its status, a colon, and all of its output.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/LocalMembers.pm

package LocalMembers;

use strict;
use warnings;
use Carp;
use File::Basename 'dirname';
use Input 'input';
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;

my ($bin) = run_command([qw(pg_config --bindir)]);
my @folders;

END
{
	local $? = 0;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $_ ])
	  for map { glob("$_/*/*/data") } @folders;
}

# The arguments are the names of members that run a release, each with that release.
sub new
{
	my ($class, %release_of) = @_;
	push(@folders, PostgreSQL::Test::Utils::tempdir_short());
	return bless { folder => $folders[-1], release_of => \%release_of }, $class;
}

sub home { my ($self, $name) = @_; return "$self->{folder}/$name" }

sub port
{
	my ($self, $name) = @_;
	return $self->{port}{$name} //= PostgreSQL::Test::Cluster::get_free_port();
}

sub command
{
	my ($self, @words) = @_;
	return $self->command_with_input('', @words);
}

sub command_with_input
{
	my ($self, $input, $name, @words) = @_;
	my $release = $self->{release_of}{$name};
	my $tree = $release ? $release->{source} : dirname(__FILE__) . '/../..';
	local $ENV{PG_QUORUM_HOME} = $self->home($name);
	IPC::Run::run([ "$tree/cli/pg_quorum", @words ],
		'<', input($input), '>&', \my $output, IPC::Run::timeout(600));
	return ($? >> 8) . ": $output";
}

# The options for a new member, followed by these further ones
sub options_of
{
	my ($self, $name, @more) = @_;
	my $release = $self->{release_of}{$name};
	push(@more, '--bin', $release ? "$release->{postgres}/bin" : $bin)
	  if !grep { $_ eq '--bin' } @more;
	return ('--name', $name, '--address', '127.0.0.1', '--port', $self->port($name), @more);
}

sub create
{
	my ($self, $name, @options) = @_;
	my $result = $self->command($name, 'create', $self->options_of($name, @options));
	($self->{token}) = $result =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
	return $result;
}

# Make the token for later calls of join_to() on this member.  Returns it.
sub new_token
{
	my ($self, $name) = @_;
	($self->{token}) = $self->command($name, 'token') =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
	return $self->{token};
}

sub join_to
{
	my ($self, $name, $other, @options) = @_;
	local $ENV{PG_QUORUM_TOKEN} = $self->{token};
	return $self->command(
		$name, 'join',
		$self->options_of($name, @options),
		'127.0.0.1:' . $self->port($other));
}

# The output of statements, which must succeed
sub sql
{
	my ($self, $name, $sql) = @_;
	my @psql = (
		"$bin/psql", qw(-XAtq -v ON_ERROR_STOP=1 -U postgres -d postgres),
		'-h', $self->home($name) . "/$name/data",
		'-p', $self->port($name));
	local $ENV{PGOPTIONS} = '-c pg_quorum.request_timeout=2min';
	my ($output, $errors);
	IPC::Run::run(\@psql, '<', \$sql, '>', \$output, '2>', \$errors) or croak($errors);
	chomp($output);
	return $output;
}

1;
