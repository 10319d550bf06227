# PgQuorum::Create - the commands "create" and "join", which make the member of this machine.
#
# Both go on where an earlier attempt has ended.  That may have had other options, or been the
# other command, so they check what they find.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Create.pm

package PgQuorum::Create;

use strict;
use warnings;
use IO::Select;
use POSIX 'isatty';
use PgQuorum::Actions;
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Console;
use PgQuorum::Diagnosis;
use PgQuorum::Doctor;
use PgQuorum::History;
use PgQuorum::Member;
use PgQuorum::Peers;
use PgQuorum::Prefixes;
use PgQuorum::Remote;
use PgQuorum::Repeat;
use PgQuorum::Restore;
use PgQuorum::Serve;
use PgQuorum::Trust;

# The token in a text as people paste it: among other words, wrapped by a mailer, or in UTF-16
sub token_in
{
	my ($text) = @_;
	my $wrap = qr/(?:\n[> ]*)?/;
	$text =~ s/\0|\e\[[\d;]*[m~]|\xE2\x80\x8B//g;
	$text =~ s/[ \t]*[\r\n]+/\n/g;
	my ($token) = $text =~ /(?<![\w-])((?:[\w-]$wrap){43}\.(?:$wrap[\w-]){24})(?![\w-])/a;
	return $token && $token =~ tr/\n> //dr;
}

# The token is no argument: every user of the machine can see those.
sub ask_token
{
	my $text = $ENV{PG_QUORUM_TOKEN} // read_answer('Token: ') . "\n";
	while (!defined $ENV{PG_QUORUM_TOKEN} && !token_in($text))
	{
		# a person who has pasted sentences has more to paste
		last if isatty(0) && $text !~ /\S +\S.*\n\z/ && !IO::Select->new(\*STDIN)->can_read(0);
		$text .= readline(STDIN) // last;
	}
	fail('the token is missing', 'Run "pg_quorum token" on a member.') if $text !~ /\S/;
	return token_in($text) // '';
}

sub anew
{
	my ($member) = @_;
	return
	  "To give up this member and its data, run \"pg_quorum destroy --name $member->{name}\", and repeat this command.";
}

sub own_setting
{
	my ($member, $name) = @_;
	return (read_file($member->config_folder . '/pg_quorum.conf', $member->{user}) =~
		  /^\Q$name\E *= *'(.*)'/mg)[-1] // '';
}

sub has_joined
{
	my ($member) = @_;
	return own_setting($member, 'pg_quorum.initial_cluster_state') eq 'existing';
}

# The members that the cluster had when this one joined
sub first_peers
{
	my ($member) = @_;
	my %conninfo = own_setting($member, 'pg_quorum.initial_cluster') =~ /([\w.-]+)=([^;]+)/g;
	return map { PgQuorum::Peers->at($member, { name => $_, conninfo => $conninfo{$_} }) }
	  sort keys %conninfo;
}

# The member that the operator has named is asked first.  An attempt that has created the extension
# has got further, and the first members may have gone since.
sub take_prefixes
{
	my ($member, $host, $port) = @_;
	return if $member->sql(q{SELECT true FROM pg_extension WHERE extname = 'pg_quorum'});
	my @peers = first_peers($member);
	if (defined $host)
	{
		my $conninfo = "host=$host port=$port";
		my ($named) = grep { $_->is_at($conninfo) } @peers;
		$named //= PgQuorum::Peers->at($member, { name => $host, conninfo => $conninfo });
		@peers = ($named, grep { $_ != $named } @peers);
	}
	return PgQuorum::Prefixes::copy_from_any(@peers);
}

# A member that is made already must serve what the options say.
sub check_served
{
	my ($member, $option) = @_;
	my %wanted = $member->gateway_settings(@$option{qw(client-url anonymous)});
	PgQuorum::Repeat::report_difference(
		$member,
		$option,
		[qw(client-url anonymous)],
		"member \"$member->{name}\" exists already, and does not serve etcd's API as --client-url and --anonymous say",
		'Repeat this command without them. "pg_quorum serve" changes what is served.'
	) if grep { own_setting($member, $_) =~ tr/ //dr ne $wanted{$_} =~ tr/ //dr } keys %wanted;
	return;
}

# Take the member's place on the machine.  A second name there is more often a slip than a plan.
sub reserve
{
	my ($member, $option, $effect) = @_;
	my @others = grep { $_ ne $member->{name} && -e $member->folder . "/$_/tls/member.crt" }
	  PgQuorum::Member::names();
	warning('this machine has the member'
		  . (@others > 1 ? 's "' : ' "')
		  . join('" and "', @others)
		  . "\" already; \"$member->{name}\" will be $effect")
	  if @others && !$member->stage;
	for my $address (grep { $_->[1] } PgQuorum::Serve::addresses_of($option->{'client-url'} // ''))
	{
		fail(
			"the port $address->[1] of --client-url is in use",
			'Choose another one, or stop the program that has it.')
		  if !$member->exists
		  && ($address->[1] == $member->{port}
			|| !$member->can_listen(@$address) && $!{EADDRINUSE});
	}
	$member->reserve;
	PgQuorum::Repeat::begin($member);
	return;
}

# A member that is made already has joined only if it is in the cluster of the one at this address.
sub check_cluster
{
	my ($member, $option, $host, $port) = @_;
	my $own = PgQuorum::Peers->own($member);
	my @obstacle = $member->obstacle;
	fail(@obstacle) if @obstacle;
	my $apart = sub {
		fail(
			"member \"$member->{name}\" exists already, in cluster "
			  . $own->says('cluster_id')
			  . ", and has not joined: $_[0]",
			$_[1] // anew($member));
	};
	return if defined $host && $own->is_at("host=$host port=$port");
	$apart->('"pg_quorum create" has made it a cluster of its own')
	  if !has_joined($member) && $own->members == 1;
	return if !defined $host;

	my $where = PgQuorum::Address::with_port($host, $port);
	my $other =
	  PgQuorum::Peers->at($member, { name => $where, conninfo => "host=$host port=$port" });
	my $its_cluster = $other->ask && $other->says('cluster_id');
	return if $its_cluster && $its_cluster eq ($own->says('cluster_id') || $its_cluster);

	# The member through which it has joined may be down, or may have left and still run.
	my $is_member = grep { $other->is_at($_->{conninfo}) } $own->members;
	my $was_member = grep { $other->is_at($_->{conninfo}) } first_peers($member);
	my $has_left = $was_member && !$is_member && $own->members;
	return warning("the server at $where is not in the cluster of this member any more")
	  if $has_left && !$other->says('leader');
	$apart->("the member at $where is in cluster $its_cluster", 'Run "pg_quorum doctor".')
	  if $its_cluster;
	my ($stranger) = $other->{server} ? () : PgQuorum::Remote->find($host, $port, sub { 1 });
	$apart->("the server at $where has another authority") if $stranger;
	$apart->("it knows no member at $where, and none answers there", 'Check the address.')
	  if !$is_member
	  && !$was_member
	  && !PgQuorum::Repeat::was_fulfilled($member, $option, 'through');
	return warning(
		"the member at $where does not answer, so it is not known whether it is still in the cluster of this one"
	);
}

# The first admission, or "promote", has decided whether the member is to vote.
sub stays_learner
{
	my ($member, $option) = @_;
	my ($own) = grep { $_->{is_self} } @{ PgQuorum::Diagnosis::ask($member)->{members} }
	  or return $option->{learner};
	my $stays = $own->{stays_learner} // ($own->{role} eq 'learner' && $option->{learner});
	my @difference =
	  $stays
	  ? (
		"member \"$member->{name}\" is in the cluster as a learner",
		"\"pg_quorum promote $member->{name}\" gives it a vote.")
	  : (
		"member \"$member->{name}\" is in the cluster, but not as a learner",
		'Repeat this command without --learner. A voter must leave to become one.');
	PgQuorum::Repeat::report_difference($member, $option, ['learner'], @difference)
	  if $stays xor $option->{learner};
	return $stays;
}

sub create
{
	my ($member, $option) = @_;
	PgQuorum::Restore::check_for_new($option);
	if (!$member->is_made)
	{
		PgQuorum::Restore::checked($option->{restore}) if defined $option->{restore};
		reserve($member, $option, 'the first of another cluster');
		PgQuorum::Certificates::make($member, authority => 1, urls => $option->{'client-url'});
		# the ids are hashes of the token and the name
		$member->make(
			'pg_quorum.initial_cluster' => "$member->{name}=" . $member->conninfo,
			$member->gateway_settings(@$option{qw(client-url anonymous)}),
			'pg_quorum.initial_cluster_token' => PgQuorum::Trust::random_word(),
			defined $option->{restore} ? ('pg_quorum.initial_cluster_state' => 'restore') : ());
	}
	fail("member \"$member->{name}\" exists already", 'See "pg_quorum status".')
	  unless $member->stage;
	fail("member \"$member->{name}\" was begun by \"pg_quorum join\"",
		'Repeat that. ' . anew($member))
	  if has_joined($member);
	check_served($member, $option);
	$member->start;
	$member->settle;
	PgQuorum::Restore::fill_new($member, $option);
	PgQuorum::Peers::serve($member);
	say_line("Member \"$member->{name}\" runs at "
		  . PgQuorum::Address::with_port(@$member{qw(address port)})
		  . '.');
	PgQuorum::Serve::describe($member);
	PgQuorum::Console::warn_of_gateway($member) if $option->{'client-url'};
	PgQuorum::History::begin($member);
	PgQuorum::Repeat::note_success($member, $option);
	PgQuorum::Actions::invite($member);
	$member->set_stage('');
	return;
}

sub join_cluster
{
	my ($member, $option, $other) = @_;
	my ($host, $port) = defined $other ? PgQuorum::Address::parse_argument($other) : ();
	$port //= PgQuorum::Member::DEFAULT_PORT;
	$option->{through} = $other;
	my ($was_begun, $was_made) = (-e $member->file('member'), $member->is_made);
	if (!$was_made)
	{
		fail('the address of a running member is missing') if !defined $host;
		my $token = ask_token();
		reserve($member, $option, 'a further one');
		my $others = PgQuorum::Trust::ask_admission($member, $host, $port,
			{ token => $token, learner => $option->{learner} });
		PgQuorum::Certificates::make($member, urls => $option->{'client-url'});
		$member->make(
			'pg_quorum.initial_cluster' => $others,
			'pg_quorum.initial_cluster_state' => 'existing',
			$member->gateway_settings(@$option{qw(client-url anonymous)}));
	}
	fail("member \"$member->{name}\" was begun by \"pg_quorum create\", as a cluster of its own",
		anew($member))
	  if $member->stage && !has_joined($member);
	check_served($member, $option);
	delete $ENV{PG_QUORUM_TOKEN};    # the server must not inherit it
	$member->start;
	take_prefixes($member, $host, $port) if $member->stage;
	$member->set_up;
	$member->set_stage('');
	check_cluster($member, $option, $host, $port) if $was_made;
	$member->await_leader(60);
	PgQuorum::Peers::serve($member);
	my $is_learner = $was_begun ? stays_learner($member, $option) : $option->{learner};
	PgQuorum::Repeat::note_success($member, $option);
	say_line(
		"Member \"$member->{name}\" has joined the cluster"
		  . (
			  $is_learner ? " as a learner. \"pg_quorum promote $member->{name}\" gives it a vote."
			: $member->has_vote ? '.'
			: ', and receives its data. It gets a vote by itself when it has all.'));
	PgQuorum::Console::warn_of_gateway($member) if $option->{'client-url'};
	PgQuorum::Doctor::show_members($member);
	return;
}

1;
