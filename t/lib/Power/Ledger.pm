# Power::Ledger - a client that writes until the power fails, and the oracle for what it was told.
#
#   my $ledger = Power::Ledger->new($host);
#   $ledger->begin_writing;
#   ... cut the power, and start the member again ...
#   is_deeply([ $ledger->problems ], []);
#
# It uses the only member of the host, which can also be one of "pg_quorum etcd".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Ledger.pm

package Power::Ledger;

use strict;
use warnings;
use Carp;
use List::Util 'max';
use Timeout 'wait_until';

use constant PSQL => qw(pg_quorum psql -X -q -A -t -v ON_ERROR_STOP=1);

# A writer has so many puts.  Its pauses leave most flushes to what the test is about.
use constant { PUTS => 10_000, PAUSE_SECONDS => 0.02 };

# In SQL: the value for the key in the column "key", of up to 16 kB
use constant VALUE => q{repeat(md5(key), 1 + abs(hashtext(key) % 500))};

sub new
{
	my ($class, $host) = @_;
	return bless { host => $host, writers => 0, revisions => {} }, $class;
}

# The result of SQL, or undef
sub try_sql
{
	my ($self, $sql) = @_;
	my ($status, $output, $errors) = $self->{host}->run([PSQL], stdin => $sql);
	$self->{complaint} = $errors;
	return $status == 0 ? $output : undef;
}

# Start the writer, and return when so many of its puts are acknowledged.  It ends with the server.
sub begin_writing
{
	my ($self, $count) = @_;
	$count //= 3;
	$self->end_writing;
	my $prefix = 'ledger/' . ++$self->{writers};
	my $put = "SELECT key, quorum.put(key, @{[VALUE]}), pg_sleep(@{[PAUSE_SECONDS]})";
	my $script = join("\n",
		"SET pg_quorum.request_timeout = '2min'; SET pg_quorum.commit_mode = immediate;",
		map { "$put FROM lower('$prefix/$_') AS key;" } 1 .. PUTS);
	$self->{writer} = $self->{host}->start([PSQL], stdin => $script);
	$self->{writer}->hear(qr{^$prefix/$count\|}m) or croak $self->{writer}->errors;
	return;
}

# End the writer, and note what it was told.
sub end_writing
{
	my ($self) = @_;
	my $writer = delete $self->{writer} // return;
	$writer->stop('INT') if $writer->is_running;
	my %revisions = $writer->output =~ /^(\S+)\|(\d+)\|$/mg;
	@{ $self->{revisions} }{ keys %revisions } = values %revisions;
	return;
}

# The store is about to be replaced by an empty one.
sub forget
{
	my ($self) = @_;
	$self->end_writing;
	$self->{revisions} = {};
	$self->{restored} = {};
	return;
}

# The writes so far will come back by a restore, which raises their revisions.
sub expect_restore
{
	my ($self) = @_;
	$self->{restored} = { map { ($_ => 1) } keys %{ $self->{revisions} } };
	return;
}

sub acknowledged { my ($self) = @_; return scalar keys %{ $self->{revisions} } }

# What is wrong with the member, in sentences.  It must take a write, have each acknowledged one with
# its value and revision, and have sound pages.
sub problems
{
	my ($self) = @_;
	$self->end_writing;
	my $revisions = $self->{revisions};
	my $next = wait_until('a write', sub { $self->try_sql("SELECT quorum.put('probe', '')") })
	  // return "the member takes no write: $self->{complaint}";
	my $found = $self->try_sql(<<"SQL") // return "the member cannot be read: $self->{complaint}";
SET pg_quorum.request_timeout = '2min';
SELECT 'key', key, mod_revision FROM quorum.range('ledger/', prefix => true) WHERE value = @{[VALUE]};
SELECT 'damage', * FROM quorum.check();
SQL
	my %has = $found =~ /^key\|(\S+)\|(\d+)$/mg;
	my $is_kept = sub {
		my ($key) = @_;
		my $rise = ($has{$key} // 0) - $revisions->{$key};
		return $self->{restored}{$key} ? $rise > 0 : $rise == 0;
	};
	my @lost = grep { !$is_kept->($_) } sort keys %$revisions;
	my @problems = map { "$_ of revision $revisions->{$_} is lost" } @lost;
	push @problems, "revision $next is given twice" if $next <= max(0, values %$revisions);
	push @problems, $found =~ /^(damage\|.*)/mg;
	return @problems;
}

1;
