# Power::Command - the cases of Power::Cuts for the command pg_quorum, with a single member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Command.pm

package Power::Command;

use strict;
use warnings;
use Hosts::Member;
use Test::More;

use constant { BACKUP => '/srv/backups/copy', EARLIER => "not a backup\n" };

sub creation { my ($host) = @_; return ('create', $host->own_options) }

sub create
{
	my ($host) = @_;
	$host->pg_quorum(creation($host));
	return;
}

sub start_command
{
	my ($cuts, @arguments) = @_;
	return $cuts->host->start([ 'pg_quorum', @arguments ], stdin => '', merge => 1);
}

sub doctor_is_content
{
	my ($cuts) = @_;
	my (undef, $findings) = $cuts->host->run([qw(pg_quorum doctor)]);
	return unlike($findings, qr/certificate|interrupted/, 'the doctor finds nothing left over');
}

# A case within "create", which is then repeated
sub in_create
{
	my (%case) = @_;
	return {
		%case,
		is_drawn => 1,
		prepare => sub { $_[0]->ledger->forget; $_[0]->host->pg_quorum(qw(destroy --yes)) },
		trigger => sub { start_command($_[0], creation($_[0]->host)) },
		recover => sub { $_[0]->host->pg_quorum(creation($_[0]->host), '--if-needed') },
		check => \&doctor_is_content
	};
}

# A case within "renew" with these options.  The member must serve before that is repeated.
sub in_renewal
{
	my (%case) = @_;
	my @command = ('renew', @{ $case{options} // [] });
	return {
		%case,
		trigger => sub { start_command($_[0], @command) },
		check => sub { $_[0]->host->pg_quorum(@command); doctor_is_content($_[0]) }
	};
}

sub has_one_backup_or_both
{
	my ($cuts) = @_;
	my $host = $cuts->host;
	return pass('the earlier file is in its place') if $host->read_file(BACKUP) eq EARLIER;
	my ($cli) = Hosts::Member::folders();
	is($host->read_file(BACKUP . '.kept'), EARLIER, 'the earlier file is kept');
	return like($host->must([ "$cli/../scripts/restore", '--check', BACKUP ]),
		qr/is whole/, 'and the new one is whole');
}

# A case within a backup that has to keep the file in its place
sub in_backup
{
	my (%case) = @_;
	return {
		%case,
		prepare => sub {
			my $host = $_[0]->host;
			$host->must('rm -rf /srv/backups && mkdir /srv/backups');
			$host->write_file(BACKUP, EARLIER);
			$host->must([qw(sync -f /srv)]);
		},
		trigger => sub { start_command($_[0], 'backup', BACKUP) },
		check => \&has_one_backup_or_both
	};
}

sub cases
{
	my $replace = 'cli/PgQuorum/Base/Files.pm write_and_rename_drafts rename';
	return (
		in_create(
			name => 'a folder of create',
			sites => ['cli/PgQuorum/Base/Common.pm make_folder rename'],
			call => qr/^perl rename \S+\.new /),
		in_create(
			name => 'a file of create',
			sites => [$replace],
			call => qr/^perl rename \S+\.new-\w+ /),
		in_renewal(
			name => 'the folder of new certificates',
			sites => ['cli/PgQuorum/Member/Certificates.pm make mv'],
			call => qr{^mv rename \S+/work \S+/ready$}),
		in_renewal(
			name => 'one of the new certificates',
			sites => ['cli/PgQuorum/Member/Certificates.pm move_ready_files mv'],
			call => qr{^mv rename \S+/ready/},
			is_drawn => 1),
		in_renewal(
			name => 'a file of a new authority',
			sites =>
			  [ map { "src/authority/folder.c $_ rename" } qw(folder_replace install_ready) ],
			options => [qw(--authority --yes)],
			call => qr{^postgres rename \S+/(?:draft|ready/\S+) },
			is_drawn => 1),
		in_backup(
			name => 'the second name of an earlier backup',
			sites => ['cli/PgQuorum/Base/Common.pm link_file link'],
			call => qr/^perl link \S+ \S+\.kept$/),
		in_backup(
			name => 'the name of a backup',
			sites => [$replace],
			call => qr{^perl rename \S+ \S*copy$}));
}

1;
