# No test has its own copy of what the kit in t/README.md does.  This reads the tests' source.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/test_kit.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Manual qw(TOP text_of);
use Test::More;

chdir(TOP) or die "could not change to the top of the source: $!\n";

# A loop that sleeps until a condition holds, or for a number of attempts
sub polls
{
	my ($source) = @_;
	my $sleep = qr/(?<![\w'-])(?:u?sleep\(|select\(undef)/;
	return 1 if $source =~ /$sleep[^;{}]*\)\s+(?:while|until)\b/;
	while ($source =~ /^(\t*)(while|until|for)\b([^{;]*(?:\{.*\}.*)?)\n\1\{\n(?=((?s:.*?))^\1\})/mg)
	{
		my ($keyword, $head, $body) = ($2, $3, $4);
		next if $body !~ $sleep;
		return 1 if $keyword ne 'for';
		return 1 if $head =~ /\(1 \.\. \w+\)/ && $body =~ /\b(?:last|return)\b/;
	}
	return 0;
}

# For each module of the kit: what a copy looks like, examples of copies, and the files that only
# seem to have one, each with the reason.
my %KIT = (
	'Timeout.pm' => {
		is_copy => \&polls,
		examples => [
			'sleep(0.1) until -e $file;',
			"while (!-e \$file)\n{\n\tsleep(0.1);\n}\n",
			"for (1 .. 300)\n{\n\tlast if -e \$file;\n\tsleep(0.1);\n}\n"
		],
		exempt => {
			'bench/lib/Bench/Cluster.pm' => 'measures the processor time in intervals',
			'bench/lib/Bench/Common.pm' => 'samples the processor time while clients run',
			't/auth/rotation.pl' => 'plays clients that log in again and again',
			't/backup/slow_snapshots.pl' => 'plays clients that read slowly',
			't/crashes/planned_restart.pl' => 'times a series of writes',
			't/crashes/random_faults.pl' => 'pauses between faults',
			't/gateway/gateway_hostile.pl' => 'pauses between crowds of clients',
			't/lib/Fleet/Gauge.pm' => 'measures at a fixed pace',
			't/lib/Operator/Doctor.pm' => 'plays an operator who follows advice',
			't/lib/Reader.pm' => 'plays clients that read at their own pace',
			't/links/connections.pl' => 'plays a client that takes all connections',
			't/machines/dead_clients.pl' => 'lets a fixed time pass',
			't/members/random_changes.pl' => 'pauses between changes',
			't/proxy/proxy_slow_link.pl' => 'plays a slow link',
		},
	},
	'Dice.pm' => {
		is_copy => qr/\[\s*(?:int\W+)?rand\W+@|^sub (?:pick|one_of|any_of)\b/m,
		examples => [ '$list[ rand @list ]', '$_[ int(rand(@_)) ]', 'sub pick' ],
	},
	'Protobuf.pm' => {
		is_copy => qr/(?:<<|>>) 3\b|^sub varint\b/m,
		examples => [ 'chr($number << 3 | 2)', '$tag >> 3', 'sub varint' ],
	},
	'Certificates.pm' => {
		is_copy => qr/\bopenssl\W+req\b|\breq\W+-(?:x509|new)/,
		examples => [ 'openssl req -subj /CN=a', q{'openssl', 'req'}, 'run(qw(req -x509))' ],
	},
	'EtcdProcess.pm' => {
		is_copy => qr/IPC::Run::start\(\s*\[\s*(?:qw\(|')etcd\b|\Apackage .*'--initial-cluster'/s,
		examples =>
		  [ q{IPC::Run::start([ 'etcd' ])}, q{package New; run('--initial-cluster', $list)} ],
	});

sub has_copy
{
	my ($module, $source) = @_;
	my $is_copy = $KIT{$module}{is_copy};
	return ref($is_copy) eq 'CODE' ? $is_copy->($source) : scalar($source =~ $is_copy);
}

sub code_of
{
	my ($file) = @_;
	my $code = text_of($file) =~ s/^\s*#.*\n//mgr;
	return $code =~ s/\A\s+//r;
}

my @files = glob('t/*/*.pl t/lib/*.pm t/lib/*/*.pm test/*/*.pl bench/lib/*/*.pm');
my %code = map { ($_ => code_of($_)) } grep { $_ ne "t/manual/$FindBin::RealScript" } @files;

for my $module (sort keys %KIT)
{
	my @with_copy = grep { $_ ne "t/lib/$module" && has_copy($module, $code{$_}) } sort keys %code;
	my @exempt = sort keys %{ $KIT{$module}{exempt} // {} };
	is(join("\n", @with_copy), join("\n", @exempt), "no further file does the work of $module");

	my @missed = grep { !has_copy($module, $_) } @{ $KIT{$module}{examples} };
	is(join("\n", @missed), '', "a copy of $module would be found");
}

done_testing();
