# PgQuorum::Command::RootPassword - the password that "auth on" gives the store's user root.
#
# pg_quorum needs none, since a superuser of PostgreSQL acts as root.  But in an etcd that is
# restored from a backup, only root can take a snapshot or disable authentication.
#
# The password is kept in a file that outlasts the member, because the way back to etcd begins with
# "destroy".  The file is never replaced, so it fits all backups that were made since.  It goes only
# with a member that has left its cluster (Departure.pm).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/RootPassword.pm

package PgQuorum::Command::RootPassword;

use strict;
use warnings;
use File::Basename 'dirname';
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Discard;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::Roles;
use PgQuorum::Member;

use constant FAILURE => 'the user root has not got a password';

# Could nobody manage an etcd with this store's users?  src/backup/save.c warns by the same rule.
sub is_missing
{
	my ($member) = @_;
	my $query = q{SELECT bool_or(has_password) FROM quorum.users WHERE 'root' = ANY (roles)};
	return 0 if PgQuorum::Cluster::Majority::change($member, FAILURE, $query) eq 't';
	return !PgQuorum::Backup::Contents->of_member($member)->{certified}{root};
}

sub path_of
{
	my ($member) = @_;
	return dirname(PgQuorum::Backup::Discard::folder_for_copies($member))
	  . "/$member->{name}.root-password";
}

# The password in the file, which is made if it is missing.  Undef if that fails.
sub kept_password
{
	my ($path) = @_;
	local $PgQuorum::Base::Common::ON_FAILURE = sub { warning($_[0]); die "failed\n" };
	my $kept = eval {
		make_folder(dirname($path), oct(755));
		write_file($path, PgQuorum::Cluster::Trust::random_word() . "\n", oct(600)) if !-s $path;
		my ($password) = read_file($path) =~ /\A\s*([!-~]{1,72})\s*\z/a;
		$password // fail("\"$path\" does not have one word of printable ASCII");
	};
	return $kept;
}

# Give root the password, and say where it is.  The file comes before the store, so that no
# interruption loses it.
sub give
{
	my ($member) = @_;
	my $path = path_of($member);
	my $kept = kept_password($path);
	my $password = $kept // PgQuorum::Cluster::Trust::random_word();
	my $secret = PgQuorum::Member::quote($password);
	PgQuorum::Cluster::Majority::change($member, FAILURE,
		PgQuorum::Command::Roles::STOP_LOGGING
		  . "SELECT quorum.user_change_password('root', $secret)");

	my $which = defined $kept ? "in \"$path\"" : $password;
	relay(  "The user \"root\" has got the password $which\n"
		  . "Keep it with your backups: an etcd that is restored from one needs it.\n");
	return;
}

1;
