# Power::Sites - finds the places in the source that rename, link or truncate a file.
#
# A site is "FILE FUNCTION CALL".  A further one of the same kind in a function has a number too.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Sites.pm

package Power::Sites;

use strict;
use warnings;

my $SYSTEM_CALL = qr/rename(?:at2?)?|link(?:at)?|f?truncate/;
my $OF_POSTGRES = qr/durable_rename\w*|smgrtruncate\w*|(?:Relation|File)Truncate/;

# storage_truncate() is ours, but serves two kinds of files, and each needs its own cuts.
my %LANGUAGE = (
	c => {
		ignored => qr{/\*.*?\*/|"(?:\\.|[^"\\\n])*"}s,
		function => qr/^(\w+)\(/,
		call => qr/(?<=\s|\(|!)($SYSTEM_CALL|$OF_POSTGRES|storage_truncate)\(|\b(O_TRUNC)\b/
	},
	perl => {
		ignored => qr/(?:^|\s)\#\s[^\n]*|"(?:\\.|[^"\\\n])*"/m,
		function => qr/^sub (\w+)/,
		call => qr/(?<![\w\$\@%>'-])($SYSTEM_CALL)(?:\(| \$)|\b(O_TRUNC|mv)\b|\bopen\(.*'(\+?>)[':]/
	});

sub in_text
{
	my ($file, $text) = @_;
	my $language = $LANGUAGE{ $file =~ /\.c$/ ? 'c' : 'perl' };
	my $function = '-';
	my (@sites, %count);
	for my $line (split(/\n/, $text =~ s/$language->{ignored}//gr))
	{
		$function = $1 if $line =~ $language->{function};
		for my $call (grep { defined } $line =~ /$language->{call}/g)
		{
			my $site = "$file $function $call";
			push @sites, $count{$site}++ ? "$site $count{$site}" : $site;
		}
	}
	return @sites;
}

1;
