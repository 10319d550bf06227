# A cluster of three members on one machine, with TLS and without published ports.  In
# production, each member has a machine of its own.  compose.quickstart.yaml is for a first try.
#
#   docker compose up --detach --wait
#   docker compose exec n1 pg_quorum psql
#
# The data outlives "docker compose down"; "down --volumes" removes it.

services:
  n1: &member
    build: .
    restart: unless-stopped
    stop_grace_period: 1m
    healthcheck:
      test: pg_quorum status
      interval: 10s
      start_period: 2m
    hostname: n1
    command: create --others n2,n3
    volumes:
      - token:/run/pg_quorum
      - n1-member:/etc/pg_quorum
      - n1-settings:/etc/postgresql
      - n1-data:/var/lib/postgresql
  n2:
    <<: *member
    hostname: n2
    command: join n1
    volumes:
      - token:/run/pg_quorum
      - n2-member:/etc/pg_quorum
      - n2-settings:/etc/postgresql
      - n2-data:/var/lib/postgresql
  n3:
    <<: *member
    hostname: n3
    command: join n1
    volumes:
      - token:/run/pg_quorum
      - n3-member:/etc/pg_quorum
      - n3-settings:/etc/postgresql
      - n3-data:/var/lib/postgresql

volumes:
  token:
  n1-member:
  n1-settings:
  n1-data:
  n2-member:
  n2-settings:
  n2-data:
  n3-member:
  n3-settings:
  n3-data:
