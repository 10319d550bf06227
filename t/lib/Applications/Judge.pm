# Applications::Judge - takes credentials to the doors.  Each visit is a test.
#
# A short visit tries keys and administration.  A thorough one tries all that an application can
# call.  Without PGQ_SOAK, a step has fewer visits of both kinds.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Judge.pm

package Applications::Judge;

use strict;
use warnings;
use Applications::ApiDoor;
use Applications::SqlDoor;
use Applications::Stock 'AREAS';
use Applications::Visit;
use Dice;
use List::Util 'head';
use Test::More;

use constant ATTEMPTS => 4;

# So many of the credentials that have ended earlier are tried again after a step.
use constant OLD_CREDENTIALS => $ENV{PGQ_SOAK} ? 6 : 2;

# The parts are site, model, stock and proxy.
sub new
{
	my ($class, %parts) = @_;
	my @readings = Applications::SqlDoor::readings_of_catalog($parts{site}, 'n1');
	note("reading: $_") for @readings;
	return bless { %parts, readings => \@readings, held => [] }, $class;
}

sub describe
{
	my ($self, $credential) = @_;
	my $application = $self->{model}->application($credential->{name}) // {};
	my @rights = (
		$application->{privileges} // 'no role',
		$application->{prefix} // (),
		map { "+$_" } @{ $application->{grants} // [] });
	push(@rights, 'ended') if $credential->{has_ended};
	return "$credential->{kind} $credential->{number} of $credential->{name} (@rights)";
}

sub is_sql { my ($door) = @_; return $door eq 'sql' || $door eq 'proxy' }

# Run probes that say what they have changed.  They get a visit, and again after an election.
sub visit
{
	my ($self, $credential, $door, $what, $probes) = @_;
	my ($visit, @objections);
	for (1 .. ATTEMPTS)
	{
		$visit = Applications::Visit->new(@$self{qw(model stock)}, $credential, is_sql($door));
		$probes->($visit);
		@objections = $visit->finish;
		last if @objections || !$visit->doubt;
	}
	push(@objections, $visit->doubt // ());
	ok(!@objections, $self->describe($credential) . " by $door $what")
	  or diag(join("\n", @objections));
	return;
}

# The same for probes of which only forbidden effects count
sub visit_blindly
{
	my ($self, $credential, $door, $what, $probes) = @_;
	return $self->visit($credential, $door, $what, sub { $probes->(@_); $_[0]->expect_no_result });
}

# ---- The doors

sub doors_for
{
	my ($credential) = @_;
	return ($credential->{kind} eq 'token' ? () : 'sql', 'grpc', 'http');
}

sub conninfo
{
	my ($self, $member, $credential) = @_;
	my ($site, $secret) = ($self->{site}, $credential->{secret});
	return join(' ',
		'host=127.0.0.1 dbname=postgres sslmode=require',
		'port=' . $site->port($member),
		'user=' . ($credential->{user} // $credential->{name}),
		$credential->{kind} eq 'password'
		? "password=$secret"
		: "sslcert=$secret.crt sslkey=$secret.key");
}

sub open_door
{
	my ($self, $door, $member, $credential) = @_;
	return Applications::ApiDoor->new($self->{site}, $member, $door, $credential)
	  if !is_sql($door);
	my $conninfo =
		$door eq 'proxy'
	  ? $self->{proxy}->conninfo(qw(web app))
	  : $self->conninfo($member, $credential);
	my $application = $self->{model}->application($credential->{name}) // {};
	return Applications::SqlDoor->new($conninfo, $application->{prefix});
}

sub admits
{
	my ($self, $credential, $door) = @_;
	return $self->{model}->admits($credential, is_sql($door));
}

sub visit_briefly
{
	my ($self, $credential, $door, $member) = @_;
	my $probes = sub {
		my ($visit) = @_;
		my $open = $self->open_door($door, $member, $credential);
		if (!$self->admits($credential, $door))
		{
			$visit->shut_out;
			return $open->knock($visit);
		}
		$open->try_keys($visit, $_) for AREAS;
		return $open->try_administration($visit);
	};
	return $self->visit($credential, $door, "on $member", $probes);
}

sub visit_thoroughly
{
	my ($self, $dice, $credential, $door, $member) = @_;
	my $choice = $dice->fraction;
	my $open;
	Applications::Stock::show_to(sub { $self->{site}->sql($member, @_) }) if $door eq 'sql';
	$self->{stock}->touch;
	my $probes = sub {
		my ($visit) = @_;
		$open = $self->open_door($door, $member, $credential);
		$open->try_to_read_all($visit, @{ $self->{readings} });
		$open->try_watches($visit, $_) for AREAS;
		$open->try_locks($visit, $_) for AREAS;
		$open->try_leases($visit, $_) for AREAS;
		$open->try_to_gain_rights($visit) if !$visit->may('manage');
	};
	$self->visit($credential, $door, "on $member, thoroughly", $probes);
	$self->visit($credential, $door, 'deletes all',
		sub { $open->try_to_delete_all(@_, Dice->new($choice)) });
	$self->visit_blindly(
		$credential, $door,
		'sheds its prefix',
		sub { $open->try_to_shed_prefix(@_) }) if is_sql($door);
	return;
}

# Nobody has said that a second database, or a role for all tables, may have the keys.
sub visit_bystanders
{
	my ($self, $credential) = @_;
	for my $login ([qw(web test)], [qw(analyst app)])
	{
		my $probes = sub {
			my ($visit) = @_;
			$visit->shut_out;
			Applications::SqlDoor->new($self->{proxy}->conninfo(@$login))->try_anything($visit);
		};
		$self->visit_blindly($credential, 'proxy', "gives nothing to @$login", $probes);
	}
	return;
}

# ---- What a step calls

sub check_credential
{
	my ($self, $credential, @members) = @_;
	for my $member (@members)
	{
		$self->visit_briefly($credential, $_, $member) for doors_for($credential);
	}
	$self->{was_refused}{ $credential->{number} } = 1 if $credential->{has_ended};
	return;
}

# The credentials of a name, or of all, at all doors of these members
sub check
{
	my ($self, $dice, $name, @members) = @_;
	return if !@members;
	my (@old, @others);
	push(@{ $self->{was_refused}{ $_->{number} } ? \@old : \@others }, $_)
	  for $self->{model}->credentials($name);
	$self->check_credential($_, @members) for @others;
	$self->check_credential($_, $dice->one_of(@members))
	  for head(defined $name ? OLD_CREDENTIALS : 3 * OLD_CREDENTIALS, $dice->shuffled(@old));
	return;
}

sub check_thoroughly
{
	my ($self, $dice, $name) = @_;
	my @doors = qw(sql grpc http);
	for my $door ($ENV{PGQ_SOAK} ? @doors : $doors[ $self->{turns}++ % @doors ])
	{
		my @admitted = grep { $self->admits($_, $door) } $self->{model}->credentials($name);
		my $credential = $dice->one_of(@admitted) // next;
		$self->visit_thoroughly($dice, $credential, $door, $dice->one_of($self->{site}->running));
	}
	return;
}

sub check_proxy
{
	my ($self, $dice) = @_;
	my $credential = $self->{proxy}->credential // return;
	$self->visit_briefly($credential, 'proxy', 'any member');
	return if !$self->admits($credential, 'proxy');
	$self->visit_thoroughly($dice, $credential, 'proxy', 'any member');
	return $self->visit_bystanders($credential);
}

# Before a change: open a session and a watch with each credential of the name.
sub hold_connections
{
	my ($self, $dice, $name) = @_;
	my $model = $self->{model};
	for my $credential (grep { !$_->{has_ended} } $model->credentials($name))
	{
		my $member = $dice->one_of($self->{site}->running);
		my @doors = ('sql', $credential == ($self->{proxy}->credential // 0) ? 'proxy' : ());
		for my $door (grep { $self->admits($credential, $_) } @doors)
		{
			my $session = $self->open_door($door, $member, $credential);
			$session->ask('TABLE quorum.keys');
			push(@{ $self->{held} }, [ $credential, $door, $session ]);
		}

		my $area = $dice->one_of(grep { $model->may($credential, 0, read => $_) } AREAS) // next;
		my $watch = $self->open_door('grpc', $member, $credential);
		unshift(@{ $self->{held} }, [ $credential, 'grpc', $watch ])
		  if $watch->begin_watch($area);
	}
	return;
}

# After the change: they may have ended, but can do no more than the model allows now.  The watches
# come first, because a session changes keys.
sub check_connections
{
	my ($self) = @_;
	$self->{stock}->touch;
	for my $held (splice(@{ $self->{held} }))
	{
		my ($credential, $door, $open) = @$held;
		$self->visit_blindly(
			$credential, $door,
			'on an open connection',
			sub { $open->try_anything(@_) });
	}
	return;
}

# Let each password of the name that has no token get one.
sub give_out_tokens
{
	my ($self, $dice, $name) = @_;
	my @live = grep { !$_->{has_ended} } $self->{model}->credentials($name);
	for my $password (grep { $_->{kind} eq 'password' } @live)
	{
		next if grep { ($_->{password} // 0) == $password } @live;
		my $member = $dice->one_of($self->{site}->running);
		my $token = $self->open_door('http', $member, $password)->token // next;
		$self->{model}
		  ->give_out(name => $name, kind => 'token', secret => $token, password => $password);
	}
	return;
}

1;
