# Operator::Volumes::Site - the parent of the classes that run the members n1, n2 and n3 for a round.
#
# All that depends on the kind of machine is in a site.  A "machine" is what runs one member, such as
# a host or a container.  A method dies if the site itself fails.  Each site has these:
#
#   new(logs => FOLDER, dice => DICE)   draw a layout, and make the cluster
#   in_words()                          the layout, for the transcript
#   address(NAME)                       as the others reach the member
#   run(NAME, LINE)                     run a line as root; returns status, output and errors
#   sql(NAME, SQL)                      what psql -qAt prints for the superuser; undef after an error
#   authority(NAME)                     the text of the member's ca.crt, or undef
#   join_by_hand(NAME, OTHER, TOKEN)    run "pg_quorum join"; returns the line, and what run() does
#   start_automation(DICE, NAME...)     begin to repeat what has made these members, and return at once
#   finish_automation()                 wait for that; returns a hash of name, line, status and output
#                                       for each command.  Machines may have gone down meanwhile.
#   shut_down(NAME), power_cut(NAME)    for a machine that is on
#   boot(NAME)                          for one that is off; returns also if the member cannot start
#   volumes(NAME)                       the names of the machine's volumes
#   back_up(NAME)                       copy all of them at one moment, in place of the last copy
#   attach(NAME, VOLUME)                end a detach(); the machine may be on, and then is so afterwards
#
# These are called only while the machine is off:
#
#   detach(NAME, VOLUME)                the machine finds an empty folder in the volume's place
#   empty(NAME, VOLUME)                 replace the volume with an empty one
#   bring_back(NAME, VOLUME)            replace its files with those of the last back_up()
#
# The methods below have defaults.  The steps that need one of these are drawn only if offers() it:
#
#   move(NAME, VOLUME)                  give a detached volume another path.  attach() then mounts it
#                                       there, and tells the member.
#   upgrade(NAME...)                    install PostgreSQL's package again, on all of them at once
#   reinstall(NAME)                     a machine that is off loses all but its volumes
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Site.pm

package Operator::Volumes::Site;

use strict;
use warnings;

sub names { return qw(n1 n2 n3) }

# Has the site this optional method, and does its layout permit it?
sub offers
{
	my ($self, $method) = @_;
	return $self->can($method);
}

# Does a member need the contents of this volume?  That of a token it does not.
sub is_needed { return 1 }

# Does the member's server run on through upgrade()?
sub outlasts_upgrade { return 0 }

# Does the automation ask the other machines before it founds a cluster?  Only then is it run
# between "destroy" and "join", which leave no trace on the machine itself.
sub asks_others { return 0 }

# Called at the end of each round, to save logs and to stop what would outlive the process
sub finish { return }

1;
