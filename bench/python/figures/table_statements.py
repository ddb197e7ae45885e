"""The table of long statements."""

from . import Data
from .text import table, whole

SHAPES = {
    "string": "One string",
    "rows": "`INSERT` of rows of three constants",
    "in": "`IN` with integers",
    "array": "`ARRAY` of integers",
    "expressions": "`INSERT` of rows with operators and calls",
}


def long_statements(data: Data) -> str:
    shapes = data["statements"]["shapes"]
    lengths = sorted({mib for shape in shapes.values() for mib in shape}, key=int)

    def cell(shape: str, mib: str) -> str:
        if f := shapes[shape].get(mib):
            return f"{whole(f['CPU ns per byte'])}, {whole(f['peak MiB'])}"
        return "Not measured"

    rows = [[row, *(cell(s, mib) for mib in lengths)] for s, row in SHAPES.items()]
    return table(["Statement", *(f"{mib} MiB" for mib in lengths)], rows)
