"""The tables of db-benchmark, unsorted and without NULLs. All values are evenly random."""

from collections.abc import Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from events_data import Numbers, fill

GROUPS = 100  # of the columns with few values


def label(numbers: Numbers, digits: int = 0) -> pa.Array:
    """Return numbers as the texts of a key."""
    return fill("id~", pc.utf8_lpad(pc.cast(numbers, pa.string()), digits, "0"))


def grouped(total: int, seed: int) -> Iterator[pa.Table]:
    """Generate the table whose rows are grouped."""
    random = np.random.default_rng(seed)

    def up_to(limit: int) -> Numbers:
        return random.integers(1, limit + 1, total, np.int32)

    yield pa.table(
        {
            "id1": label(up_to(GROUPS), 3),
            "id2": label(up_to(GROUPS), 3),
            "id3": label(up_to(total // GROUPS), 10),
            "id4": up_to(GROUPS),
            "id5": up_to(GROUPS),
            "id6": up_to(total // GROUPS),
            "v1": up_to(5),
            "v2": up_to(15),
            "v3": random.uniform(0, 100, total).round(6),
        }
    )


def joined(name: str, total: int, seed: int) -> Iterator[pa.Table]:
    """Generate x, or one of the tables small, medium and big to which it is joined.

    The last key of those is unique. A tenth of each side's keys has no partner.
    """
    position = ["x", "small", "medium", "big"].index(name)
    counts = [max(total // 10**6, 10), max(total // 1000, 10), total][: position or 3]
    random, keys = np.random.default_rng([seed, position]), []
    for n, count in enumerate(counts):
        both_sides = np.random.default_rng([seed, 4 + n])
        pool = 1 + both_sides.permutation(count + count // 10)
        own = pool[:count] if name == "x" else pool[-count:]
        repeated = random.choice(own, counts[-1] - count)
        keys.append(random.permutation(np.concatenate([own, repeated])))
    columns = {f"id{n}": key for n, key in enumerate(keys, 1)}
    columns |= {f"id{n}": label(key) for n, key in enumerate(keys, 4)}
    value = "v1" if name == "x" else "v2"
    yield pa.table({**columns, value: random.uniform(0, 100, counts[-1]).round(6)})
