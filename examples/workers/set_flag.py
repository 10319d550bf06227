"""Set a flag and record who did it: both, or neither."""

import sys

import psycopg

if len(sys.argv) != 3:
    sys.exit("give the name of the flag and its value")
name, value = sys.argv[1:]

with psycopg.connect() as connection:
    connection.execute("INSERT INTO flag_change (name, value) VALUES (%s, %s)", (name, value))
    connection.execute("SELECT quorum.put(%s, %s::text)", (f"flags/{name}", value))
