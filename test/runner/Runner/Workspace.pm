# Runner::Workspace - the folder of a run, its users, and its PostgreSQL.
#
# The fields are folder, caller (who has called scripts/test), tester (who builds and runs
# servers), and after open_folder(): source, and the machine's bindir, pkglibdir, sharedir and pgxs.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Workspace.pm

package Runner::Workspace;

use strict;
use warnings;
use Fcntl ':flock';
use File::Spec;
use IO::File;
use Runner::Files 'lines_of';

sub new
{
	my ($class, $caller) = @_;
	$caller //= getpwuid($>) // die "the user $> has no name, which PostgreSQL needs\n";
	my $tester = $ENV{PGQ_OS_USER} || (getpwnam($caller) == 0 ? 'postgres' : $caller);
	my $suffix = $tester eq 'postgres' ? '' : "-$tester";

	# A build with sanitizers has its own folder, so that both kinds keep their objects.
	my $kind = $ENV{SANITIZE} ? 'asan' : 'test';
	return bless {
		caller => $caller,
		tester => $tester,
		folder => File::Spec->rel2abs($ENV{PGQ_TEST_DIR} || "/var/tmp/pg_quorum-$kind$suffix"),
		releases => $ENV{PGQ_RELEASES} || "/var/tmp/pg_quorum-releases$suffix"
	}, $class;
}

# The variables of all commands of a run
sub environment
{
	my ($self) = @_;
	return (
		%ENV,
		PGQ_BUILD_DIR => $self->{folder},
		PGQ_OS_USER => $self->{tester},
		PGQ_RELEASES => $self->{releases},
		PG_CONFIG => $self->{pg_config} // $ENV{PG_CONFIG} // '',
		ASSERT => $ENV{ASSERT} // 1,
		FAULT_POINTS => $ENV{PGQ_INSTALLED} ? '' : $ENV{FAULT_POINTS} // 1);
}

# The words before a command that let it run as "caller" or "tester"
sub as
{
	my ($self, $role) = @_;
	my ($uid, $gid) = (getpwnam($self->{$role}))[ 2, 3 ];
	return $uid == $> ? () : ('setpriv', "--reuid=$uid", "--regid=$gid", '--init-groups');
}

# Create and lock the folder, and copy the source into it.
sub open_folder
{
	my ($self) = @_;
	local %ENV = $self->environment;
	($self->{pg_config}) = lines_of(qw(test/runner/prepare folder));
	$self->{lock} = IO::File->new("$self->{folder}/lock") // die "could not open the lock: $!\n";
	if (!flock($self->{lock}, LOCK_EX | LOCK_NB))
	{
		print "waiting for another run in $self->{folder}; PGQ_TEST_DIR can name another folder\n";
		flock($self->{lock}, LOCK_EX) or die "could not lock \"$self->{folder}\": $!\n";
	}
	my @facts = qw(version bindir pkglibdir sharedir pgxs);
	@$self{@facts} = lines_of($self->{pg_config}, map { "--$_" } @facts);
	my ($digest) = lines_of(qw(test/runner/prepare source));
	my @build = map { $ENV{$_} // '' } qw(ASSERT FAULT_POINTS SANITIZE COVERAGE PGQ_INSTALLED);
	$self->{source} = join(',', $digest, $self->{version}, @build);
	return;
}

# The path of an empty log.  An old one can belong to root.
sub new_log
{
	my ($self, $stem) = @_;
	my $log = "$self->{folder}/logs/$stem.log";
	unlink($log);
	return $log;
}

1;
