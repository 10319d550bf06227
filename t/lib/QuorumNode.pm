# QuorumNode - a PostgreSQL::Test::Cluster that keeps its psql running between calls.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/QuorumNode.pm

package QuorumNode;

use strict;
use warnings;
use parent 'PostgreSQL::Test::Cluster';
use Carp;
use Psql;
use Test::More;
use Timeout 'wait_until';

sub psql
{
	my ($self, $dbname, $sql, %params) = @_;
	my $extra = join(' ', @{ $params{extra_params} // [] });
	return $self->SUPER::psql($dbname, $sql, %params)
	  if !Psql::takes($sql)
	  || $params{replication}
	  || $params{connstr}
	  || $extra !~ /^(?:-v VERBOSITY=verbose)?$/;

	my ($status, $output, $errors) = Psql->of($self->connstr($dbname), 'psql')->run(
		$sql,
		timeout => $params{timeout},
		ON_ERROR_STOP => $params{on_error_stop} // 1,
		VERBOSITY => $extra ? 'verbose' : 'default');
	${ $params{stdout} } = $output if $params{stdout};
	${ $params{stderr} } = $errors if $params{stderr};
	${ $params{timed_out} } = !defined $status if $params{timed_out};
	print "$errors\n" if $errors ne '' && !$params{stderr} && !wantarray;
	croak "psql timed out while running '$sql'" unless defined $status || $params{timed_out};
	croak "error running SQL: '$errors'\nwhile running '$sql'" if $status && $params{on_error_die};
	return wantarray ? ($status, $output, $errors) : $status;
}

sub poll_query_until
{
	my ($self, $dbname, $query, $expected) = @_;
	my $limit = $PostgreSQL::Test::Utils::timeout_default;
	my ($output, $errors);
	my $is_expected = sub {
		$self->psql($dbname, $query // '', stdout => \$output, stderr => \$errors);
		return $output eq ($expected // 't') && $errors eq '';
	};
	return 1
	  if Psql::keep_sessions(
		sub { wait_until($query // 'a login', $is_expected, $limit, first_pause => 0.1) });
	diag("$output\n$errors");
	return 0;
}

1;
