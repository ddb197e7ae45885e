"""The seeded tables of make bench-events: those of a video platform with many tenants.

Rows arrive in time order, over 30 days. A batch depends only on the seed and its position.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

Numbers = Any  # a numpy array; the linters run without numpy

START = int(datetime(2025, 10, 10, tzinfo=UTC).timestamp()) * 10**6
SPAN = 30 * 86400 * 10**6
TENANTS, HOSTS, DIMENSIONS = 1500, 600, 128
TIMESTAMP = pa.timestamp("us", "UTC")


def scramble(numbers: Numbers, salt: int) -> Numbers:
    """Map numbers one to one to random-looking ones, with MurmurHash3's finalizer."""
    x = numbers.astype(np.uint64) + np.uint64((salt << 40) % 2**64)
    for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53):
        x = (x ^ (x >> np.uint64(33))) * np.uint64(factor)
    return x ^ (x >> np.uint64(33))


class Draws:
    """Random attributes of some entities. Equal entities get equal values."""

    def __init__(self, entities: Numbers, seed: int) -> None:
        self.state = scramble(entities, seed)

    def bits(self) -> Numbers:
        """Draw 64 bits."""
        self.state = scramble(self.state, 1)
        return self.state

    def fraction(self) -> Numbers:
        """Draw evenly between 0 and 1."""
        return (self.bits() >> np.uint64(11)) / 2**53

    def below(self, limit: Numbers) -> Numbers:
        """Draw integers evenly."""
        return (self.fraction() * limit).astype(np.int64)

    def zipf(self, count: int) -> Numbers:
        """Draw integers from 0, of which the nth is 1/n as common as the first."""
        weights = np.cumsum(1 / np.arange(1, count + 1))
        return np.searchsorted(weights, self.fraction() * weights[-1])

    def word(self, words: str) -> pa.Array:
        """Draw one of some words, the first most often."""
        return pa.array(words.split()).take(self.zipf(len(words.split())))

    def uuid(self) -> pa.Array:
        """Draw 16 bytes, which differ for different entities."""
        data = pa.py_buffer(np.column_stack([self.bits(), self.bits()]).tobytes())
        return pa.Array.from_buffers(pa.binary(16), len(self.state), [None, data])

    def hex(self) -> pa.Array:
        """Draw 16 hexadecimal digits."""
        digits = np.frombuffer(self.bits().tobytes().hex().encode(), "S16")
        return pa.array(digits).cast(pa.string())


def fill(template: str, *columns: Numbers) -> pa.Array:
    """Replace each ~ of a template by a column's values."""
    first, *texts = template.split("~")
    parts = [first]
    for column, text in zip(columns, texts, strict=True):
        parts += [pc.cast(column, pa.string()), text]
    return pc.binary_join_element_wise(*parts, "")


def times(rows: Numbers, total: int, row: Draws) -> pa.Array:
    """Return distinct, ascending timestamps."""
    step = SPAN // total
    return pa.array(START + rows * step + row.below(step), TIMESTAMP)


def events(rows: Numbers, total: int, seed: int) -> pa.Table:
    """Return the events of players. About 40 sessions are open at a time."""
    row = Draws(rows, seed)
    session = Draws(rows // 12 + row.below(40), seed + 1)
    tenant = session.zipf(TENANTS)
    viewers = tenant * 10**6 + session.below(10 + 20_000 // (tenant + 1))
    viewer = Draws(viewers, seed + 2)
    ad = fill(',"ad":{"slot":"~","micros":~}', row.word("pre mid"), row.below(90_000))
    props = fill(
        '{"session":"~","tier":"~","player":{"name":"~","build":~,"muted":~},'
        '"network":{"kind":"~","cdn":"edge-~.cdn.example.net"},"language":"~",'
        '"bitrate":~,"buffer_ms":~,"tags":["~","~"],"experiment_~":"~"~}',
        session.hex(),
        viewer.word("guest basic family premium"),
        viewer.word("html5 android tvos roku cast"),
        4200 - viewer.zipf(60),
        session.fraction() < 0.2,
        session.word("wifi cellular ethernet"),
        session.below(48),
        viewer.word("en-US es-MX pt-BR de-DE hi-IN ko-KR pl-PL"),
        row.word("4500 2800 8000 1200 16000 600"),
        row.zipf(20_000),
        session.word("sport news drama kids music lecture"),
        session.word("recorded live clip"),
        tenant % 25,
        viewer.word("off a b"),
        pc.if_else(row.fraction() < 0.03, ad, ""),
    )
    page = fill(
        "https://video.example.net/channel-~/~/~?position=~",
        tenant,
        session.word("watch embed playlist/item live"),
        session.zipf(30_000),
        row.below(5400),
    )
    columns = {
        "tenant": tenant.astype(np.int32),
        "ts": times(rows, total, row),
        "id": row.uuid(),
        "viewer": viewers,
        "action": row.word("progress play pause seek stall finish like subscribe"),
        "region": viewer.word("us-east eu-west ap-south us-west sa-east af-south"),
        "page": page,
        "seconds": np.round(-40 * np.log1p(-row.fraction()), 3),
        "props": props,
    }
    return pa.table(columns)


def logs(rows: Numbers, total: int, seed: int) -> pa.Table:
    """Return the lines of five components. A request writes about six."""
    row = Draws(rows, seed)
    request = Draws(rows // 6 + row.below(5), seed + 1)
    asset = request.zipf(30_000)
    lines = {
        "origin": fill(
            "method=GET path=/assets/~/~/chunk-~.m4s status=~ bytes=~ peer=172.20.~.~",
            asset,
            request.word("1080p 720p 2160p audio"),
            row.below(900),
            row.word("200 206 200 302 403 503"),
            row.below(4_000_000),
            request.below(16),
            request.below(256),
        ),
        "encoder": fill(
            "Finished pass ~ of job ~ with preset ~: ~ frames at ~ fps",
            row.word("1 2"),
            rows // 50,
            row.word("medium fast veryslow"),
            row.below(7200),
            row.below(3000) / 10,
        ),
        "license": fill("Issued key ~ for asset ~", row.hex(), asset),
        "catalog": fill(
            "Slow statement (~ ms): SELECT title, owner FROM ~ WHERE asset_id = ~",
            100 + row.zipf(5000),
            row.word("assets captions thumbnails"),
            asset,
        ),
        "uploader": fill(
            "Connection ~ while sending part ~\n\tat upload.Sender.flush(Sender.java:~)",
            row.word("closed Reset stalled"),
            row.below(200),
            row.word("212 97 340"),
        ),
    }
    component = row.zipf(len(lines))
    line = pc.choose(component, *lines.values())
    rare = rows % (total // 7) == total // 20
    level = row.word("info debug warning")
    columns = {
        "ts": times(rows, total, row),
        "host": request.below(HOSTS).astype(np.int32),
        "component": pa.array(list(lines)).take(component),
        "level": pc.if_else(row.fraction() < 0.005, "error", level),
        "request": fill("~~", request.hex(), request.hex()),
        "line": pc.if_else(rare, fill("~ after segfault in codec", line), line),
    }
    return pa.table(columns)


def metrics(rows: Numbers, total: int, seed: int) -> pa.Table:
    """Return samples of all hosts, at a fixed interval."""
    scrape, hosts = np.divmod(rows, HOSTS)
    row, host = Draws(rows, seed), Draws(hosts, seed + 1)
    micros = scrape * max(SPAN * HOSTS // total // 10**6, 1) * 10**6
    daily = np.cos(2 * np.pi * (micros / 86400e6 + host.fraction()))
    rate = 1000 + host.below(50_000)
    columns = {
        "ts": pa.array(START + micros, TIMESTAMP),
        "host": hosts.astype(np.int32),
        "cpu": np.round(45 + 30 * daily + 2 * row.fraction(), 2),
        "sent": host.below(10**12) + scrape * rate + row.below(rate // 20),
        "memory": (host.below(4000) + scrape // 100 % 64) * 2**20,
    }
    return pa.table(columns)


def vectors(rows: Numbers, total: int, seed: int) -> pa.Table:
    """Return the embeddings of assets."""
    cells = (rows[:, None] * DIMENSIONS + np.arange(DIMENSIONS)).ravel()
    values = (Draws(cells, seed).fraction() - 0.5).astype(np.float32)
    offsets = np.arange(len(rows) + 1, dtype=np.int32) * DIMENSIONS
    return pa.table({"asset": rows, "v": pa.ListArray.from_arrays(offsets, values)})


def payments(rows: Numbers, seed: int) -> pa.Table:
    """Return narrow rows for tables with keys. The keys depend only on rows and seed."""
    row = Draws(rows, seed)
    columns = {
        "tenant": row.zipf(TENANTS).astype(np.int32),
        "ts": pa.array(START + rows * 250, TIMESTAMP),
        "id": row.uuid(),
        "amount": np.ones(len(rows), np.int64),
    }
    return pa.table(columns)


@dataclass(frozen=True)
class Table:
    """A table's generator and definitions."""

    name: str
    generate: Callable[[Numbers, int, int], pa.Table]
    columns: str  # for Skein and DuckDB
    clickhouse: str
    sort_key: str = ""
    indexes: Sequence[str] = ()  # in Skein
    arrival: str = "ts"  # ClickHouse's order of a table without a sort key
    share: float = 1  # of --rows

    def batches(self, rows: range, total: int, seed: int) -> Iterator[pa.Table]:
        """Generate rows.step rows at a time. The first total rows span the 30 days."""
        for first in rows:
            numbers = np.arange(first, min(first + rows.step, rows.stop))
            yield self.generate(numbers, total, seed)


EVENTS = Table(
    "events",
    events,
    """tenant int NOT NULL, ts timestamptz NOT NULL, id uuid, viewer bigint, action text,
    region text, page text, seconds float8, props jsonb""",
    """(tenant Int32 CODEC(ZSTD), ts DateTime64(6, 'UTC') CODEC(Delta, ZSTD), id UUID,
    viewer Int64 CODEC(ZSTD), action LowCardinality(String) CODEC(ZSTD),
    region LowCardinality(String) CODEC(ZSTD), page String CODEC(ZSTD),
    seconds Float64 CODEC(ZSTD), props JSON CODEC(ZSTD),
    INDEX by_viewer viewer TYPE minmax GRANULARITY 1)""",
    sort_key="tenant, ts",
)
LOGS = Table(
    "logs",
    logs,
    """ts timestamptz NOT NULL, host int, component text, level text, request text,
    line text""",
    """(ts DateTime64(6, 'UTC') CODEC(Delta, ZSTD), host Int32 CODEC(T64, ZSTD),
    component LowCardinality(String) CODEC(ZSTD), level LowCardinality(String) CODEC(ZSTD),
    request String CODEC(ZSTD), line String CODEC(ZSTD),
    INDEX by_request request TYPE bloom_filter(0.01) GRANULARITY 1,
    INDEX by_word line TYPE tokenbf_v1(20000, 3, 0) GRANULARITY 1)""",
    indexes=["(request)", "USING gin (line gin_trgm_ops)"],
)
METRICS = Table(
    "metrics",
    metrics,
    "ts timestamptz NOT NULL, host int NOT NULL, cpu float8, sent bigint, memory bigint",
    """(ts DateTime64(6, 'UTC') CODEC(DoubleDelta, ZSTD), host Int32 CODEC(ZSTD),
    cpu Float64 CODEC(ZSTD), sent Int64 CODEC(Delta, ZSTD),
    memory Int64 CODEC(Delta, ZSTD))""",
    sort_key="host, ts",
)
VECTORS = Table(
    "vectors",
    vectors,
    "asset bigint, v real[]",
    "(asset Int64, v Array(Float32) CODEC(NONE))",
    arrival="asset",
    share=0.05,
)
TABLES = (EVENTS, LOGS, METRICS, VECTORS)
