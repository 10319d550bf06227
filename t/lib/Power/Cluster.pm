# Power::Cluster - the cases of Power::Cuts from which a member returns with the help of two others.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Cluster.pm

package Power::Cluster;

use strict;
use warnings;
use BadPages qw(blocks_with harm);
use HostServers 'pg_ctl';
use Timeout 'eventually';

sub votes
{
	my ($host) = @_;
	my $voters = $host->try_sql(
		'SELECT count(*) FROM quorum.members, quorum.read_barrier() WHERE NOT is_learner');
	return ($voters // 0) == 3;
}

sub damage_page
{
	my ($cuts) = @_;
	my $host = $cuts->host;
	$host->sql(
		"SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('a/' || i, repeat('DOOMED', 100))) FROM generate_series(1, 100) i"
	);
	my $file = $host->data_dir . '/' . $host->sql("SELECT pg_relation_filepath('quorum.mvcc')");
	$host->pg_quorum('stop');
	my @blocks = blocks_with($host->path($file), qr/DOOMED/);
	harm($host->path($file), 'garbage', $blocks[ @blocks / 2 ]);
	$host->must([ 'sync', $file ]);
	return;
}

sub cases
{
	return (
		{
			name => 'the note of an unsafe setting',
			sites => ['src/member/membership/powerloss.c write_boots rename'],
			call => qr/^postgres rename \S+ pg_quorum\.unsafe$/,
			trigger => sub {
				$_[0]
				  ->start_sql('ALTER SYSTEM SET full_page_writes = off; SELECT pg_reload_conf()');
			},
			recover => sub {
				my $host = $_[0]->host;
				my $is_noted = -e $host->path($host->data_dir . '/pg_quorum.unsafe');
				$host->append_file($host->data_dir . '/postgresql.auto.conf',
					"full_page_writes = on\n");
				pg_ctl($host, 'start');
				return if !$is_noted;
				eventually(
					'a member with the note is quarantined',
					sub {
						($host->try_sql('SELECT quarantined FROM quorum.status') // '') =~
						  /may be lost/;
					});
				$host->pg_quorum(qw(rejoin --yes));
			},
			check => sub {
				my $host = $_[0]->host;
				eventually('it votes', sub { votes($host) });
			}
		},
		{
			name => 'the note of damage',
			sites => ['src/member/damage/damage_file.c write_file durable_rename'],
			call => qr/^postgres rename \S+ pg_quorum\.damage$/,
			prepare => \&damage_page,
			trigger => sub {
				$_[0]->host->start("pg_quorum start; pg_quorum psql -c 'SELECT quorum.check()'",
					merge => 1);
			},
			recover => sub {
				my $host = $_[0]->host;
				pg_ctl($host, 'start');
				eventually(
					'the member mends itself',
					sub {
						($host->try_sql('SELECT count(*) FROM quorum.check()') // 1) == 0
						  && votes($host);
					});
			}
		});
}

1;
