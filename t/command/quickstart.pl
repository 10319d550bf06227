# scripts/quickstart and the example of README.md, on a host of their own.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/quickstart.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::System 'read_file';
use Test::More;

my $top    = "$FindBin::RealBin/../..";
my $bed    = Hosts->new;
my $host   = $bed->add('laptop');
my $folder = '/srv/quickstart';
my %env    = (PGQ_INSTALLED => 1, PGQ_BUILD_DIR => '/srv/build', PG_CONFIG => Hosts::Member::bin() . '/pg_config');

sub quickstart
{
	my (@words) = @_;
	my ($status, $output, $errors) = $host->run([ "$top/scripts/quickstart", '--dir', $folder, @words ], env => \%env);
	is("$status $errors", '0 ', "quickstart @words");
	return $output;
}

sub on_port { my ($port, $sql) = @_; return $host->sql("SET pg_quorum.request_timeout = '2min'; $sql", on => "host=127.0.0.1 port=$port user=postgres") }

my $shown = quickstart('up');
like($shown, qr/quorum\.get\('hello'\); +-- world/, 'it shows the cluster at work');
my ($console) = $shown =~ m{(http://\S+/console/)};
like(($host->run([ 'curl', '-s', $console ]))[1], qr/<title>pg_quorum/, 'and the address of the console');

my @console = (qw(runuser -u postgres -- env), "PG_QUORUM_HOME=$folder", "$top/cli/pg_quorum", qw(console --name n2));
like(($host->run([ @console, qw(--mode off) ]))[1], qr/is off/, 'the command switches the console off');
like(join(' ', $host->run(\@console)), qr/\A1 .*Hint: .*console --mode read/s, 'and then says how to switch it on');
is(($host->run([ @console, qw(--mode read) ]))[1] =~ s/\n//r, 'http://127.0.0.1:22379/console/', 'which prints the address');

my ($example) = read_file("$top/README.md") =~ /^```sql\n(.*?)^```/ms;
like(on_port(5441, $example), qr/\A\d+\ngreen\n[\d:.]+\nt\z/, 'the example writes, reads, and renews and releases a lock');

quickstart('stop');
like(quickstart('start'), qr/leader/, 'the cluster works again');
is(on_port(5443, "SELECT quorum.get('app/color')"), 'green', 'with its keys');
like(quickstart('status'), qr/n3/, 'the status names the members');
my ($postmaster) = split(/\n/, read_file($host->path("$folder/n1/data/postmaster.pid")));
$host->run([ 'sh', '-c', "kill -INT $postmaster; while [ -e $folder/n1/data/postmaster.pid ]; do sleep 0.1; done" ]);
my (undef, $status) = $host->run([ "$top/scripts/quickstart", '--dir', $folder, 'status' ], env => \%env);
like($status, qr/n3/, 'also while the first one is stopped');
quickstart('destroy');
ok(!-e $host->path($folder), 'nothing is left');

done_testing();
