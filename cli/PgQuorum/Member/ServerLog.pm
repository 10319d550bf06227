# PgQuorum::Member::ServerLog - the log of a member of "create" or "join", and why its server has failed.
#
# The server's standard error goes to $member->log_file.  With logging_collector on, PostgreSQL
# soon continues in a file of its own choice.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/ServerLog.pm

package PgQuorum::Member::ServerLog;

use strict;
use warnings;
use Fcntl qw(O_APPEND O_CREAT O_NONBLOCK O_WRONLY);
use File::Spec;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# So much of the end of a log has all lines of a start that has failed.
use constant END_BYTES => 16 * 1024;

# The collector is a process of its own, and may write its last lines after the postmaster's end.
use constant COLLECTOR_SECONDS => 2;

# Add the output of a server that runs in the foreground to the member's file.  The server
# rotates that (src/member/process/server_log.c).
sub append
{
	my ($member, $text) = @_;
	my $path = $member->log_file;
	my $append = sub {
		sysopen(my $out, $path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, oct(600)) or return;
		write_all($out, $text);    # unchecked: the standard error has the lines too
		return close($out);
	};
	PgQuorum::Base::Common::with_rights_of($member->{user}, $append);
	return;
}

# A part of a file, as for "tail -c"; empty if it cannot be read
sub part_of
{
	my ($member, $path, $part) = @_;
	my ($status, $text) = capture($member->{user}, undef, 'tail', '-c', $part, $path);
	return $status == 0 ? $text : '';
}

# The file in which the collector has continued the last start's log, or undef
sub collector_file
{
	my ($member) = @_;
	my $list = "$member->{data}/current_logfiles";
	return if !-e $list;
	my $end = part_of($member, $member->log_file, END_BYTES);
	return if $end !~ /Future log output will appear .*\n\z/;    # no error of SQL: the server's log
	my ($path) = part_of($member, $list, '+1') =~ /^\w+ (.+)/m;
	return defined $path ? File::Spec->rel2abs($path, $member->{data}) : undef;
}

# The file that has the last lines of the server
sub last_file
{
	my ($member) = @_;
	return collector_file($member) // $member->log_file;
}

# The lines of a server's log that say why it has not started, or ''
sub cause_in
{
	my ($log) = @_;
	my $details = qr/(?:.*\b(?:DETAIL|HINT|CONTEXT): .*\n)*/;
	my ($fatal) = $log =~ /\b((?:FATAL|PANIC): .*\n$details)/;
	return '' if !$fatal;

	# Why a socket has failed stands only in the line before the warning about it.
	my ($socket) = $log =~ /\b(LOG: .*\n)$details.*\bWARNING: .*\n.*\bFATAL: /;

	# The same holds for what is wrong in a configuration file.
	my $bad_file = qr/configuration file |could not load \S*pg_hba/;    # no error of SQL: the log
	my ($setting) = $log =~ /\b(LOG: .*\n$details).*\bFATAL: +$bad_file/;
	return ($socket // $setting // '') . $fatal;
}

# Why a start has failed, or ''.  Before it, the member's file had so many bytes.
sub cause_since
{
	my ($member, $bytes) = @_;
	my $size = -s $member->log_file // 0;
	return '' if $size == $bytes;
	my $first_byte = $size > $bytes ? $bytes + 1 : 1;
	my $cause = cause_in(part_of($member, $member->log_file, "+$first_byte"));
	return $cause if $cause;

	my $collected = collector_file($member) // return '';
	my $has_cause = sub {
		my $end = part_of($member, $collected, END_BYTES);
		$cause = cause_in($end =~ s/.*starting PostgreSQL//sr);
		return $cause ne '';
	};
	wait_for(COLLECTOR_SECONDS, $has_cause);
	return $cause;
}

1;
