"""One run of the command: it measures what is due, and then writes the pages."""

import time
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

from . import Refusal, copies, origin, pages
from .kept import Results
from .plan import MEASUREMENTS, Measurement


def due(results: Results, sections: Collection[str]) -> list[Measurement]:
    """Choose the named sections. Without any, choose what cannot be published yet."""
    if sections:
        return [m for m in MEASUREMENTS if m.section in sections]
    return [m for m in MEASUREMENTS if results.smoke or results.objection(m)]


def run(
    root: Path,
    sections: Collection[str],
    smoke: bool,
    folders: copies.Folders,
    measure: Callable[[list[str]], Any],
) -> list[Path]:
    """Return the files written. measure gives a command's figures, or None."""
    folder = root / "bench/results" / ("smoke" if smoke else "")
    here = origin.identify(root)
    results = Results(folder, here, smoke)

    def require_commit() -> None:
        if not smoke and (changes := origin.changes(root, here.commit)):
            listed = ", ".join(changes[:10])
            raise Refusal(f"These files differ from {here.commit[:8]}: {listed}.")

    pages.check(root)
    require_commit()
    chosen = due(results, sections)
    copies.require(chosen, folders, smoke)
    for m in chosen:  # An interrupted run then resumes with the rest of them.
        results.path(m).unlink(missing_ok=True)
    for n, m in enumerate(chosen, 1):
        print(f"\n==> {m.section}/{m.name}, {n} of {len(chosen)}", flush=True)
        began = time.monotonic()
        figures = measure(m.arguments(smoke))
        seconds = time.monotonic() - began
        results.save(m, figures, origin.changes(root, here.commit), seconds)
        outcome = "FAILED" if figures is None else "done"
        print(f"==> {m.section}/{m.name}: {outcome} after {seconds:.0f} s", flush=True)
        require_commit()
    data = results.publishable(MEASUREMENTS)
    return pages.write(root, folder / "pages" if smoke else root, data, here)
