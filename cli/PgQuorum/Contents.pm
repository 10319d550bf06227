# PgQuorum::Contents - a summary of a backup or of a member's store.
#
# With it, commands say what they are about to discard or restore, and compare two states.  An
# object has these fields:
#
#   cluster    the cluster's id in hexadecimal; undef in files of etcd and of version 1.1
#   members    the names of the cluster's members by their ids; only from a snapshot file
#   revision   of the store
#   index      of the last applied entry of the Raft log; only from a snapshot file
#   keys       the number of keys
#   auth       whether etcd's authentication is enabled
#   users      by name, a text that differs if the password or the roles differ
#   roles      the same for etcd's roles and their permissions
#   certified  by the name of a user, whether it takes no password; not from a snapshot file
#   mapped     by the name of a PostgreSQL role, the user as which it acts
#   logins     by the name of a role for applications, its privileges; only from a snapshot file
#   has_wal    the backup is a data folder of etcd, whose WAL may have later writes
#   offline    the store is that of a stopped member
#
# If the contents cannot be read, "unknown" has the cause in place of these, and "outline" may
# have a few words about them from quorum.status.
#
# There are three sources: the chunks that quorum.export() returns, from a member or a file; the
# same chunks in a "framed" snapshot of an old release; and a snapshot file, which is a bbolt
# database.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Contents.pm

package PgQuorum::Contents;

use strict;
use warnings;
use List::Util qw(any head max);
use PgQuorum::Bolt;
use PgQuorum::Common;
use PgQuorum::Copy;
use PgQuorum::Export;
use PgQuorum::Protobuf qw(field_values first_field_value);
use PgQuorum::Snapshot;

# Numbers of fields.  In proto/copy.proto: CopyChunk, CopyHeader, CopyAuth and UserExtras
use constant { CHUNK_HEADER => 3, CHUNK_AUTH => 4 };
use constant {
	HEADER_CLUSTER_ID => 1,
	HEADER_REVISION => 2,
	HEADER_KEYS => 3,
	HEADER_AUTH_ENABLED => 4
};
use constant { AUTH_KIND => 1, AUTH_NAME => 2, AUTH_VALUE => 3 };
use constant { USER_VERIFIER => 1000, USER_MAPPED_ROLES => 1001 };

# In etcd's authpb.User and mvccpb.KeyValue
use constant { USER_PASSWORD => 2, USER_ROLES => 3, USER_OPTIONS => 4 };
use constant OPTIONS_NO_PASSWORD => 1;
use constant KEY_VALUE_KEY => 1;

# In proto/command.proto: Command and Login
use constant COMMAND_LOGIN => 39;
use constant { LOGIN_NAME => 1, LOGIN_PRIVILEGES => 2 };

# The enums CopyAuth.Kind, as fields of the object, and Login.Privileges
my %FIELD_OF_AUTH_KIND = (0 => 'roles', 1 => 'users', 2 => 'mapped');
my %NAME_OF_PRIVILEGES = (1 => 'reader', 2 => 'writer', 3 => 'admin');

# A framed snapshot begins with this.  Each chunk follows its length (src/backup/load.c).
use constant FRAMED_MAGIC_BYTES => length("PGQSNAP\001");
use constant FRAME_LENGTH_BYTES => 4;

# So many bytes of a file tell its format.
use constant FILE_HEAD_BYTES => 20;

# A key of the bucket "key" is a revision of 17 bytes.  A "t" follows for a deletion.
my $TOMBSTONE = qr/\A.{17}t/s;

# So many names are spelled out in a message.
use constant LISTED_NAMES => 20;

sub new
{
	my ($class, %fields) = @_;
	my %empty = (members => {}, users => {}, roles => {}, mapped => {}, logins => {});
	return bless { %empty, %fields }, $class;
}

# A cluster's id as quorum.status shows it; undef if there is none
sub format_cluster_id
{
	my ($id) = @_;
	return $id ? sprintf('%016x', $id) : undef;
}

# The value in "users" for a packed authpb.User
sub user_fingerprint
{
	my ($user) = @_;
	my $password =
	  first_field_value($user, USER_VERIFIER) || first_field_value($user, USER_PASSWORD);
	my @roles = field_values($user, USER_ROLES);
	return join("\0", $password, sort @roles);
}

# Has a packed authpb.User etcd's option no_password, with which it never gets one?
sub takes_no_password
{
	my ($user) = @_;
	my ($options) = field_values($user, USER_OPTIONS);
	return defined $options && first_field_value($options, OPTIONS_NO_PASSWORD) ? 1 : 0;
}

# ---------------------------------------------------------------------------
# Chunks of quorum.export()

# Add the next chunk.  The header comes first, then users and roles.  The chunks after those do
# not matter, and the first of them sets "is_complete".
sub add_chunk
{
	my ($self, $row) = @_;
	return if $self->{is_complete};
	my $chunk = substr($row, length(PgQuorum::Copy::CHUNK_MAGIC));

	my ($header) = field_values($chunk, CHUNK_HEADER);
	if (defined $header)
	{
		my ($cluster_id) = field_values($header, HEADER_CLUSTER_ID);
		$self->{cluster} = format_cluster_id($cluster_id);
		$self->{revision} = first_field_value($header, HEADER_REVISION) || 0;
		$self->{keys} = first_field_value($header, HEADER_KEYS) || 0;
		$self->{auth} = first_field_value($header, HEADER_AUTH_ENABLED) || 0;
		return;
	}

	my @entries = field_values($chunk, CHUNK_AUTH);
	$self->{is_complete} = 1 if !@entries;
	for my $entry (@entries)
	{
		my $kind = first_field_value($entry, AUTH_KIND) || 0;
		my $name = first_field_value($entry, AUTH_NAME);
		my $value = first_field_value($entry, AUTH_VALUE);
		my $field = $FIELD_OF_AUTH_KIND{$kind};
		$self->{$field}{$name} = $field eq 'users' ? user_fingerprint($value) : $value;
		$self->{certified}{$name} = takes_no_password($value) if $field eq 'users';
	}
	return;
}

sub add_framed_snapshot
{
	my ($self, $file) = @_;
	my $offset = FRAMED_MAGIC_BYTES;
	while (!$self->{is_complete})
	{
		my $length = unpack('N', PgQuorum::Bolt::bytes_at($file, $offset, FRAME_LENGTH_BYTES));
		$offset += FRAME_LENGTH_BYTES;
		$self->add_chunk(PgQuorum::Bolt::bytes_at($file, $offset, $length));
		$offset += $length;
	}
	return;
}

# ---------------------------------------------------------------------------
# Snapshot files.  src/backup/schema.h describes their buckets; $meta is the bucket "meta".

# The revision of the store: that of the last change, unless a compaction has removed that
sub database_revision
{
	my ($bolt, $meta) = @_;
	my @packed = grep { defined } $meta->{scheduledCompactRev}, $meta->{finishedCompactRev};
	my $take_last = sub {
		my ($revision) = @_;
		push(@packed, $revision);
		return 0;
	};
	$bolt->walk_backwards('key', $take_last);
	return max(1, map { unpack('q>', $_) } @packed);
}

# The number of keys whose last change is no deletion.  This reads the whole history.
sub count_keys
{
	my ($bolt) = @_;
	my $count = 0;
	my %was_seen;
	my $count_change = sub {
		my ($revision, $key_value) = @_;
		my $key = first_field_value($key_value, KEY_VALUE_KEY);
		return 1 if $key eq '' || $was_seen{$key};
		$was_seen{$key} = 1;
		return 1 if $revision =~ $TOMBSTONE;
		$count++;
		progress('counting the keys', $count) if $count % 10_000 == 0;
		return 1;
	};
	$bolt->walk_backwards('key', $count_change);
	return $count;
}

# pg_quorum writes a label with the cluster's id and the number of keys into its snapshot files.
# etcd keeps the label when it changes such a file, so it counts only at its own index and revision.
sub add_cluster_and_keys
{
	my ($self, $bolt, $meta) = @_;
	my ($cluster_id, $index, $revision, $keys) = unpack('(Q>)4', $meta->{'pg_quorum.label'} // '');
	if ($cluster_id && $index == $self->{index} && $revision == $self->{revision})
	{
		$self->{cluster} = format_cluster_id($cluster_id);
		$self->{keys} = $keys;
	}
	else
	{
		$self->{cluster} = undef;
		$self->{keys} = count_keys($bolt);
	}
	return;
}

sub add_members
{
	my ($self, $json_by_id) = @_;
	for my $id (keys %$json_by_id)
	{
		my ($name) = $json_by_id->{$id} =~ /"name":"([^"]+)"/;
		$self->{members}{$id} = $name // $id;
	}
	return;
}

sub add_users
{
	my ($self, $user_by_name) = @_;
	for my $name (keys %$user_by_name)
	{
		my $user = $user_by_name->{$name};
		$self->{users}{$name} = user_fingerprint($user);
		for my $postgres_role (field_values($user, USER_MAPPED_ROLES))
		{
			$self->{mapped}{$postgres_role} = $name;
		}
	}
	return;
}

# Each role for applications is stored as the Command that makes it.
sub add_logins
{
	my ($self, $meta) = @_;
	my @login_keys = grep { m{\Apg_quorum/login/} } keys %$meta;
	my @logins = map { field_values($meta->{$_}, COMMAND_LOGIN) } @login_keys;
	for my $login (@logins)
	{
		# A role that was dropped has no privileges.
		my ($privileges) = field_values($login, LOGIN_PRIVILEGES);
		next if !$privileges;
		my $name = first_field_value($login, LOGIN_NAME);
		$self->{logins}{$name} = $NAME_OF_PRIVILEGES{$privileges};
	}
	return;
}

sub add_database
{
	my ($self, $bolt) = @_;
	my $meta = $bolt->bucket('meta');
	my $auth_enabled = $bolt->bucket('auth')->{authEnabled} // '';
	$self->{auth} = $auth_enabled eq "\1";
	$self->{roles} = $bolt->bucket('authRoles');
	$self->add_users($bolt->bucket('authUsers'));
	$self->add_members($bolt->bucket('members'));
	$self->add_logins($meta);
	$self->{revision} = database_revision($bolt, $meta);
	$self->{index} = unpack('Q>', $meta->{consistent_index} // '') // 0;
	$self->add_cluster_and_keys($bolt, $meta);
	return;
}

# ---------------------------------------------------------------------------
# Constructors

# Read a file of any format.  Adds nothing if it has none of them, and may die if it is damaged.
sub add_file
{
	my ($self, $file) = @_;
	my $head = PgQuorum::Bolt::bytes_at($file, 0, FILE_HEAD_BYTES);
	if ($file->{is_copy})
	{
		PgQuorum::Copy::each_row($file, sub { return $self->add_chunk(@_) });
	}
	elsif (PgQuorum::Snapshot::is_framed($head))
	{
		$self->add_framed_snapshot($file);
	}
	elsif (PgQuorum::Snapshot::is_snapshot($head))
	{
		$self->add_database(PgQuorum::Bolt->new($file));
	}
	return;
}

# Returns the contents of a file of PgQuorum::Snapshot::open_file().  They are "unknown" if it is
# damaged.  Whether the file can be restored is for the server to say.
sub of_file
{
	my ($class, $file) = @_;
	my $self = $class->new(has_wal => $file->{wal});

	# Data that ends too early shows as a warning about an undefined value.
	local $SIG{__WARN__} = sub { die "it is damaged\n" };
	my $is_read = eval {
		$self->add_file($file);
		1;
	};
	return $self if $is_read && $self->{revision};
	return $class->new(unknown => 'it is damaged, or no snapshot file');
}

# Returns the contents of the snapshot file at a path; "unknown" if that cannot be opened or read.
sub of_path
{
	my ($class, $path) = @_;
	open(my $in, '<:raw', $path)    ## no critic (RequireBriefOpen)
	  or return $class->new(unknown => "$!");
	return $class->of_file({ name => $path, in => $in, size => -s $in });
}

# Add the first chunks of a member's store.  How many have users and roles is not known before, so
# the export is repeated with a rising limit.  Returns the cause of a failure, or nothing.
sub add_store
{
	my ($self, $member) = @_;
	for (my $limit = 3; !$self->{is_complete}; $limit *= 8)
	{
		my $rows = 0;
		my $add_row = sub {
			my ($row) = @_;
			$rows++;
			$self->add_chunk($row);
			return;
		};
		my $cause = PgQuorum::Export::each_row(
			$member, $add_row,
			arguments => 'serializable => true',
			limit => $limit,
			before => q{SET pg_quorum.request_timeout = '5s'; SET lock_timeout = '5s'},
			offline => $self->{offline});
		return $cause if defined $cause;
		last if $rows < $limit;
	}
	return;
}

# Returns the contents of a member's own store; "unknown" if that cannot be read.  The member
# needs no majority, and may be stopped.
sub of_member
{
	my ($class, $member) = @_;
	my $self = $class->new(offline => !$member->is_running);
	my $cause = $self->add_store($member);
	return $self if $self->{revision} && !defined $cause;

	# The Raft worker knows this much even of a store that is damaged.
	my $outline;
	if (!$self->{offline})
	{
		$outline = $member->try_sql(<<'SQL');
SET statement_timeout = '5s';
SELECT 'cluster ' || cluster_id || ', revision ' || revision || ', ' || keys || ' keys' FROM quorum.status
SQL
	}
	return $class->new(unknown => $cause || 'the server has not answered', outline => $outline);
}

# ---------------------------------------------------------------------------
# Comparing and describing

# Is it known that the store never had a key, and has no users or roles?
sub is_blank
{
	my ($self) = @_;
	return 0 if $self->{unknown} || $self->{revision} > 1;
	return !%{ $self->{users} } && !%{ $self->{roles} } && !%{ $self->{logins} };
}

# Are both from the same cluster?  If one lacks the cluster's id, a common member decides.
sub has_cluster_of
{
	my ($self, $other) = @_;
	return $self->{cluster} eq $other->{cluster} if $self->{cluster} && $other->{cluster};
	return any { $other->{members}{$_} } keys %{ $self->{members} };
}

# A name can have any bytes, and control characters must not reach the terminal.
sub quote_name
{
	my ($name) = @_;
	$name =~ s/([\0-\x1f\x7f])/sprintf('\x%02x', ord($1))/ge;
	return "\"$name\"";
}

# Returns names as a list for a message: sorted, quoted, and cut short if they are many.
sub listed
{
	my (@names) = @_;
	my @shown = head(LISTED_NAMES, sort @names);
	my $list = join(', ', map { quote_name($_) } @shown);
	my $left_out = @names - @shown;
	return $left_out ? "$list and $left_out more" : $list;
}

sub count_in_words
{
	my ($count, $noun) = @_;
	return $count == 1 ? "$count $noun" : "$count ${noun}s";
}

sub cluster_in_words
{
	my ($self) = @_;
	return "cluster $self->{cluster}" if $self->{cluster};
	my @member_names = values %{ $self->{members} };
	return 'the cluster of ' . listed(@member_names) if @member_names;
	return 'an unknown cluster';
}

# Returns the summary as a part of a sentence: "cluster 1a..., revision 7, 3 keys, 0 users, ..."
sub in_words
{
	my ($self) = @_;
	if ($self->{unknown})
	{
		return $self->{outline} || "unknown contents ($self->{unknown})";
	}
	my $user_count = keys %{ $self->{users} };
	my @parts = (
		$self->cluster_in_words,
		"revision $self->{revision}",
		count_in_words($self->{keys}, 'key'),
		count_in_words($user_count, 'user'),
		$self->{auth} ? 'authentication on' : 'authentication off');
	push(@parts, 'and the last writes of its WAL') if $self->{has_wal};
	return join(', ', @parts);
}

1;
