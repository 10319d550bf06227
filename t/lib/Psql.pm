# Psql - psql processes that keep running between scripts.
#
#   my ($status, $output, $errors) = Psql->of($conninfo, 'psql')->run($script, ON_ERROR_STOP => 1);
#   Psql::keep_sessions(sub { ... });
#
# The results are those of "psql -XAtqw -f -", and each script has a new session
# unless sessions are kept.  After an error psql ends, and the next script gets a new one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Psql.pm

package Psql;

use strict;
use warnings;
use Carp;
use File::Spec;
use IO::Select;
use IO::Socket::UNIX;
use POSIX ();
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

# AuthenticationOk and ReadyForQuery
use constant WELCOME => pack('a N N a N a', 'R', 8, 0, 'Z', 5, 'I');

use constant RESET => "SET client_min_messages = error; BEGIN; ROLLBACK; DISCARD ALL;\n";

my %all;
my %mode;

# Can a script run here?  Other commands leave something behind in psql, or read its input.
sub takes
{
	my ($script) = @_;
	return $script =~ s{\\g /dev/null$}{}mgr !~ /\\|\bSTDIN\b/i;
}

# The psql that this command starts for this server, in the present process and environment.
sub of
{
	my ($class, $conninfo, @command) = @_;
	my @environment = map { "$_=$ENV{$_}" } sort grep { /^(?:PG|LANG|LC_|TZ$|HOME$)/ } keys %ENV;

	# Each start of a host has another command, and what was made for the earlier ones holds descriptors.
	delete @all{ grep { $all{$_}{owner} == $$ && $all{$_}->has_ended } keys %all }
	  if keys %all > 50;
	return $all{ join("\0", $$, $conninfo, @command, @environment) } //=
	  $class->new($conninfo, @command);
}

# Call a function that asks the same again and again.  Meanwhile a session is only reset
# after a script, which costs a twentieth of a new one.
sub keep_sessions
{
	my ($function) = @_;
	return $function->() if $mode{keep};
	my $result = do { local $mode{keep} = 1; $function->() };
	$_->leave for grep { $_->{in_session} && $_->{owner} == $$ } values %all;
	return $result;
}

# The same for the rest of a test.  Idle sessions would hold up a smart shutdown or DROP DATABASE.
sub keep_all_sessions { $mode{keep} = 1; return }

# Not by File::Temp, whose draws from rand() would change what a seed chooses afterwards.  The name
# has the time, because tests in different namespaces have the same process ids.
sub make_folder
{
	my $folder = sprintf('%s/psql.%d.%.9f', File::Spec->tmpdir, $$, clock_gettime(CLOCK_MONOTONIC));
	mkdir($folder) or croak "could not create $folder: $!";
	return $folder;
}

sub new
{
	my ($class, $conninfo, @command) = @_;
	my $self = bless {
		conninfo => $conninfo,
		command => \@command,
		owner => $$,
		folder => make_folder()
	}, $class;

	# psql ends when it has no connection.  So between sessions it has one to this socket.
	$self->{rest} = IO::Socket::UNIX->new(Local => "$self->{folder}/.s.PGSQL.1", Listen => 1)
	  or croak "no socket: $!";
	open(my $file, '>', "$self->{folder}/script") or croak "no script: $!";
	close($file);
	chmod(0755, $self->{folder}, "$self->{folder}/script");
	chmod(0777, "$self->{folder}/.s.PGSQL.1");
	return $self;
}

sub start
{
	my ($self) = @_;
	my @ends;
	(pipe($ends[0], $self->{in}) && pipe($self->{out}, $ends[1]) && pipe($self->{err}, $ends[2]))
	  or croak "no pipe: $!";
	$self->{pid} = fork() // croak "could not fork: $!";
	if ($self->{pid} == 0)
	{
		POSIX::setpgid(0, 0);
		POSIX::dup2(fileno($ends[$_]), $_) for 0 .. 2;

		# The pipes of IPC::Run outlast an exec.  Their readers would see no end while this psql lives.
		POSIX::close($_) for grep { $_ > 2 } map { m{(\d+)$} } glob('/dev/fd/*');
		exec(@{ $self->{command} }, '-XAtqw', '-d', $self->{conninfo}, '-f', '-')
		  or POSIX::_exit(127);
	}
	return;
}

sub has_ended
{
	my ($self) = @_;
	local $? = 0;
	return !$self->{pid} || waitpid($self->{pid}, POSIX::WNOHANG) != 0;
}

# Returns the exit status.
sub finish
{
	my ($self, $signal) = @_;
	local $? = 0;
	kill($signal, -$self->{pid}, $self->{pid}) if $signal;
	delete @$self{qw(in out err in_session)};
	waitpid(delete $self->{pid}, 0);
	return $? & 127 ? 128 + ($? & 127) : $? >> 8;
}

sub connect_to
{
	my ($conninfo) = @_;
	return "\\connect -reuse-previous=off '" . $conninfo =~ s/(['\\])/\\$1/gr . "'\n";
}

sub to_rest { my ($self) = @_; return connect_to("host=$self->{folder} port=1") }

sub welcome
{
	my ($self) = @_;
	$self->{resting} = $self->{rest}->accept // return;
	sysread($self->{resting}, my $startup, 65536);
	syswrite($self->{resting}, WELCOME);
	return;
}

# Have psql execute lines.  Returns its status (0 if it still runs, undef if the time was up),
# its output and its errors.
sub execute
{
	my ($self, $lines, $seconds) = @_;
	my $deadline = $seconds && clock_gettime(CLOCK_MONOTONIC) + $seconds;
	my $mark = "end of script $$ " . ++$self->{scripts} . "\n";
	my @pipes = @$self{qw(out err)};
	my %text = map { $_ => '' } @pipes;
	my $open = IO::Select->new(@pipes, $self->{rest});
	my $ended;
	local $SIG{PIPE} = 'IGNORE';
	syswrite($self->{in}, "$lines\\warn $mark\\echo $mark");

	while ($open->count > 1)
	{
		my $remaining = $deadline && $deadline - clock_gettime(CLOCK_MONOTONIC);
		if ($deadline && $remaining <= 0)
		{
			$self->finish('KILL');
			return (undef, @text{@pipes});
		}
		for my $ready ($open->can_read($remaining))
		{
			if ($ready == $self->{rest})
			{
				$self->welcome;
				next;
			}
			my $count = sysread($ready, $text{$ready}, 65536, length($text{$ready})) // next;
			$ended = 1 if $count == 0;
			$open->remove($ready)
			  if $count == 0 || substr($text{$ready}, -length($mark)) =~ s/^\Q$mark\E\z//;
		}
	}
	return ($ended ? $self->finish : 0, @text{@pipes});
}

# End the session.  If that hangs, as on a frozen host, psql is killed.
sub leave
{
	my ($self) = @_;
	delete $self->{in_session};
	$self->execute($self->to_rest, 5);
	return;
}

# Run a script, with psql's variables and a "timeout" in seconds.  Returns what execute() does.
sub run
{
	my ($self, $script, %variables) = @_;
	my $seconds = delete $variables{timeout};
	my $path = "$self->{folder}/script";
	open(my $file, '>', $path) or croak "could not write $path: $!";
	print $file $script;
	close($file) or croak "could not write $path: $!";

	# The server may have ended the session that was kept.
	if ($self->{in_session})
	{
		my ($alive) = $self->execute("\\set ON_ERROR_STOP 1\nSELECT \\g /dev/null\n", $seconds);
		return (undef, '', '') unless defined $alive;
	}
	my $lines = "\\set ON_ERROR_STOP 1\n";
	if (!$self->{pid}) { $self->start }
	elsif (!$self->{in_session}) { $lines .= connect_to($self->{conninfo}) }
	$lines .= "\\set $_ $variables{$_}\n" for keys %variables;
	$self->{in_session} = $mode{keep};
	my ($status, $output, $errors) =
	  $self->execute("$lines\\include '$path'\n" . ($mode{keep} ? RESET : $self->to_rest),
		$seconds);

	$status = 2 if $errors =~ s/\Apsql:<stdin>:\d+: error: \\connect:/psql: error:/;
	$errors =~ s/^psql:\Q$path\E:/psql:<stdin>:/mg;
	chomp($output, $errors);
	return ($status, $output, $errors);
}

sub DESTROY
{
	my ($self) = @_;
	local $! = 0;
	return if $self->{owner} != $$;
	unlink("$self->{folder}/script", "$self->{folder}/.s.PGSQL.1");
	rmdir($self->{folder});
	return;
}

END
{
	$_->finish('KILL') for grep { $_->{pid} && $_->{owner} == $$ } values %all;
}

1;
