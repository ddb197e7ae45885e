"""The table of pipelined writes and of the records of a consumer."""

from . import Data
from .targets import marked, target
from .text import table

OMITTING = "that omit half of the columns with defaults, against full ones"

# The label of each row, its base, and its figures
ROWS = (
    (
        "A pgx [pipeline](clients/postgresql.md#batches) of 5,000 inserts, or upserts",
        "One statement with those rows",
        ["INSERT", "Upsert"],
    ),
    ("The same with updates, or deletions", "The same", ["UPDATE", "DELETE"]),
    (
        "`skein consume` of appends, or upserts, that omit half of 14 columns with defaults",
        "Full records",
        [f"CPU of appends {OMITTING}", f"CPU of upserts {OMITTING}"],
    ),
    (
        "Its upserts with 1 % repeated keys",
        "Distinct keys",
        ["CPU of upserts with 1 % repeated keys, against none"],
    ),
    (
        "Its upserts with `--version-by`",
        "Those without",
        ["CPU of upserts with versions, against none"],
    ),
)


def feeds(data: Data) -> str:
    f = data["pipeline"]["pipeline"] | data["consume"]["figures"]
    rows = [
        [work, base, target(f[names[0]]), ", ".join(marked(f[n]) for n in names)]
        for work, base, names in ROWS
    ]
    return table(["Work", "Compared with", "Target", "Ratio"], rows)
