# PgQuorum::Member::Nameless - a name for a user who has only a number, as is usual in containers.
#
# initdb insists on one.  The library nss_wrapper makes it up, from files that the caller keeps.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Nameless.pm

package PgQuorum::Member::Nameless;

use strict;
use warnings;
use List::Util 'first';
use PgQuorum::Base::Common;

# Returns the library for LD_PRELOAD, and then its variables.  $put gets the name and the text of a
# file, writes it, and returns its path.
sub make_up_name
{
	my ($uid, $put) = @_;
	my $library = first { -e } glob('/usr/{lib,lib64,lib/*-linux-*}/libnss_wrapper.so');
	if (!$library)
	{
		fail(
			"the user $uid has no name, which PostgreSQL needs for the first start",
			'Install libnss-wrapper, or add the user to /etc/passwd.');
	}
	return (
		$library,
		NSS_WRAPPER_PASSWD => $put->('passwd', "quorum:x:$uid:65534::/:/bin/sh\n"),
		NSS_WRAPPER_GROUP => $put->('group', "nogroup:x:65534:\n"));
}

# The variables with which initdb runs for a member of "create" or "join"
sub initdb_environment
{
	my ($member) = @_;
	return if defined getpwuid($>);
	my $put = sub {
		my ($name, $text) = @_;
		write_file($member->file($name), $text, oct(644));
		return $member->file($name);
	};
	return (LD_PRELOAD => make_up_name($>, $put));
}

1;
