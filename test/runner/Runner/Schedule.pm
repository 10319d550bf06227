# Runner::Schedule - prepare what tests need, and run each of them as soon as it can.
#
# "state" has an entry for each need that is settled.  It is empty if the need is met.  Otherwise
# it has the "reason", and "is_fault" if our own build has failed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Schedule.pm

package Runner::Schedule;

use strict;
use warnings;
use List::Util qw(all first tail);
use Runner::Costs 'longest_first';
use Runner::Files 'read_file';
use Runner::Needs qw(need needs_of);
use Runner::Process qw(await_command start_command);
use Runner::Verdict qw(judge_suite judge_tap result);

# Takes workspace, sandbox, results and report, and:
#   jobs        the number of tests at a time
#   lacking     the groups of packages that could not be installed
sub new
{
	my ($class, %fields) = @_;
	my %state = map { ($_ => { reason => "the packages of \"$_\" could not be installed" }) }
	  @{ $fields{lacking} };
	return bless { %fields, state => \%state, running => {}, lanes => {} }, $class;
}

sub is_ready
{
	my ($self, $holder) = @_;
	return all { $self->{state}{$_} } needs_of($holder);
}

sub unmet
{
	my ($self, $holder) = @_;
	return grep { $self->{state}{$_} && $self->{state}{$_}{reason} } needs_of($holder);
}

# The state of the need that keeps a test or a preparation from running, if any
sub hindrance
{
	my ($self, $holder) = @_;
	my @hindering = grep { $holder->{is_strict} || !need($_)->{is_partial} } $self->unmet($holder);
	my @states = @{ $self->{state} }{@hindering};
	return (first { $_->{is_fault} } @states) // $states[0];
}

# Call a function with the status, the output, its file and the times when the job has ended.
sub start
{
	my ($self, $stem, $job, $then) = @_;
	my $log = $self->{workspace}->new_log($stem);
	my $id = start_command(%$job, log => $log);
	$self->{running}{$id} = sub {
		my ($status, %times) = @_;
		$then->($status, read_file($log), $log, %times);
	};
	return;
}

sub preparation_ended
{
	my ($self, $name, $status, $output, $log, %times) = @_;
	my @lines = split(/\n/, $output);
	delete $self->{lanes}{ need($name)->{lane} };
	if ($status == 0)
	{
		printf("prepared %s in %.0f s, processor %.0f s\n", $name, @times{qw(duration processor)});
		$self->{results}->save({ name => "need:$name" }, result(passed => 1, %times), '');
		$self->{state}{$name} = {};
		return;
	}
	my $is_fault = !need($name)->{is_download};
	print "could not prepare $name:\n", map { "    | $_\n" } tail(30, @lines);
	my $reason = "could not prepare $name: " . ($lines[-1] // "exit status $status") . " ($log)";
	$self->{state}{$name} = { reason => $reason, is_fault => $is_fault };

	# Hundreds of failures would bury the compiler's message.
	die "$reason\n" if $name eq 'extension';
	return;
}

# Settle a need or begin its preparation, if its turn has come.
sub advance_need
{
	my ($self, $name) = @_;
	my $need = need($name);
	return if $self->{state}{$name} || !$self->is_ready($need);
	return if $need->{lane} && $self->{lanes}{ $need->{lane} };

	my $hindrance = $self->hindrance($need);
	my $obstacle = !$hindrance && $need->{obstacle} && $need->{obstacle}->();
	if ($hindrance || $obstacle || !$need->{command})
	{
		$self->{state}{$name} = $hindrance // { reason => $obstacle };
		return;
	}

	print "preparing $name\n";
	my $workspace = $self->{workspace};
	my @command = ($need->{as_caller} ? $workspace->as('caller') : (), @{ $need->{command} });
	my %job = (command => \@command, env => { $workspace->environment }, limit => 7200);
	$self->{lanes}{ $need->{lane} } = 1;
	$self->start("need-$name", \%job, sub { $self->preparation_ended($name, @_) });
	return;
}

sub conclude
{
	my ($self, $test, $result) = @_;
	$result->{lacked} = $self->unmet($test);
	$self->{results}->save($test, $result, $self->{workspace}{source});
	$self->{report}->add($test->{name}, $result);
	return;
}

sub test_ended
{
	my ($self, $test, $status, $output, $log, %times) = @_;
	my $folder = $self->{sandbox}->folder_of($test);
	my $result =
	  $test->{subject} ? judge_tap($output, $status, $folder) : judge_suite($output, $status);
	push @{ $result->{details} }, 'logs: ' . join(' ', grep { -e } $log, $folder)
	  if $result->{failed};
	return $self->conclude($test, { %$result, %times });
}

sub give_up
{
	my ($self, $test) = @_;
	my $hindrance = $self->hindrance($test);
	my $why = [ $hindrance->{reason} ];
	my $fails = $hindrance->{is_fault} || $test->{is_strict};
	return $self->conclude($test,
		$fails ? result(failed => 1, details => $why) : result(skipped => 1, reasons => $why));
}

sub start_test
{
	my ($self, $test) = @_;
	my $latest = $self->{results}->latest($test->{name});
	$self->{sandbox}->keep_logs($test) if $latest && $latest->{failed};
	my %job = $self->{sandbox}->job($test);
	return $self->start($test->{stem}, \%job, sub { $self->test_ended($test, @_) });
}

# Tests wait for the preparations, so each of these also gets a quarter of the places.
sub has_room
{
	my ($self) = @_;
	my $reserved = keys(%{ $self->{lanes} }) * $self->{jobs} / 4;
	return keys(%{ $self->{running} }) + $reserved < $self->{jobs};
}

sub run
{
	my ($self, @tests) = @_;
	my @waiting = longest_first(@tests);

	# Most tests wait for what every TAP file needs, so that comes first.
	my @needs = needs_of((grep { $_->{subject} } @waiting), @waiting);
	while (1)
	{
		$self->advance_need($_) for @needs;
		for my $test (splice(@waiting))
		{
			if ($self->hindrance($test)) { $self->give_up($test) }
			elsif ($self->has_room && $self->is_ready($test)) { $self->start_test($test) }
			else { push @waiting, $test }
		}
		last if !%{ $self->{running} };
		my ($id, @outcome) = await_command();
		my $then = delete $self->{running}{$id} or next;
		$then->(@outcome);
	}
	die "$waiting[0]{name} has never been started\n" if @waiting;
	return;
}

1;
