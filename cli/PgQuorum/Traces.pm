# PgQuorum::Traces - what a machine still has of members whose description is missing.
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
#   cli/PgQuorum/Traces.pm

package PgQuorum::Traces;

use strict;
use warnings;
use File::Basename qw(basename dirname);
use List::Util 'any';
use PgQuorum::Common;
use PgQuorum::DefaultCluster;
use PgQuorum::Member;
use PgQuorum::Unit;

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

# The trace for the settings that this command has written into a folder.  Returns nothing if their
# member has a description, in whatever home.
sub of_settings
{
	my ($folder) = @_;
	my $text = read_file("$folder/pg_quorum.conf", owner_of($folder));
	my ($own_folder) = $text =~ m{^ssl_cert_file = '(.*)/tls/member\.crt'}m;
	return if !defined $own_folder || -e "$own_folder/member";
	my ($port) = $text =~ /^port = '(\d+)'/m;
	return { name => basename($own_folder), path => $folder, data => $folder, port => $port };
}

sub debian_fields
{
	my ($folder) = @_;
	my $version = basename(dirname($folder));
	my $bin = "/usr/lib/postgresql/$version/bin";
	return (version => $version, cluster => basename($folder), bin => $bin);
}

# Debian's clusters that a member had.  Their settings and their data can be on two volumes.
sub of_debian
{
	my @traces;
	for my $folder (map { dirname($_) } glob('/etc/postgresql/*/quorum_*/pg_quorum.conf'))
	{
		my $trace = of_settings($folder) // next;
		my %fields = debian_fields($folder);
		my $cluster = { version => $fields{version}, name => $fields{cluster} };
		my $data = PgQuorum::DefaultCluster::whole_setting($cluster, 'data_directory');
		$data //= "/var/lib/postgresql/$fields{version}/$fields{cluster}";
		push(@traces, { %$trace, %fields, data => $data });
	}
	for my $data (map { dirname($_) } glob('/var/lib/postgresql/*/quorum_*/PG_VERSION'))
	{
		my %fields = debian_fields($data);
		next if -e "/etc/postgresql/$fields{version}/$fields{cluster}/postgresql.conf";
		my @described = map { PgQuorum::Member::cluster_name($_) } PgQuorum::Member::names();
		next if any { $_ eq $fields{cluster} } @described;
		my $name = $fields{cluster} =~ s/\Aquorum_//r;
		push(@traces, { %fields, name => $name, path => $data, data => $data });
	}
	return @traces;
}

sub of_units
{
	my @units = grep { !-e "$_->{home}/$_->{name}/member" } PgQuorum::Unit::all();
	return grep { $_->{home} eq PgQuorum::Member::home() } @units;
}

# All traces that this user can find, those of instances first
sub all
{
	my @traces = in_home(PgQuorum::Member::home());
	return @traces if $> != 0;
	my @settings = glob(PgQuorum::Member::ROOTS_DATA . '/*/pg_quorum.conf');
	return (of_debian(), (map { of_settings(dirname($_)) } @settings), @traces, of_units());
}

# The traces of the member with this name.  The name of a cluster has lost hyphens and dots.
sub of_name
{
	my ($name) = @_;
	my $cluster = PgQuorum::Member::cluster_name($name);
	return grep { $_->{name} eq $name || ($_->{cluster} && "quorum_$_->{name}" eq $cluster) } all();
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
