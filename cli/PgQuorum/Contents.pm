# PgQuorum::Contents - what a backup or a store contains, for people to compare.
#
#   cluster    its id; the files of etcd and of version 1.1 have only
#   members    the names of its members, by their ids
#   revision, keys
#   auth       whether authentication is enabled
#   users, roles, mapped, logins
#              by name, a text that differs if they do; only a snapshot file has logins
#   unknown    in place of all these, why they could not be read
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
use PgQuorum::Snapshot;

sub varint
{
	my ($bytes) = @_;
	my $digits =
	  $$bytes =~ /\G([\x80-\xff]{0,9}[\0-\x7f])/gc ? $1 : die "a number in it is not valid\n";
	my $number = 0;
	$number = $number << 7 | $_ & 127 for reverse unpack('C*', $digits);
	return $number;
}

# The values of a field in a message of proto/; in scalar context the first, or an empty text
sub field
{
	my ($bytes, $number) = @_;
	my @values;
	while ((pos($bytes) // 0) < length($bytes))
	{
		my $tag = varint(\$bytes);
		my $value = $tag & 1 ? ($tag & 4 ? 4 : 8) : varint(\$bytes);
		($value, pos($bytes)) = (substr($bytes, pos($bytes), $value), pos($bytes) + $value)
		  if $tag & 7;
		next if $tag >> 3 != $number;
		return $value if !wantarray;
		push(@values, $value);
	}
	return wantarray ? @values : '';
}

sub user_of
{
	my ($user) = @_;
	return
	  join("\0", field($user, 1000) || scalar field($user, 2), sort { $a cmp $b } field($user, 3));
}
sub id_of { my ($number) = @_; return $number ? sprintf('%016x', $number) : undef }

# Take in a chunk of proto/copy.proto.  Those after the users do not matter.
sub add_chunk
{
	my ($self, $row) = @_;
	return if $self->{is_read};
	my $chunk = substr($row, length("PGQC\001"));
	if (my ($header) = field($chunk, 3))
	{
		@$self{qw(cluster revision keys auth)} =
		  (id_of(field($header, 1)), map { field($header, $_) || 0 } 2 .. 4);
		return;
	}
	my @items = field($chunk, 4) or $self->{is_read} = 1;
	for my $item (@items)
	{
		my ($kind, $name, $value) = map { scalar field($item, $_) } 1 .. 3;
		$self->{ (qw(roles users mapped))[ $kind || 0 ] }{$name} =
		  $kind eq '1' ? user_of($value) : $value;
	}
	return;
}

# See src/backup/load.c.
sub add_frames
{
	my ($self, $file) = @_;
	my $at = length("PGQSNAP\001");
	while (!$self->{is_read})
	{
		my $length = unpack('N', PgQuorum::Bolt::bytes_at($file, $at, 4));
		$self->add_chunk(PgQuorum::Bolt::bytes_at($file, $at + 4, $length));
		$at += 4 + $length;
	}
	return;
}

sub count_keys
{
	my ($bolt) = @_;
	my ($count, %seen) = (0, '' => 1);
	$bolt->backwards(
		'key',
		sub {
			my ($revision, $item) = @_;
			progress('counting the keys', $count)
			  if !$seen{ field($item, 1) }++ && $revision !~ /\A.{17}t/s && ++$count % 10_000 == 0;
			return 1;
		});
	return $count;
}

# See src/backup/schema.h.
sub add_database
{
	my ($self, $bolt) = @_;
	my ($meta, $auth, $users, $roles, $members) =
	  map { $bolt->bucket($_) } qw(meta auth authUsers authRoles members);
	my @revisions = grep { defined } @$meta{qw(scheduledCompactRev finishedCompactRev)};
	$bolt->backwards('key', sub { push(@revisions, $_[0]); return 0 });
	@$self{qw(revision auth roles)} =
	  (max(1, map { unpack('q>', $_) } @revisions), ($auth->{authEnabled} // '') eq "\1", $roles);
	$self->{index} = unpack('Q>', $meta->{consistent_index} // '') // 0;

	# etcd keeps the label in a file that it has changed
	my ($cluster, $index, $revision, $keys) = unpack('(Q>)4', $meta->{'pg_quorum.label'} // '');
	@$self{qw(cluster keys)} =
		 $cluster
	  && $index == $self->{index}
	  && $revision == $self->{revision} ? (id_of($cluster), $keys) : (undef, count_keys($bolt));
	$self->{members}{$_} = ($members->{$_} =~ /"name":"([^"]+)"/)[0] // $_ for keys %$members;
	for my $name (keys %$users)
	{
		$self->{users}{$name} = user_of($users->{$name});
		$self->{mapped}{$_} = $name for field($users->{$name}, 1001);
	}
	for my $login (map { field($meta->{$_}, 39) } grep { m{\Apg_quorum/login/} } keys %$meta)
	{
		$self->{logins}{ field($login, 1) } = (qw(reader writer admin))[ $_ - 1 ]
		  for field($login, 2);
	}
	return;
}

sub new
{
	my ($class, %known) = @_;
	return bless { (map { ($_ => {}) } qw(members users roles mapped logins)), %known }, $class;
}

# Of an open file.  Whether it can be restored is for the server to say.
sub of_file
{
	my ($class, $file) = @_;
	my $self = $class->new(has_wal => $file->{wal});
	local $SIG{__WARN__} = sub { die "it is damaged\n" };
	return eval {
		my $head = PgQuorum::Bolt::bytes_at($file, 0, 20);
		if ($file->{is_copy})
		{
			PgQuorum::Copy::each_row($file, sub { $self->add_chunk(@_) });
		}
		elsif (PgQuorum::Snapshot::is_framed($head)) { $self->add_frames($file) }
		elsif (PgQuorum::Snapshot::is_snapshot($head))
		{
			$self->add_database(PgQuorum::Bolt->new($file));
		}
		$self->{revision} && $self;
	} || $class->new(unknown => 'it is damaged, or no snapshot file');
}

sub of_path
{
	my ($class, $path) = @_;
	open(my $in, '<:raw', $path)    ## no critic (RequireBriefOpen)
	  or return $class->new(unknown => "$!");
	return $class->of_file({ name => $path, in => $in, size => -s $in });
}

# Of a member's own store, in whatever state that is
sub of_member
{
	my ($class, $member) = @_;
	my $self = $class->new(offline => !$member->is_running);
	my $cause;
	for (my $limit = 3; !$self->{is_read} && !defined $cause; $limit *= 8)
	{
		my $rows = 0;
		$cause = PgQuorum::Export::each_row(
			$member, sub { $rows++; $self->add_chunk(@_) },
			arguments => 'serializable => true',
			limit => $limit,
			before => q{SET pg_quorum.request_timeout = '5s'; SET lock_timeout = '5s'},
			%$self{'offline'});
		last if $rows < $limit;
	}
	return $self if $self->{revision} && !defined $cause;

	# the worker knows this much of a store that is damaged
	my $outline = !$self->{offline} && $member->try_sql(
		q{SET statement_timeout = '5s';
		SELECT 'cluster ' || cluster_id || ', revision ' || revision || ', ' || keys || ' keys' FROM quorum.status}
	);
	return $class->new(unknown => $cause || 'the server has not answered', outline => $outline);
}

sub is_blank
{
	my ($self) = @_;
	return !$self->{unknown} && $self->{revision} <= 1 && !any { %{ $self->{$_} } }
	  qw(users roles logins);
}

sub has_cluster_of
{
	my ($self, $other) = @_;
	return $self->{cluster} eq $other->{cluster} if $self->{cluster} && $other->{cluster};
	return any { $other->{members}{$_} } keys %{ $self->{members} };
}

# Names for a message.  They can have any bytes.
sub listed
{
	my (@names) = @_;
	return join(', ',
		map { '"' . s/([\0-\x1f\x7f])/sprintf('\x%02x', ord($1))/ger . '"' } head(20, sort @names))
	  . (@names > 20 ? ' and ' . (@names - 20) . ' more' : '');
}

sub counted { my ($count, $noun) = @_; return "$count $noun" . ($count == 1 ? '' : 's') }

sub in_words
{
	my ($self) = @_;
	return $self->{outline} || "unknown contents ($self->{unknown})" if $self->{unknown};
	my @members = values %{ $self->{members} };
	return join(', ',
		  $self->{cluster} ? "cluster $self->{cluster}"
		: @members ? 'the cluster of ' . listed(@members)
		: 'an unknown cluster',
		"revision $self->{revision}",
		counted($self->{keys}, 'key'),
		counted(scalar keys %{ $self->{users} }, 'user'),
		'authentication ' . ($self->{auth} ? 'on' : 'off'),
		$self->{has_wal} ? 'and the last writes of its WAL' : ());
}

1;
