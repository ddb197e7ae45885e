"""The figures of a suite, as text and as data."""

from dataclasses import asdict, dataclass, field

SLOW = 0.020  # DuckDB's time in seconds above which a query's own ratio counts


@dataclass
class Figures:
    """One engine's seconds by statement, and its peak anonymous memory in bytes."""

    first: dict[str, float] = field(default_factory=dict)
    warm: dict[str, float] = field(default_factory=dict)
    failed: dict[str, str] = field(default_factory=dict)
    peak: int = 0


def ratio(ours: dict[str, float], theirs: dict[str, float]) -> float:
    """Divide the totals of the statements that both engines have run."""
    both = ours.keys() & theirs.keys()
    return sum(ours[q] for q in both) / sum(theirs[q] for q in both)


def worst(skein: Figures, duck: Figures) -> list[tuple[float, str]]:
    """List the ratios of the statements that are slow in DuckDB, the highest first."""
    slow = [(t / duck.warm[q], q) for q, t in skein.warm.items() if duck.warm[q] > SLOW]
    return sorted(slow, reverse=True)


def print_header(title: str, engines: list[str]) -> None:
    """Begin a suite's table."""
    print(f"\n{title}: milliseconds, first run and best later run")
    print(f"{'':20}" + "".join(f"{name:>18}" for name in engines) + "  Skein/DuckDB")


def print_row(name: str, figures: dict[str, Figures]) -> None:
    """Print the times of one statement."""
    cells = [
        f"{f.first[name] * 1e3:9.0f}{f.warm[name] * 1e3:9.1f}"
        if name in f.warm
        else f"{'failed':>18}"
        for f in figures.values()
    ]
    ours, theirs = figures["Skein"].warm.get(name), figures["DuckDB"].warm.get(name)
    last = f"{ours / theirs:14.2f}" if ours and theirs else ""
    print(f"{name:20}{''.join(cells)}{last}", flush=True)


def print_summary(figures: dict[str, Figures]) -> None:
    """End a suite's table with totals, memory, ratios and failures."""
    skein, duck = figures["Skein"], figures["DuckDB"]
    totals = (
        f"{sum(f.first.values()) * 1e3:9.0f}{sum(f.warm.values()) * 1e3:9.0f}"
        for f in figures.values()
    )
    print(f"{'total':20}{''.join(totals)}")
    slower = (
        f"{ratio(f.first, f.warm):.2f}" if f.warm else "" for f in figures.values()
    )
    print(f"{'first / later':20}" + "".join(f"{cell:>18}" for cell in slower))
    print(f"{'peak MiB':20}" + "".join(f"{f.peak >> 20:18}" for f in figures.values()))
    for name, f in figures.items():
        if f is not skein and (both := f.warm.keys() & skein.warm.keys()):
            first, warm = ratio(skein.first, f.first), ratio(skein.warm, f.warm)
            print(
                f"Skein/{name}, {len(both)} statements: {warm:.2f} (first {first:.2f})"
            )
        for statement, why in f.failed.items():
            print(f"{name} failed {statement}: {why[:300]}")
    if slow := worst(skein, duck):
        listed = ", ".join(f"{q} {r:.2f}" for r, q in slow[:5])
        print(f"Worst where DuckDB takes over {SLOW * 1e3:.0f} ms: {listed}")


def as_data(figures: dict[str, Figures]) -> dict[str, object]:
    """Return each engine's figures, and Skein's ratios to DuckDB."""
    skein, duck = figures["Skein"], figures["DuckDB"]
    slow = worst(skein, duck)
    return {
        "engines": {name: asdict(f) for name, f in figures.items()},
        "warm": ratio(skein.warm, duck.warm),
        "first": ratio(skein.first, duck.first),
        "worst": slow[0][0] if slow else None,
    }
