# PgQuorum::Discard - what happens before data goes: say which, ask, and keep a copy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discard.pm

package PgQuorum::Discard;

use strict;
use warnings;
use List::Util qw(head max min);
use POSIX 'strftime';
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Contents;
use PgQuorum::Export;
use PgQuorum::Files;
use PgQuorum::Member;
use PgQuorum::Volume;

# How many copies are kept for each name of a member
use constant COPIES => 5;

# A folder of this user, which "destroy" leaves alone.  In a container, only the data directory lasts.
sub folder
{
	my ($member) = @_;
	return $member->shown . '/discarded'
	  if $member->is_launched && -o $member->shown && -o $member->{data_dir};
	my $home = PgQuorum::Member::home();
	return ($home eq PgQuorum::Member::ROOTS_HOME ? '/var/lib/pg_quorum' : $home) . '/.discarded';
}

# The free bytes beyond the default reserve of a member (src/member/volume/disks.c)
sub spare_bytes
{
	my ($folder) = @_;
	my $space = PgQuorum::Volume::space($folder);
	return 9**9**9 if !defined $space->{free};
	return $space->{free} - max(48 * 2**20, min($space->{size} / 8, 256 * 2**20));
}

sub digest_of
{
	my ($path) = @_;
	my $in;
	open($in, '<:raw', $path) or return $path;    ## no critic (RequireBriefOpen)
	seek($in, -PgQuorum::Export::DIGEST_BYTES(), 2) or return $path;
	return read_all($in) // $path;
}

# Returns the path of the copy.  The copies are numbered, since the clock may be wrong.
sub save
{
	my ($member, $store, $spared, $series) = @_;
	my $name = join('+', $member->{name}, $series // ());
	my $folder = folder($member);
	make_folder($folder, oct(700));
	my %number =
	  map { /\A\Q$name\E@(\d+)-[\d-]+\.snapshot(?:\.new-\w+)?\z/ ? ("$folder/$_" => $1) : () }
	  files_in($folder);
	remove_file($_) for grep { !/\.snapshot\z/ } keys %number;
	my @older = sort { $number{$a} <=> $number{$b} } grep { /\.snapshot\z/ } keys %number;
	my $path =
		"$folder/$name\@"
	  . (@older ? $number{ $older[-1] } + 1 : 1)
	  . strftime('-%Y-%m-%d.snapshot', localtime);

	# the server sorts the store in temporary files, perhaps on the same disk
	my ($size, $has_leader) =
	  $store->{offline}
	  ? ()
	  : split(/\|/,
		$member->try_sql('SELECT size_in_use, leader IS NOT NULL FROM quorum.status') // '');
	my $room = spare_bytes($folder) - ($size || 0);
	fail("there is too little room in \"$folder\"") if $room < ($size || 0);
	my $fill = sub {
		PgQuorum::Export::stream(
			$member, "\"$path\"", $_[0], %$store{'offline'},
			own => ($has_leader // '') ne 't',
			room => $room);
	};
	replace_files({ name => $path, mode => oct(600), content => $fill })
	  or fail("could not write \"$path\": $!");
	sync_paths($folder);

	# a command that is repeated must not push the other copies out
	if (@older && digest_of($older[-1]) eq digest_of($path))
	{
		remove_file($path);
		return $older[-1];
	}
	remove_file($_) for grep { !is_same_file($_, $spared // $path) } head(1 - COPIES, @older);
	return $path;
}

# Keep a copy of the member's store, and say where it is or why there is none.  Returns whether
# there is one.
sub keep
{
	my ($member, $store, @how) = @_;
	$store //= PgQuorum::Contents->of_member($member);
	my $cause = $store->{unknown};
	if (!defined $cause)
	{
		progress('keeping a copy');
		# in a child, since a failure ends the process
		my $child = PgQuorum::Child->start(
			sub { write_all(\*STDOUT, save($member, $store, @how)) },
			output => \my $path,
			errors => \my $errors);
		if ($child->finish == 0)
		{
			say_line("A copy is kept in \"$path\", for \"pg_quorum restore\".");
			return 1;
		}
		$cause = $child->error
		  // (join(': ', $errors =~ /(?:pg_quorum|Hint): (.*)/g) || 'it was interrupted');
	}
	plan("No copy is kept: $cause.");
	return 0;
}

# Returns only if the command may go on.  Besides the arguments of confirm():
#
#   plan     sentences that say what will happen
#   store    its Contents, if the plan has told them
#   spared   a file that must stay, even if it is the oldest copy
#   series   for routine copies, which must not push the others out
sub announce
{
	my ($member, $option, %how) = @_;
	my $store = $how{store} // ($member->is_made ? PgQuorum::Contents->of_member($member) : undef);
	my $has_data = $store && !$store->is_blank;
	plan(
		@{ $how{plan} // [] },
		$has_data && !$how{store}
		? "The store of member \"$member->{name}\": " . $store->in_words . '.'
		: ());
	my $is_readable = $has_data && !$store->{unknown};
	keep($member, $store) if $has_data && !$is_readable;
	confirm($option, %how);

	# Clients write while the person thinks, who may have counted on the copy.
	confirm($option, optional => 1, %how{qw(if_typed otherwise)})
	  if $is_readable && !keep($member, $store, @how{qw(spared series)});
	return;
}

1;
