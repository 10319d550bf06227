# PgQuorum::Command::Doctor - "pg_quorum status" and "pg_quorum doctor": showing a diagnosis.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Doctor.pm

package PgQuorum::Command::Doctor;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first max);
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Command::Choose;
use PgQuorum::Member;

# The exit statuses, as Nagios and its kin understand them
use constant { WORKS => 0, HAS_WARNINGS => 1, DOES_NOT_WORK => 2, CANNOT_TELL => 3 };

sub exit_status
{
	my ($diagnosis) = @_;
	return CANNOT_TELL if !defined $diagnosis->{works};
	return DOES_NOT_WORK if !$diagnosis->{works};
	return (any { $_->{severity} ne 'advice' } @{ $diagnosis->{findings} }) ? HAS_WARNINGS : WORKS;
}

sub bytes
{
	my ($number) = @_;
	return if !defined $number;
	my $power = first { $number < 10 * 1024**($_ + 1) || $_ == 4 } 1 .. 4;
	return sprintf('%.0f %s', $number / 1024**$power, qw(kB MB GB TB)[ $power - 1 ]);
}

sub print_table
{
	my (@rows) = @_;
	my @widths = map { my $column = $_; max(map { length($_->[$column] // '') } @rows) } 0 .. $#{ $rows[0] };
	my @lines  = map { my $row = $_; join('|', map { sprintf(' %-*s ', $widths[$_], $row->[$_] // '') } 0 .. $#widths) =~ s/ +\z//r } @rows;
	splice(@lines, 1, 0, join('+', map { '-' x ($_ + 2) } @widths));
	say_line($_) for '', @lines;
	return;
}

sub row_of
{
	my ($member, $diagnosis) = @_;
	my $state = $member->{is_self} ? 'this one' : !defined $member->{reachable} ? 'unknown' : $member->{reachable} ? 'connected' : 'unreachable';
	$state = 'refuses' if $state eq 'unreachable' && ($member->{standing} // 'silent') ne 'silent';
	# "reachable" is the leader's view, in which it always reaches itself
	$state = 'unreachable'
	  if $state eq 'connected' && $member->{role} eq 'leader' && PgQuorum::Cluster::Diagnosis::has_finding($diagnosis, 'leader-unreachable');
	return [
		@$member{qw(name address role)}, $state, $member->{lag},
		defined $member->{round_trip_ms} ? sprintf('%.1f ms', $member->{round_trip_ms}) : undef,
		$member->{version}, map { scalar bytes($_) } @$member{qw(size disk_free)} ];
}

sub print_cluster
{
	my ($diagnosis) = @_;
	print_table([ 'name', 'address', 'role', 'state', 'behind', 'round trip', 'version', 'size', 'disk free' ], map { row_of($_, $diagnosis) } @{ $diagnosis->{members} })
	  if @{ $diagnosis->{members} };
	# A member can lose the leader and find it again, while the term goes on.
	my @leaders = $diagnosis->{leader} ? grep { defined $_->{leader} } @{ $diagnosis->{leader_changes} } : ();
	my ($change) = grep { $_->{term} eq $leaders[-1]{term} } @leaders;
	print_table([ 'cluster', 'revision', 'keys', 'alarms', 'leader since' ],
		[ @$diagnosis{qw(cluster revision keys)}, join(', ', @{ $diagnosis->{alarms} }), $change ? $change->{time} =~ s/T(.*)\..*/ $1 UTC/r : undef ])
	  if defined $diagnosis->{revision};
	return;
}

sub print_findings
{
	my ($diagnosis) = @_;
	for my $finding (@{ $diagnosis->{findings} })
	{
		my $elsewhere = ($finding->{run_on} // $diagnosis->{member}) ne $diagnosis->{member};
		say_line("\n$finding->{severity}: " . $finding->{text} =~ s/\.  /. /gr);
		say_line('    ' . $finding->{command} . ($elsewhere ? "    # on the machine of $finding->{run_on}" : '')) if defined $finding->{command};
	}
	return;
}

# Let the commands choose their member where that is necessary.
sub name_member
{
	my ($diagnosis, $member, $option) = @_;
	my @here = PgQuorum::Member::names();
	for my $finding (grep { defined $_->{command} } @{ $diagnosis->{findings} })
	{
		my $name = $finding->{run_on} // $member->{name};
		my $choice =
		    $member->is_launched ? defined($option->{data} // $option->{name}) && "--data '" . $member->{data_dir} =~ s/'/'\\''/gr . "'"
		  : @here > 1 && (any { $_ eq $name } @here) && "--name $name";
		$finding->{command} =~ s/(?:\A|&& )pg_quorum (?!etcd)[\w-]+\K/ $choice/g if $choice;
	}
	return;
}

# The diagnosis of the member that the options mean, or of what is left of it
sub diagnose
{
	my ($option) = @_;
	my $member = PgQuorum::Command::Choose::find_launched($option);
	if (!$member)
	{
		my $remains = PgQuorum::Command::Choose::remains($option);
		my $incomplete = PgQuorum::Cluster::Diagnosis::of_remains($remains);
		return $incomplete if $incomplete;
		$member = PgQuorum::Command::Choose::usable_member($remains, 'look');
	}
	my $diagnosis = PgQuorum::Cluster::Diagnosis::with_machine($member);
	name_member($diagnosis, $member, $option);
	return $diagnosis;
}

# Show the diagnosis of a member, and return the exit status.
sub report
{
	my ($option, $print_details) = @_;
	my $diagnosis = diagnose($option);
	if ($option->{json})
	{
		say_text(JSON::PP->new->canonical->pretty->space_before(0)->encode($diagnosis));
	}
	else
	{
		say_line($diagnosis->{sentence});
		$print_details->($diagnosis);
		print_findings($diagnosis);
	}
	close_output();
	return exit_status($diagnosis);
}

# The cluster on one screen, at the end of another command
sub show_members
{
	my ($member) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::of_server($member);
	say_line($diagnosis->{sentence});
	print_cluster($diagnosis);
	return;
}

# Scripts take any other status than 0 for a failure.
sub status
{
	my (undef, $option) = @_;
	my $status = report($option, \&print_cluster);
	exit($status == HAS_WARNINGS ? WORKS : $status);
}

# The status of fail() would say that the cluster works.
my $examines;
END { $? = CANNOT_TELL if $examines && $examines == $$ }    ## no critic (RequireLocalizedPunctuationVars)

sub doctor
{
	my (undef, $option) = @_;
	$examines = $$;
	my $status = report($option, sub { say_line('Nothing is wrong.') if !@{ $_[0]{findings} } });
	undef $examines;
	exit $status;
}

1;
