# PgQuorum::DefaultCluster - keeping Debian's psql and pg_dump at the server that they had.
#
# Without a host or a port, Debian's pg_wrapper connects to the only cluster of the machine, and
# otherwise to port 5432.  A member counts as a cluster.  So it would become the default beside a
# database that is none, as Patroni's often is, or take the default from one with another port.
#
# In these cases a rule in user_clusters(5) names the server that is the default without members.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/DefaultCluster.pm

package PgQuorum::DefaultCluster;

use strict;
use warnings;
use List::Util 'max';
use POSIX 'W_OK';
use PgQuorum::Common;

use constant RULES_FILE => '/etc/postgresql-common/user_clusters';
use constant { DEFAULT_PORT => 5432, DEFAULT_SOCKETS => '/var/run/postgresql' };

# The end of our rule's line.  The first rule that fits counts, so ours is the last.
use constant MARK => '# by pg_quorum: no member is the default; add your rules above';

sub is_member
{
	my ($cluster, $member) = @_;
	return 1 if "$cluster->{version}/$cluster->{name}" eq "$member->{version}/$member->{cluster}";
	return $cluster->{name} =~ /\Aquorum_/
	  && -e "/etc/postgresql/$cluster->{version}/$cluster->{name}/pg_quorum.conf";
}

# A setting of a cluster; undef if it has none, or a mistake in its files
sub whole_setting
{
	my ($cluster, $name) = @_;
	my @show = (qw(pg_conftool --short), @$cluster{qw(version name)}, 'show', $name);
	my ($status, $output) = capture(undef, undef, @show);
	return $status == 0 ? $output =~ s/\n\z//r : undef;
}

# The same, but only the first element of a list
sub setting_of
{
	my ($cluster, $name) = @_;
	my ($first_word) = (whole_setting($cluster, $name) // '') =~ /([^,\s]+)/;
	return $first_word;
}

# Debian's clusters, each with its "version" and "name".  pg_lsclusters would fail at a mistake in
# the files of any.
sub clusters
{
	my @files = glob('/etc/postgresql/[0-9]*/*/postgresql.conf');
	return map { m{([^/]+)/([^/]+)/[^/]+\z} ? { version => $1, name => $2 } : () } @files;
}

# A rule names a socket.  If it named a cluster that is dropped later, pg_wrapper would print a
# warning into each dump.
sub rule_for
{
	my ($version, $sockets, $port) = @_;
	return "* * $version $sockets:$port * ${\ MARK}\n";
}

# The line that the machine needs while it has this member; empty if it needs none
sub needed_rule
{
	my ($member) = @_;
	my @others = grep { !is_member($_, $member) } clusters();
	if (!@others)
	{
		my @versions = map { m{/([\d.]+)/bin/} } glob('/usr/lib/postgresql/*/bin/psql');
		return @versions ? rule_for(max(@versions), DEFAULT_SOCKETS, DEFAULT_PORT) : '';
	}
	return '' if @others > 1;
	my ($only) = @others;
	my $port = setting_of($only, 'port') // DEFAULT_PORT;
	return '' if $port eq DEFAULT_PORT;
	my $sockets = setting_of($only, 'unix_socket_directories') // DEFAULT_SOCKETS;
	return rule_for($only->{version}, $sockets, $port);
}

sub read_rules
{
	return -e RULES_FILE ? read_file(RULES_FILE) : '';
}

# The text of the file, with $rule in place of our earlier one
sub with_rule
{
	my ($text, $rule) = @_;
	$text =~ s/^.*\Q${\ MARK}\E.*\n?//mg;
	$text .= "\n" if $rule ne '' && $text =~ /[^\n]\z/;
	return $text . $rule;
}

# In a container, the file is on no volume.  There, no other server needs a rule.
sub is_read_only
{
	return !POSIX::access(RULES_FILE, W_OK) && $!{EROFS};
}

sub write_rule
{
	my ($rule) = @_;
	return if is_read_only();
	my $old = read_rules();
	my $new = with_rule($old, $rule);
	write_file(RULES_FILE, $new, oct(644)) if $new ne $old;
	return;
}

# Would keep() change nothing?
sub is_kept
{
	my ($member) = @_;
	return 1 if !$member->{cluster} || is_read_only();
	my $rules = read_rules();
	return with_rule($rules, needed_rule($member)) eq $rules;
}

# Bring the rule up to date, for a member that exists or is about to.
sub keep
{
	my ($member) = @_;
	write_rule(needed_rule($member)) if $member->{cluster};
	return;
}

# After a member's cluster was dropped: the rule goes with the last one.
sub release
{
	my ($member) = @_;
	return if !$member->{cluster};
	my @members = grep { is_member($_, $member) } clusters();
	write_rule('') if !@members;
	return;
}

1;
