"""What the sections of make bench-events share: the engines, and the report."""

import argparse
import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field

from events_stores import SkeinStore, Store


def divide(a: float, b: float) -> float:
    """Divide two figures. A file system in memory counts no bytes, so b may be 0."""
    return a / b if b else math.nan


@dataclass
class Rig:
    """The flags, the engines and the findings of a run."""

    args: argparse.Namespace
    skein: SkeinStore
    peers: list[Store]  # ClickHouse first
    wrong: list[str] = field(default_factory=list)
    missed: list[str] = field(default_factory=list)
    section: str = ""  # the one that is running
    # The ratios to ClickHouse by section and label, and each section's summary of them
    ratios: dict[str, dict[str, float]] = field(default_factory=dict)
    summaries: dict[str, dict[str, float]] = field(default_factory=dict)

    @property
    def stores(self) -> list[Store]:
        """All engines, Skein first."""
        return [self.skein, *self.peers]

    def selects(self, name: str) -> bool:
        """Tell whether --only includes a query or a kind of key."""
        return any(word in name for word in self.args.only.split(","))

    def header(self) -> None:
        """Name the columns of compare."""
        names = [s.name for s in self.stores] + [f"/{p.name}" for p in self.peers]
        print(f"{'':44}" + "".join(f"{name:>12}" for name in names))

    def compare(self, label: str, figures: Sequence[float], target: float = 0) -> float:
        """Print each engine's figure. Return the ratio to ClickHouse, which target bounds."""
        ratios = [divide(figures[0], figure) for figure in figures[1:]]
        self.line(label, [*figures, *ratios], ratios[0], target)
        self.ratios.setdefault(self.section, {})[label] = ratios[0]
        return ratios[0]

    def against(self, label: str, got: float, base: float, target: float = 0) -> None:
        """Print two figures of Skein and their ratio, which target bounds."""
        self.line(label, [got, base, divide(got, base)], divide(got, base), target)

    def line(
        self, label: str, cells: Sequence[float], got: float, target: float
    ) -> None:
        """Print figures, and whether got is within a target that is not 0."""
        verdict = f"  target {target:g}" if target else ""
        if target and (got > target or math.isnan(got)):
            self.missed.append(label)
            verdict += ", NOT MEASURED" if math.isnan(got) else ", MISSED"
        print(f"{label:44}{''.join(f'{c:12.2f}' for c in cells)}{verdict}", flush=True)

    def expect(self, label: str, difference: str) -> None:
        """Record a wrong result, unless difference is empty."""
        if difference:
            self.wrong.append(label)
            print(f"WRONG {label}: {difference[:400]}")

    def summarize(
        self, ratios: dict[str, float], mean_target: float = 0, worst_target: float = 0
    ) -> None:
        """Print the geometric mean and the worst of some ratios to ClickHouse."""
        if ratios:
            mean = statistics.geometric_mean(ratios.values())
            worst, name = max((ratio, name) for name, ratio in ratios.items())
            self.summaries[self.section] = {"mean": mean, "worst": worst}
            self.line("Skein/ClickHouse, geometric mean", [mean], mean, mean_target)
            self.line(f"Skein/ClickHouse, worst: {name}", [worst], worst, worst_target)
