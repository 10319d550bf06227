"""Lets "python3 -m pg_quorum_run" start the program."""

from .main import main

main()
