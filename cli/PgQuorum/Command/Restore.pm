# PgQuorum::Command::Restore - the commands "restore" and "create --restore".
#
# They check a backup, tell the user how it differs from what the cluster has, and give it to the
# server (Import.pm).
#
#   $option           the hash of the command's options
#   $file             a backup that is open (Snapshot.pm), with the fields that open_and_check() adds
#   $backup, $store   summaries of what the backup and the cluster contain (Contents.pm)
#
# Access has two parts.  "Users" and "roles of the store" are those of etcd's authentication, and
# a "mapped role" is a role of PostgreSQL that acts as such a user.  "Logins", or "roles for
# applications", are the roles of PostgreSQL that "pg_quorum role" makes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Restore.pm

package PgQuorum::Command::Restore;

use strict;
use warnings;
use JSON::PP;
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Discard;
use PgQuorum::Backup::Import;
use PgQuorum::Backup::Inspect;
use PgQuorum::Backup::Snapshot;
use PgQuorum::Backup::Staging;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Cluster::Access;
use PgQuorum::Cluster::Majority;
use PgQuorum::Command::Actions;
use PgQuorum::Command::Auth;
use PgQuorum::Command::Backup;
use PgQuorum::Command::Choose;

# The fields of a summary that --everything replaces, what the messages call their entries, and what
# they say that a changed entry gets
my @REPLACED_ACCESS = (
	{ field => 'users', label => 'Users', change => 'another password or other roles' },
	{ field => 'roles', label => 'Roles of the store', change => 'other permissions' },
	{ field => 'mapped', label => 'Mapped roles', change => 'another user' });

# The results of open_and_check(), by the name of the backup.  A pipe can be read only once.
my %checked_files;

# The revision that the store shall have after the restore: "keep", "bump" or a number.  Ends the
# command if the options for that are not valid.
sub wanted_revision
{
	my ($option) = @_;
	my $revision = $option->{revision};
	return 'bump' if !defined $revision;
	fail('--bump and --revision do not go together') if $option->{bump};
	fail('--revision is "keep", "bump" or a number')
	  if $revision !~ /\A(?:keep|bump|[1-9]\d{0,17})\z/a;
	return $revision;
}

# Open the backup $name and check it, unless that was done before.  Returns the file of
# Snapshot.pm, with the words of the check in "verdict" and its summary in "contents".  Ends the
# command if it cannot be read or is damaged.
sub open_and_check
{
	my ($name) = @_;
	return $checked_files{$name} if $checked_files{$name};

	# An orderly exit removes the files that were unpacked.
	my $on_signal = sub { fail('nothing was restored') };
	local @SIG{qw(INT TERM HUP)} = ($on_signal, $on_signal, $on_signal);
	my $file = PgQuorum::Backup::Snapshot::open_file($name);
	($file->{verdict}, my $facts) = PgQuorum::Backup::Snapshot::check($file);
	$file->{contents} = PgQuorum::Backup::Contents->of_facts($facts, has_wal => $file->{wal});
	$checked_files{$name} = $file;
	return $file;
}

# Give the backup to the member's server.  Ends the command if that fails.
sub load
{
	my ($member, $option, $file) = @_;
	my $revision = wanted_revision($option);
	my @psql = as_user($member->{user}, $member->psql);
	local $file->{staged} = PgQuorum::Backup::Staging::stage($member, $file);
	PgQuorum::Backup::Import::load($file,
		{ %$option{qw(replace everything)}, revision => $revision }, @psql);
	my $size = PgQuorum::Backup::Contents::size_in_words($file->{size});
	PgQuorum::Command::Backup::summary_at_terminal("Restored $size.");
	return;
}

# The JSON object that $sql selects, as a reference to a hash; empty if the query fails
sub query_object
{
	my ($member, $sql) = @_;
	my $json = $member->try_sql("SET pg_quorum.request_timeout = '5s'; $sql");
	return JSON::PP->new->decode($json || '{}');
}

# The summary of a running member's store.  It also gets the members and the logins, so that it
# can be compared with that of a snapshot file.
sub summarize_store
{
	my ($member) = @_;
	my $store = PgQuorum::Backup::Contents->of_member($member);
	return $store if $store->{unknown};
	$store->{members} =
	  query_object($member, q{SELECT json_object_agg(ltrim(id, '0'), name) FROM quorum.members});
	$store->{logins} =
	  query_object($member, 'SELECT json_object_agg(name, privileges) FROM quorum.logins()');
	return $store;
}

# The keys that the hash $one has and $other lacks.  Both may be undef.
sub keys_only_in
{
	my ($one, $other) = @_;
	return grep { !exists $other->{$_} } keys %$one;
}

# A sentence that lists @names after $heading; an empty list if there are none
sub list_sentence
{
	my ($heading, @names) = @_;
	return if !@names;
	return "$heading: " . PgQuorum::Backup::Contents::listed(@names) . '.';
}

# Will the restore bring the backup's access and leases?  The server decides that by the same rule
# (src/sql/copy/import_scope.c), and says what it has left out.
sub brings_everything
{
	my ($option, $store) = @_;
	return 1 if $option->{everything};
	return 0 if $store->{unknown} || $store->{revision} != 1;
	return !grep { %{ $store->{$_} } } qw(users roles logins);
}

# Sentences on what a restore of the keys alone leaves as it is
sub describe_what_stays
{
	my ($store, $backup) = @_;
	my @sentences = ('Users, roles and all keys with a lease, such as locks, stay as they are.');
	if ($backup->{auth} && !$store->{auth})
	{
		push(@sentences, 'Authentication stays OFF, although the backup has it on.');
	}
	return @sentences;
}

# Sentences on how a restore of everything changes who may do what
sub describe_access_changes
{
	my ($store, $backup) = @_;
	my @sentences;
	if ($store->{auth} xor $backup->{auth})
	{
		my $off = 'OFF, unless the cluster is closed, as "create" makes it. '
		  . 'Then "root" and the users of its roles stay, even if they are listed below.';
		push(@sentences, 'A restore switches authentication ' . ($backup->{auth} ? 'on.' : $off));
	}

	for my $kind (@REPLACED_ACCESS)
	{
		my $old = $store->{ $kind->{field} };
		my $new = $backup->{ $kind->{field} };
		my @changed = grep { defined $new->{$_} && $new->{$_} ne $old->{$_} } keys %$old;
		push(@sentences, list_sentence("$kind->{label} that go", keys_only_in($old, $new)));
		push(@sentences, list_sentence("$kind->{label} that come", keys_only_in($new, $old)));
		push(@sentences, list_sentence("$kind->{label} that get $kind->{change}", @changed));
	}

	my @added_logins = keys_only_in($backup->{logins}, $store->{logins});
	for my $privileges (qw(admin writer reader))
	{
		my @names = grep { $backup->{logins}{$_} eq $privileges } @added_logins;
		my $heading =
		  "Roles for applications that come as $privileges, unless they were dropped here";
		push(@sentences, list_sentence($heading, @names));
	}
	my @other_logins = keys_only_in($store->{logins}, $backup->{logins});
	my $heading =
	  'Roles for applications that the backup lacks, and that stay unless a restore has brought them';
	push(@sentences, list_sentence($heading, @other_logins));
	return @sentences;
}

# A sentence on the clients that --everything would surprise; an empty list if there are none
sub describe_lease_holders
{
	my ($member) = @_;
	my $leases = JSON::PP->new->decode($member->sql(<<'SQL'));
SELECT json_build_object('count', count(*), 'keys', sum(keys)) FROM quorum.leases WHERE keys > 0
SQL
	return if !$leases->{count};
	my $count = PgQuorum::Backup::Contents::count_in_words($leases->{count}, 'lease');
	my $keys = PgQuorum::Backup::Contents::count_in_words($leases->{keys}, 'key');
	return "Clients hold $count with $keys. They will lose their locks and leaderships without "
	  . 'an error, and Patroni may fail over. Stop them first.';
}

# Sentences that describe the backup, and compare it with the store if that is given
sub describe_backup
{
	my ($backup, $store, $option) = @_;
	my @sentences = ('The backup: ' . $backup->in_words . '.');
	push(@sentences, 'The store:  ' . $store->in_words . '.') if $store;
	return @sentences if $backup->{unknown};

	if (!$store || $store->{unknown})
	{
		push(@sentences, list_sentence('Its users', keys %{ $backup->{users} }));
		push(@sentences, list_sentence('Its roles for applications', keys %{ $backup->{logins} }));
		return @sentences;
	}
	push(@sentences, 'The backup is of ANOTHER cluster.') if !$backup->has_cluster_of($store);
	return (@sentences, describe_what_stays($store, $backup))
	  if !brings_everything($option, $store);
	return (@sentences, describe_access_changes($store, $backup));
}

# The output of "restore --check".  Scripts read the standard output, which gets one line.  The
# description goes to the standard error.
sub report_check
{
	my ($option, $file) = @_;
	say_line("\"$file->{name}\" $file->{verdict}: $file->{size} bytes");

	my $compare = sub {
		my $member = PgQuorum::Command::Choose::member($option)->must_run;
		return describe_backup($file->{contents}, summarize_store($member), $option);
	};
	if (defined($option->{name} // $option->{data}))
	{
		relay(join('', map { "$_\n" } $compare->()));
		return;
	}

	# Compare in a child process, because a failure ends its process, and the check must succeed
	# whatever is wrong with members that nobody has named.
	my $print_comparison = sub {
		plan($compare->());
		return 1;
	};
	my ($description, $errors);
	my $child = PgQuorum::Base::Child->start(
		$print_comparison,
		output => \$description,
		errors => \$errors);
	if ($child->finish != 0)
	{
		$description = join('', map { "$_\n" } describe_backup($file->{contents}));
	}
	relay($description);
	return;
}

# "pg_quorum restore FILE": load the backup $name into the member's cluster.  With --check, only
# check it; $member is undef then.  Ends the command if the backup is damaged, or the cluster
# does not take it.
sub restore
{
	my ($member, $option, $name) = @_;

	# Refuse wrong options before any other work.
	wanted_revision($option);
	if ($option->{check})
	{
		report_check($option, open_and_check($name));
		return;
	}

	# Without a majority, end the command before the backup is read.
	my $outcome = 'nothing was restored';
	PgQuorum::Command::Actions::must_take_part($member, $outcome);
	PgQuorum::Cluster::Majority::execute($member, $outcome, '')
	  ;    # unchecked: the import meets any other error

	PgQuorum::Backup::Inspect::look_in($member->{bin});
	my $file = open_and_check($name);
	my $store = summarize_store($member);
	my $announce = sub {
		plan(describe_backup($file->{contents}, $store, $option));
		return if !$option->{replace} && !$option->{everything};
		fail("$outcome: the store is not empty", 'Add --replace to discard its keys.')
		  if !$option->{replace} && $store->{keys};
		my $is_full = brings_everything($option, $store);
		my $what = $is_full ? 'keys, users and roles of the store' : 'keys without a lease';
		my $sentence = "All $what will be replaced by those in \"$name\", on all members.";
		PgQuorum::Backup::Discard::announce(
			$member, $option,
			store => $store,
			spared => $name,
			otherwise => $outcome,
			plan => [ $sentence, $is_full ? describe_lease_holders($member) : () ]);
		return;
	};

	# The announcement goes to the standard error.
	keep_stdout_for_data($announce);
	load($member, $option, $file);
	if ($option->{everything} && $store->{auth} && !$file->{contents}{auth})
	{
		PgQuorum::Command::Auth::admit_roles_again($member);
	}
	PgQuorum::Cluster::Access::verify_restore($member);
	return;
}

# For "create", before it makes anything: end the command if --restore, --bump and --revision do
# not go together.
sub check_for_new
{
	my ($option) = @_;
	for my $name (qw(bump revision))
	{
		fail("--$name needs --restore") if defined $option->{$name} && !defined $option->{restore};
	}
	wanted_revision($option);
	PgQuorum::Backup::Inspect::look_in($option->{bin});
	return;
}

# For "create": load the backup of --restore, if there is one, into the running first member of a
# cluster, which serves no client until then.  Can be repeated after an interruption, but ends
# the command if the first one had another backup, or none.
sub load_into_new_member
{
	my ($member, $option) = @_;
	my $hint = "Repeat that command, or run \"pg_quorum destroy --name $member->{name}\" first.";
	my $initial_state = $member->sql(q{SELECT current_setting('pg_quorum.initial_cluster_state')});
	my $expects_backup = $initial_state eq 'restore';
	my $has_backup = defined $option->{restore};
	if ($expects_backup xor $has_backup)
	{
		my $with_or_without = $expects_backup ? 'with' : 'without';
		fail("member \"$member->{name}\" was begun $with_or_without --restore", $hint);
	}
	return if !$has_backup;

	# The file "restored" tells a repeated command which backup the member has loaded, and how.
	my $file = open_and_check($option->{restore});
	my $revision = wanted_revision($option);
	my $description = $file->{contents}->in_words;
	$description .= ", with --revision $revision" if $revision ne 'bump';
	my $description_file = $member->file('restored');

	# The member refuses reads until it has loaded a backup.
	my ($status, $output) = $member->execute('SELECT quorum.revision()');
	if ($status != 0)
	{
		if (PgQuorum::Base::Error::reason($output) ne 'not_loaded')
		{
			fail('the member is not ready for the restore', $output =~ s/\s+\z//r);
		}
		write_file($description_file, $description, oct(600));
		load($member, $option, $file);
	}

	my $loaded = -e $description_file ? read_file($description_file) : $description;
	fail("member \"$member->{name}\" has loaded another backup: $loaded", $hint)
	  if $loaded ne $description;
	plan(describe_backup($file->{contents}));
	return;
}

1;
