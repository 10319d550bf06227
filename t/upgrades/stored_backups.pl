# Each kind of backup that a release has made restores whole: exports, snapshot files and base backups.
#
# Without PGQ_SOAK, one snapshot file of each format is damaged, and etcd gets only the first new one.
#
# Tier: all
# Needs: etcd, releases
# Short tier: ci
# Short needs: etcd, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/stored_backups.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA 'sha256';
use Etcd 'etcdctl';
use IPC::Run;
use Manual 'TOP';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Stored::Cluster;
use Stored::Contents qw(has_contents query_of);
use Stored::Writes 'LONG_PASSWORD';
use Test::More;

my ($command, $script) = (TOP . '/cli/pg_quorum', TOP . '/scripts/restore');
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($target, %tried);

# Only a file that a superuser has saved has all of these, and only a cluster that awaits it takes them.
my @POLICY = qw(retention logins prefixes revocations);

sub output_of
{
	my (@command) = @_;
	IPC::Run::run(\@command, '<', \undef, '>&', \my $output);
	return $output;
}

# A restore makes roles, so each gets a new instance.
sub new_target
{
	my ($name, $state) = @_;
	$state //= 'new';
	$target->stop('immediate') if $target;
	$target = QuorumCluster->new(
		$name,
		members => 1,
		setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate; CREATE ROLE app',
		conf => "pg_quorum.request_timeout = '60s'\npg_quorum.initial_cluster_state = $state"
	)->start;
	return;
}

# The parts that belong to the contents and not to the cluster, without those that are named
sub parts_but
{
	my ($expected, @lacking) = @_;
	my %is_lacking = map { ($_ => 1) } qw(alarms members), @lacking;
	return grep { !$is_lacking{$_} } keys %$expected;
}

sub save_snapshot
{
	my ($cluster, $file) = @_;
	my $saved = etcdctl($cluster->endpoint(1), '--user=root:of-root', 'snapshot', 'save', $file);
	$saved->{code} == 0 or die "no snapshot: $saved->{err}\n";
	return $file;
}

# Nothing is imported from a snapshot file that is cut or changed.
sub refuses_damage
{
	my ($file) = @_;
	my $whole = slurp_file($file);
	my $body = substr($whole, 0, -32);
	my %damage = (changed => $whole ^ ("\0" x 5000 . "\1"), cut => substr($whole, 0, 8192));
	if ($whole =~ /^PGQSNAP/)
	{
		my %with_digest =
		  (short => substr($body, 0, 8192), no_chunks => pack('a512', "PGQSNAP\001"));
		$damage{$_} = $with_digest{$_} . sha256($with_digest{$_}) for keys %with_digest;
		$damage{no_digest} = $body;
	}
	for my $kind (sort keys %damage)
	{
		append_to_file("$file.$kind", $damage{$kind});
		like(
			($target->sql_error(1, Stored::Cluster::import_statement("$file.$kind")))[1],
			qr/22P03: .* is damaged/,
			"import refuses the file: $kind");
		like(
			output_of($script, '--check', "$file.$kind"),
			qr/is damaged|not a complete snapshot/,
			"so does the check: $kind") if $kind =~ /changed|cut|no_digest/;
	}
	is($target->sql(1, 'SELECT quorum.revision()'), 1, 'nothing was imported');
	return;
}

sub import_copy
{
	my ($file) = @_;
	return $target->sql(
		1, "CREATE TEMP TABLE copy (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
		COPY copy (chunk) FROM '$file' WITH (FORMAT binary);
		SELECT quorum.import('SELECT chunk FROM copy ORDER BY n', 'keep')");
}

sub export_restores
{
	my ($release, $file, $expected) = @_;
	new_target("$release->{name}_export");
	import_copy($file);
	has_contents("$release->{number}, export",
		$target->node(1), $expected, parts_but($expected, qw(history compaction), @POLICY));
	return;
}

# What "pg_quorum backup" saves
sub full_backup_restores
{
	my ($release, $file, $expected) = @_;
	new_target("$release->{name}_full", 'restore');
	import_copy($file);
	has_contents("$release->{number}, superuser's snapshot",
		$target->node(1), $expected, parts_but($expected));
	return;
}

# Only etcd's format has the history.  Release 1.0.1 left out the user map, and the passwords without a
# bcrypt hash.
sub snapshot_restores
{
	my ($release, $file, $expected) = @_;
	my $name = "$release->{number}, snapshot";
	my $is_etcd = slurp_file($file) !~ /^PGQSNAP/;
	my $lacks_password = $release->{number} eq '1.0.1';
	my %saved = %$expected;
	delete $saved{user_map} if $lacks_password;
	@saved{qw(users passwords)} =
	  ([ map { s/^\(long,\{\},\Kt/f/r } @{ $saved{users} } ], ['(t,t,f,f)'])
	  if $lacks_password;

	new_target("$release->{name}_snapshot");
	refuses_damage($file) if $ENV{PGQ_SOAK} || !$tried{ $is_etcd ? 'etcd' : 'framed' }++;
	like(
		($target->sql_error(1, Stored::Cluster::import_statement($file)))[1],
		$lacks_password ? qr/1 users? .*imported without/ : qr/\A\z/,
		"$name: import tells of lost passwords");
	has_contents($name, $target->node(1), \%saved,
		parts_but(\%saved, @POLICY, $is_etcd ? () : qw(history compaction)));
	like(output_of($script, '--check', $file), qr/is whole/, "$name: the check finds it whole");
	return;
}

# For a release without the command.  t/upgrades/command_upgrade.pl has the others.
sub command_restores
{
	my ($release, $file, $expected) = @_;
	local $ENV{PG_QUORUM_HOME} = "$folder/$release->{name}";
	output_of(
		$command, qw(create --name n1 --address 127.0.0.1),
		'--port', PostgreSQL::Test::Cluster::get_free_port(),
		'--bin', $ENV{PG_BIN});
	like(
		output_of($command, qw(restore --revision keep), $file),
		qr/the store is at revision/,
		"$release->{number}: the command takes the snapshot");
	is_deeply([ split(/\n/, output_of($command, qw(psql -XAtc), query_of('keys'))) ],
		$expected->{keys}, "$release->{number}: and restores the keys");
	output_of($command, qw(destroy --name n1 --yes));
	return;
}

sub base_backup_restores
{
	my ($cluster, $expected) = @_;
	my $name = "$cluster->{release}{number}, base backup";
	my $node = QuorumNode->new("$cluster->{name}_base");
	$node->init_from_backup($cluster->node(1), 'base');
	$node->start;
	$node->safe_psql('postgres', 'ALTER EXTENSION pg_quorum UPDATE');
	ok($node->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status"),
		"$name: it is quarantined");
	$node->safe_psql('postgres', 'SELECT quorum.new_cluster(0)');
	ok($node->poll_query_until('postgres', "SELECT role = 'leader' FROM quorum.status"),
		"$name: and becomes a new cluster");
	has_contents($name, $node, $expected, parts_but($expected));
	$node->stop('immediate');
	return;
}

sub etcd_restores
{
	my ($name, $file) = @_;

	# With its alarm, this etcd never calls itself healthy.
	my $etcd = Etcd->new(snapshot => $file);
	my @login = ($etcd->endpoints, '--user=long:' . LONG_PASSWORD, 'get', 'a');
	$etcd->start_member(1);
	ok( $target->wait_until(
			'an answer', sub { etcdctl(@login)->{err} =~ /invalid user ID or password/ }),
		"$name: etcd takes the file, but not that user");
	$etcd->stop;
	return;
}

# The present tree makes a snapshot file of what the release has stored.
sub new_snapshot_restores
{
	my ($cluster, $expected) = @_;
	my $name = "$cluster->{release}{number}, snapshot after the upgrade";
	my $unhashed =
	  qr/WARNING:  .*cannot log in if this snapshot file is restored into etcd\n.*no bcrypt hash for .*"long"/;
	$cluster->upgrade(1)->sql(1, 'ALTER EXTENSION pg_quorum UPDATE');
	my $file = save_snapshot($cluster, "$folder/$cluster->{name}.again");
	like(slurp_file($cluster->node(1)->logfile),
		$unhashed, "$name: it names the users that etcd would not let in");
	my (undef, $said) =
	  $cluster->sql_error(1, "SELECT count(*) FROM quorum.export(format => 'etcd')");
	like($said =~ s/01000: //r, $unhashed, "$name: in SQL too");
	$cluster->stop('immediate');

	new_target("$cluster->{name}_again");
	note(output_of($script, qw(--revision keep), $file, $target->conninfo(1)));
	has_contents($name, $target->node(1), $expected, parts_but($expected, @POLICY));
	etcd_restores($name, $file) if $ENV{PGQ_SOAK} || !$tried{'into etcd'}++;
	return;
}

for my $release (Stored::Cluster::chosen_releases())
{
	my $cluster = Stored::Cluster->new($release, 'backups', members => 1)->found;
	my $expected = $cluster->fill->write_versioned->leave_unfinished->answers;
	my $export = "$folder/$release->{name}.copy";
	$cluster->sql(1, "COPY (SELECT quorum.export()) TO '$export' WITH (FORMAT binary)");
	my $full = $cluster->is_at_least('1.1.0') && "$folder/$release->{name}.full";
	$cluster->sql(1,
		"COPY (SELECT quorum.export(format => 'etcd')) TO '$full' WITH (FORMAT binary)")
	  if $full;
	my $snapshot = save_snapshot($cluster, "$folder/$release->{name}.snapshot");
	$cluster->node(1)->backup('base');
	$cluster->stop;

	my ($keys, $users) = map { scalar @{ $expected->{$_} } } qw(keys users);
	like(
		output_of('env', "PG_QUORUM_HOME=$folder/none", $command, qw(restore --check), $_),
		qr/^The backup: .*revision \d+, $keys keys, $users users/m,
		"$release->{number}: the command describes a backup") for $snapshot, $export;
	export_restores($release, $export, $expected);
	snapshot_restores($release, $snapshot, $expected);
	full_backup_restores($release, $full, $expected) if $full;
	command_restores($release, $snapshot, $expected) if !-e "$release->{source}/cli";
	base_backup_restores($cluster, $expected);
	new_snapshot_restores($cluster, $expected);
}

$target->stop;
done_testing();
