# A follower that gets entries faster than it applies them does not run out of space: it takes only
# as many as its volume can afford, and looks at that volume while it works them off.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/apply_backlog.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient pg_ctl);
use Psql;
use Test::More;
use Timeout 'eventually';

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

use constant VOLUME => '/srv/volume';

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($writer) = $bed->cluster(1);

# A learner never leads, and the leader does not wait for it.
my $slow = $bed->add('n2');
$slow->must('mkdir ' . VOLUME . ' && mount -n -t tmpfs -o mode=755,size=320m volume ' . VOLUME);
$slow->join_cluster($writer, '--learner', '--data', VOLUME);
be_patient($writer, $slow);
pg_ctl($slow, 'stop');
pg_ctl($slow, 'start', 'PGQ_FAULTS=1');
my $hold = VOLUME . '/data/fault.hold_apply';

sub status { my ($columns) = @_; return $slow->sql("SELECT $columns FROM quorum.status") }
sub backlog { return status('last_log_index - applied_index') }

sub has_all
{
	my $query = "SELECT quorum.count('k', prefix => true, serializable => true)";
	return ($slow->try_sql($query) // '') eq $writer->sql($query);
}

$writer->sql("SELECT quorum.put('k', '')");
eventually('it follows', \&has_all);
$slow->write_file($hold, '');
$writer->sql(
	"SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('k' || i, repeat('x', 1000000))) FROM generate_series(1, 80) i");
eventually('it takes some entries', sub { backlog() >= 8 });
cmp_ok(backlog(), '<', 40, 'but not all that the leader has committed');

$slow->must('mount -n -o remount,size=4g ' . VOLUME);
eventually('on a larger volume it takes them all', sub { backlog() >= 80 });

HostServers::configure($slow, disk_reserve => '2GB');
$slow->must('mount -n -o remount,size=900m ' . VOLUME);
my $is_measured =
  q{SELECT quorum.diagnose() @? '$.members[*] ? (@.is_self == true && @.disk_free > 4e8 && @.disk_free < 1e9)'};
eventually('less than half of the reserve is free', sub { $slow->sql($is_measured) eq 't' });
unlink($slow->path($hold)) or die "no hold: $!";
eventually('it is suspended', sub { status('role') eq 'suspended' });
cmp_ok(backlog(), '>', 0, 'before it has applied them all');

$slow->sql('ALTER SYSTEM RESET pg_quorum.disk_reserve; SELECT pg_reload_conf()');
eventually('it catches up when it has room', \&has_all);

done_testing();
