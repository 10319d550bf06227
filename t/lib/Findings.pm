# Findings - the test that a fault causes a finding of the diagnosis.
#
#   my $finding = causes('unreachable', sub { $cluster->try_sql(1, 'SELECT quorum.diagnose()') });
#   causes('stopped', $output_of_doctor_json);
#
# t/manual/command_reference.pl requires such a call for each finding, with the id written out.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Findings.pm

package Findings;

use strict;
use warnings;
use Exporter 'import';
use JSON::PP;
use List::Util 'first';
use Test::More;
use Timeout 'wait_until';

our @EXPORT_OK = qw(causes);

# One test: the diagnosis, as JSON or as a hash, has this finding.  A function is asked for it
# until it has.  Returns the finding, or an empty hash.
sub causes
{
	my ($id, $source) = @_;
	my $diagnosis;
	my $find = sub {
		$diagnosis = ref $source eq 'CODE' ? $source->() : $source;
		my $document =
		  ref $diagnosis ? $diagnosis : eval { JSON::PP->new->decode($diagnosis) } // {};
		return first { $_->{id} eq $id } @{ $document->{findings} // [] };
	};
	my $finding = ref $source eq 'CODE' ? wait_until("the finding \"$id\"", $find) : $find->();
	ok($finding, "the diagnosis has the finding \"$id\"") or diag(explain($diagnosis));
	return $finding // {};
}

1;
