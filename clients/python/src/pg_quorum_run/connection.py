"""Makes the client from the command line and libpq's variables."""

import logging
import os
import re
from datetime import timedelta

from pg_quorum import Quorum

from . import PROGRAM, linux
from .arguments import Arguments
from .messages import UNAVAILABLE, Failure, WarningHandler

DEFAULT_TIMEOUT = timedelta(seconds=30)

# libpq would take a part of such a password for a host, a port or a database, and show it in its errors.
AMBIGUOUS_URL = re.compile(r"\w+://([^?]*[/@][^?]*@|[^/@]*:[^/@]*/[^=]*@)")


def to_conninfo(dbname: str) -> str:
    """Return the connection string for the option --dbname, which is read as psql reads it.  Raises Failure."""
    try:
        from psycopg import ProgrammingError
        from psycopg.conninfo import conninfo_to_dict, make_conninfo
    except ImportError as error:
        raise Failure(
            f"could not load psycopg 3: {error}\n"
            "Install the package python3-psycopg, or with pip 'psycopg[binary]'.",
            UNAVAILABLE,
        ) from None

    if AMBIGUOUS_URL.match(dbname):
        raise Failure("in the user, password or database of a URL, write @ as %40 and / as %2F")
    is_name = "=" not in dbname and "://" not in dbname
    try:
        options = {"dbname": dbname or None} if is_name else conninfo_to_dict(dbname)
        conninfo = make_conninfo("", **{"fallback_application_name": PROGRAM, **options})
    except (ProgrammingError, UnicodeError):
        # The message of libpq can quote the password.
        raise Failure("--dbname is not a valid connection string or URL") from None

    if options.get("password") or options.get("sslpassword"):
        linux.hide_argument(dbname)
    ports = str(options.get("port") or os.environ.get("PGPORT", ""))
    for port in ports.split(","):
        if not re.fullmatch(r"\s*[0-9]{0,5}\s*", port) or int(port.strip() or 1) not in range(
            1, 65536
        ):
            raise Failure("a port must be a number from 1 to 65535")
    return conninfo


def open_client(arguments: Arguments, conninfo: str) -> Quorum:
    """Return the client, which has not connected yet."""
    handler = logging.NullHandler() if arguments.is_quiet else WarningHandler()
    logging.getLogger("pg_quorum").addHandler(handler)
    # A lock has a timeout of its own.
    timeout = DEFAULT_TIMEOUT
    if arguments.action != "lock" and arguments.timeout is not None:
        timeout = arguments.timeout
    return Quorum(conninfo, timeout=timeout)
