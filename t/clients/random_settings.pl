# Drawn flags, variables and files: where etcd 3.7 serves, "pg_quorum etcd" serves alike, new and on
# existing data, apart from the refusals in the manual.
#
# PGQ_SETTINGS_SEEDS, such as 1-100,207, are drawn, PGQ_SETTINGS_JOBS at a time.
# PGQ_SETTINGS_COMMAND is another file pg_quorum to test.
#
# Tier: all
# Needs: hosts, etcd-3.5, etcd-3.6, etcd-3.7, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/random_settings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcd_tool';
use EtcdDraw;
use EtcdTrial;
use Hosts;
use Hosts::System qw(must read_file);
use JSON::XS;
use List::Util qw(any first min);
use Manual qw(TOP text_of rows quoted agree);
use POSIX ();
use Storable qw(store retrieve);
use Test::More;

plan(skip_all => Hosts::obstacle()) if Hosts::obstacle();
my ($etcd, $sample, @older) =
  map { etcd_tool($_) // plan(skip_all => "$_ is missing: see scripts/etcd-tools") }
  qw(etcd sample etcd-3.5 etcd-3.6);
my $draws = EtcdDraw->new(
	help => must($etcd, '--help'),
	older => join('', map { must($_, '--help') } 'etcd', @older),
	sample => read_file("$sample/etcd.conf.yml.sample"));
my @seeds = map { /(\d+)-(\d+)/ ? $1 .. $2 : $_ } split(/,/, $ENV{PGQ_SETTINGS_SEEDS} // '1-8');
my $jobs = min(scalar @seeds, $ENV{PGQ_SETTINGS_JOBS} // 4);

my @refusals = map { quoted($_->[0]) } rows(text_of('docs/etcd/flags.md'), 'message');

# A refusal counts only if the configuration has its cause.  The other causes are never drawn.
my %causes = (
	'concerns security' => qr/config.file|auto.tls/i,
	'nobody is asked for a certificate' =>
	  qr/\A(?=.*https:).*(?:allowed.(?:cn|hostname)|crl.file)/si,
	'-crl-file: No such file' => qr/\A(?=.*https:).*crl.file/si,
	'is too high' => qr/bcrypt.cost\W+(?:13|0xD|015)\b/i,
	'a cluster of its own' => qr/discovery(?:.srv.name)?(?![\w-])/i);

# etcd's complaints about what the command takes all the same, as the manual says.  The configuration follows the complaint.
my %laxities = (
	'a spelling' => [
		qr/couldn't find local name (?:" |"[^"]*(?:[ ,]|\\r)"|.*initial.cluster\S*(?:[=\n]| ") )/si,
		qr/error unmarshaling JSON/,
		qr/invalid value "[^"]*," for/,
		qr/or unixs: "?$/m,
		qr/cipher suite "(?:| .*|.* |.*\\r)"/,
		qr/invalid (?:token option|auth options)/,
		qr/ for (?:flag -|ETCD_)(?:max.concurrent.streams|cors)|new UniqueURLs should never fail/i,
		qr{/: (?:(?:not|is) a directory|bind)},
		qr{missing from.*LOCALHOST|LOCALHOST.*missing from}
	],
	'an ignored flag' => [
		qr/unknown log(?:ger| format)/,
		qr/compact-hash-check-time must/,
		qr/LeaseCheckpointPersist requires/,
		qr/(?:listener|discovery) failed.*ClientKeyFile/,
		qr/tracing configurition/,
		qr/mlock error/,
		qr/ for (?:flag -|ETCD_)(?:v2.deprecation|discovery.fallback)/i
	],
	'an empty value' => [
		qr/undefined auto-compaction-mode/,
		qr/open sink ""/,
		qr/couldn't find local name (?:""|.*initial-cluster"? ?: "")/si
	],
	'nothing to rotate' => [qr/requires a single file path/],
	'a negative time' => [qr/non-positive interval for NewTicker/],
	'unused discovery flags' => [
		qr/multiple discovery or bootstrap flags/,
		qr/both --discovery-token and/,
		qr/empty endpoints/
	]);

# What etcd shows, with the differences that the manual has
sub expected
{
	my ($line) = @_;
	return qr/\A\Q$1\E[1-9]\d*\z/ if $line =~ /\A(peer URL .*:)0*\z/;
	$line =~ s/\Amember \K\s*(.*?)\s*\z/length $1 ? $1 =~ tr{,;}{_}r : 'default'/ae;
	$line =~ s/ URL .*:\K(\d*)\z/0 + ($1 || 0)/e;
	return $line =~ / URL / ? qr/\A\Q$line\E\z/i : qr/\A\Q$line\E\z/;
}

sub differences
{
	my ($theirs, $ours) = @_;
	my %pattern = map { ($_ => expected($_)) } @$theirs;
	my @missing = grep {
		my $pattern = $pattern{$_};
		!any { /$pattern/ } @$ours
	} @$theirs;
	my @more = grep {
		my $line = $_;
		!any { $line =~ $_ } values %pattern
	} @$ours;
	return ((map { "only etcd: $_" } @missing), map { "only ours: $_" } @more);
}

sub last_words
{
	my ($log) = @_;
	return substr(
		$log =~ s/,"stacktrace".*//gr =~ s/^(?:Usage:|goroutine ).*//msr =~ s/\\(?=")//gr =~
		  s/^.*"level":"(?:info|debug)".*\n//mgr,
		-600);
}

# Why etcd does not serve.  A high --log-level hides that.
sub complaint
{
	my ($drawn, @data) = @_;
	my $text = encode_json($drawn);
	return $text =~ s/\b(?:error|d?panic|fatal)\b/info/gi
	  ? last_words(EtcdTrial::run(etcd => decode_json($text), @data)->{log})
	  : '';
}

# How the two agree, each on its data; or undef, and how they do not
sub judge
{
	my ($drawn, $their_data, $our_data) = @_;
	my ($theirs, $ours) =
	  (EtcdTrial::run(etcd => $drawn, @$their_data), EtcdTrial::run(ours => $drawn, @$our_data));
	my @logs = ('etcd: ' . last_words($theirs->{log}), 'ours: ' . last_words($ours->{log}));
	return (undef, 'the server has crashed', $logs[1])
	  if $ours->{log} =~ /terminated by signal|PANIC: /;
	return (undef, 'a start has neither served nor failed', @logs)
	  if any { !$_->{seen} && !$_->{status} } $theirs, $ours;
	return (undef, 'Perl has complained', $1) if $ours->{log} =~ /^(.* at \S+ line \d+.*)/m;
	if ($theirs->{seen} && $ours->{seen})
	{
		my @differences = differences($theirs->{seen}, $ours->{seen});
		return @differences ? (undef, @differences) : 'both serve';
	}
	return (undef, 'ours has ended without a message', $logs[1])
	  if !$ours->{seen} && ($ours->{status} & 127 || $ours->{log} !~ /^pg_quorum: /m);
	return 'both refuse' if !$theirs->{seen} && !$ours->{seen};
	if ($theirs->{seen})
	{
		my $refusal = first
		{
				 $ours->{log} =~ /^pg_quorum: .*\Q$_/ms
			  && $causes{$_}
			  && EtcdDraw::as_text($drawn) =~ $causes{$_}
		} @refusals;
		return $refusal ? "listed refusal ($refusal)" : (undef, 'only etcd serves', $logs[1]);
	}
	return (undef, 'ours is ready, but takes no write or lacks its data', @{ $ours->{seen} })
	  if !any { @$their_data ? $_ eq 'the old key' : / Put\z/ } @{ $ours->{seen} };
	my $cause = $logs[0] . complaint($drawn, @$their_data) . EtcdDraw::as_text($drawn);
	my $laxity = first {
		any { $cause =~ $_ }
		  @{ $laxities{$_} }
	} sort keys %laxities;
	return $laxity ? "only ours serves ($laxity)" : (undef, 'only ours serves', $cause);
}

# Now and then our instance is made by the start itself, or the existing data is etcd's.
sub try_seed
{
	my ($seed) = @_;
	my $drawn = $draws->draw($seed);
	my $try = sub {
		return eval { [ judge($drawn, @_) ] } // [ undef, $@ ];
	};
	return {
		new => $try->([], [ $seed % 50 ? 'blank' : () ]),
		existing => $try->(['etcd'], [ $seed % 8 ? 'ours' : qw(blank etcd) ])
	};
}

EtcdTrial::prepare(
	etcd => [$etcd],
	ours => [ $ENV{PGQ_SETTINGS_COMMAND} // TOP . '/cli/pg_quorum', 'etcd' ]);
plan(tests => 2 * @seeds + 2);
agree(
	[ map { $_->[0] } rows(text_of('docs/etcd/flags.md'), 'case') ],
	[ keys %laxities ],
	'the manual has each case in which only ours may serve');

pipe(my $done, my $tell) or die "could not create a pipe: $!\n";
for my $job (0 .. $jobs - 1)
{
	next if fork() // die "could not fork: $!\n";
	EtcdTrial::isolate();
	for my $seed (@seeds[ grep { $_ % $jobs == $job } keys @seeds ])
	{
		store(try_seed($seed), "/run/result$seed");
		syswrite($tell, "$seed\n");
	}
	POSIX::_exit(0);
}
close($tell);

my %tally;
while (my $seed = <$done>)
{
	chomp($seed);
	my $result = retrieve("/run/result$seed");
	for my $data (qw(new existing))
	{
		my ($verdict, @details) = @{ $result->{$data} };
		ok($verdict, "seed $seed, $data: " . ($verdict // 'they differ'))
		  or
		  diag(join("\n", @details, JSON::XS->new->canonical->ascii->encode($draws->draw($seed))));
		$tally{ "$data: " . ($verdict // 'they differ') }++;
	}
}
1 while wait() > 0;
note("counts: $tally{$_} $_") for sort keys %tally;
ok( $ENV{PGQ_SETTINGS_SEEDS} && @seeds < 100
	  || $tally{'new: both serve'} > @seeds / 2 && $tally{'existing: both serve'} > @seeds / 2,
	'both serve with most draws');
