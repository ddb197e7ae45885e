"""Figures that a benchmark has saved with their targets."""

import math
from collections.abc import Callable, Mapping
from typing import Any

from .text import number

# It has the key "value", and "at most" or "at least" if it has a target.
Figure = Mapping[str, Any]


def value(figure: Figure) -> float:
    """Return a figure's value, which is NaN if it could not be measured."""
    return math.nan if figure["value"] is None else float(figure["value"])


def is_missed(figure: Figure) -> bool:
    """Tell whether a figure is beyond its target."""
    is_too_high = value(figure) > figure.get("at most", math.inf)
    is_too_low = value(figure) < figure.get("at least", -math.inf)
    return bool(is_too_high or is_too_low)


def marked(figure: Figure, form: Callable[[float], str] = number) -> str:
    """Format a figure, in bold if it misses its target."""
    text = form(value(figure))
    return f"**{text}**" if is_missed(figure) else text


def target(figure: Figure) -> str:
    """Format a figure's target. An upper bound is a bare number."""
    if "at least" in figure:
        return f"At least {figure['at least']:g}"
    return f"{figure['at most']:g}" if "at most" in figure else ""
