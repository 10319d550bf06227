# Applications::Site - three members that the command makes, and what their operator does.
#
# Each serves etcd's API and the console at a URL without TLS, for passwords, and at one with TLS,
# for certificates.  Only the timeouts differ from the defaults, for a busy machine.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Site.pm

package Applications::Site;

use strict;
use warnings;
use Applications::Connection;
use Carp;
use Input 'input';
use IPC::Run;
use LocalMembers;
use Manual 'TOP';
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'wait_until';

my @MEMBERS = qw(n1 n2 n3);

sub new
{
	my ($class) = @_;
	my $self = bless {
		members => LocalMembers->new,
		folder => PostgreSQL::Test::Utils::tempdir_short(),
		is_down => { map { ($_ => 1) } @MEMBERS }
	}, $class;
	succeeded(create => $self->{members}->create('n1', '--force', $self->url_option('n1')));
	$self->set_up('n1');
	system_or_bail('cp', $self->tls_folder('n1') . '/ca.crt', $self->authority);
	$self->join_to($_, 'n1') for qw(n2 n3);
	return $self;
}

sub succeeded
{
	my ($what, $result) = @_;
	return $result =~ /\A0: / ? $result : croak("$what: $result");
}

sub running
{
	my ($self) = @_;
	return grep { !$self->{is_down}{$_} } @MEMBERS;
}

sub down
{
	my ($self) = @_;
	return grep { $self->{is_down}{$_} } @MEMBERS;
}
sub authority { my ($self) = @_; return "$self->{folder}/ca.crt" }
sub new_path { my ($self) = @_; return "$self->{folder}/" . ++$self->{paths} }
sub port { my ($self, $member) = @_; return $self->{members}->port($member) }
sub tls_folder { my ($self, $member) = @_; return $self->{members}->home($member) . "/$member/tls" }
sub data { my ($self, $member) = @_; return $self->{members}->home($member) . "/$member/data" }

sub url
{
	my ($self, $member, $scheme) = @_;
	return "$scheme://127.0.0.1:" . $self->port("$scheme of $member");
}

sub url_option
{
	my ($self, $member) = @_;
	return ('--client-url', join(',', map { $self->url($member, $_) } qw(http https)));
}

# ---- Commands and statements

# Returns all output of a command that must succeed.  It may leave a slow member behind, and says so.
sub command
{
	my ($self, $member, $input, @words) = @_;
	note("$member: pg_quorum @words");
	my $output =
	  succeeded("@words", $self->{members}->command_with_input("$input\n", $member, @words));
	$self->await_followers(grep { $output =~ /"$_" has not confirmed/ } $self->running);
	return $output;
}

# Returns only the standard output.
sub output_of
{
	my ($self, $member, $input, @words) = @_;
	note("$member: pg_quorum @words");
	local $ENV{PG_QUORUM_HOME} = $self->{members}->home($member);
	my ($output, $errors);
	IPC::Run::run([ TOP . '/cli/pg_quorum', @words ],
		'<', input("$input\n"), '>', \$output, '2>', \$errors)
	  or croak("@words: $errors");
	return $output;
}

# Returns the answer to a statement of the superuser.
sub try_sql
{
	my ($self, $member, $statement) = @_;
	my $conninfo = sprintf(
		'host=%s port=%d user=postgres dbname=postgres',
		$self->data($member),
		$self->port($member));
	my $session = $self->{sessions}{$member} //= Applications::Connection->new(sql => $conninfo);
	my $answer = $session->ask(call => $statement);
	delete $self->{sessions}{$member} if $answer->{status};
	return $answer;
}

# Returns the rows of a statement that may be repeated after an election.
sub sql
{
	my ($self, $member, $statement) = @_;
	my $answer;
	my $has_answered = sub {
		$answer = $self->try_sql($member, $statement);
		return $answer->{status} !~ /\A(?:closed|08|57P|40001)/;
	};
	wait_until("an answer of $member", $has_answered);
	croak("$statement: $answer->{status} $answer->{text}") if $answer->{status};
	return @{ $answer->{responses} };
}

sub value { my ($self, @query) = @_; return ($self->sql(@query))[0][0] }

sub await
{
	my ($self, $member, $condition) = @_;
	return wait_until("$member: $condition",
		sub { $self->value($member, "SELECT $condition") eq 'True' }) // croak('gave up');
}

# Wait until these members have the whole log, and their roles have followed it.
sub await_followers
{
	my ($self, @members) = @_;
	for my $member (@members)
	{
		$self->sql($member, 'SELECT quorum.revision()');
		$self->await($member,
			q{NOT EXISTS (SELECT FROM quorum.login_problems() WHERE problem = 'pending')});
	}
	return;
}

# ---- Members come and go

sub await_service
{
	my ($self, $member) = @_;
	delete $self->{is_down}{$member};
	$self->await($member, 'NOT EXISTS (SELECT FROM quorum.members WHERE is_learner)');
	$self->await_followers($member);
	my $page = Applications::Connection->new(http => $self->url($member, 'http'), undef);
	wait_until("the gateway of $member",
		sub { !$page->ask(page => '/readyz', undef, '')->{status} });
	return;
}

sub set_up
{
	my ($self, $member) = @_;
	my %settings = (
		election_timeout => '3s',
		request_timeout => '60s',
		auth_token_ttl => '1h',
		console => 'edit');
	$self->sql($member, "ALTER SYSTEM SET pg_quorum.$_ = '$settings{$_}'") for sort keys %settings;
	$self->sql($member, 'SELECT pg_reload_conf()');
	delete $self->{sessions}{$member};
	return $self->await_service($member);
}

sub join_to
{
	my ($self, $member, $other) = @_;
	succeeded(join => $self->{members}->join_to($member, $other, $self->url_option($member)));
	return $self->set_up($member);
}

# $mode is that of pg_ctl.
sub stop
{
	my ($self, $member, $mode) = @_;
	note("$member stops: $mode");
	system_or_bail('pg_ctl', 'stop', '--silent', '-m', $mode, '-D', $self->data($member));
	$self->{is_down}{$member} = 1;
	return $self->await_followers($self->running);
}

# Run a function that changes access.  The member is killed as soon as its store has that change,
# which is about when its roles follow.
sub kill_during
{
	my ($self, $member, $function) = @_;
	my $query = 'SELECT auth_revision FROM quorum.auth_status()';
	my ($before, $data) = ($self->value($member, $query), $self->data($member));
	my $script = <<"SQL";
SET statement_timeout = '5min';
DO 'BEGIN WHILE ($query) = $before LOOP PERFORM pg_sleep(0.01); END LOOP; END';
\\! pg_ctl stop --silent -m immediate -D $data
SQL
	note("$member will be killed");
	$self->{is_down}{$member} = 1;
	my @psql = (qw(psql -Xq -U postgres -d postgres -h), $data, '-p', $self->port($member));
	my $killer = IPC::Run::start(\@psql, '<', \$script, '>&', \my $output);
	$killer->pump while length($script);
	$function->();
	$killer->finish;
	return $self->await_followers($self->running);
}

sub start
{
	my ($self, $member) = @_;
	$self->command($member, '', 'start');
	return $self->await_service($member);
}

# Put a new machine in the place of a member that is down.  Returns the old one's folder "tls".
sub replace
{
	my ($self, $member, $other) = @_;
	my $output = $self->command($other, '', 'replace', $member, '--yes');
	($self->{members}{token}) = $output =~ /^  ([\w-]{43}\.[\w-]{24})$/m or croak($output);
	my $old = $self->new_path;
	rename($self->{members}->home($member), $old) or croak("could not move $member away: $!");
	$self->join_to($member, $other);
	return "$old/$member/tls";
}

1;
