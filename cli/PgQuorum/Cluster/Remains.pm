# PgQuorum::Cluster::Remains - what there is of a member, and what a command may do with that.
#
# A member's folder can be on a volume that is away.  So missing data never means that
# the member is not made yet: only the absence of every trace does.  gather() collects the
# facts once, and finds one of these states:
#
#   new           there is no trace, or only a description with which nothing was made
#   begun         "create", "join" or "destroy" has not finished
#   whole         it has its description and its data
#   unlinked      its folder is there, but nothing leads to it
#   unmounted     there is no trace, but a volume that would have one is not mounted
#   no_data       it has a description, and may have served, but its data is missing
#   converting    "convert" has not finished
#   no_folder     its description is missing, while its link, its keys or its instance is there
#   stray         there are only traces that are not in the way of a new member, such as its unit
#   admitted      a cluster has admitted it, and "join" has not finished
#   elsewhere     there is no trace here, but other machines have a cluster, or may have one
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Remains.pm

package PgQuorum::Cluster::Remains;

use strict;
use warnings;
use File::Spec;
use List::Util qw(first uniq);
use PgQuorum::Base::Common;
use PgQuorum::Base::Volume;
use PgQuorum::Cluster::Others;
use PgQuorum::Member;
use PgQuorum::Member::Control;
use PgQuorum::Member::Standalone;
use PgQuorum::Member::Traces;
use PgQuorum::Member::Unit;
use PgQuorum::Migration::OldLayout;

# The verdict, by the state and the kind of the command.  "look" is for those that change nothing,
# such as "backup", and "clear" for "stop" and "destroy".
#
#   make     make a member; with an earlier authority, only in the cluster that has the same
#   use      go on with the member as it is
#   link     link its folder, and use it
#   refuse   end with the explanation
my @KINDS = qw(create join look clear other);
#<<<
my %VERDICTS = (
	#                   create join   look   clear  other
	new         => [ qw(make   make   use    use    use)    ],
	begun       => [ qw(use    use    use    use    use)    ],
	whole       => [ qw(use    use    use    use    use)    ],
	unlinked    => [ qw(link   link   refuse link   link)   ],
	unmounted   => [ qw(refuse refuse refuse refuse refuse) ],
	no_data     => [ qw(refuse make   refuse use    refuse) ],
	converting  => [ qw(refuse refuse refuse refuse refuse) ],
	no_folder   => [ qw(refuse refuse refuse use    refuse) ],
	stray       => [ qw(refuse make   refuse use    refuse) ],
	admitted    => [ qw(refuse use    use    use    use)    ],
	elsewhere   => [ qw(refuse make   refuse refuse refuse) ]);
#>>>

sub verdict
{
	my ($self, $kind) = @_;
	my $column = first { $KINDS[$_] eq $kind } 0 .. $#KINDS;
	return $VERDICTS{ $self->{state} }[$column];
}

# The names of the members that have traces or a waiting supervisor, but no description
sub undescribed_names
{
	my $home = PgQuorum::Member::home();
	my @names = map { $_->{name} } PgQuorum::Member::Traces::all();
	if ($home eq PgQuorum::Member::ROOTS_HOME)
	{
		my @folders = PgQuorum::Member::names(PgQuorum::Member::ROOTS_DATA);
		push(@names, grep { defined unlinked_place($_, {}) } @folders);
	}
	push(@names, PgQuorum::Member::Control::supervised_names($home));
	push(@names, PgQuorum::Migration::OldLayout::converting_names($home));
	return grep { !-e "$home/$_/member" } uniq(sort @names);
}

# ---------------------------------------------------------------------------
# The facts

# Returns the object for a member that has a description.  Its fields:
#
#   name, state
#   member    a PgQuorum::Member; undef if nothing describes one
#   problem   for a state in which something is missing, a clause that says what
#   remedy    then also sentences on how that may come back
sub of_member
{
	my ($class, $member) = @_;
	my $self = bless { name => $member->{name}, member => $member }, $class;
	return $self->in_conversion
	  if PgQuorum::Migration::OldLayout::is_converting($member->folder, $self->{name});
	PgQuorum::Migration::OldLayout->recognise($member);
	my $stage = $member->stage;
	return $self->in_state('new') if $member->is_only_named;
	return $self->in_state('begun') if $stage && $stage ne 'start';
	if (!$member->exists)
	{
		return $self->in_state(
			'no_data',
			"there is no instance in \"$member->{data}\"",
			'Mount its disk, if it has one.');
	}
	return $self->in_state($stage ? 'begun' : 'whole');
}

sub in_state
{
	my ($self, $state, $problem, $remedy) = @_;
	@$self{qw(state problem remedy)} = ($state, $problem, $remedy);
	return $self;
}

sub in_conversion
{
	my ($self) = @_;
	return $self->in_state(
		'converting',
		'its conversion has not finished',
		"Run \"pg_quorum convert --name $self->{name}\" again.");
}

# The member's folder, if it has this member's description and no link.  A link
# that leads nowhere is replaced only if --data asks for that: the usual place may have an old copy.
sub unlinked_place
{
	my ($name, $option) = @_;
	my $link = PgQuorum::Member::home() . "/$name";
	return if -e $link && !-l $link;
	return if -l $link && !$option->{data};
	my $place = File::Spec->rel2abs($option->{data} || PgQuorum::Member::default_place($name));
	return if !-f "$place/member";
	my %description = PgQuorum::Member::read_description("$place/member");
	return ($description{standalone} // '') eq $name ? $place : undef;
}

# Set the state of a member without a description from its traces.
sub judge_traces
{
	my ($self, @traces) = @_;
	my $folder = PgQuorum::Member::home() . "/$self->{name}";
	$self->{member} //= PgQuorum::Member::Traces::member_from($self->{name}, $traces[0]);
	if (-l $folder && !-e "$folder/member")
	{
		return $self->in_state(
			'no_folder',
			'its folder "' . readlink($folder) . '" is missing or empty',
			"Mount its disk, if it has one. If the folder has moved, run \"ln -sfn FOLDER $folder\"."
		);
	}

	my $obstacle = first { index($_->{path}, "$folder/") == 0 } @traces;
	my $path = ($obstacle // $traces[0])->{path};
	return $self->in_state(
		$obstacle ? 'no_folder' : 'stray',
		"\"$folder/member\" is missing, although \"$path\" is left of it",
		'Mount its disk, if it has one, or restore that folder.');
}

# For a command that "founds" a cluster with this member: set the state if there may be another.
sub judge_others
{
	my ($self, $option, $member) = @_;
	return $self if !$option->{founds};
	if (-e $member->file('admitted'))
	{
		return $self->in_state(
			'admitted',
			'was begun by "pg_quorum join"',
			"Repeat that. To give up this member, run \"pg_quorum destroy --name $self->{name}\".");
	}
	my @traces =
	  $member->is_made ? () : PgQuorum::Cluster::Others::traces($option, $member->{port});
	return $self if !@traces;
	return $self->in_state(
		'elsewhere',
		join('; ', @traces),
		'If no machine has a member, start those that are down, and remove an old file of the token.'
	);
}

# For a member that is to found a cluster: listen at its port, which takes some seconds.  Returns an
# object in the state "elsewhere" if a survivor calls there; otherwise undef.
sub by_survivors
{
	my ($class, $member) = @_;
	$member->require_free_port;
	my $caller = PgQuorum::Cluster::Others::first_survivor($member) // return;
	my $self = bless { name => $member->{name} }, $class;
	return $self->in_state(
		'elsewhere',
		"$caller calls the port $member->{port}, as the members of a cluster call a lost one",
		'If most of its members are lost, run "pg_quorum recover" there first. '
		  . 'If that machine has only a client, or a cluster that you give up, stop it or add --force.'
	);
}

# The mount points without their volume, in the places where this member would be
sub absent_volumes
{
	my ($name, $planned) = @_;
	my $place = $planned ? $planned->{place} : PgQuorum::Member::default_place($name);
	return map { PgQuorum::Base::Volume::absent_above($_) } PgQuorum::Member::home(), $place;
}

# Returns the object for a name in this user's home.  For "create" and "join", $plan returns the
# member that they would make; it gets the described one, or undef.
sub gather
{
	my ($class, $name, $option, $plan) = @_;
	my $self = bless { name => $name, state => 'new' }, $class;
	return $self->in_conversion
	  if PgQuorum::Migration::OldLayout::is_converting(PgQuorum::Member::home(), $name);
	if (-e PgQuorum::Member::home() . "/$name/member")
	{
		$self = $class->of_member(PgQuorum::Member->find($name));
		return $self->judge_others($option, $self->{member}) if $self->{state} eq 'begun';
		return $self if $self->{state} ne 'new';
	}
	elsif (defined($self->{place} = unlinked_place($name, $option)))
	{
		return $self->in_state(
			'unlinked',
			"this machine does not know its folder \"$self->{place}\"",
			"\"pg_quorum start --name $name\" takes it up.");
	}

	my $planned = $self->{planned} = $plan && $plan->($self->{member});
	my @traces = PgQuorum::Member::Traces::of_name($name);
	return $self->judge_traces(@traces) if @traces;

	if (my ($mount_point) = absent_volumes($name, $planned))
	{
		return $self->in_state(
			'unmounted',
			"\"$mount_point\" is in /etc/fstab, but is not mounted",
			'Mount it, or remove its line there.');
	}
	return $self->judge_others($option, $planned);
}

# ---------------------------------------------------------------------------
# The conclusions

# A recovery has removed the lost members already.
sub how_to_invite
{
	my ($name) = @_;
	return "run \"pg_quorum replace $name\" on a member that works "
	  . '(or "pg_quorum token", if that does not list this one)';
}

# Sentences for a member that cannot be mended.  Each first step fails unless the data is elsewhere.
sub way_out
{
	my ($name) = @_;
	return
		'If it cannot be mended, '
	  . how_to_invite($name)
	  . ", and only after that \"pg_quorum destroy --name $name\" and \"pg_quorum join\" here. "
	  . 'If no other member is left, keep its files, and use "pg_quorum create --restore FILE" '
	  . 'with another name.';
}

# Returns a message and a hint about what is missing; nothing if the state has no such problem.
sub explanation
{
	my ($self) = @_;
	my ($name, $state, $problem, $remedy) = @$self{qw(name state problem remedy)};
	return if !defined $problem;
	return ("member \"$name\" may be on a missing volume: $problem", $remedy)
	  if $state eq 'unmounted';
	return ("member \"$name\" $problem", $remedy) if $state eq 'admitted';
	if ($state eq 'elsewhere')
	{
		return (
			"member \"$name\" founds no cluster, because there may be one: $problem",
			'To get into that cluster, '
			  . how_to_invite($name)
			  . ", and then \"pg_quorum join\" here. $remedy");
	}
	$remedy .= ' ' . way_out($name) if $state ne 'unlinked' && $state ne 'converting';
	return ("member \"$name\" is not complete: $problem", $remedy);
}

# The same as one text, or undef
sub in_sentences
{
	my ($self) = @_;
	my ($message, $hint) = $self->explanation;
	return defined $message ? ucfirst("$message. $hint") : undef;
}

# Carry out the verdict "link".  Returns the member.
sub link_folder
{
	my ($self) = @_;
	my $link = bless { name => $self->{name} }, 'PgQuorum::Member';
	PgQuorum::Member::Standalone::link_to($link, $self->{place});
	my $member = PgQuorum::Member->find($self->{name});
	PgQuorum::Member::Standalone::take_files($member);
	PgQuorum::Member::Unit::install($member) if $member->is_made;
	return $member;
}

1;
