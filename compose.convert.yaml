# Converts members that have three volumes each, so that compose.yaml finds all in n1-data and its like.
# It can be interrupted, and repeated.  docs/start/containers.md has the details.
#
#   docker compose -f compose.convert.yaml up --build
#   docker compose up --detach --wait
#
# The services have the names of those in compose.yaml, so "up" stops and replaces their containers.

services:
  n1: &member
    build: .
    command: pg_quorum convert
    tmpfs: [/run/pg_quorum, /run/postgresql]
    hostname: n1
    volumes:
      - n1-member:/etc/pg_quorum
      - n1-settings:/etc/postgresql
      - n1-data:/var/lib/postgresql
  n2:
    <<: *member
    hostname: n2
    volumes:
      - n2-member:/etc/pg_quorum
      - n2-settings:/etc/postgresql
      - n2-data:/var/lib/postgresql
  n3:
    <<: *member
    hostname: n3
    volumes:
      - n3-member:/etc/pg_quorum
      - n3-settings:/etc/postgresql
      - n3-data:/var/lib/postgresql

volumes:
  n1-member:
  n1-settings:
  n1-data:
  n2-member:
  n2-settings:
  n2-data:
  n3-member:
  n3-settings:
  n3-data:
