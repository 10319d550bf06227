# A cluster that has taken etcd over gets roles for SQL, by the steps of docs/etcd/replace.md.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover_to_sql.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcdctl';
use EtcdMembers;
use LocalMembers;
use Manual qw(text_of section);
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'eventually';

use constant HEADING => 'Get SQL for applications';

my %step = map { (/\A(\w+)/, $_) }
  section(text_of('docs/etcd/replace.md'), HEADING) =~ /^ {7}pg_quorum (.*)/mg;

# With authentication, the user "old" may use the keys below "shop/".
sub fill
{
	my ($url, $has_authentication) = @_;
	my ($lease) = etcdctl($url, qw(lease grant 3600))->{out} =~ /lease (\w+)/;
	my @calls =
	  ('put shop/a 1', 'put shop/a 2', 'put other/b 3', "put shop/leased 4 --lease $lease");
	push(@calls,
		'user add root:root',
		'user grant-role root root',
		'user add old:old',
		'role add old',
		'role grant-permission old --prefix readwrite shop/',
		'user grant-role old old',
		'auth enable')
	  if $has_authentication;
	is(etcdctl($url, split(' '))->{err} =~ s/^\{.*\n//mgr, '', "etcd: $_") for @calls;
	return $lease;
}

sub move
{
	my ($has_authentication) = @_;
	my $old = EtcdMembers->new('etcd', 1);
	my ($member) = $old->members;
	my $url = $member->{client};
	my $lease = fill($url, $has_authentication);
	$old->stop('TERM', $member);
	$old->use_pg_quorum;
	$old->start($member);
	$old->await_ready($member);

	my $new = LocalMembers->new;
	my @place = ('--data', $member->{dir});
	like(
		$new->command('n1', qw(role shop), @place),
		qr/\A1: .*Hint: .*"${\HEADING}"/s,
		'role names the step');
	my $file = PostgreSQL::Test::Utils::tempdir() . '/store.snapshot';
	like($new->command('n1', 'backup', $file, @place), qr/\A0: /, 'the store is saved');
	$old->stop('TERM', $member);

	my @restore = split(' ', $step{create} =~ s/.*(?=--restore)//r =~ s/store.snapshot/$file/r);
	like($new->create('n1', @restore), qr/\A0: /, $step{create});
	like($new->join_to('n2', 'n1'), qr/\A0: /, 'another member joins');
	like($new->command('n1', split(' ', $step{serve} =~ s/http:\S+/$url/r)),
		qr/\A0: /, $step{serve});
	my $made = $new->command('n1', split(' ', $step{role}));
	like($made, qr/\A0: /, $step{role});

	local ($ENV{PGPASSWORD}) = $made =~ /shown only now:\n +(\S+)/;
	my $as_shop = sub {
		my ($sql) = @_;
		my @psql = (qw(psql -XAtw -h 127.0.0.1 -U shop -d postgres -p), $new->port('n2'));
		return join('', run_command([ @psql, '-c', $sql ]));
	};
	eventually(
		'the role has its keys in SQL, with their revisions',
		sub {
			$as_shop->('SELECT key, value, mod_revision FROM quorum.keys') eq "a|2|3\nleased|4|5";
		});
	is($as_shop->("SELECT quorum.put('c', '5')"), 6, 'and writes the next revision');

	my @user = $has_authentication ? '--user=old:old' : ();
	my $as_before = sub { return etcdctl($url, @user, @_)->{out} };
	is($as_before->(qw(get shop/c)),
		"shop/c\n5\n", 'a client of etcd reads that at its old address');
	is($as_before->(qw(get shop/a --rev 2)), "shop/a\n1\n", 'has its history');
	like($as_before->(qw(lease keep-alive --once), $lease), qr/TTL\(3600\)/, 'and its lease');
	like(etcdctl($url, qw(get shop/a))->{err}, qr/user name is empty/, 'strangers stay out')
	  if $has_authentication;
	return;
}

subtest('without authentication', \&move, 0);
subtest('with authentication', \&move, 1);
done_testing();
