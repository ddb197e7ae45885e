"""Follows the changes of a table, and resumes through any gateway."""

import json
import logging
import time
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

import pyarrow as pa
from adbc_driver_manager import Error

from .connection import Connection, connect
from .errors import CONNECTION_FAILURE, error, translated

_log = logging.getLogger("skein")

# A lost connection, a conflict, a busy or stopping gateway, and an ended session.
_TRANSIENT = ("08003", "08006", "40", "53300", "53400", "57P")
_LOGIN_ENDED = "28000"  # With single sign-on, the next connection gets a new token.
_RETRY_PAUSE = 0.2


class Changes(NamedTuple):
    """All changes of a table between the previous resolved time and this one."""

    rows: pa.Table
    """_change, _commit_time and the table's columns, in the order to apply them."""
    resolved: datetime
    """Pass it as `after` to resume from here."""


def follow(
    address: str | Sequence[str] | None,
    table: str,
    *,
    after: datetime | str | None = None,
    copy: bool = False,
    interval: float = 0.25,
    retry_for: float = 60,
    **options: Any,
) -> Generator[Changes, None, None]:
    """Yield the changes of a table without end, each once and in whole transactions.

    An idle table yields empty rows with a later resolved time.

    Args:
        address: The gateways, as for connect().
        table: The name as SQL writes it, such as sales."Order".
        after: The time to start at, with a time zone, or a text that AS OF SYSTEM TIME
            takes. The default is now.
        copy: Starts with the rows of that time, as inserts.
        interval: The seconds between two polls of the table.
        retry_for: For how many seconds failures of the cluster are retried.
        options: Further arguments of connect().
    """
    if isinstance(after, datetime) and after.utcoffset() is None:
        raise error("22023", "after has no time zone (SQLSTATE 22023).")
    schema, deadline = None, None
    while True:
        request = {
            "table": table,
            "after": after.isoformat() if isinstance(after, datetime) else after,
            "copy": copy,
            "interval_ms": max(1, round(interval * 1000)),
        }
        connection = None
        try:
            connection = connect(address, autocommit=True, **options)
            for changes in _stream(connection, request):
                if schema is not None and changes.rows.schema != schema:
                    raise error(
                        "55000",
                        f"the columns of table {table} have changed after {after} "
                        "(SQLSTATE 55000). Hint: Change the columns of your copy "
                        "alike. Follow the table again after the last resolved time.",
                    )
                schema, deadline = changes.rows.schema, None
                after, copy = changes.resolved, False
                yield changes
        except Error as failure:
            deadline = deadline or time.monotonic() + retry_for
            transient = (failure.sqlstate or "").startswith(_TRANSIENT)
            if connection is not None and connection._session.source:
                transient |= failure.sqlstate == _LOGIN_ENDED
            if not transient or time.monotonic() >= deadline:
                raise
            _log.info("Following %s again after %s: %s", table, after, failure)
        finally:
            if connection is not None:
                with suppress(Error):  # Its gateway may be gone.
                    connection.close()
        time.sleep(_RETRY_PAUSE)


def _stream(connection: Connection, request: dict[str, Any]) -> Iterator[Changes]:
    """Read one stream. Rows that no resolved time follows are dropped."""
    ticket = json.dumps({"follow": request}).encode()
    # The driver takes a FlightInfo, whose endpoint has a Ticket with the bytes.
    info = _field(3, _field(1, _field(1, ticket)))
    with translated():
        handle = connection.adbc_connection.read_partition(info)
        with pa.RecordBatchReader._import_from_c(handle.address) as reader:
            batches: list[pa.RecordBatch] = []
            for batch in reader:
                if batch.num_rows == 1 and batch[0][0].as_py() == "resolved":
                    rows, batches = pa.Table.from_batches(batches, reader.schema), []
                    yield Changes(rows, batch[1][0].as_py())
                else:
                    batches.append(batch)
    raise error(
        CONNECTION_FAILURE, f"the stream has ended (SQLSTATE {CONNECTION_FAILURE})."
    )


def _field(number: int, value: bytes) -> bytes:
    """Encode a protobuf field of bytes."""
    head, size = bytearray([number << 3 | 2]), len(value)
    while size >= 0x80:
        head.append(size & 0x7F | 0x80)
        size >>= 7
    return bytes([*head, size]) + value
