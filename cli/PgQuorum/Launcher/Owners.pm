# PgQuorum::Launcher::Owners - whose the member's files are, when the user changes between starts.
#
# etcd runs as any user who can reach its files, and pods often change that user.  PostgreSQL
# insists on owning its data.  So a launcher that runs as root gives the files to the server's user.
# Any other uses them as they are, through their group, and src/shim/shim.c makes PostgreSQL accept
# that.  Nothing is copied or moved, so each step can be interrupted, and needs no space.
#
# $folder is always the folder of the instance, DATA_DIR/pg_quorum, or a path that leads to it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Owners.pm

package PgQuorum::Launcher::Owners;

use strict;
use warnings;
use Fcntl ':mode';
use List::Util 'any';
use POSIX qw(R_OK W_OK X_OK);
use PgQuorum::Base::Common;

# The bits of CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_KILL, CAP_SETGID and CAP_SETUID
use constant NEEDED_CAPABILITIES => 0b1110_0011;

# The id of the user "nobody"
use constant NOBODY => 65_534;

my $ACCESS_HINT =
	'In a pod, set securityContext.fsGroup, with fsGroupChangePolicy "Always", '
  . 'or set securityContext.runAsUser to that user.  '
  . 'Otherwise run the command as that user, or give the folder to this one with "chown -R", '
  . 'or to the group of both with "chmod -R g+rwX".';

# The kubelet sets this variable in each container.
sub is_in_pod { return defined $ENV{KUBERNETES_SERVICE_HOST} }

# Is this process in the group?
sub is_in_group
{
	my ($gid) = @_;
	my @own_groups = split(' ', $));
	return any { $_ == $gid } @own_groups;
}

# The id of the user who owns a file, or the link at its path; undef if there is none
sub owner
{
	my ($path) = @_;
	my @status = lstat($path);
	return $status[4];
}

# Can this process run a program as another user?  In a container, root may be the only user, or
# lack the capabilities.
sub can_change_user
{
	return 0 if $> != 0;
	my $is_only_user =
	  -e '/proc/self/uid_map' && read_file('/proc/self/uid_map') =~ /\A\s*0\s+\d+\s+1\s*\z/;
	return 0 if $is_only_user;
	my ($low_capabilities) = read_file('/proc/self/status') =~ /^CapEff:\s*\w*(\w\w)$/m;
	return (hex($low_capabilities) & NEEDED_CAPABILITIES) == NEEDED_CAPABILITIES;
}

# The id of the user who is to run the server.  If there is a choice, it is the first of these who
# exists and is not root: the owner of the folder, the owner of its "data", postgres, and nobody.
sub server_uid
{
	my ($folder) = @_;
	return $> if !can_change_user();
	return owner("$folder/.") || owner("$folder/data") || getpwnam('postgres') || NOBODY;
}

# The id of the group that is to have all files below a folder of a pod's volume.  Returns undef in
# scalar context if there is none, as outside of pods.
sub sharing_group
{
	my ($path) = @_;
	my ($mode, $uid, $gid) = (stat($path))[ 2, 4, 5 ];

	# A folder that is open to all, as an emptyDir is, means no group, unless fsGroup has set its
	# setgid bit.
	return if ($mode & S_IWOTH) && !($mode & S_ISGID);

	# In a private folder of root, the group lets nobody in, except for root when that has lost its
	# capabilities.
	my $is_open_to_group = ($mode & S_IRWXG) == S_IRWXG;
	my $is_private_to_root = $uid == 0 && $gid == 0 && ($mode & S_IRWXG) == 0;
	return if !$is_open_to_group && !$is_private_to_root;
	return if !is_in_pod() || !is_in_group($gid);
	return $gid;
}

# The list of the plain files and folders at and below a path, as far as they can be listed.  It has
# no links, and each folder comes before its contents.
sub tree
{
	my ($path) = @_;
	return if !lstat($path);
	return ($path) if -f _;
	return if !-d _;

	my @paths = ($path);
	return @paths if !POSIX::access($path, R_OK);
	for my $name (files_in($path))
	{
		push @paths, tree("$path/$name");
	}
	return @paths;
}

# Does this file belong to another user, and may this one not both read and write it?
sub is_closed_to_us
{
	my ($path) = @_;
	my $uid = owner($path);
	return 0 if !defined $uid || $uid == $>;
	my $needed = R_OK | W_OK;
	$needed |= X_OK if -d $path;
	return !POSIX::access($path, $needed) && $!{EACCES};
}

sub fail_for_owner
{
	my ($path) = @_;
	my $kind = -d $path ? 'folder' : 'file';
	my $owner = user_name((stat($path))[4]);
	my $user = user_name($>);
	fail("$kind \"$path\" belongs to the user $owner, and the user $user may not use it",
		$ACCESS_HINT);
	return;
}

# Call fail() unless this user can enter etcd's folder "member", and work in the instance's.
# $nearest is $folder if that exists, and otherwise the nearest folder above it.
sub check_access
{
	my ($etcd_folder, $folder, $nearest) = @_;
	return if can_change_user();
	fail_for_owner($nearest) if !POSIX::access($nearest, W_OK | X_OK);
	fail_for_owner($etcd_folder) if -d $etcd_folder && !POSIX::access($etcd_folder, X_OK);
	return if $nearest ne $folder;
	check_owner_is_trusted($folder) if !is_in_pod();

	# The server needs neither old lock files, nor sockets, nor core dumps.
	my @data = grep { !m{/(?:postmaster\.pid|\.s\.[^/]*|core[^/]*)\z} } tree("$folder/data");
	for my $path ("$folder/launcher.lock", "$folder/server.lock", "$folder/run", @data)
	{
		fail_for_owner($path) if is_closed_to_us($path);
	}
	return;
}

# Whoever has made the files decides what the server runs.  So they must be our own, root's, or
# those of one of our groups.  Root trusts only its own.
sub check_owner_is_trusted
{
	my ($folder) = @_;
	my ($uid, $gid) = (stat($folder))[ 4, 5 ];
	fail_for_owner($folder) if $uid != $> && $uid != 0 && !is_in_group($gid);
	return if $> != 0;
	for my $path ($folder, "$folder/data")
	{
		fail_for_owner($path) if owner($path);
	}
	return;
}

# For root: give "data" to the server's user, and the rest to the owner of the folder.  If that
# owner is not root, this process becomes the server's user, with $group in addition unless that is
# undef: the owner could redirect what root writes there.  Calls fail() if a step fails.
sub reclaim
{
	my ($folder, $server_uid, $group) = @_;
	for my $name (files_in($folder))
	{
		my $path = "$folder/$name";
		my $is_data = $name =~ /\Adata/;
		my $uid = $is_data ? $server_uid : owner("$folder/.");

		# chown changes a folder after its contents, so the top shows whether an earlier one has
		# finished.  But in the server's data, another user may have made single files.
		my @examined = $is_data ? tree($path) : ($path);
		my $has_other_owner = any { owner($_) != $uid } @examined;
		run(undef, undef, qw(chown -R -h), "+$uid", $path) if $has_other_owner;
	}
	become_user($server_uid, $group) if owner("$folder/.") != 0;
	return;
}

sub become_user
{
	my ($uid, $extra_group) = @_;
	my $user = user_name($uid);
	my (undef, $gid) = PgQuorum::Base::Common::ids_of($user);
	my $groups = PgQuorum::Base::Common::groups_of($user);
	$groups .= " $extra_group" if defined $extra_group;
	$) = $groups;    ## no critic (RequireLocalizedPunctuationVars)
	POSIX::setgid($gid) or fail("could not become the user $user: $!");
	POSIX::setuid($uid) or fail("could not become the user $user: $!");
	return;
}

# Clear away what a killed start may have left before it had shared it: an unfinished "data.new",
# and the folders of self-signed certificates.  These can be made again, but another user can only
# rename them, to "abandoned.N".  They go as soon as somebody may remove them.  Calls fail() if a
# step fails.
sub clear_leftovers
{
	my ($folder) = @_;
	my @names = grep { /\A(?:data\.new|\w+-tls|abandoned\.\d+)\z/ } files_in($folder);
	for my $name (@names)
	{
		my $path = "$folder/$name";
		my $is_closed = any { is_closed_to_us($_) } tree($path);
		my $has_certificates = $name =~ /-tls/;
		if ($is_closed)
		{
			my $inode = (lstat($path))[1];
			rename($path, "$folder/abandoned.$inode")
			  or fail("could not rename folder \"$name\": $!");
		}
		elsif (!$has_certificates)
		{
			run(undef, undef, qw(rm -rf), $path);
		}
	}
	return;
}

# Open the files of this user and of the server's to a group, as the kubelet does for fsGroup: it
# may not do that again.  The copies of keys in "run" stay private.  Failures are ignored.
sub share
{
	my ($folder, $server_uid, $group) = @_;

	# The dot makes tree() go through $folder if that is a link.
	my @paths = grep { !m{\A\Q$folder\E/\./run/} } tree("$folder/.");
	share_own_files($group, @paths);
	return if $server_uid == $>;

	local $) = "$group $group";
	local $> = $server_uid;
	share_own_files($group, @paths);
	return;
}

# share() for those of the paths that belong to the effective user
sub share_own_files
{
	my ($group, @paths) = @_;
	for my $path (@paths)
	{
		my ($mode, $uid, $gid) = (lstat($path))[ 2, 4, 5 ];
		next if !defined $mode || $uid != $>;

		my $group_bits = S_ISDIR($mode) ? S_IRWXG | S_ISGID : S_IRGRP | S_IWGRP;
		my $wanted_mode = $mode | $group_bits;

		# "data" is closed to all others, which PostgreSQL does not check with the shim.
		$wanted_mode &= ~S_IRWXO if $path =~ m{/\./data\z};
		next if $gid == $group && $mode == $wanted_mode;

		POSIX::lchown(-1, $group, $path) or next;
		chmod(S_IMODE($wanted_mode), $path); # unchecked: check_access() tells the user who needs it
	}
	return;
}

1;
