# A member of a release applies a restore whose revision comes from the clock, and founds a cluster
# for the present command.
#
# Tier: all
# Needs: last-release

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use LocalMembers;
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;
use Timeout 'wait_until';

my $release = (releases())[-1];
plan(skip_all => 'no release is built') if !$release;
my $members = LocalMembers->new(old => $release);
my $backup = PostgreSQL::Test::Utils::tempdir() . '/backup';

sub state_of
{
	my ($name) = @_;
	return $members->sql($name,
		q{SELECT quorum.revision(), key, create_revision, mod_revision FROM quorum.range('k', prefix => true)}
	);
}

like($members->create('new'), qr/\A0: /, 'a member is made');
$members->sql(new => q{SELECT quorum.put('k1', '')});
like($members->command(qw(new backup), $backup), qr/\A0: /, 'and a backup');
like($members->join_to('old', 'new'), qr/\A0: /, 'a member of the release joins');
wait_until('its vote',
	sub { $members->sql(new => 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 2 });

like(
	$members->command(qw(new restore --replace --yes), $backup),
	qr/revision \d{15}$/m,
	'a restore');
is(state_of('old'), state_of('new'), 'both members have the same revisions');

my $token = $members->sql(old => q{SELECT quorum.acquire('job', 'first')});
system_or_bail(qw(pg_ctl stop -m immediate -D), $members->home('new') . '/new/data');
delete $members->{release_of}{old};
like(
	$members->command(qw(old recover --yes)),
	qr/\A0: .*runs an older release/s,
	'the present command recovers, with a warning');
cmp_ok($members->sql(old => q{SELECT quorum.acquire('next', 'second')}), '>', $token,
	'tokens grow');

done_testing();
