# Mixed::Draw - random writes whose bytes and numbers lie on both sides of a sign bit.
#
#   my ($method, @arguments) = draw_write($dice, $model);
#
# The method is one of Mixed::Model, and the write is valid in the state of that model.  Names and
# passwords are bytes of UTF-8.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Mixed/Draw.pm

package Mixed::Draw;

use strict;
use warnings;
use Digest::SHA 'sha512';
use Exporter 'import';

our @EXPORT_OK = qw(draw_write FIRST_KEY);

# The keys of locks sort before this one, so no drawn range has them.
use constant FIRST_KEY => "\x7e";

my @LETTERS = ('a', 'Z', "\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x94\x91");
my @LEASES = (1, 127, 128, 255, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff, 1 << 53 | 1, ~0 >> 1);

# Around the pages of PostgreSQL and of kernels, and up to the largest request
my @SIZES = (2_000, 4_096, 8_192, 16_384, 65_536, 250_000, 1_400_000);

sub bytes
{
	my ($dice, $count) = @_;
	return join('', map { $dice->one_of("\x00", "\x7f", "\x80", "\xff") } 1 .. $count);
}

sub word
{
	my ($dice, $count) = @_;
	return join('', map { $dice->one_of(@LETTERS) } 1 .. $count);
}

# A common stem moves the first difference of two keys to each place in a machine word.
sub key
{
	my ($dice) = @_;
	my $first = $dice->one_of(FIRST_KEY, "\x7f", "\x80", "\xff");
	my $stem = "\x80" x $dice->one_of(0 .. 9, 300);
	return $first . $stem . bytes($dice, $dice->one_of(0 .. 3));
}

sub known_key
{
	my ($dice, $model) = @_;
	return $dice->one_of(sort keys %{ $model->{kvs} }) // key($dice);
}

# Half of the large values can be compressed.
sub value
{
	my ($dice) = @_;
	return bytes($dice, $dice->one_of(0 .. 9)) if $dice->chance(0.88);
	my $size = $dice->one_of(@SIZES) + $dice->one_of(-1, 0, 1);
	my $seed = $dice->fraction;
	my $period = $dice->one_of(3, $size);
	my $blocks = join('', map { sha512($seed, $_ % $period) } 0 .. $size / 64);
	return substr($blocks, 0, $size);
}

# Each returns a write.  Where two writes undo each other, the model decides which is due.
my %DRAW = (
	put => sub {
		my ($dice, $model) = @_;
		my $key = $dice->chance(0.2) ? known_key($dice, $model) : key($dice);
		my $lease = $dice->chance(0.3) ? $dice->one_of(sort keys %{ $model->{leases} }) : 0;
		return (put => $key, value($dice), $lease // 0);
	},
	delete => sub {
		my ($dice, $model) = @_;
		my $stem = substr(known_key($dice, $model), 0, -1) || FIRST_KEY;
		return (delete_range => "$stem\x7f", "$stem\x80\x7f");
	},
	transaction => sub {
		my ($dice, $model) = @_;
		return (raise => known_key($dice, $model), bytes($dice, $dice->one_of(1 .. 9)));
	},
	lease => sub {
		my ($dice, $model) = @_;
		my $lease = $dice->one_of(@LEASES);
		return ($model->{leases}{$lease} ? 'revoke' : 'grant', $lease);
	},
	lock => sub {
		my ($dice, $model) = @_;
		my $name = 'lock-' . word($dice, 1);
		my $token = $model->{locks}{$name};
		return $token ? (release_lock => $name, $token) : (take_lock => $name);
	},
	user => sub {
		my ($dice, $model) = @_;
		my $name = 'user-' . word($dice, 1);
		return ($model->{passwords}{$name} ? 'change_password' : 'add_user', $name, word($dice, 8));
	});

sub draw_write
{
	my ($dice, $model) = @_;
	my $kind =
	  $dice->weighted(put => 10, delete => 1, transaction => 3, lease => 2, lock => 2, user => 1);
	return $DRAW{$kind}->($dice, $model);
}

1;
