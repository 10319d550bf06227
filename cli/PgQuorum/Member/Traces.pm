# PgQuorum::Member::Traces - what a machine still has of members whose description is missing.
#
# The description is the file "member" in the member's folder.  Without it, a member shows in its
# link, its certificates, its instance, or its unit.  Remains.pm draws the conclusions.
#
# A "trace" is a hash with the member's "name", the "path" that shows it, and those fields of a
# PgQuorum::Member that follow from it.  A trace of an instance has "data".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Traces.pm

package PgQuorum::Member::Traces;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Member;
use PgQuorum::Member::Unit;

use constant STAT_OWNER => 4;

sub owner_of
{
	my ($path) = @_;
	return user_name((stat($path))[STAT_OWNER]);
}

# In the place of a member's folder: a link that leads to no description, or files without one
sub in_home
{
	my ($home) = @_;
	my @traces;
	for my $name (grep { !/\A\./ } -r $home ? files_in($home) : ())
	{
		my $folder = "$home/$name";
		next if -e "$folder/member";
		if (-e "$folder/data/PG_VERSION")
		{
			push(@traces, { name => $name, path => "$folder/data", data => "$folder/data" });
		}
		elsif (-l $folder || -d "$folder/tls")
		{
			push(@traces, { name => $name, path => -l $folder ? $folder : "$folder/tls" });
		}
	}
	return @traces;
}

sub of_units
{
	my @units = grep { !-e "$_->{home}/$_->{name}/member" } PgQuorum::Member::Unit::all();
	return grep { $_->{home} eq PgQuorum::Member::home() } @units;
}

# All traces that this user can find, those of instances first
sub all
{
	my @traces = in_home(PgQuorum::Member::home());
	return (@traces, $> == 0 ? of_units() : ());
}

# The traces of the member with this name
sub of_name
{
	my ($name) = @_;
	return grep { $_->{name} eq $name } all();
}

# A PgQuorum::Member from a trace, which is enough to examine, stop and remove what is left
sub member_from
{
	my ($name, $trace) = @_;
	my %fields = (%$trace, name => $name, home => PgQuorum::Member::home());
	$fields{data} //= "$fields{home}/$name/data";
	$fields{port} //= PgQuorum::Member::DEFAULT_PORT;
	$fields{bin} //= PgQuorum::Member::newest_postgres();
	$fields{user} = -e $fields{data} ? owner_of($fields{data}) : user_name($>);
	return bless \%fields, 'PgQuorum::Member';
}

1;
