# PgQuorum::Launcher::Owners - whose the member's files are, when the user changes between starts.
#
# Root gives them to the server's user.  Anybody else uses them as they are, through their group
# (src/shim/shim.c).  Nothing is copied or moved, so each step can be interrupted, and needs no space.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Owners.pm

package PgQuorum::Launcher::Owners;

use strict;
use warnings;
use Fcntl ':mode';
use List::Util qw(any first);
use POSIX qw(R_OK W_OK X_OK);
use PgQuorum::Common;

# CHOWN, DAC_OVERRIDE, KILL, SETGID and SETUID
use constant CAPABILITIES => 0b1110_0011;

my $HINT =
  'In a pod, set securityContext.fsGroup, with fsGroupChangePolicy "Always", or set securityContext.runAsUser to that user.'
  . '  Otherwise run the command as that user, or give the folder to this one with "chown -R", or to the group of both with "chmod -R g+rwX".';

# The kubelet sets this in each container.
sub is_in_pod { return defined $ENV{KUBERNETES_SERVICE_HOST} }

sub is_in_group
{
	my ($gid) = @_;
	return any { $_ == $gid } split(' ', $));
}
sub owner { my ($path) = @_; return (lstat($path))[4] }

# In a container, root may lack the capabilities, or be the only user.
sub can_change_user
{
	return 0
	  if $> != 0
	  || -e '/proc/self/uid_map' && read_file('/proc/self/uid_map') =~ /\A\s*0\s+\d+\s+1\s*\z/;
	my ($effective) = read_file('/proc/self/status') =~ /^CapEff:\s*\w*(\w\w)$/m;
	return (hex($effective) & CAPABILITIES) == CAPABILITIES;
}

# The id of the server's user for a folder of the launcher
sub server_uid
{
	my ($folder) = @_;
	return can_change_user()
	  ? owner("$folder/.") || owner("$folder/data") || getpwnam('postgres') || 65_534
	  : $>;
}

# The group that is to have all files below this folder, or undef.  A pod's volume shows it by its mode.
# One that is open to all, as an emptyDir is, means no group, unless fsGroup has set its setgid bit.
# In a private folder of root it lets nobody in, except for root when that has lost its capabilities.
sub sharing_group
{
	my ($folder) = @_;
	my ($mode, $uid, $gid) = (stat($folder))[ 2, 4, 5 ];
	return if ($mode & (S_IWOTH | S_ISGID)) == S_IWOTH;
	my $is_meant = ($mode & S_IRWXG) == S_IRWXG || $uid == 0 && $gid == 0 && ($mode & S_IRWXG) == 0;
	return is_in_pod() && $is_meant && is_in_group($gid) ? $gid : undef;
}

# The plain files and folders at and below a path, as far as they can be listed
sub tree
{
	my ($path) = @_;
	return () if !lstat($path) || !-f _ && !-d _;
	return ($path,
		-d _ && POSIX::access($path, R_OK) ? map { tree("$path/$_") } files_in($path) : ());
}

sub is_denied
{
	my ($path) = @_;
	return !POSIX::access($path, R_OK | W_OK | (-d $path ? X_OK : 0)) && $!{EACCES};
}

sub refuse
{
	my ($path) = @_;
	return fail(
		  (-d $path ? 'folder' : 'file')
		. " \"$path\" belongs to the user "
		  . user_name((stat($path))[4])
		  . ', and the user '
		  . user_name($>)
		  . ' may not use it',
		$HINT);
}

# End unless this user can read etcd's folder, and work in the launcher's.  $nearest is that, or the next one above that exists.
sub check
{
	my ($etcd, $folder, $nearest) = @_;
	return if can_change_user();
	refuse($nearest) if !POSIX::access($nearest, W_OK | X_OK);
	refuse($etcd) if -d $etcd && !POSIX::access($etcd, X_OK);
	return if $nearest ne $folder;

	# whoever has made the files decides what the server runs
	my ($uid, $gid) = (stat($folder))[ 4, 5 ];
	refuse($folder) if $uid != $> && $uid != 0 && !is_in_group($gid) && !is_in_pod();
	refuse($_) for grep { $> == 0 && owner($_) && !is_in_pod() } $folder, "$folder/data";

	my @needed = grep { !m{/(?:postmaster\.pid|\.s\.[^/]*|core[^/]*)\z} } tree("$folder/data");
	my $denied = first { (owner($_) // $>) != $> && is_denied($_) }
	  (map { "$folder/$_" } qw(launcher.lock server.lock run)), @needed;
	refuse($denied) if defined $denied;
	return;
}

# For root: give "data" to the server's user, and the rest to the owner of the folder.  What root wrote in
# a folder of another user, that user could redirect, so it becomes that user.
sub reclaim
{
	my ($folder, $server_uid, $group) = @_;
	for my $name (files_in($folder))
	{
		my $is_servers = $name =~ /\Adata/;
		my $uid = $is_servers ? $server_uid : owner("$folder/.");
		# chown changes a folder after its contents
		run(undef, undef, qw(chown -R -h), "+$uid", "$folder/$name")
		  if any { owner($_) != $uid } $is_servers ? tree("$folder/$name") : "$folder/$name";
	}
	become($server_uid, $group) if owner("$folder/.") != 0;
	return;
}

sub become
{
	my ($uid, $group) = @_;
	my $user = user_name($uid);
	my (undef, $gid) = PgQuorum::Common::ids_of($user);
	my $groups = join(' ', PgQuorum::Common::groups_of($user), $group // ());
	$) = $groups;    ## no critic (RequireLocalizedPunctuationVars)
	POSIX::setgid($gid) and POSIX::setuid($uid) or fail("could not become the user $user: $!");
	return;
}

# A start that was killed may have left folders that it had not shared yet.  These can be made
# again, but another user can only rename them.  They go as soon as somebody may remove them.
sub clear_leftovers
{
	my ($folder) = @_;
	for my $name (grep { /\A(?:data\.new|\w+-tls|abandoned\.\d+)\z/ } files_in($folder))
	{
		my $path = "$folder/$name";
		if (any { owner($_) != $> && is_denied($_) } tree($path))
		{
			rename($path, "$folder/abandoned." . (lstat($path))[1])
			  or fail("could not rename folder \"$name\": $!");
		}
		elsif ($name !~ /-tls/) { run(undef, undef, qw(rm -rf), $path) }
	}
	return;
}

# Do what the kubelet does for fsGroup, since it may not do it again.  The copies of keys stay private,
# and "data" is closed to all others, which PostgreSQL does not check with the shim.
sub share
{
	my ($folder, $server_uid, $group) = @_;
	my @paths = grep { !m{\A\Q$folder\E/\./run/} } tree("$folder/.");
	share_own($group, @paths);
	return if $server_uid == $>;
	local $) = "$group $group";
	local $> = $server_uid;
	return share_own($group, @paths);
}

sub share_own
{
	my ($group, @paths) = @_;
	for my $path (@paths)
	{
		my ($mode, $uid, $gid) = (lstat($path))[ 2, 4, 5 ] or next;
		my $wanted = $mode | (S_ISDIR($mode) ? S_IRWXG | S_ISGID : S_IRGRP | S_IWGRP);
		$wanted &= ~S_IRWXO if $path =~ m{/\./data\z};
		next if $uid != $> || $gid == $group && $mode == $wanted;
		POSIX::lchown(-1, $group, $path)
		  && chmod(S_IMODE($wanted), $path)
		  ;    # unchecked: only another user needs it, and check() tells that one
	}
	return;
}

1;
