# Damage - members that lose their data directory, and copies of members.
#
#   my $damage = Damage->new($cluster);
#   $damage->save(3, 'cold');            # a backup for later
#   $damage->lose(3, 'restore');         # it stops, and its data is older now
#   $cluster->start_member(3);
#   $damage->bring_back(3, 'rejoin');    # as docs/operate/trouble.md describes it
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Damage.pm

package Damage;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Find;
use File::Path qw(make_path rmtree);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes ();

# How long a member may take to become a voter again.
use constant LONG => 120;

sub new
{
	my ($class, $cluster) = @_;
	return bless { cluster => $cluster, clones => {}, spare => [] }, $class;
}

sub saved { my ($self, $i) = @_; return $self->{cluster}->node($i)->basedir . '/saved' }

# Run a program whose failure is no failure of the test.
sub try_program
{
	my (@command) = @_;
	my ($out, $err) = ('', '');
	my $done = eval { IPC::Run::run(\@command, '<', \undef, '>', \$out, '2>', \$err, IPC::Run::timeout(LONG)) };
	note("@command: ", $err || $@) unless $done;
	return $done;
}

# Stop a member in any way, and wait until no process uses its data directory.
# The children of a killed postmaster need a moment to notice.  A fast shutdown
# must not begin during crash recovery: PostgreSQL 15 would not end it.
sub halt
{
	my ($self, $i, $mode) = @_;
	$self->{cluster}->wait_until("end of the recovery of n$i", sub { defined $self->{cluster}->try_sql($i, 'SELECT 1') })
	  if $mode eq 'fast' && $self->{cluster}->is_running($i);
	my $data = abs_path($self->{cluster}->node($i)->data_dir);
	$self->{cluster}->node($i)->stop($mode);
	$self->{cluster}->wait_until("end of all processes of n$i",
		sub { !grep { (readlink($_) // '') eq $data } glob('/proc/[0-9]*/cwd') })
	  or croak "processes of n$i did not end";
	unlink("$data/postmaster.pid");
	return;
}

# The processes of a server, the postmaster first.
sub processes
{
	my ($pid) = @_;
	return ($pid, map { processes($_) } split(' ', `ps -o pid= --ppid $pid`));
}

# Take a snapshot of a member's volume: a copy of its data directory at one moment.
sub snapshot
{
	my ($self, $i, $to) = @_;
	my $node = $self->{cluster}->node($i);
	my @processes;
	if ($self->{cluster}->is_running($i))
	{
		# the postmaster first, so that it starts no others
		kill('STOP', $node->{_pid});
		@processes = processes($node->{_pid});
		kill('STOP', @processes);
	}
	rmtree($to);
	system('cp', '-a', $node->data_dir, $to);
	my $copied = $? == 0;
	kill('CONT', reverse @processes);
	croak "could not copy the data of n$i" unless $copied;
	unlink("$to/postmaster.pid");
	return;
}

# Roll the volume of a stopped member back to a snapshot.  That resets the extended
# attributes of pg_quorum.identity too, which a copy into the file would leave.
sub roll_back
{
	my ($self, $i, $from) = @_;
	my $to = $self->{cluster}->node($i)->data_dir;
	my %seen;
	find({ no_chdir => 1, wanted => sub { $seen{ substr($_, length($from)) } = 1 } }, $from);
	finddepth({ no_chdir => 1, wanted => sub {
		return if $seen{ substr($_, length($to)) };
		-d $_ && !-l $_ ? rmdir($_) : unlink($_) } }, $to);
	unlink("$to/pg_quorum.identity");
	system_or_bail('cp', '-a', "$from/.", $to);
	fit_identity($to);
	return;
}

# Make a copy of the file pg_quorum.identity look like the original.  On a cloned
# volume it has the same inode number and creation time, and here it has others.
sub fit_identity
{
	my ($data) = @_;
	my $file = "$data/pg_quorum.identity";
	return unless -e $file;
	my ($number) = slurp_file($file) =~ /^fence (\w+)$/m or croak "\"$file\" is damaged";
	my $inode = (stat($file))[1];
	my ($fraction) = `stat -c %w $file` =~ /\.(\d{9})/;
	my $birth = defined $fraction ? `stat -c %W $file` =~ s/\n//r . $fraction : 0;
	open(my $fh, '+<', $file) or croak "could not open \"$file\": $!";
	truncate($fh, 0);
	print $fh "fence $number\ninode $inode\nbirth $birth\n";
	close($fh);
	return;
}

# Copy a member's data directory.  'cold' stops the member for the copy, 'base'
# is a base backup of the running member, 'volume' a clone of its volume.
# False if that fails.
sub copy_data
{
	my ($self, $i, $kind, $to) = @_;
	my $cluster = $self->{cluster};
	my $node = $cluster->node($i);
	rmtree($to);
	if ($kind eq 'base')
	{
		return 1 if $cluster->is_running($i)
		  && try_program('pg_basebackup', '-D', $to, '-d', $cluster->conninfo($i), '--checkpoint=fast', '--no-sync');
		rmtree($to);
		return 0;
	}
	if ($kind eq 'volume')
	{
		$self->snapshot($i, $to);
		fit_identity($to);
		return 1;
	}
	my $was_running = $cluster->is_running($i);
	$self->halt($i, 'fast');
	system_or_bail('cp', '-a', $node->data_dir, $to);
	$cluster->start_member($i) if $was_running;
	return 1;
}

# Make a backup that lose() can put back.
sub save
{
	my ($self, $i, $kind) = @_;
	return $self->copy_data($i, $kind, $self->saved($i));
}

# Stop a member and damage its data directory:
#
#   replace		a new and empty one, with the old configuration
#   restore		the backup, copied to where nothing is left
#   rsync		the backup, as rsync -a --delete puts it back
#   reset		pg_resetwal after a crash
#
# A member without a backup gets a new directory instead.
sub lose
{
	my ($self, $i, $how) = @_;
	my $node = $self->{cluster}->node($i);
	my $data = $node->data_dir;
	my $saved = $self->saved($i);
	$how = 'replace' if $how =~ /^(?:restore|rsync)$/ && !-d $saved;
	note("n$i: $how");
	$self->halt($i, 'immediate');
	if ($how eq 'replace')
	{
		my %conf = map { $_ => slurp_file("$data/$_") } grep { -e "$data/$_" } qw(postgresql.conf pg_hba.conf);
		rmtree($data);
		system_or_bail('initdb', '-D', $data, '-A', 'trust', '-N');
		for my $name (sort keys %conf)
		{
			unlink("$data/$name");
			append_to_file("$data/$name", $conf{$name});
		}
	}
	elsif ($how eq 'restore')
	{
		rmtree($data);
		system_or_bail('cp', '-a', $saved, $data);
	}
	elsif ($how eq 'rsync') { restore_like_rsync($saved, $data) }
	elsif ($how eq 'reset') { system_or_bail('pg_resetwal', '-f', $data) }
	else { croak "unknown damage \"$how\"" }
	return;
}

# What rsync -a --delete --modify-window=-1 does: a file with the same size and
# time is left alone, any other is written under another name and renamed.
sub restore_like_rsync
{
	my ($from, $to) = @_;
	my %wanted;
	find(
		{
			no_chdir => 1,
			wanted   => sub {
				my $name = substr($File::Find::name, length($from));
				$wanted{$name} = 1;
				if (-d $File::Find::name) { make_path("$to$name", { mode => 0700 }); return; }
				my @new = Time::HiRes::stat($File::Find::name);
				my @old = Time::HiRes::stat("$to$name");
				return if @old && $old[7] == $new[7] && $old[9] == $new[9];
				system_or_bail('cp', '-a', $File::Find::name, "$to$name.new");
				rename("$to$name.new", "$to$name") or die "could not rename \"$to$name.new\": $!";
			} },
		$from);
	finddepth(
		{
			no_chdir => 1,
			wanted   => sub {
				return if $wanted{ substr($File::Find::name, length($to)) };
				-d $File::Find::name ? rmdir($File::Find::name) : unlink($File::Find::name);
			} },
		$to);
	return;
}

# ---------------------------------------------------------------------------
# Copies that run beside the original
# ---------------------------------------------------------------------------

# A copy of a member, not started yet; undef if there is one or if that fails.  It
# has another port, and reaches the members without proxies.
sub make_clone
{
	my ($self, $i, $kind) = @_;
	return if $self->{clones}{$i};
	my $cluster = $self->{cluster};
	my $clone = pop @{ $self->{spare} }
	  // PostgreSQL::Test::Cluster->new("$cluster->{name}_clone" . ++$self->{made});
	$self->copy_data($i, $kind, $clone->data_dir) or return;
	$clone->append_conf('postgresql.conf', 'port = ' . $clone->port);
	$clone->append_conf('postgresql.conf', "pg_quorum.initial_cluster = '"
		  . join(';', map { "n$_=host=127.0.0.1 port=" . $cluster->port($_) } @{ $cluster->{founders} }) . "'");
	$self->{clones}{$i} = $clone;
	return $clone;
}

# Start a copy of a member.
sub clone
{
	my ($self, $i, $kind) = @_;
	my $clone = $self->make_clone($i, $kind) or return;
	$clone->start;
	return;
}

# Every copy must know that it is one.  Ends them; returns '' or what is wrong.
sub end_clones
{
	my ($self) = @_;
	my @wrong;
	for my $i (sort keys %{ $self->{clones} })
	{
		my $clone = delete $self->{clones}{$i};
		my $role = '';
		$self->{cluster}->wait_until("quarantine of the copy of n$i", sub {
				my ($out, $err);
				eval { $clone->psql('postgres', 'SELECT role FROM quorum.status', stdout => \$out, stderr => \$err, timeout => 20) };
				$role = $out // '';
				return $role =~ /^(?:quarantined|removed)$/ })
		  or push @wrong, "the copy of n$i has the role \"$role\"";
		$clone->stop('immediate');
		rmtree($clone->data_dir);
		push @{ $self->{spare} }, $clone;
	}
	return join(', ', @wrong);
}

# ---------------------------------------------------------------------------
# The way back
# ---------------------------------------------------------------------------

# Call a function on any member that has a leader; returns whether it succeeded.
sub ask_others
{
	my ($self, $i, $call) = @_;
	my $cluster = $self->{cluster};
	for my $through (grep { $_ != $i } $cluster->running)
	{
		next unless ($cluster->try_sql($through, 'SELECT leader IS NOT NULL AND quarantined IS NULL FROM quorum.status') // '') eq 't';
		my ($out, $err) = ('', '');
		my $rc = eval { $cluster->node($through)->psql('postgres', "SELECT $call", stdout => \$out, stderr => \$err, timeout => 30) };
		my $done = defined $rc && $rc == 0;
		my $words = "n$through: $call: " . ($done ? 'done' : $err || $@);
		note($words) unless $self->{told}{$words}++ || $err =~ /connected for long enough/;
		return $done;
	}
	return 0;
}

# Give the name of a member to a new one.
sub replace_member
{
	my ($self, $i) = @_;
	$self->ask_others($i, "quorum.member_remove(id) FROM quorum.members WHERE name = 'n$i'");
	return $self->ask_others($i, "quorum.member_add('n$i', '" . $self->{cluster}->peer_conninfo($i, $i) . "')");
}

# Do the next thing that makes a member a voter again; true if it is one.
sub step_back
{
	my ($self, $i, $back) = @_;
	my $cluster = $self->{cluster};
	my $extensions = $cluster->try_sql($i, "SELECT count(*) FROM pg_extension WHERE extname = 'pg_quorum'") // return 0;
	$cluster->try_sql($i, $cluster->extension) if $extensions eq '0';
	my $state = $cluster->try_sql($i, 'SELECT role, coalesce(quarantined, reason) FROM quorum.status') // return 0;
	note("n$i: $state") if $state ne $back->{state};
	$back->{state} = $state;
	my ($role, $reason) = split(/\|/, $state, 2);

	# A new instance takes itself for a founding member until it is refused.
	return ($cluster->try_sql($i, "SELECT quorum.read_barrier() \\g /dev/null\nSELECT NOT is_learner FROM quorum.members WHERE is_self") // '') eq 't'
	  if $role =~ /^(?:leader|follower)$/;
	if ($role eq 'removed' || $back->{way} eq 'replace' && $role eq 'quarantined'
		|| $role eq 'joining' && $reason =~ /has no member|another instance/)
	{
		$back->{replaced} ||= $self->replace_member($i) or return 0;
	}
	$cluster->try_sql($i, "SET statement_timeout = '10s'; SELECT quorum.rejoin()")
	  if $role =~ /^(?:quarantined|removed)$/;
	return 0;
}

# Make members that run voters again, by quorum.rejoin() (n => 'rejoin') or in a
# place that is made for them (n => 'replace').  They take turns, because no
# member can be added while another one is lost.  Returns '' or where they are.
sub bring_back
{
	my ($self, %way) = @_;
	my %back = map { $_ => { way => $way{$_}, state => '' } } keys %way;
	$self->{cluster}->wait_until(
		'return of ' . join(', ', map { "n$_" } sort keys %way),
		sub {
			$self->step_back($_, $back{$_}) and delete $back{$_} for sort keys %back;
			return !%back;
		},
		LONG);
	return join(', ', map { "n$_: $back{$_}{state}" } sort keys %back);
}

1;
