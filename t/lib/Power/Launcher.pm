# Power::Launcher - the cases of Power::Cuts for "pg_quorum etcd", as a single member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Launcher.pm

package Power::Launcher;

use strict;
use warnings;
use Hosts::Member;
use Launched;
use Test::More;

use constant { DATA => '/srv/etcd/data', LOG => '/srv/etcd/etcd.log' };

# The latest launcher
my $member;

sub launch
{
	my ($cuts) = @_;
	my @flags = (
		'--data-dir=' . DATA,
		'--log-outputs=stderr,' . LOG,
		'--enable-log-rotation',
		'--log-rotation-config-json={"maxsize": 1}');
	$cuts->host->must([qw(install -d -o postgres /srv/etcd)]) if !$member;
	$member = Launched->start($cuts->host, \@flags, user => 'postgres');
	return $member;
}

sub start { my ($cuts) = @_; return launch($cuts)->await_ready }

# Stop the member, and change its files with a script.
sub stop_and_run
{
	my ($cuts, $script, $user) = @_;
	$member->stop;
	$cuts->host->must(
		"set -e; cd /srv/etcd; $script; sync -f .",
		user => $user // 'postgres',
		env => { ETCDCTL_API => 3 });
	return;
}

# A case within the first start
sub in_first_start
{
	my (%case) = @_;
	return {
		%case,
		prepare => sub { $_[0]->ledger->forget; stop_and_run($_[0], 'rm -r data') },
		trigger => \&launch,
		is_over => sub { scalar($member->output =~ /ready to serve/) }
	};
}

# A case within a stop, which leaves a snapshot
sub in_stop
{
	my (%case) = @_;
	return {
		%case,
		trigger => sub { $member->signal('TERM'); return $member },
		recover => sub {
			my ($cuts) = @_;
			my ($cli) = Hosts::Member::folders();
			my $snapshot = DATA . '/member/snap/db';
			my $verdict =
			  $cuts->host->must("[ ! -e $snapshot ] || $cli/../scripts/restore --check $snapshot");
			like($verdict, qr/\A\z|is whole/, 'there is no snapshot, or a whole one');
			$cuts->start;
		}
	};
}

sub restore_snapshot
{
	my ($cuts) = @_;
	$cuts->ledger->end_writing;
	$cuts->ledger->expect_restore;
	$member->etcdctl(qw(snapshot save /srv/etcd/snapshot));
	$member->etcdctl(qw(put after-the-snapshot yes));
	$cuts->host->must([qw(chown postgres /srv/etcd/snapshot)]);
	stop_and_run($cuts,
		'etcdctl snapshot restore snapshot --data-dir restored; rm -r data/member; mv restored/member data; rmdir restored'
	);
	return;
}

sub cases
{
	return (
		in_first_start(
			name => 'the name of a new instance',
			sites => ['cli/PgQuorum/Launcher/Instance.pm make rename'],
			call => qr{^perl rename \S+/data\.new \S+/data$}),
		in_first_start(
			name => 'a file of the first start',
			sites => ['cli/PgQuorum/Base/Files.pm write_and_rename_drafts rename'],
			call => qr/^perl rename \S+\.new-\w+ /,
			is_drawn => 1),
		in_stop(
			name => 'the name of the last snapshot',
			sites => ['src/member/worker/last_snapshot.c write_file durable_rename'],
			call => qr/^postgres rename \S+ pg_quorum\.snapshot$/),
		in_stop(
			name => 'the move of the last snapshot',
			sites => ['cli/PgQuorum/Launcher/Directory.pm move_snapshot rename'],
			call => qr{^perl rename \S+/pg_quorum\.snapshot \S+/db$}),
		{
			name => 'the instance before a restore',
			sites => ['cli/PgQuorum/Launcher/Directory.pm set_aside rename'],
			call => qr/^perl rename \S+ \S+\.old-\d+$/,
			prepare => \&restore_snapshot,
			trigger => \&launch,
			check =>
			  sub { is($member->insist(qw(get after-the-snapshot)), '', 'the restore counts') }
		},
		{
			name => 'the leftovers of another user',
			sites => ['cli/PgQuorum/Launcher/Owners.pm clear_leftovers rename'],
			call => qr{^perl rename \S+/data\.new \S+/abandoned\.\d+$},
			prepare => sub { stop_and_run($_[0], 'mkdir -m 700 data/pg_quorum/data.new', 'root') },
			trigger => \&launch
		},
		{
			name => "the rotation of the launcher's log",
			sites => ['cli/PgQuorum/Launcher/Rotation.pm rotate rename'],
			call => qr{^perl rename \S*/etcd\.log },
			prepare => sub { stop_and_run($_[0], 'yes a line | head -c 1M >>etcd.log') },
			trigger => \&launch
		});
}

1;
