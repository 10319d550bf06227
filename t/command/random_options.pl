# No word of a command line is dropped.  The cases come from the table of the commands:
# random lines for the parser, and each option beside a call that has nothing to do on a real member.
#
# Tier: all
# Needs: nothing
# Short tier: ci
# Short needs: nothing

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use Dice;
use FaultSeed 'fault_seed';
use List::Util qw(any head);
use LocalMembers;
use PgQuorum::Usage::Commands;
use PgQuorum::Usage::Options;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

note('seed ' . fault_seed());
my $dice = Dice->new(fault_seed());
my %definitions = %PgQuorum::Usage::Commands::OPTIONS;
my $folder = PostgreSQL::Test::Utils::tempdir();

sub takes_value
{
	my ($name) = @_;
	return $definitions{$name}{value} || $definitions{$name}{choices};
}

# ---------------------------------------------------------------------------
# The parser

# Valid values of an option
sub values_of
{
	my ($name) = @_;
	return @{ $definitions{$name}{choices} } if $definitions{$name}{choices};
	return (5441, 5442) if $name eq 'port';
	return ('http://127.0.0.1:1', 'http://127.0.0.1:2') if $name eq 'client-url';
	return ('one', 'two', $name eq 'address' ? () : '');
}

# The parser's options and arguments; an empty list if it refuses the line
sub parse
{
	my ($command, @words) = @_;
	no warnings qw(once redefine);    ## no critic (ProhibitNoWarnings)
	local *PgQuorum::Base::Common::to_stderr = sub { return };
	local $PgQuorum::Base::Common::ON_FAILURE = sub { die "refused\n" };
	my @result = eval { PgQuorum::Usage::Options::parse($command, @words) };
	return @result;
}

my $accepted_lines = 0;

# What a random line for the command loses, if it is accepted
sub losses
{
	my ($command) = @_;
	my @own =
	  grep { !$command->{raw} || /\A(?:name|data)\z/ }
	  PgQuorum::Usage::Commands::options_of($command);
	my @foreign = $command->{raw} ? () : sort keys %definitions;
	my @names =
	  map { $dice->one_of(@own, @own, $dice->one_of(@foreign) // ()) } 1 .. $dice->one_of(1, 2, 3);
	my @given = map { [ $_, takes_value($_) ? $dice->one_of(values_of($_)) : () ] } @names;
	my $count = @{ $command->{arguments} // [] } + $dice->one_of(0, 0, 1, 2);
	my @arguments =
	  map { $dice->one_of("word$_", "word$_", $command->{raw} ? () : '') } 1 .. $count;
	my @words = ((map { ("--$_->[0]", @$_[ 1 .. $#$_ ]) } @given), @arguments);
	my $line = join(' ', $command->{name}, map { $_ eq '' ? "''" : $_ } @words);

	my ($option, @kept) = parse($command, @words);
	return if !$option;
	$accepted_lines++;
	my @losses;
	for my $pair (@given)
	{
		my ($name, $value) = @$pair;
		my @taken = ref $option->{$name} ? @{ $option->{$name} } : $option->{$name} // ();
		$value //= 1;
		next if $value ne '' && (any { $_ eq $value } @taken) && any { $_ eq $name } @own;
		push(@losses, "$line: --$name");
	}
	for my $argument (@arguments)
	{
		next if $argument ne '' && any { $_ eq $argument } @kept;
		push(@losses, "$line: \"$argument\"");
	}
	return @losses;
}

for my $command (grep { $_->{run} } @PgQuorum::Usage::Commands::COMMANDS)
{
	my @losses = map { losses($command) } 1 .. ($ENV{PGQ_SHORT} ? 10 : 300);
	is(scalar @losses, 0, "the parser of \"$command->{name}\" keeps each word, or refuses")
	  or diag(join("\n", head(3, @losses)));
}
ok($accepted_lines, 'it has accepted some lines');

# ---------------------------------------------------------------------------
# A member

my $members = LocalMembers->new;
my $url = 'https://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();
like($members->create('n1', '--client-url', $url), qr/\A0: /, 'a member is made');

sub command { my (@words) = @_; return $members->command('n1', @words) }
sub sql { my ($sql) = @_; return $members->sql('n1', $sql) }

like(command('backup', "$folder/backup"), qr/\A0: /, 'and a backup');
like(command(qw(console --mode read)), qr/\A0: /, 'its console is on');
sql("SELECT quorum.put('shop2/a', '')");

# Calls that only look, or that have nothing to do when they are repeated
my @client = (qw(client shop --prefix /shop/ --out), "$folder/shop");
my @calls = (
	['status'],
	['console'],
	['history'],
	['role'],
	['serve'],
	['revoke'],
	[ qw(restore --check), "$folder/backup" ],
	[qw(revert shop --check --revision 1)],
	[ 'create', $members->options_of('n1'), '--client-url', $url, '--if-needed' ],
	[ 'serve', $url, '--if-needed' ],
	[qw(renew --if-needed)],
	[ qw(renew --if-needed --client-url), $url ],
	[qw(role app --if-needed)],
	[@client],
	[ qw(client-certificate app --if-needed --out), "$folder/app" ]);

# Values that differ from what the member has
my %other_value = (
	name => 'n9',
	data => "$folder/data",
	port => 1,
	'client-url' => 'https://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port(),
	bin => $folder,
	member => 'n9',
	restore => "$folder/backup",
	revision => 500,
	to => '1h ago',
	from => "$folder/backup",
	out => "$folder/out",
	user => 'no-such-user',
	prefix => '/other/',
	days => 100,
	privileges => 'reader',
	driver => 'pgx',
	mode => 'edit');

# The reference says what these mean where there is nothing to do.
sub is_fulfilled_anyway
{
	my ($name, @call) = @_;
	return 1 if $name eq 'standalone';    # it names the default
	return 1 if $name eq 'everything';    # a new cluster, as this one is, always gets everything
	return 1 if $name eq 'yes' && $call[0] eq 'client';    # there is nothing to ask
	return $name =~ /\A(?:yes|force|new-password)\z/ && any { $_ eq '--if-needed' } @call;
}

# What a command says, and the settings that it leaves
sub outcome
{
	my (@words) = @_;
	my $said = command(@words);
	return $said . sql(q{SELECT md5(string_agg(setting, ' ')) FROM pg_file_settings});
}

my @cases;
for my $call (@calls)
{
	for
	  my $name (PgQuorum::Usage::Commands::options_of(PgQuorum::Usage::Commands::named($call->[0])))
	{
		next if is_fulfilled_anyway($name, @$call) || any { $_ eq "--$name" } @$call;
		next if takes_value($name) && !defined $other_value{$name};
		push(@cases, [ $call, "--$name", $other_value{$name} // () ]);
	}
}
@cases = head(4, $dice->shuffled(@cases)) if $ENV{PGQ_SHORT};
for my $case (@cases)
{
	my ($call, @option) = @$case;
	command('serve', $url) if $call->[0] =~ /\A(?:create|renew)\z/;
	my $plain = outcome(@$call);
	$plain = outcome(@$call) if $plain =~ /^changed$|will be made/m;
	my $result = outcome(@$call, @option);
	isnt($result, $plain, "$call->[0] $option[0] has an effect, or is refused");
}

# ---------------------------------------------------------------------------
# The effects

sub permissions_of
{
	my ($user) = @_;
	return sql(
		"SELECT string_agg(key, ' ' ORDER BY key) FROM quorum.roles WHERE '$user' = ANY (users)");
}

command('serve', $url);
sql(<<'SQL');
SELECT quorum.role_add('web'), quorum.role_grant_permission('web', 'read', '/public/', prefix => true),
	quorum.user_add('alice'), quorum.user_grant_role('alice', 'web')
SQL
my @web = (qw(client web --prefix /a/ --prefix /b/ --days 50 --out), "$folder/web");
like(command(@web), qr/\A0: .*the role "web" has other users/s, 'a role of others is pointed out');
is(permissions_of('alice'), '/public/', 'and is not widened');
is(permissions_of('web'), '/a/ /b/', 'the client has both of its prefixes, and no others');
my $repeated = command(@web, '--if-needed');
like($repeated, qr/\A0: .*^unchanged$/ms, 'a repetition changes nothing');
like(
	command(map { s/\A50\z/$_ * 2/er } @web),
	qr/\A0: .*valid for 100 days/s,
	'other --days get another certificate');

my @replace = (qw(restore --replace --everything --yes), "$folder/backup");
unlike(command(@replace), qr/Clients hold/, 'a restore without clients tells of none');
sql("SELECT quorum.put('leader', 'me', quorum.lease_grant(3600))");
like(
	command(@replace),
	qr/\A0: .*Clients hold 1 lease.*A copy is kept/s,
	'one with clients says so before it acts');

done_testing();
