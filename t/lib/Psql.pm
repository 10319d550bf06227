# Psql - one psql process for many scripts, each in a session of its own.
#
#   my $psql = Psql->new;
#   my ($status, $output, $errors) = $psql->run($conninfo, $script, ON_ERROR_STOP => 1);
#
# The results are those of "psql -XAtq -f -".  Starting psql costs several times as much
# as a session does.  After an error psql ends, and the next script gets a new one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Psql.pm

package Psql;

use strict;
use warnings;
use Carp;
use File::Temp;
use IO::Select;
use IO::Socket::UNIX;
use POSIX ();
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

# AuthenticationOk and ReadyForQuery
use constant WELCOME => pack('a N N a N a', 'R', 8, 0, 'Z', 5, 'I');

sub new
{
	my ($class) = @_;
	my $self = bless { owner => $$, folder => File::Temp->newdir }, $class;

	# psql ends when it has no connection.  Between scripts it has one to this socket.
	$self->{rest} = IO::Socket::UNIX->new(Local => "$self->{folder}/.s.PGSQL.1", Listen => 1) or croak "no socket: $!";
	return $self;
}

sub welcome
{
	my ($self) = @_;
	$self->{resting} = $self->{rest}->accept // return;
	sysread($self->{resting}, my $startup, 65536);
	syswrite($self->{resting}, WELCOME);
	return;
}

sub connect_command
{
	my ($conninfo) = @_;
	return "\\connect -reuse-previous=off '" . $conninfo =~ s/(['\\])/\\$1/gr . "'\n";
}

# Can a script run here?  Other commands leave something behind in psql, or read its input.
sub takes
{
	my ($script) = @_;
	return $script =~ s{\\g /dev/null$}{}mgr !~ /\\|\bSTDIN\b/i;
}

sub start
{
	my ($self, $conninfo) = @_;
	(pipe(my $in, $self->{in}) && pipe($self->{out}, my $out) && pipe($self->{err}, my $err)) or croak "no pipe: $!";
	$self->{pid} = fork() // croak "could not fork: $!";
	if ($self->{pid} == 0)
	{
		POSIX::dup2(fileno((($in, $out, $err))[$_]), $_) for 0 .. 2;
		exec('psql', '-XAtq', '-d', $conninfo, '-f', '-') or POSIX::_exit(127);
	}
	return;
}

# Returns the exit status.
sub finish
{
	my ($self) = @_;
	local $? = 0;
	close($_) for delete @$self{qw(in out err)};
	waitpid(delete $self->{pid}, 0);
	return $? & 127 ? 128 + ($? & 127) : $? >> 8;
}

# What psql prints until it has printed the mark or has ended.  Nothing if the time is up.
sub receive
{
	my ($self, $mark, $seconds) = @_;
	my $deadline = defined $seconds ? clock_gettime(CLOCK_MONOTONIC) + $seconds : undef;
	my @pipes    = @$self{qw(out err)};
	my %text     = map { $_ => '' } @pipes;
	my $open     = IO::Select->new(@pipes, $self->{rest});
	my $ended;
	while ($open->count > 1)
	{
		my $remaining = $deadline && $deadline - clock_gettime(CLOCK_MONOTONIC);
		return if $deadline && $remaining <= 0;
		for my $pipe ($open->can_read($remaining))
		{
			if ($pipe == $self->{rest})
			{
				$self->welcome;
				next;
			}
			my $count = sysread($pipe, $text{$pipe}, 65536, length($text{$pipe})) // next;
			$ended = 1 if $count == 0;
			$open->remove($pipe) if $count == 0 || substr($text{$pipe}, -length("$mark\n")) eq "$mark\n";
		}
	}
	return ($ended, @text{@pipes});
}

# Run a script, with "timeout" in seconds and psql's variables.  The status is undef after the timeout.
sub run
{
	my ($self, $conninfo, $script, %variables) = @_;
	my $seconds = delete $variables{timeout};
	my $path    = "$self->{folder}/script";
	my $mark    = "psql $$ " . ++$self->{scripts};
	open(my $file, '>', $path) or croak "could not write $path: $!";
	print $file $script;
	close($file) or croak "could not write $path: $!";

	my $connect = '';
	if ($self->{pid}) { $connect = "\\set ON_ERROR_STOP 1\n" . connect_command($conninfo) }
	else              { $self->start($conninfo) }
	my $settings = join('', map { "\\set $_ $variables{$_}\n" } keys %variables);
	{
		local $SIG{PIPE} = 'IGNORE';
		syswrite($self->{in}, "$connect$settings\\include '$path'\n" . connect_command("host=$self->{folder} port=1") . "\\warn $mark\n\\echo $mark\n");
	}

	my ($ended, $output, $errors) = $self->receive($mark, $seconds);
	kill('KILL', $self->{pid}) unless defined $output;
	my $status = $ended || !defined $output ? $self->finish : 0;
	return (undef, '', '') unless defined $output;

	$status = 2 if $errors =~ s/\Apsql:<stdin>:\d+: error: \\connect:/psql: error:/;
	s/\Q$mark\E\n\z// for $output, $errors;
	$errors =~ s/^psql:\Q$path\E:/psql:<stdin>:/mg;
	chomp($output, $errors);
	return ($status, $output, $errors);
}

sub DESTROY
{
	my ($self) = @_;
	kill('KILL', $self->{pid}) && $self->finish if $self->{pid} && $self->{owner} == $$;
	return;
}

1;
