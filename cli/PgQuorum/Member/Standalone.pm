# PgQuorum::Member::Standalone - the folder and the user of a member.
#
# A member stands alone, and has all in one folder: its description, its certificates and, in "data",
# its instance.  If that folder is not in the home of the members, a link with its name is.  All
# stored paths lead through that link, so the folder can move.  The link also shows that the machine
# has a member while the volume is away.
#
# No package of PostgreSQL knows the instance, and the user "postgres" cannot read it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Standalone.pm

package PgQuorum::Member::Standalone;

use strict;
use warnings;
use Cwd 'abs_path';
use Fcntl ':mode';
use File::Basename 'dirname';
use PgQuorum::Base::Common;

# The system user of root's members
use constant USER => 'pg_quorum';

# Places in the result of stat()
use constant { STAT_MODE => 2, STAT_OWNER => 4 };

# The user of a member that this process makes
sub new_user
{
	return $> == 0 ? USER : user_name($>);
}

sub link_of
{
	my ($member) = @_;
	return $member->folder . "/$member->{name}";
}

sub add_user
{
	return if defined getpwnam(USER);
	my @options = qw(--system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin);
	my ($status, $output) = capture(undef, undef, 'useradd', @options, USER);

	# The command for another member may have been faster.
	fail('could not add the user "' . USER . '"', $output =~ s/\s+\z//r)
	  if $status != 0 && !defined getpwnam(USER);
	sync_paths(qw(/etc/passwd /etc/group /etc));
	return;
}

# Root runs the programs that the description names.  So nobody else may be able to replace it.
sub require_roots_folder
{
	my ($place) = @_;
	return if $> != 0;
	my $folder = $place;
	$folder = dirname($folder) while !-e $folder;
	for (my $path = abs_path($folder); $path ne '/'; $path = dirname($path))
	{
		my ($mode, $owner) = (stat($path))[ STAT_MODE, STAT_OWNER ];
		my $is_open = $mode & S_IWOTH && !($mode & S_ISVTX);
		next if $owner == 0 && !$is_open;
		fail("other users than root can change \"$path\", so it cannot hold the member's folder",
			'Give it to root alone, or choose another folder.');
	}
	return;
}

# Make the folder of a new member, which may be an empty mount point, and its user.
sub make_place
{
	my ($member) = @_;
	my $place = $member->{place};
	my @strangers = grep { $_ ne 'lost+found' && $_ ne '.discarded' } files_in($place);
	if (@strangers && !is_same_file($place, link_of($member)) && !-e "$place/member")
	{
		fail("folder \"$place\" is not empty",
			'Name a folder that does not exist yet with --data.');
	}
	require_roots_folder($place);
	add_user() if $> == 0;
	make_folder($place, oct(755));
	chmod(oct(755), $place) or fail("could not change the mode of \"$place\": $!");
	return;
}

# Let the member's name lead to a folder that has its description.
sub link_to
{
	my ($member, $place) = @_;
	my $link = link_of($member);
	return if is_same_file($place, $link);
	require_roots_folder($place);
	make_folder($member->folder, oct(755));
	remove_file($link) if -l $link;
	symlink($place, $link) or fail("could not make the link \"$link\": $!");
	sync_paths($member->folder);
	return;
}

# Give the files to the member's user.  On another machine, or on this one before it was
# reinstalled, that user had another number.
sub take_files
{
	my ($member) = @_;
	return if $> != 0;
	add_user() if $member->{user} eq USER;
	my $uid = getpwnam($member->{user}) // return;
	for my $folder (grep { -d } $member->{data}, $member->file('tls'))
	{
		next if (stat($folder))[STAT_OWNER] == $uid;

		# chown changes a folder after its contents, so an interruption leaves the sign of work to do.
		run(undef, undef, 'chown', '-R', '-P', '-h', "$member->{user}:", "$folder/");
		run(undef, undef, 'sync', '-f', $folder);
	}
	return;
}

# The last step of "destroy" for a member with a link.  The folder may be away, or a mount point.
sub remove_place
{
	my ($member) = @_;
	my $link = link_of($member);
	my $place = abs_path($link);
	remove_file($link);
	return if !defined $place || !-e "$place/member";
	remove_file("$place/member");
	sync_paths(dirname($place)) if rmdir($place);
	return;
}

1;
