"""Makes the frames of a statement available to the server."""

import weakref
from itertools import count
from typing import Any, NamedTuple

import pyarrow as pa
from adbc_driver_manager import Error

from ..connection import Connection
from ..offers import Offers
from ..registered import warn_of_order
from .columns import has_objects
from .demand import Demand, demand_of
from .exceptions import refusal
from .excerpts import UNREADABLE, Excerpt
from .lazy import Check, is_lazy, without_rows
from .query import Query
from .scans import Need, Probe
from .variables import Frame

# All rows of a shorter frame are copied, which costs less than a second table.
SMALL_ROWS = 10_000


class _Copy(NamedTuple):
    """What a temporary table holds."""

    frame: weakref.ref[Frame]
    columns: list[str]
    demand: Demand
    need: Need | None

    def covers(self, demand: Demand, need: Need | None) -> bool:
        """Return whether the table has all that a statement needs."""
        if self.need is not need:
            return False
        rows = self.demand.rows
        has_rows = rows is None or demand.rows is not None and demand.rows <= rows
        wanted = filter(demand.includes, self.columns)
        return has_rows and all(map(self.demand.includes, wanted))


class Uploads:
    """The frames of a session's latest statement.

    An embedded server pulls from them. Any other server gets temporary tables with the
    columns and rows that the statement may read. A table stays until a statement starts
    that cannot use it. So sql() and the fetch after it can share one copy, and SHOW TABLES
    sees none.
    """

    def __init__(self, connection: Connection, check: Check) -> None:
        self._connection, self._check = connection, check
        self._tables: dict[str, _Copy | None] = {}
        self._offered: weakref.WeakKeyDictionary[Frame, Excerpt]
        self._offered = weakref.WeakKeyDictionary()
        # What the scans of lazy frames need. None means that no plan could tell.
        self.needs: weakref.WeakKeyDictionary[Frame, Need | None]
        self.needs = weakref.WeakKeyDictionary()

    def provide(self, query: Query, runs: bool, as_tables: bool) -> dict[Frame, str]:
        """Return the SQL name of each frame, and drop the other frames.

        Args:
            query: The next statement. Its frames must outlive its execution.
            runs: False if the statement is only checked.
            as_tables: The statement uses a frame as only a stored table can be used.
        """
        self._offered.clear()
        demands = _demands(query, runs)
        lease = self._connection._lease
        if demands and lease and not as_tables and (offers := lease.offers()):
            self._keep_tables({})
            return {f: self._offer(offers, f, d) for f, d in demands.items()}
        return self._as_tables(demands)

    def _as_tables(self, demands: dict[Frame, Demand]) -> dict[Frame, str]:
        names = self._keep_tables(demands)
        return {
            frame: "pg_temp." + (names.get(frame) or self._upload(frame, demand))
            for frame, demand in demands.items()
        }

    def probes(
        self, query: Query
    ) -> tuple[dict[Frame, str], dict[Frame, Probe]] | None:
        """Return names with which a statement can be planned, and the probes behind some.

        Return None if no lazy frame would gain from that.
        """
        lease = self._connection._lease
        unknown = [f for f in query.frames if is_lazy(f.data) and f not in self.needs]
        if not (unknown and lease and lease.announces_scans):
            return None
        demands, probes = _demands(query, runs=True), {}
        for frame in unknown:
            is_head = demands[frame].rows is not None
            if not is_head and (empty := without_rows(frame.data)) is not None:
                excerpt = self._excerpt(Frame(empty), Demand(), narrow=False)
                probes[frame] = Probe(excerpt.schema)
        if not (probes and (offers := lease.offers())):
            return None
        names = {
            f: offers.add(probes[f]) if f in probes else self._offer(offers, f, demand)
            for f, demand in demands.items()
        }
        return names, probes

    def narrowable(self, query: Query) -> list[Frame]:
        """Return the lazy frames of which a plan may spare the upload of some rows."""

        def may_gain(frame: Frame) -> bool:
            rows = demand_of(query, frame, runs=True).rows
            if frame in self.needs:
                return self.needs[frame] is not None and rows != 0
            return rows is None and without_rows(frame.data) is not None

        return [f for f in query.frames if is_lazy(f.data) and may_gain(f)]

    def planned_tables(
        self, query: Query, frames: list[Frame], runs: bool
    ) -> dict[Frame, str]:
        """Like provide(), with empty tables for those of some frames whose needs are unknown."""
        empty = {f: Frame(without_rows(f.data)) for f in frames if f not in self.needs}
        demands = _demands(query, runs)
        names = self._as_tables({empty.get(f, f): d for f, d in demands.items()})
        return {frame: names[empty.get(frame, frame)] for frame in demands}

    def note_scans(
        self,
        frames: list[Frame],
        tables: dict[Frame, str],
        scans: list[dict[str, Any]] | None,
    ) -> bool:
        """Take the result of EXPLAIN (SCANS), and return whether a frame needs another table."""
        changed = False
        for frame in frames:
            known, need = self.needs.get(frame), None
            if scans is not None:
                own = [s for s in scans if "pg_temp." + s["table"] == tables[frame]]
                if known and not own:  # As with LIMIT 0.
                    continue
                schema = known.schema if known else self._empty_schema(frame)
                need = Need.of_table(schema, own)
            if not (known and need and known.covers(need)):
                self.needs[frame] = known.including(need) if known and need else need
                changed = True
        return changed

    def _empty_schema(self, frame: Frame) -> pa.Schema:
        empty = Frame(without_rows(frame.data))
        return self._excerpt(empty, Demand(), narrow=False).schema

    def widen(self) -> bool:
        """Return whether the last plan needed more of a frame. The next try then gets that."""
        unmet = [(f, n) for f, excerpt in self._offered.items() for n in excerpt.unmet]
        for frame, need in unmet:
            self.needs[frame] = (self.needs[frame] or need).including(need)
        return bool(unmet)

    def find_typed(self, query: Query) -> None:
        """Have the frames of a statement note which of their objects have a typed form."""
        for frame, demand in _demands(query, runs=False).items():
            if not is_lazy(frame.data) and has_objects(frame.data):
                self._excerpt(frame, demand, narrow=True)

    def registered(self, frame: Frame) -> Any:
        """Return a frame for register(), with the typed form of its objects."""
        if not has_objects(frame.data):
            return frame.data
        excerpt = self._excerpt(frame, Demand(), narrow=True)
        return _rows_of(excerpt, excerpt.rows)

    def clear(self) -> None:
        """Drop all frames."""
        self._offered.clear()
        self._keep_tables({})

    def _excerpt(self, frame: Frame, demand: Demand, narrow: bool) -> Excerpt:
        any_case = self._connection._preserves_names()
        need = self._need_of_table(frame) if narrow else self.needs.get(frame)
        return Excerpt(frame, demand, need, any_case, narrow, self._check)

    def _need_of_table(self, frame: Frame) -> Need | None:
        """Return the rows to upload. No plan checks them for an embedded server."""
        return None if self._connection._lease else self.needs.get(frame)

    def _offer(self, offers: Offers, frame: Frame, demand: Demand) -> str:
        excerpt = self._offered[frame] = self._excerpt(frame, demand, narrow=False)
        warn_of_order("a frame", excerpt.schema.names, excerpt.lost)
        return offers.add(excerpt)

    def _keep_tables(self, demands: dict[Frame, Demand]) -> dict[Frame, str]:
        """Return the tables that meet a demand, and drop the others."""
        names = {}
        for name, copy in list(self._tables.items()):
            frame = copy.frame() if copy else None
            if (
                copy
                and frame
                and frame in demands
                and copy.covers(demands[frame], self._need_of_table(frame))
            ):
                names[frame] = name
            else:
                self._drop(name)
        return names

    def _upload(self, frame: Frame, demand: Demand) -> str:
        excerpt = self._excerpt(frame, demand, narrow=True)
        if excerpt.rows <= SMALL_ROWS and not is_lazy(frame.data):
            demand = Demand(demand.names)
        rows = _rows_of(excerpt, excerpt.rows if demand.rows is None else demand.rows)
        name = next(
            n for i in count(1) if (n := f"skein_frame_{i}") not in self._tables
        )
        self._tables[name] = None  # Ctrl-C may come after the table exists.
        self._connection.register(name, rows)
        columns, need = excerpt.schema.names, self._need_of_table(frame)
        self._tables[name] = _Copy(weakref.ref(frame), columns, demand, need)
        return name

    def _drop(self, name: str) -> None:
        self._tables[name] = None
        try:
            self._connection.unregister(name)
        except Error as failure:
            # An aborted transaction must still get its ROLLBACK.
            if failure.sqlstate not in ("25P02", "25P03", "25006"):
                raise
        else:
            del self._tables[name]

    def forget(self) -> None:
        """Note that the server may have lost the tables."""
        self._tables = dict.fromkeys(self._tables)


def _demands(query: Query, runs: bool) -> dict[Frame, Demand]:
    # A lazy frame is evaluated at once, because its files may be gone at the fetch.
    return {f: demand_of(query, f, runs or is_lazy(f.data)) for f in query.frames}


def _rows_of(excerpt: Excerpt, rows: int) -> pa.RecordBatchReader:
    """Return the first rows of all columns."""
    for field in excerpt.schema:
        if reason := (field.metadata or {}).get(UNREADABLE):
            hint = "Convert it, as with astype(str), or leave it out of the query."
            raise refusal("42804", reason.decode(), hint)
    return excerpt.reader(list(range(len(excerpt.schema))), 0, rows)
