# Prometheus' promtool evaluates the alerts and the dashboard in monitoring/ with the metrics of a member.
#
# Tier: all
# Needs: promtool
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/promtool.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcd_tool';
use HTTP::Tiny;
use JSON::XS;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $promtool = etcd_tool('promtool') or plan(skip_all => 'needs promtool');

my $files = "$FindBin::RealBin/../../monitoring";
my $cluster = QuorumCluster->new('monitoring', gateway => 1)->start;
my $metrics;
$cluster->wait_until(
	'the metrics of a leader',
	sub {
		$metrics = HTTP::Tiny->new(no_proxy => '127.0.0.1')
		  ->get('http://' . $cluster->endpoint($cluster->leader) . '/metrics')->{content};
		$metrics =~ /^etcd_server_is_leader 1$/m;
	});
$cluster->stop;

my @panels =
  map { $_->{targets}[0]{expr} } @{ decode_json(slurp_file("$files/dashboard.json"))->{panels} };

# Let promtool evaluate an expression after these metrics have had their values for 20 minutes.
sub evaluates_to
{
	my ($page, $expression, $labels, $title) = @_;
	my @series = map {
		/^(\w+)(?:\{(.*)\})? (\S+)$/
		  ? {
			series => "$1\{job=\"pg_quorum\"," . ($2 // '') . '}',
			values => $3 . (index($3, 'x') < 0 ? '+0x20' : '')
		  }
		  : ()
	} split(/\n/, $page);
	my $file = PostgreSQL::Test::Utils::tempdir() . '/test.yml';
	append_to_file(
		$file,
		encode_json(
			{
				rule_files => ["$files/alerts.yml"],
				tests => [
					{
						interval => '1m',
						input_series => \@series,
						promql_expr_test => [
							{
								expr => $expression,
								eval_time => '20m',
								exp_samples => [ map { { labels => $_, value => 1 } } @$labels ]
							}
						]
					}
				]
			}));
	command_ok([ $promtool, 'test', 'rules', $file ], $title);
	return;
}

my $firing = 'count by (alertname) (ALERTS)';
evaluates_to($metrics, $firing, [], 'no alert fires for a healthy member');
evaluates_to(
	$metrics =~ s/^(etcd_server_has_leader) 1/$1 0/mr,
	$firing,
	['{alertname="QuorumNoLeader"}'],
	'one fires without a leader');
evaluates_to(
	$metrics =~ s/^(pg_quorum_damaged) 0/$1 1/mr,
	$firing,
	['{alertname="QuorumDamaged"}'],
	'one for lasting damage');
my $certificate = "${metrics}pg_quorum_client_certificate";
evaluates_to(
	"${certificate}_expiry_timestamp_seconds{name=\"a\"} 1800000000",
	$firing,
	['{alertname="QuorumClientCertificateExpires"}'],
	"one for a client's near end");
evaluates_to(
	"${certificate}_refused{name=\"a\",reason=\"expired\"} 1",
	$firing,
	['{alertname="QuorumClientRefused"}'],
	'one for a client that is refused');
evaluates_to(
	$metrics =~ s/(refusals_total\{reason="unknown_authority"\}) 0/$1 0+1x20/r,
	$firing,
	['{alertname="QuorumCertificatesRefused"}'],
	'one for strangers that keep trying');
evaluates_to(
	$metrics,
	'group('
	  . join(' or ', map { '(' . s/\$job/pg_quorum/gr =~ s/\$__rate_interval/5m/gr . ')' } @panels)
	  . ')',
	['{}'],
	'the queries of the dashboard are valid');
done_testing();
