# Applications::Proxy - an application's server and its standby, which reach the members with the
# script of "role --driver proxy".
#
# In the database "app", the role "web" has all of the extension's privileges, so that only the login
# confines it.  "analyst" may read and write all tables.  The database "test" is a copy of "app".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Proxy.pm

package Applications::Proxy;

use strict;
use warnings;
use Carp;
use Input 'input';
use IPC::Run;
use QuorumNode;
use Test::More;
use Timeout 'wait_until';

sub new
{
	my ($class, $folder) = @_;
	my $self = bless { folder => $folder, primary => QuorumNode->new('proxy') }, $class;
	$self->{primary}->init(allows_streaming => 1);
	$self->{primary}->append_conf('postgresql.conf', "pg_quorum.request_timeout = '60s'");
	$self->{primary}->start;
	$self->{primary}->safe_psql('postgres', <<'SQL');
CREATE DATABASE app;
CREATE ROLE web LOGIN;
CREATE ROLE analyst LOGIN IN ROLE pg_read_all_data, pg_write_all_data;
SQL
	return $self;
}

# The credential of the last script, or undef
sub credential { my ($self) = @_; return $self->{credential} }

sub conninfo
{
	my ($self, $user, $database) = @_;
	return $self->{primary}->connstr($database) . " user=$user";
}

sub run_script
{
	my ($self, $node, $script) = @_;
	my $load_time = sub { $node->safe_psql('app', 'SELECT pg_conf_load_time()') };
	my $before = $load_time->();
	local @ENV{qw(PGHOST PGPORT)} = ($node->host, $node->port);
	IPC::Run::run([ qw(sh -s app), $self->{folder} ], '<', input($script), '>&', \my $output)
	  or croak('the script has failed');
	$node->restart if $output =~ /Restart/;
	return wait_until('the new settings', sub { $load_time->() ne $before });
}

sub add_standby
{
	my ($self) = @_;
	my $name = 'standby' . ++$self->{standbys};
	$self->{primary}->backup($name);
	$self->{standby} = QuorumNode->new($name);
	$self->{standby}->init_from_backup($self->{primary}, $name, has_streaming => 1);
	return $self->{standby}->start;
}

sub log_in_with
{
	my ($self, $credential, $script) = @_;
	$self->run_script($_, $script) for grep { defined } @$self{qw(primary standby)};
	if (!$self->{credential})
	{
		$self->{primary}->safe_psql('app', 'CREATE EXTENSION pg_quorum; GRANT quorum_admin TO web');
		$self->{primary}->safe_psql('postgres', 'CREATE DATABASE test TEMPLATE app');
		$self->add_standby;
	}
	$self->{credential} = $credential;
	return;
}

sub fail_over
{
	my ($self) = @_;
	note('the proxy fails over');
	$self->{primary}->wait_for_catchup($self->{standby});
	$self->{primary}->stop('immediate');
	$self->{primary} = $self->{standby};
	$self->{primary}->promote;
	return $self->add_standby;
}

1;
