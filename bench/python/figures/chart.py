"""The chart of README.md: the warm time of each suite, relative to DuckDB's."""

from html import escape

from . import Data
from .plan import SUITES
from .tables import of_suite

WIDTH, LEFT, LONGEST_BAR = 840, 320, 400
COLORS = {"Skein": "#0b6bcb", "DuckDB": "#8c959f"}


def chart(data: Data, machine: str) -> str:
    """Draw the chart as SVG."""
    ratios = {suite.label: of_suite(data, suite)["warm"] for suite in SUITES}
    unit = LONGEST_BAR / max(1, *ratios.values())
    heading = "Total wall time relative to DuckDB (shorter is faster)"
    shapes = [f'<text x="16" y="26" font-weight="bold">{heading}</text>']
    y = 44
    for title, ratio in ratios.items():
        shapes.append(f'<text x="16" y="{y + 12}">{escape(title)}</text>')
        for (engine, color), r in zip(COLORS.items(), (ratio, 1), strict=True):
            bar = round(r * unit)
            shapes += [
                f'<rect x="{LEFT}" y="{y}" width="{bar}" height="14" fill="{color}"/>',
                f'<text x="{LEFT + bar + 6}" y="{y + 12}">{r:.2f} {engine}</text>',
            ]
            y += 17
        y += 12
    conditions = f"Warm runs on generated data, one node, one client. {machine}"
    shapes.append(f'<text x="16" y="{y + 8}">{escape(conditions)}</text>')
    y += 22
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {y}" font-family="sans-serif" font-size="13">',
            f'<rect width="{WIDTH}" height="{y}" fill="white"/>',
            *shapes,
            "</svg>\n",
        ]
    )
