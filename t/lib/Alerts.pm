# Alerts - lets Prometheus' promtool evaluate monitoring/alerts.yml.
#
# A scrape is a hash of series, such as 'pg_quorum_refusing{cause="locked"}', and their values.
# A history is a list of scrapes, one for each minute.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Alerts.pm

package Alerts;

use strict;
use warnings;
use Exporter 'import';
use File::Basename 'dirname';
use Etcd 'etcd_tool';
use HTTP::Tiny;
use JSON::XS;
use List::Util qw(any uniq);
use PostgreSQL::Test::Utils;

our @EXPORT_OK = qw(scrape evaluate);

my $rules = dirname(__FILE__) . '/../../monitoring/alerts.yml';

# The metrics at an address, as Prometheus would record them
sub scrape
{
	my ($address) = @_;
	my $answer = HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://$address/metrics");
	return { up => 0 } if !$answer->{success};
	return { up => 1, $answer->{content} =~ /^(\w\S*) (\S+)$/mg };
}

# For promtool.  Hundreds of counters of calls stay 0, and would only cost time.
sub input_series
{
	my ($history, $instance, $text) = @_;
	my @input;
	for my $series (uniq(map { keys %$_ } uniq(@$history)))
	{
		my ($name, $labels) = $series =~ /\A(\w+)(?:\{(.*)\})?\z/;
		next if $text !~ /\b$name\b/;
		my @values = map { $_->{$series} // '_' } @$history;
		next if $name =~ /\Agrpc_/ && !any { /[1-9]/ } @values;
		$labels = "job=\"pg_quorum\",instance=\"$instance\"," . ($labels // '');
		push(@input, { series => "$name\{$labels}", values => "@values" });
	}
	return \@input;
}

# One test.  Each case has a history, an expression, and the labels of the results that this must
# have at the end of the history.  Their values must be 1.  To save time, the cases are instances of
# one job, and "ALERTS{" in an expression selects the alerts of its own.
sub evaluate
{
	my ($title, @cases) = @_;
	my (@input, @checks);
	for my $case (@cases)
	{
		my ($history, $expression, @results) = @$case;
		my $instance = 'case' . (@checks + 1);
		push(@input, @{ input_series($history, $instance, slurp_file($rules) . $expression) });
		push(
			@checks,
			{
				expr => $expression =~ s/ALERTS\{\K/instance="$instance", /gr,
				eval_time => $#$history . 'm',
				exp_samples => [ map { { labels => $_, value => 1 } } @results ]
			});
	}
	my @tests = { interval => '1m', input_series => \@input, promql_expr_test => \@checks };
	my $file = PostgreSQL::Test::Utils::tempdir() . '/test.yml';
	append_to_file($file, encode_json({ rule_files => [$rules], tests => \@tests }));
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	return command_ok([ etcd_tool('promtool'), 'test', 'rules', $file ], $title);
}

1;
