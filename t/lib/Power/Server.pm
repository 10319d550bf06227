# Power::Server - the cases of Power::Cuts for what the server of a single member does.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Server.pm

package Power::Server;

use strict;
use warnings;
use Test::More;
use Time::Piece;
use Timeout 'eventually';

use constant DAY => 86_400;

# Puts of 8 MB that do not compress, and then their removal with their history.  That fills a file of
# the WAL.
use constant FILL_AND_EMPTY => <<'SQL';
SET pg_quorum.request_timeout = '2min';
CREATE TEMP TABLE IF NOT EXISTS noise AS SELECT string_agg(sha512(int4send(i)), NULL) AS bytes FROM generate_series(1, 3200) i;
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put(convert_to('junk/' || i, 'UTF8'), bytes)) FROM noise, generate_series(1, 40) i;
SELECT quorum.delete('junk/', prefix => true);
SELECT quorum.compact(quorum.revision(), physical => true);
SQL

# A case for the truncation of quorum.mvcc or quorum.raft_log
sub shrinking
{
	my ($relation, @sites) = @_;
	my $case = {
		name => "the truncation of $relation",
		sites => [ 'src/storage/truncate.c lock_and_cut RelationTruncate', @sites ],
		trigger => sub { $_[0]->start_sql(FILL_AND_EMPTY . 'SELECT quorum.defragment()') }
	};
	$case->{prepare} = sub {
		my $path = $_[0]->host->sql("SELECT pg_relation_filepath('$relation')");
		$case->{call} = qr{^postgres truncate .*/$path$};
	};
	return $case;
}

sub fill_log
{
	my ($cuts) = @_;
	my $host = $cuts->host;
	$host->append_file($host->data_dir . '/server.log', "a line\n" x 600_000);
	return $cuts->start_sql('SELECT pg_reload_conf()');
}

sub tls_file { my ($host, $name) = @_; return '/etc/pg_quorum/' . $host->name . "/tls/$name" }

sub end_of_certificate
{
	my ($host) = @_;
	my $line = $host->must(
		[ qw(openssl x509 -noout -enddate -dateopt iso_8601 -in), tls_file($host, 'member.crt') ]);
	return Time::Piece->strptime($line, 'notAfter=%Y-%m-%d %H:%M:%SZ')->epoch;
}

# Has the member a certificate for its key, which its authority has signed and which is valid now?
sub has_valid_certificate
{
	my ($host) = @_;
	my ($status) = $host->run(<<"SH");
cd @{[ tls_file($host, '') ]} && openssl verify -CAfile ca.crt -untrusted member.crt member.crt &&
[ "\$(openssl x509 -noout -pubkey -in member.crt)" = "\$(openssl pkey -pubout -in member.key)" ]
SH
	return $status == 0;
}

# A case in which the server renews its certificate, since that ends in a month
sub renewal
{
	my (%case) = @_;
	my $old_end;
	return {
		%case,
		prepare => sub { $old_end = end_of_certificate($_[0]->host) },
		trigger => sub {
			$_[0]->host->set_clock($old_end - 30 * DAY - time());
			return $_[0]->start_sql('SELECT pg_reload_conf()');
		},
		check => sub {
			my $host = $_[0]->host;
			eventually('the certificate is renewed',
				sub { end_of_certificate($host) > $old_end && has_valid_certificate($host) });
		}
	};
}

sub logins
{
	my $count = 0;
	return {
		name => 'the file of logins',
		sites => ['src/member/logins/logins_file.c logins_file_write durable_rename'],
		call => qr/^postgres rename \S+ \S*pg_quorum\.logins$/,
		trigger => sub {
			$count++;
			return $_[0]->start_sql("SELECT quorum.login_set('user$count', certificate => true)");
		},
		check => sub {
			my $host = $_[0]->host;
			is($host->sql('SELECT * FROM quorum.login_problems()'), '', 'no login has a problem');
			is($host->sql("SELECT count(*) FROM pg_roles WHERE rolname ~ '^user'"),
				$count, 'each has its role');
		}
	};
}

sub certificates
{
	my $count = 0;
	return {
		name => 'the file of certificates',
		sites => ['src/member/registry/registry_file.c registry_file_write durable_rename'],
		call => qr/^postgres rename \S+ \S*pg_quorum\.certificates$/,
		trigger => sub {
			my $digest = sprintf('%064x', ++$count);
			return $_[0]->start_sql("SELECT quorum_move.put_on_record('client', 'app', '$digest')");
		},
		check => sub {
			my $host = $_[0]->host;
			is($host->sql('SELECT * FROM quorum.login_problems()'), '', 'the file is up to date');
			is($host->sql("SELECT count(*) FROM quorum_move.registry(false) WHERE name = 'app'"),
				$count, 'and no record is lost');
		}
	};
}

sub cases
{
	return (
		{
			name => 'the file of the identity',
			sites => ['src/member/membership/fence.c write_file durable_rename'],
			call => qr/^postgres rename \S+ pg_quorum\.identity$/,
			trigger => sub { $_[0]->host->start([qw(pg_quorum restart)], merge => 1) }
		},
		logins(),
		certificates(),
		{
			name => 'the name of a prepared WAL file',
			sites => ['src/member/volume/wal_ahead.c install_file durable_rename'],
			call => qr{^postgres rename pg_wal/\S*quorum\S* pg_wal/[0-9A-F]{24}$},

			# The WAL first uses the files that it has recycled.
			trigger => sub { $_[0]->start_sql(FILL_AND_EMPTY x 20) }
		},
		shrinking(
			'quorum.mvcc', 'src/storage/tree/tree_shrink.c tree_shrink_step storage_truncate'),
		shrinking(
			'quorum.raft_log', 'src/storage/log/log_shrink.c logring_shrink storage_truncate'),
		{
			name => "the copy of the server's log",
			sites => ['src/member/process/server_log.c server_log_rotate O_TRUNC'],
			call => qr/^postgres truncate server\.log\.old$/,
			trigger => \&fill_log
		},
		{
			name => "the truncation of the server's log",
			sites => ['src/member/process/server_log.c server_log_rotate ftruncate'],
			call => qr{^postgres truncate /\S+/server\.log$},
			trigger => \&fill_log
		},
		renewal(
			name => 'the draft of a renewed certificate',
			sites => ['src/authority/folder.c folder_replace rename'],
			call => qr{^postgres rename \S+/draft \S+/ready$}),
		renewal(
			name => 'the name of a renewed certificate',
			sites => ['src/authority/folder.c install_ready rename'],
			call => qr{^postgres rename \S+/ready/member\.crt }));
}

1;
