# PgQuorum::Migration - all that the command knows of earlier releases.
#
# What any release has stored must open.  No release has stored a version in a member's folder, its
# unit or the launcher's data directory, so the table @FORMS recognises each old form by a mark.
# The other modules pass what they read through upgrade(), and then know only today's form.
# OldLayout.pm has the members whose files are not in one folder, which an operator must convert.
#
# A running server of an earlier release is another matter: the command talks to none before
# OLDEST_RELEASE.  The second half of this file finds such a server, and names the upgrade step.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Migration.pm

package PgQuorum::Migration;

use strict;
use warnings;
use List::Util qw(any first);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Member::Listen;

# ---------------------------------------------------------------------------
# Stored data

# Lines of the file "member" that only OldLayout.pm reads
use constant FORMER_LINES => qw(cluster);

# The old forms.  Each step can be repeated, and OLDEST_RELEASE can read what it writes, so that an
# operator can go back.
#
#   part    what is stored, and so what the two functions get:
#             stage         the word in the file "unfinished"
#             fulfilled     the text of that file, or undef; the member
#             settings      the member, before its server starts
#             catalog       the member, whose server runs
#             unit          the text of the member's unit
#             fingerprint   a stored fingerprint of etcd's database
#             action        the action of Launcher/Decision.pm; the path of the instance's folder
#   until   the last release that has stored this form
#   mark    whether the part has this form
#   step    returns the first argument in today's form, or changes what that argument names
my @FORMS = (
	{
		part => 'stage',
		until => '1.0.1',
		mark => sub { my ($stage) = @_; return $stage eq '' },
		step => sub { return 'settings' },
	},
	{
		part => 'settings',
		until => '1.0.1',
		mark => \&may_lack_certificate_rule,
		step => \&add_certificate_rule,
	},
	{
		part => 'settings',
		until => '1.4.0',
		mark => \&listens_beyond_loopback,
		step => \&listen_on_loopback,
	},
	{
		part => 'catalog',
		until => '1.1.0',
		mark => \&lacks_peer_extension,
		step => \&add_roles_and_peer_extension,
	},

	# Only 1.1.0 compares the time of the database, which changes with each copy.
	{
		part => 'fingerprint',
		until => '1.4.0',
		mark => sub { my ($text) = @_; return scalar($text =~ /\A\S+ \S+ \S+/) },
		step => sub { my ($text) = @_; return $text =~ s/ \S+ / /r },
	},

	# An instance without member.id never had a marker in "member", so nothing is missing there.
	{
		part => 'action',
		until => '1.1.0',
		mark => \&misses_marker_without_id,
		step => sub { return 'go_on' },
	},

	# The options with which the member was made are unknown, so any may have been fulfilled.
	{
		part => 'fulfilled',
		until => '1.2.0',
		mark => sub { my ($text) = @_; return !defined $text },
		step => sub { my (undef, $member) = @_; return $member->stage ? '' : "*\n" },
	},

	# Nothing is kept of a unit that runs "pg_quorum start" itself: Unit.pm writes a new one.
	{
		part => 'unit',
		until => '1.3.0',
		mark => \&is_unit_without_supervisor,
		step => sub { return '' },
	});

# Bring a part of @FORMS into today's form.  Returns $subject as the steps leave it.
sub upgrade
{
	my ($part, $subject, @context) = @_;
	for my $form (grep { $_->{part} eq $part } @FORMS)
	{
		$subject = $form->{step}->($subject, @context) if $form->{mark}->($subject, @context);
	}
	return $subject;
}

# A member with the file "fulfilled" was made with the rule, and its operator may have removed that.
sub may_lack_certificate_rule
{
	my ($member) = @_;
	return !-e $member->file('fulfilled');
}

# Let roles log in by certificate.  One such rule goes before each rule for passwords, with the
# same addresses, because the operator may have narrowed those.
sub add_certificate_rule
{
	my ($member) = @_;
	my $password_rule =
	  qr/hostssl\h+all\h+all\h+(?<addresses>[^#\n]+?)\h+(?:scram-sha-256|md5|password)\b/;
	my $add_rules = sub {
		my ($text) = @_;
		return $text if $text =~ /\+quorum_certificate/;
		$text =~
		  s/^(?=$password_rule)/hostssl  all       +quorum_certificate  $+{addresses}  cert\n/gm;
		return $text;
	};
	$member->edit_settings($add_rules, $member->config_folder . '/pg_hba.conf');
	return $member;
}

# No name is looked up, since this runs before each start.
sub listens_beyond_loopback
{
	my ($member) = @_;
	return PgQuorum::Base::Address::is_loopback($member->{address} // '')
	  && PgQuorum::Member::Listen::present_setting($member) eq PgQuorum::Member::Listen::EVERYWHERE;
}

sub listen_on_loopback
{
	my ($member) = @_;
	PgQuorum::Member::Listen::at($member, $member->{address});
	return $member;
}

sub lacks_peer_extension
{
	my ($member) = @_;
	return $member->try_sql(<<'SQL');
SELECT true FROM pg_extension
HAVING bool_or(extname = 'pg_quorum') AND NOT bool_or(extname = 'pg_quorum_peer')
SQL
}

# A failure must not fail the start, which the repair of a damaged member needs.
sub add_roles_and_peer_extension
{
	my ($member) = @_;
	my ($status, $output) = $member->execute($member->MANAGED_ROLES . $member->PEER_EXTENSION);
	warning("the commands on other machines cannot reach this member: $output") if $status != 0;
	return $member;
}

sub misses_marker_without_id
{
	my ($action, $folder) = @_;
	return $action =~ /\Ago_on_(?:without_member|or_join)\z/ && !-e "$folder/member.id";
}

sub is_unit_without_supervisor
{
	my ($text) = @_;
	return scalar($text =~ m{^(?:Type=oneshot|PIDFile=.*/postmaster\.pid)$}m);
}

# ---------------------------------------------------------------------------
# Running servers

# As in src/migration/releases.h
use constant OLDEST_RELEASE => '1.4.0';

use constant UPGRADE_STEP => 'Upgrade all members to pg_quorum '
  . OLDEST_RELEASE
  . ' first, or run "pg_quorum stop" on all of them, and then "pg_quorum start" on all.';

# The version of the SQL that OLDEST_RELEASE installs
use constant OLDEST_SQL => '1.2';

# SQL that fails with the reason "old_server" or "old_extension" if the command cannot work with
# the server.  Any role can run it, also on a member that is damaged or takes no part.
#
# Not every release tells its number.  But 1.4.0 is the first whose library knows the value
# "always".  A server that has loaded no library has neither setting, and passes.
use constant REQUIRE_CURRENT_SQL => <<"SQL";
DO \$\$ BEGIN
  IF (SELECT bool_or(name = 'pg_quorum.member_name') AND bool_or('always' = ANY (enumvals)) IS NOT TRUE
      FROM pg_settings WHERE name IN ('pg_quorum.member_name', 'pg_quorum.require_leader')) THEN
    RAISE 'its server runs a pg_quorum older than ${\ OLDEST_RELEASE}' USING CONSTRAINT = 'old_server',
      DETAIL = '${\ UPGRADE_STEP}';
  ELSIF EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum' AND extversion IN ('1.0', '1.1')) THEN
    RAISE 'its SQL is older than version ${\ OLDEST_SQL}' USING CONSTRAINT = 'old_extension',
      DETAIL = 'Run "pg_quorum doctor" there, which names the update.';
  END IF;
END \$\$;
SQL

# If REQUIRE_CURRENT_SQL has failed with this $output on the member, returns a hash with:
#
#   id        that of the finding
#   problem   the message
#   step      the sentence on what to do
#   command   the command of that step, if it is one for this machine alone
sub objection_in
{
	my ($member, $output) = @_;
	if (PgQuorum::Base::Error::has_reason($output, 'old_server'))
	{
		my $problem = "member \"$member->{name}\" runs a pg_quorum older than " . OLDEST_RELEASE;
		return { id => 'old-library', problem => $problem, step => UPGRADE_STEP };
	}
	return if !PgQuorum::Base::Error::has_reason($output, 'old_extension');

	# New packages bring scripts that go further than the library which the server has loaded.
	my $known = $member->try_sql('SELECT version FROM quorum.status') // '';
	my $update = 'ALTER EXTENSION pg_quorum UPDATE';
	$update .= qq{ TO "$known"} if $known eq OLDEST_SQL;
	my $command = "pg_quorum psql -c '$update'";
	return {
		id => 'extension',
		problem => "the SQL of member \"$member->{name}\" is older than version " . OLDEST_SQL,
		step => "Update it: $command",
		command => $command
	};
}

# Ask the member's server, and return what objection_in() does.  There is no objection to a server
# that is stopped or does not answer.
sub objection
{
	my ($member) = @_;
	return if !-e "$member->{data}/postmaster.pid";
	my ($status, $output) = $member->execute(REQUIRE_CURRENT_SQL);
	return $status == 0 ? undef : scalar objection_in($member, $output);
}

# End the command if there is an objection() to the member.
sub require_current
{
	my ($member) = @_;
	my $objection = objection($member) // return;
	return fail(@$objection{qw(problem step)});
}

# Can the member's SQL give a login its user and its prefix?  Not until it is updated.
sub has_applications
{
	my ($member) = @_;
	return $member->answer('the version of the SQL is not known',
		q{SELECT to_regproc('quorum.auth_close') IS NOT NULL}) eq 't';
}

# Has quorum_join.admit() failed because it is that of release 1.4.0, which takes no key?
sub admits_without_key
{
	my ($error) = @_;
	return PgQuorum::Base::Error::reason($error) eq 'undefined_function';
}

# A release such as "1.10.2" as a string that compares in the order of the releases
sub comparable
{
	my ($release) = @_;
	return pack('N*', $release =~ /\d+/g);
}

# A member of OLDEST_RELEASE can have older peers, which it would lose by a restart.  Returns the
# message and the hint if the diagnosis of the member shows that.
sub objection_to_restart
{
	my ($diagnosis) = @_;
	my @reporting = grep { defined $_->{version} } @{ $diagnosis->{members} };
	my $own = first { $_->{is_self} } @reporting;
	return if !$own || $own->{version} !~ /\A1\./;

	# The first releases report no number, but cause this finding.
	my $has_older = any { $_->{id} eq 'older-members' } @{ $diagnosis->{findings} };
	$has_older ||= any { comparable($_->{version}) lt comparable(OLDEST_RELEASE) } @reporting;
	return if !$has_older;
	return ('other members run a pg_quorum older than ' . OLDEST_RELEASE, UPGRADE_STEP);
}

1;
