"""The queries of make bench-events, in each engine's dialect."""

import re

from events_data import DIMENSIONS

WEEK = "ts >= '2025-10-20 00:00:00' AND ts < '2025-10-27 00:00:00'"
DAY = "ts >= '2025-10-21 00:00:00' AND ts < '2025-10-22 00:00:00'"
VECTOR = [(k * 37 % 19 - 9) / 8 for k in range(DIMENSIONS)]

# <a.b> is a path of props as text, and <a.b:int> as an integer.
# $viewer, $seconds and $request stand for the values of one row.
QUERIES = {
    "wide_viewer": "SELECT ts, page, <tier> FROM events WHERE viewer = $viewer",
    "wide_unindexed": "SELECT ts, page, <session> FROM events WHERE seconds = $seconds",
    "wide_request": "SELECT ts, level, line FROM logs WHERE request = '$request'",
    "wide_joined": """SELECT ts, line FROM logs WHERE level = 'error'
        AND host IN (SELECT host FROM metrics ORDER BY sent DESC, host LIMIT 1)""",
    "top_score": """SELECT ts, page, <network.cdn> FROM events
        ORDER BY seconds / (2 + tenant % 5) DESC, ts LIMIT 10""",
    "top_newest": """SELECT ts, request, line FROM logs WHERE level = 'error'
        ORDER BY ts DESC LIMIT 10""",
    "tenant_actions": f"""SELECT action, count(*), count(DISTINCT viewer), sum(seconds)
        FROM events WHERE tenant = 40 AND {WEEK} GROUP BY 1""",
    "tenant_pages": f"""SELECT page, max(seconds) FROM events WHERE tenant = 40 AND {WEEK}
        GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20""",
    "tenant_players": """SELECT <player.name>, avg(<buffer_ms:int>) FROM events
        WHERE tenant = 40 GROUP BY 1""",
    "tenant_latest": """SELECT ts, action, page FROM events WHERE tenant = 40
        ORDER BY ts DESC LIMIT 50""",
    "json_group": "SELECT <language>, count(*) FROM events GROUP BY 1",
    "json_paths": """SELECT <network.kind>, avg(<bitrate:int>), count(DISTINCT <session>)
        FROM events WHERE <tier> = 'premium' GROUP BY 1""",
    "json_rare": "SELECT sum(<ad.micros:int>) FROM events",
    "events_regions": """SELECT region, action, count(DISTINCT viewer), sum(seconds)
        FROM events GROUP BY 1, 2""",
    "events_returning": """SELECT days, count(*) FROM (SELECT count(DISTINCT ts::date) AS days
        FROM events WHERE tenant < 3 GROUP BY viewer) v GROUP BY 1""",
    "logs_word": "SELECT ts, line FROM logs WHERE line LIKE '% segfault %'",
    "logs_search": "SELECT count(*) FROM logs WHERE line ILIKE '%connection reset%'",
    "logs_day": """SELECT component, count(*), max(length(line)) FROM logs
        WHERE ts::date = '2025-10-21' GROUP BY 1""",
    "logs_hours": f"""SELECT extract(hour FROM ts), level, count(*) FROM logs WHERE {WEEK}
        GROUP BY 1, 2""",
    "metrics_host": """SELECT avg(cpu), max(sent) - min(sent), max(memory) FROM metrics
        WHERE host = 123""",
    "metrics_busiest": f"""SELECT host, max(cpu) FROM metrics WHERE {WEEK}
        GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10""",
    "vectors_nearest": "SELECT asset FROM vectors ORDER BY DISTANCE LIMIT 10",
}

# One query of each kind, for the sections in which a query takes long to measure
SAMPLE = ("wide_viewer", "top_score", "tenant_players", "logs_word", "metrics_host")

# Queries that need whole documents
DOCUMENTS = {
    "return all": "SELECT props FROM events",
    "search all": "SELECT count(*) FROM events WHERE props::text LIKE '%roku%'",
    "return a tenant's": "SELECT props FROM events WHERE tenant = 40",
    "return the newest": "SELECT props FROM events ORDER BY ts DESC LIMIT 1",
}

DASHBOARD = f"""SELECT action, count(*), max(page) FROM events WHERE tenant < 9 AND {DAY}
    GROUP BY 1"""

# Conditions on the logs, each with the plain range that has the same rows
PERIODS = {
    "cast to date": ("ts::date = '2025-10-21'", DAY),
    "date_trunc": ("date_trunc('day', ts) = '2025-10-21'", DAY),
    "local day with a clock change": (
        "(ts AT TIME ZONE 'Europe/Berlin')::date = '2025-10-26'",
        "ts >= '2025-10-25 22:00:00' AND ts < '2025-10-26 23:00:00'",
    ),
    "OR": (f"({DAY}) OR ts < '2025-01-01'", DAY),
    "row comparison": ("(ts, host) >= ('2025-11-08', 0)", "ts >= '2025-11-08'"),
    "scalar subquery": (
        "ts < (SELECT min(ts) + interval '1 day' FROM metrics)",
        "ts < '2025-10-11'",
    ),
}


def dialect(sql: str, engine: str) -> str:
    """Write out a query's JSON paths and DISTANCE for an engine."""
    distance = f"list_cosine_distance(v, ARRAY{VECTOR}::real[])"
    if engine == "ClickHouse":
        distance = f"cosineDistance(v, {VECTOR}::Array(Float32))"
    sql = sql.replace("DISTANCE", distance)

    def path(match: re.Match[str]) -> str:
        keys, integer = match.groups()
        if engine == "ClickHouse":
            return f"props.{keys}.:{'Int64' if integer else 'String'}"
        *parents, last = keys.split(".")
        steps = "".join(f"->'{key}'" for key in parents) + f"->>'{last}'"
        if engine == "DuckDB":
            steps = f"->>'$.{keys}'"
        return f"(props{steps}){'::bigint' if integer else ''}"

    return re.sub(r"<([a-z_.]+)(:int)?>", path, sql)
