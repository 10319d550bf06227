# The procedures of etcd, Kubernetes, kubeadm, kubespray and OpenShift for backups, restores, failed
# members and lost majorities.  Each begins with the cluster that the one before has left.
#
# Two run by default.  With PGQ_SOAK all do, in a drawn order, and first on etcd.  PGQ_CASES chooses some.
#
# Tier: all
# Needs: hosts, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/runbooks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcd_tool';
use FaultSeed 'fault_seed';
use Hosts;
use Launched;
use List::Util qw(pairs shuffle);
use Test::More;

my $etcdutl = etcd_tool('etcdutl') // plan skip_all => 'etcdutl is not built';
my $bed = Hosts->new;
my @hosts = map { $bed->add("m$_") } 1 .. ($ENV{PGQ_SOAK} ? 3 : 2);
my ($first, $final) = @hosts[ 0, -1 ];
my @others = @hosts[ 1 .. $#hosts ];
my ($is_etcd, %runs, $writes);
my $highest = 0;

sub url { my ($host) = @_; return 'http://' . $host->address . ':2380' }

sub list_of
{
	my (@some) = @_;
	return join(',', map { $_->name . '=' . url($_) } @some);
}
sub ctl { my ($host, @arguments) = @_; return $runs{$host}->insist(@arguments) }
sub members { return ctl($first, qw(member list)) }

sub id_of
{
	my ($host) = @_;
	return members() =~ /^(\w+), \w+, \Q${\ $host->name}\E,/m ? $1 : undef;
}

# etcd gives revisions out again after a restore, unless it is told not to.
sub write_more
{
	my ($revision) = ctl($first, qw(put k), ++$writes, qw(-w fields)) =~ /"Revision" : (\d+)/;
	return $writes if $is_etcd;
	cmp_ok($revision, '>', $highest, 'a write gets a revision that none has had');
	$highest = $revision;
	return $writes;
}

sub stop
{
	my (@some) = @_;
	$_->stop for map { delete $runs{$_} // () } @some;
	return;
}

sub crash
{
	my (@some) = @_;
	$_->stop('KILL') for map { delete $runs{$_} } @some;
	return;
}

sub script
{
	my ($text) = @_;
	return ("set -e\n$text", env => { DATA => Launched::DATA_DIR, ETCDUTL => $etcdutl });
}
sub sh { my ($host, $text) = @_; return $host->must(script($text)) }
sub works { my ($host, $text) = @_; return ($host->run(script($text)))[0] == 0 }

sub launch
{
	my ($host, $flags, %how) = @_;
	return $runs{$host} = Launched->start(
		$host, [ Launched::cluster_flags($host, \@hosts), @$flags ],
		%how, $is_etcd ? (command => [ etcd_tool('etcd') ]) : ());
}

sub start { my ($host, @flags) = @_; return launch($host, \@flags)->await_ready }

sub start_all
{
	$_->await_ready for map { launch($_, []) } @hosts;
	return;
}

# Ask again and again: etcd wants its members to have been connected for five seconds.
sub change
{
	my ($is_done, @arguments) = @_;
	return $bed->wait_until("member @arguments",
		sub { $runs{$first}->try_etcdctl('member', @arguments) || sleep(1) && $is_done->() }, 180);
}

sub remove
{
	my ($host) = @_;
	return change(sub { !id_of($host) }, 'remove', id_of($host));
}

# As a learner, so that it certainly has its vote in the end
sub add
{
	my ($host) = @_;
	change(sub { members() =~ /unstarted/ },
		'add', $host->name, '--learner', '--peer-urls', url($host));
	start(
		$host,
		qw(--initial-cluster-state existing --initial-cluster),
		list_of($host, grep { $runs{$_} } @hosts));
	return change(sub { members() !~ /true$/m },
		'promote', $bed->wait_until('its name', sub { id_of($host) }));
}

sub add_others
{
	my ($text) = @_;
	for my $host (@others) { sh($host, $text); add($host) }
	return;
}

# Returns the value in the snapshot, which is not the last.
sub save
{
	my $saved = write_more();
	ctl($first, qw(snapshot save /srv/s.db));
	sh($first, '$ETCDUTL snapshot status /srv/s.db');
	write_more();
	return $saved;
}

sub restore_for
{
	my ($host, @all) = @_;
	return
		'$ETCDUTL snapshot restore /srv/s.db --name '
	  . $host->name
	  . ' --initial-advertise-peer-urls '
	  . url($host)
	  . ' --initial-cluster '
	  . list_of(@all);
}

sub restore_all
{
	my ($text) = @_;
	stop(@hosts);
	$_->write_file('/srv/s.db', $first->read_file('/srv/s.db')) for @others;
	sh($_, sprintf($text, restore_for($_, @hosts))) for @hosts;
	return start_all();
}

sub kept
{
	my ($host) = @_;
	return scalar(() = glob($host->path(Launched::DATA_DIR) . '/pg_quorum.old-*/data'));
}

# Each returns the value that the cluster must have.
my @runbooks = (
	'Kubernetes: restore with only --data-dir' => sub {
		my $saved = save();
		stop(@hosts);
		sh($first, 'rm -r $DATA; $ETCDUTL --data-dir $DATA snapshot restore /srv/s.db');
		start($first);
		like(
			members(),
			qr{\A8e9e05c52164694d, started, m1, http://localhost:2380,[^\n]*\z},
			'the member takes its name from the manifest');
		ctl($first, qw(member update), id_of($first), '--peer-urls', url($first));
		add_others('test -d $DATA/member/snap; rm -r $DATA/member');
		return $saved;
	},
	'kubeadm: a restored "member" in the old directory' => sub {
		my ($saved, $kept, $times) = (save(), kept($first), $ENV{PGQ_SOAK} ? 2 : 1);
		for (1 .. $times)
		{
			write_more();
			restore_all(
				'%s --data-dir /srv/new; rm -r $DATA/member; mv /srv/new/member $DATA/; rmdir /srv/new'
			);
		}
		is(kept($first), $kept + $times, 'the former data is kept') if !$is_etcd;
		return $saved;
	},
	'etcd: restore on all members' => sub {
		my $saved = save();
		restore_all(
			'rm -r $DATA; %s --data-dir $DATA --initial-cluster-token other --bump-revision 1000000000 --mark-compacted'
		);
		return $saved;
	},
	'etcd, Kubernetes: a copy of member/snap/db as a backup' => sub {
		my $value = write_more();
		stop(@hosts);
		sh($first, 'cp $DATA/member/snap/db /srv/s.db');
		restore_all('rm -r $DATA; %s --data-dir $DATA --skip-hash-check');
		return $value;
	},
	'etcd: move a member with cp -r' => sub {
		stop($final);
		sh($final, 'cp -r $DATA /srv/copy; rm -r $DATA; mv /srv/copy $DATA');
		start($final);
		$bed->wait_until(
			'its vote',
			sub { $is_etcd || !$runs{$first}->sql('SELECT 1 FROM quorum.members WHERE is_learner') }
		);
		return write_more();
	},
	'etcd: defragment all stopped members, and move them with tar' => sub {
		my $value = write_more();
		stop(@hosts);
		sh($_,
			'$ETCDUTL defrag --data-dir $DATA; tar -C $DATA -cf /srv/all.tar .; rm -r $DATA/*; tar -C $DATA -xf /srv/all.tar; rm /srv/all.tar'
		) for @hosts;
		start_all();
		return $value;
	},
	'etcd, Kubernetes, kubespray, OpenShift: replace a failed member' => sub {
		crash($final);
		sh($final, 'mv $DATA $(mktemp -d /srv/old.XXXXXX)');
		remove($final);
		add($final);
		return write_more();
	},
	'OpenShift: replace a member, and archive only "member"' => sub {
		remove($final);
		delete($runs{$final})->finish(180);
		sh($final, 'mv $DATA/member $DATA/member-removed');
		add($final);
		return write_more();
	},
	'etcd, OpenShift: --force-new-cluster' => sub {
		my $value = write_more();
		crash(@others);
		stop($first);
		start($first, '--force-new-cluster', '--initial-cluster', list_of($first));
		add_others('rm -r $DATA/member');
		return $value if $is_etcd;

		# The flag is forgotten at first.  etcd would lose this write.
		stop($first);
		ctl($others[0], qw(put k), $value = ++$writes);
		start($first, '--force-new-cluster');
		is(ctl($first, qw(get k --print-value-only)), $value, 'the flag acts only once');
		stop($first);
		start($first);
		return $value;
	},
	'OpenShift: restore on one member' => sub {
		my $saved = save();
		stop(@hosts);
		sh($first, 'test -d $DATA/member; mv $DATA/member $(mktemp -d /srv/old.XXXXXX)');
		is(!!works($first, 'test -z "$(ls -A $DATA)"'),
			!!$is_etcd, 'the script asks to clear what pg_quorum has left');
		sh($first,
				'rm -rf $DATA/*; '
			  . restore_for($first, $first)
			  . ' --initial-cluster-token new --data-dir $DATA/new --mark-compacted --bump-revision 1000000000; mv $DATA/new/* $DATA/; rmdir $DATA/new'
		);
		start($first, '--initial-cluster', list_of($first));
		add_others('mv $DATA/member $(mktemp -d /srv/old.XXXXXX)');
		return $saved;
	},
	'kubespray: a snapshot without a majority, and chown -R' => sub {
		my $value = write_more();
		crash(@others);
		$bed->wait_until('the loss of the leader',
			sub { ctl($first, qw(endpoint status)) =~ /no leader/ });
		ctl($first, qw(snapshot save /srv/s.db));
		stop($first);
		sh($first,
				'rm -r $DATA; '
			  . restore_for($first, $first)
			  . ' --initial-cluster-token k8s_etcd --data-dir $DATA');
		for my $user (qw(daemon nobody))
		{
			stop($first);
			sh($first, "chown -R $user: \$DATA");
			launch($first, [ '--initial-cluster', list_of($first) ], user => $user)->await_ready;
		}
		stop($first);
		sh($first, 'chown -R root: $DATA/member');
		start($first);
		add_others('rm -r $DATA');
		return $value;
	},
	'kubeadm: roll an upgrade back' => sub {
		stop(@hosts);
		start($first, '--force-new-cluster');
		my $value = write_more();
		sh($first, 'rm -rf /srv/before; cp -r $DATA /srv/before');
		stop($first);
		start($first);
		write_more();
		stop($first);
		sh($first, 'test -d /srv/before/member; rm -r $DATA/member; cp -r /srv/before/. $DATA');
		start($first);
		add_others('rm -r $DATA/*');
		return $value;
	},
	'pg_quorum: delete "member" everywhere' => sub {
		my $value = write_more();
		return $value if $is_etcd;
		stop(@hosts);
		like(
			Launched->start(
				$first,
				[ '--data-dir', Launched::DATA_DIR ],
				command => [ etcd_tool('etcd') ])->outcome,
			qr/\A[1-9].*(?:failed to open database|\.touch)/s,
			'etcd does not start by mistake');
		sh($_, 'rm -r $DATA/member') for @hosts;
		$_->await_ready for map { launch($_, [qw(--initial-cluster-state existing)]) } @hosts;
		return $value;
	});

note 'seed ', srand(fault_seed());
my @chosen = grep { !$ENV{PGQ_CASES} || $_->key =~ /$ENV{PGQ_CASES}/ }
  $ENV{PGQ_SOAK} ? shuffle(pairs @runbooks) : (pairs @runbooks)[ 0, 1 ];
for my $subject ($ENV{PGQ_SUBJECT} // ($ENV{PGQ_SOAK} ? qw(etcd pg_quorum) : 'pg_quorum'))
{
	$is_etcd = $subject eq 'etcd';
	sh($_, 'rm -rf $DATA') for @hosts;
	start_all();
	for my $runbook (@chosen)
	{
		note "on $subject, " . $runbook->key;
		my $value = $runbook->value->();
		is_deeply(
			[ map { ctl($_, qw(get k --print-value-only)) } @hosts ],
			[ ($value) x @hosts ],
			"on $subject, " . $runbook->key);
		is( join(',',
				sort map { /^\w+, started, (\w+), ([^,]+),/ ? "$1=$2" : $_ }
				  split(/\n/, members())),
			list_of(@hosts),
			'all are members');
		write_more();
	}
	stop(@hosts);
}

done_testing();
