# PgQuorum::Command::Create - the commands "create" and "join", which make the member of this machine.
#
# Both go on where an earlier attempt has ended.  That may have had other options, or been the
# other command, so they check what they find.  "join" may also be repeated after it has succeeded
# (Repeat.pm).  Two methods of PgQuorum::Member tell how far an attempt has got:
#
#   is_made   the instance and its settings exist
#   stage     not empty from the beginning of initdb until the command has finished
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Create.pm

package PgQuorum::Command::Create;

use strict;
use warnings;
use IO::Select;
use List::Util qw(any first);
use POSIX qw(isatty STDIN_FILENO);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Gateway;
use PgQuorum::Cluster::Links;
use PgQuorum::Cluster::Others;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Prefixes;
use PgQuorum::Cluster::Registry;
use PgQuorum::Cluster::Remains;
use PgQuorum::Cluster::Remote;
use PgQuorum::Cluster::Trust;
use PgQuorum::Cluster::Tuning;
use PgQuorum::Command::Actions;
use PgQuorum::Command::Auth;
use PgQuorum::Command::Doctor;
use PgQuorum::Command::History;
use PgQuorum::Command::Restore;
use PgQuorum::Command::Serve;
use PgQuorum::Member;
use PgQuorum::Member::Certificates;
use PgQuorum::Member::Repeat;

# How long a member that has joined has to find the leader
use constant LEADER_WAIT_SECONDS => 60;

# ---------------------------------------------------------------------------
# For both commands

sub hint_to_start_over
{
	my ($member) = @_;
	return
		'"pg_quorum status" shows what it has. '
	  . "To give up this member and its data, run \"pg_quorum destroy --name $member->{name}\", "
	  . 'and repeat this command.';
}

# The value of a setting in the file that this command has written; empty if it is not there
sub written_setting
{
	my ($member, $name) = @_;
	my $text = read_file($member->config_folder . '/pg_quorum.conf', $member->{user});
	my @values = $text =~ /^\Q$name\E *= *'(.*)'/mg;
	return $values[-1] // '';
}

sub was_made_by_join
{
	my ($member) = @_;
	return written_setting($member, 'pg_quorum.initial_cluster_state') eq 'existing';
}

# The settings with which the member serves etcd's API as the options say
sub wanted_gateway_settings
{
	my ($member, $option) = @_;
	return $member->gateway_settings($option->{'client-url'}, $option->{anonymous});
}

# Object if an earlier attempt has made the member with other options for etcd's API.
sub check_gateway_settings
{
	my ($member, $option) = @_;
	my %wanted = wanted_gateway_settings($member, $option);
	my $differs = 0;

	# The other settings show --anonymous too, also where an upgrade has left this one out.
	delete $wanted{'pg_quorum.anonymous'};
	for my $name (keys %wanted)
	{
		my $written = written_setting($member, $name) =~ tr/ //dr;
		my $wanted = $wanted{$name} =~ tr/ //dr;
		$differs = 1 if $written ne $wanted;
	}
	return if !$differs;
	PgQuorum::Member::Repeat::report_difference(
		$member,
		$option,
		[qw(client-url anonymous)],
		"member \"$member->{name}\" exists already, "
		  . "and does not serve etcd's API as --client-url and --anonymous say",
		'Repeat this command without them. "pg_quorum serve" changes what is served.');
	return;
}

# A second member on a machine is more often a slip than a plan.  The warning ends with $what_it_is.
sub warn_of_other_members
{
	my ($member, $what_it_is) = @_;
	my $home = $member->folder;
	my @others =
	  grep { $_ ne $member->{name} && -e "$home/$_/tls/member.crt" } PgQuorum::Member::names();
	return if !@others || $member->stage;
	my $noun = @others > 1 ? 'members' : 'member';
	my $names = join(' and ', map { "\"$_\"" } @others);
	warning("this machine has the $noun $names already; \"$member->{name}\" will be $what_it_is");
	return;
}

# End the command if --client-url cannot be served.  An instance that exists may have the port.
sub require_servable_urls
{
	my ($member, $option) = @_;
	my @urls = PgQuorum::Base::ClientUrl::of_setting($option->{'client-url'} // '');
	return if !@urls || $member->exists;
	my %rules = (allows_plain => $option->{anonymous}, is_option => 1);
	return PgQuorum::Cluster::Gateway::require_servable($member, \%rules, @urls);
}

# Why the running member does not serve --client-url, or undef
sub url_problem
{
	my ($member, $option) = @_;
	return $option->{'client-url'} ? scalar PgQuorum::Cluster::Gateway::problem($member) : undef;
}

# The last step.  The member is complete by then, so that "serve" can correct its URLs.
sub fail_if_not_served
{
	my ($member, $problem) = @_;
	return if !defined $problem;
	return fail("member \"$member->{name}\" runs, but $problem",
		'Remove the cause, or choose another URL with "pg_quorum serve URL".');
}

sub check_machine
{
	my ($member, $option, $what_it_is) = @_;
	warn_of_other_members($member, $what_it_is);
	require_servable_urls($member, $option);
	return;
}

# Check that the member's port and folders are free, and write its description.
sub reserve_member
{
	my ($member) = @_;
	$member->reserve;
	PgQuorum::Member::Repeat::begin($member) if $member->is_only_named || $member->stage;
	return;
}

# The stage comes first: a certificate without one shows a member that has lost its data.
sub make_certificate
{
	my ($member, $option, %with) = @_;
	$member->set_stage('initdb') if !$member->stage;
	PgQuorum::Member::Certificates::make($member, %with, urls => $option->{'client-url'});
	return;
}

# ---------------------------------------------------------------------------
# "create"

sub require_no_survivors
{
	my ($member) = @_;
	progress('listening for the members of an earlier cluster');
	my $remains = PgQuorum::Cluster::Remains->by_survivors($member) // return;
	return fail($remains->explanation);
}

# The other machines may have a cluster whose members are stopped, and those would not join.
sub wants_second_member
{
	my ($member, $option) = @_;
	my @others = PgQuorum::Cluster::Others::addresses_in($option, $member->{port});
	return @others > 0;
}

# Make the authority, the certificate and the instance of a cluster's first member.
sub make_first_member
{
	my ($member, $option) = @_;

	# A damaged backup is refused before anything is made.
	PgQuorum::Command::Restore::open_and_check($option->{restore}) if defined $option->{restore};
	check_machine($member, $option, 'the first of another cluster');
	require_no_survivors($member) if !$option->{force};
	reserve_member($member);
	make_certificate($member, $option, authority => 1);

	my %settings = wanted_gateway_settings($member, $option);
	$settings{'pg_quorum.initial_cluster'} = "$member->{name}=" . $member->conninfo;
	$settings{'pg_quorum.initial_cluster_state'} = 'restore' if defined $option->{restore};
	$settings{'pg_quorum.founding_quorum'} = 'two' if wants_second_member($member, $option);

	# The ids are hashes of this setting and the name, and must differ from those of other clusters.
	$settings{'pg_quorum.initial_cluster_token'} = PgQuorum::Cluster::Trust::random_word();
	$member->make(%settings);
	return;
}

# The command "create"
sub create
{
	my ($member, $option) = @_;
	my $name = $member->{name};
	PgQuorum::Command::Restore::check_for_new($option);
	make_first_member($member, $option) if !$member->is_made;
	if (!$member->stage)
	{
		fail("member \"$name\" exists already", 'See "pg_quorum status", or add --if-needed.')
		  if !$option->{'if-needed'};
		check_gateway_settings($member, $option);
		fail(
			"member \"$name\" exists already, and was made without --restore",
			'"pg_quorum restore" loads a backup into its cluster.')
		  if defined $option->{restore}
		  && written_setting($member, 'pg_quorum.initial_cluster_state') ne 'restore';
		PgQuorum::Command::Actions::start($member);
		return fail_if_not_served($member, url_problem($member, $option));
	}
	if (was_made_by_join($member))
	{
		fail(
			"member \"$name\" was begun by \"pg_quorum join\"",
			'Repeat that. ' . hint_to_start_over($member));
	}
	check_gateway_settings($member, $option);
	my $awaits_second = written_setting($member, 'pg_quorum.founding_quorum') eq 'two';
	if (wants_second_member($member, $option) && !$awaits_second)
	{
		fail("member \"$name\" was begun without --others", hint_to_start_over($member));
	}

	$member->start;
	$member->settle;
	$member->sql('SELECT quorum.auth_close()');
	PgQuorum::Command::Restore::load_into_new_member($member, $option);
	PgQuorum::Command::Auth::confine_restored_roles($member) if defined $option->{restore};
	PgQuorum::Cluster::Peers::install_extension($member);
	PgQuorum::Cluster::Registry::begin($member);

	my $address = PgQuorum::Base::Address::with_port($member->{address}, $member->{port});
	say_line("Member \"$name\" runs at $address.");
	say_line('It serves no client until another machine has joined.') if $awaits_second;
	my $problem = url_problem($member, $option);
	PgQuorum::Command::Serve::describe($member) if !defined $problem;
	PgQuorum::Command::History::set_default_retention($member);
	PgQuorum::Member::Repeat::note_success($member, $option);
	PgQuorum::Command::Actions::invite($member, $option);
	$member->set_stage('');
	return fail_if_not_served($member, $problem);
}

# ---------------------------------------------------------------------------
# The token for "join"

# Returns the token among the words of a text, such as the output of "pg_quorum token"; or undef.
sub token_in
{
	my ($text) = @_;
	my ($token) = $text =~ /(?<![\w-])([\w-]{43}\.[\w-]{24})(?![\w-])/a;
	return $token;
}

# Is it right to wait for another line of input, after this text without a token?  At a terminal,
# a last line with several words shows that the person is pasting sentences, and has more.
sub expects_more_input
{
	my ($text) = @_;
	return 1 if !isatty(STDIN_FILENO);
	return 1 if $text =~ /\S +\S.*\n\z/;
	my @ready = IO::Select->new(\*STDIN)->can_read(0);
	return @ready > 0;
}

sub read_text_with_token
{
	my $text = read_answer('Token: ') . "\n";
	while (!token_in($text) && expects_more_input($text))
	{
		my $line = readline(STDIN);
		last if !defined $line;
		$text .= $line;
	}
	return $text;
}

# The token from its file, the environment or the standard input.  It is no argument of the
# command, since every user of the machine can see those.
sub ask_token
{
	my ($option) = @_;
	my $file = $option->{'token-file'};
	my $text = defined $file ? read_file($file) : $ENV{PG_QUORUM_TOKEN} // read_text_with_token();
	fail('the token is missing', 'Run "pg_quorum token" on a member.') if $text !~ /\S/;
	my $source = defined $file ? "\"$file\"" : 'the input';
	return token_in(plain_text($text, $source))
	  // fail("the token is not valid: $source has no token in one piece",
		'Copy it as a whole into one line, or make a new one with "pg_quorum token" on a member.');
}

# ---------------------------------------------------------------------------
# "join".  $host and $port are those of the command's argument, the address of a running member.
# A repeated command needs no argument, and then $host is undef.

# The members that the cluster had when this one joined, each with name and conninfo
sub initial_records
{
	my ($member) = @_;
	my %conninfo_of = written_setting($member, 'pg_quorum.initial_cluster') =~ /([\w.-]+)=([^;]+)/g;
	return map { +{ name => $_, conninfo => $conninfo_of{$_} } } sort keys %conninfo_of;
}

# The same, as PgQuorum::Cluster::Peers
sub initial_peers
{
	my ($member) = @_;
	return map { PgQuorum::Cluster::Peers->at($member, $_) } initial_records($member);
}

# A member that has lost its data may join only its own cluster again, which admits it after
# "replace".  Returns whether this is such a member.
sub require_own_cluster
{
	my ($member, $token) = @_;
	my $remains = PgQuorum::Cluster::Remains->of_member($member);
	return 0 if $remains->{state} ne 'no_data';
	fail($remains->explanation) if !PgQuorum::Cluster::Trust::is_of_authority($member, $token);
	return 1;
}

# End the command if the member's address is the loopback, and the cluster is on other machines.
sub require_reachable_address
{
	my ($member, $host) = @_;
	return if !PgQuorum::Base::Address::is_for_this_machine_only($member->{address});
	my ($ips) = PgQuorum::Base::Address::look_up($host);
	return if !@$ips || PgQuorum::Base::Address::is_on_this_machine($host);
	return fail(
		"the member at $host cannot reach this machine at $member->{address}, which is the loopback",
		'Give --address an address or a name by which the other machines know this one.');
}

# Have the cluster add the member, and make its certificate and its instance.
sub make_joining_member
{
	my ($member, $option, $host, $port) = @_;
	fail('the address of a running member is missing') if !defined $host;
	require_reachable_address($member, $host);
	my $token = ask_token($option);
	my $key = PgQuorum::Member::Certificates::new_key();
	my $request = { token => $token, key => $key, learner => $option->{learner} };
	$request->{keeps_authority} = require_own_cluster($member, $token);
	check_machine($member, $option, 'a further one');
	reserve_member($member);
	my $admission = PgQuorum::Cluster::Trust::ask_admission($member, $host, $port, $request);

	# From now on, "create" must not take the member for its own (Remains.pm).
	# The file keeps the registry until there is a data directory.
	write_file($member->file('admitted'), $admission->{registry}, oct(644));
	make_certificate($member, $option, key => $key, vouchers => $admission->{vouchers});
	$member->make(
		'pg_quorum.initial_cluster' => $admission->{members},
		'pg_quorum.initial_cluster_state' => 'existing',
		wanted_gateway_settings($member, $option));
	return;
}

# Copy the settings of quorum.prefix from another member, before the extension lets clients in.
# Name its other settings that are missing here.
sub compare_settings
{
	my ($member, $option, $host, $port) = @_;

	# An attempt that has created the extension has done this, and the peers may have gone since.
	return if $member->sql(q{SELECT true FROM pg_extension WHERE extname = 'pg_quorum'});

	# The member that the operator has named is asked first.
	my @peers = initial_peers($member);
	if (defined $host)
	{
		my $conninfo = "host=$host port=$port";
		my $named = first { $_->is_at($conninfo) } @peers;
		$named //= PgQuorum::Cluster::Peers->at($member, { name => $host, conninfo => $conninfo });
		@peers = ($named, grep { $_ != $named } @peers);
	}
	my $prefixes = PgQuorum::Cluster::Prefixes::compare(@peers);
	PgQuorum::Cluster::Prefixes::take_missing($prefixes);
	PgQuorum::Cluster::Tuning::warn_of_differences($prefixes->{peer}, $option);
	return;
}

# The hint for a member that meets a server with another authority.  That server may be on
# a machine that was reinstalled, while this member has the data.
sub hint_for_stranger
{
	my ($own, $stranger) = @_;
	my $record = first { $stranger->is_at($_->{conninfo}) } $own->members;
	return 'Check the address, and run "pg_quorum doctor" here and there.' if !$record;
	my $step = $own->reported('leader') ? "replace $record->{name}" : 'doctor';
	return "That is the address of member \"$record->{name}\". If its machine was reinstalled, "
	  . "the data is here: run \"pg_quorum $step\" here, and do what it prints.";
}

# $own is the member of this machine, as a PgQuorum::Cluster::Peers.
sub fail_not_joined
{
	my ($own, $cause, $hint) = @_;
	my $member = $own->{member};
	my $cluster_id = $own->reported('cluster_id');
	return fail(
		"member \"$member->{name}\" exists already, in cluster $cluster_id, "
		  . "and has not joined: $cause",
		$hint // hint_to_start_over($member));
}

# End the command if the server at this address shows that the member is in another cluster.  Only
# warn if it may be the one through which the member has joined, and is down or has left.
sub compare_with_server
{
	my ($own, $option, $host, $port) = @_;
	my $member = $own->{member};
	my $address = PgQuorum::Base::Address::with_port($host, $port);
	my $other =
	  PgQuorum::Cluster::Peers->at($member,
		{ name => $address, conninfo => "host=$host port=$port" });
	my $other_cluster = $other->ask ? $other->reported('cluster_id') : '';
	my $own_cluster = $own->reported('cluster_id');

	# A member that does not know its cluster's id has nothing to compare.
	return if $other_cluster && (!$own_cluster || $own_cluster eq $other_cluster);

	my @records = $own->members;
	my $is_member = any { $other->is_at($_->{conninfo}) } @records;
	my $was_member = any { $other->is_at($_->{conninfo}) } initial_peers($member);
	my $has_left = $was_member && !$is_member && @records > 0;
	if ($has_left && !$other->reported('leader'))
	{
		warning("the server at $address is not in the cluster of this member any more");
		return;
	}
	if ($other_cluster)
	{
		fail_not_joined(
			$own,
			"the member at $address is in cluster $other_cluster",
			'Run "pg_quorum doctor".');
	}

	# No server with the cluster's authority was found there, so look for one with any.
	if (!$other->{server})
	{
		my ($stranger) = PgQuorum::Cluster::Remote->find($host, $port, sub { return 1 });
		if ($stranger)
		{
			my $hint = hint_for_stranger($own, $other);
			fail_not_joined($own, "the server at $address has another authority", $hint);
		}
	}
	my $is_known =
		 $is_member
	  || $was_member
	  || PgQuorum::Member::Repeat::was_fulfilled($member, $option, 'through');
	if (!$is_known)
	{
		fail_not_joined(
			$own,
			"it knows no member at $address, and none answers there",
			'Check the address.');
	}
	warning("the member at $address does not answer, "
		  . 'so it is not known whether it is still in the cluster of this one');
	return;
}

# For a member that was made before this command: end the command unless it takes part in the
# cluster that the command names.
sub require_named_cluster
{
	my ($member, $option, $host, $port) = @_;
	my $own = PgQuorum::Cluster::Peers->own($member);
	my @obstacle = $member->obstacle;
	fail(@obstacle) if @obstacle;

	# The address may be that of this very member.
	return if defined $host && $own->is_at("host=$host port=$port");

	my @records = $own->members;
	if (!was_made_by_join($member) && @records == 1)
	{
		fail_not_joined($own, '"pg_quorum create" has made it a cluster of its own');
	}
	compare_with_server($own, $option, $host, $port) if defined $host;
	return;
}

# For a repeated command: returns whether the member is a learner that gets no vote by itself, and
# objects if --learner says otherwise.  Its first admission, or "promote", has decided that.
sub check_learner_option
{
	my ($member, $option) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($member);
	my $record = first { $_->{is_self} } @{ $diagnosis->{members} };
	return $option->{learner} if !$record;

	my $stays_learner = $record->{stays_learner};
	my $name = $member->{name};
	if ($stays_learner && !$option->{learner})
	{
		PgQuorum::Member::Repeat::report_difference(
			$member, $option, ['learner'],
			"member \"$name\" is in the cluster as a learner",
			"\"pg_quorum promote $name\" gives it a vote.");
	}
	elsif (!$stays_learner && $option->{learner})
	{
		PgQuorum::Member::Repeat::report_difference(
			$member, $option, ['learner'],
			"member \"$name\" is in the cluster, but not as a learner",
			'Repeat this command without --learner. A voter must leave to become one.');
	}
	return $stays_learner;
}

sub report_joined
{
	my ($member, $stays_learner) = @_;
	my $joined = "Member \"$member->{name}\" has joined the cluster";
	if ($stays_learner)
	{
		say_line("$joined as a learner. \"pg_quorum promote $member->{name}\" gives it a vote.");
	}
	elsif ($member->has_vote)
	{
		say_line("$joined.");
	}
	else
	{
		say_line("$joined, and receives its data. It gets a vote by itself when it has all.");
	}
	return;
}

# The command "join"
sub join_cluster
{
	my ($member, $option, $address) = @_;
	my ($host, $port) = defined $address ? PgQuorum::Base::Address::parse_argument($address) : ();
	$port //= PgQuorum::Member::DEFAULT_PORT;

	# Repeat.pm remembers the argument like an option.
	$option->{through} = $address;

	my $was_begun = -e $member->file('member');
	my $was_made = $member->is_made;
	make_joining_member($member, $option, $host, $port) if !$was_made;
	if ($member->stage && !was_made_by_join($member))
	{
		fail(
			"member \"$member->{name}\" was begun by \"pg_quorum create\", as a cluster of its own",
			hint_to_start_over($member));
	}
	check_gateway_settings($member, $option);

	# The server must not inherit the token.
	delete $ENV{PG_QUORUM_TOKEN};
	PgQuorum::Cluster::Registry::hand_over($member, read_file($member->file('admitted')))
	  if -e $member->file('admitted');
	$member->start;
	compare_settings($member, $option, $host, $port) if $member->stage;
	$member->set_up;
	$member->set_stage('');
	remove_file($member->file('admitted')) if -e $member->file('admitted');

	require_named_cluster($member, $option, $host, $port) if $was_made;
	progress('waiting for the leader to connect to this member');
	$member->await_leader(LEADER_WAIT_SECONDS,
		sub { PgQuorum::Cluster::Links::explain($member, initial_records($member)) });
	PgQuorum::Cluster::Peers::install_extension($member);
	my $stays_learner = $was_begun ? check_learner_option($member, $option) : $option->{learner};
	PgQuorum::Member::Repeat::note_success($member, $option);
	report_joined($member, $stays_learner);
	PgQuorum::Cluster::Links::require_both_directions($member);
	PgQuorum::Command::Doctor::show_members($member);
	return fail_if_not_served($member, url_problem($member, $option));
}

1;
