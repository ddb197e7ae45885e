"""The results that are kept between runs, and which of them may be published."""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from . import Data, Refusal
from .origin import Origin
from .plan import Measurement


@dataclass
class Results:
    """A folder for each section, with a file for each of its measurements."""

    folder: Path
    origin: Origin
    smoke: bool

    def path(self, m: Measurement) -> Path:
        """Return the file of a measurement."""
        return self.folder / m.section / f"{m.name}.json"

    def save(
        self, m: Measurement, figures: Any, changes: list[str], seconds: float
    ) -> None:
        """Keep a result. figures is None if the benchmark has failed."""
        result = asdict(self.origin) | {
            "changes": changes,
            "arguments": m.arguments(self.smoke),
            "seconds": round(seconds),
            "figures": figures,
        }
        partial = self.path(m).with_suffix(".partial")
        partial.parent.mkdir(parents=True, exist_ok=True)
        partial.write_text(json.dumps(result, indent=1) + "\n")
        partial.replace(self.path(m))

    def objection(self, m: Measurement) -> str:
        """Say why a measurement cannot be published. Return "" if it can."""
        if not self.path(m).exists():
            return "has not been measured"
        result, here = json.loads(self.path(m).read_text()), self.origin
        if result["figures"] is None:
            return "has failed, or has found a wrong result"
        if result["arguments"] != m.arguments(self.smoke):
            return "was measured with other arguments"
        if self.smoke:
            return ""
        if result["commit"] != here.commit:
            return f"is from commit {result['commit'][:8]}, not {here.commit[:8]}"
        if (result["machine"], result["host"]) != (here.machine, here.host):
            return f"is from another machine: {result['host']}, {result['machine']}"
        if result["changes"]:
            return f"was measured with uncommitted changes to {result['changes'][0]}"
        return ""

    def publishable(self, measurements: Iterable[Measurement]) -> Data:
        """Return the figures of all measurements, unless there is an objection."""
        data, objections = {}, []
        for m in measurements:
            if objection := self.objection(m):
                objections.append(f"  {m.section}/{m.name} {objection}")
            else:
                data[m.name] = json.loads(self.path(m).read_text())["figures"]
        if objections:
            advice = "A run without FIGURES measures what is left:"
            raise Refusal("\n".join([advice, *objections]))
        return data
