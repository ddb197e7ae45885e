"""The command behind make figures. It needs only the standard library."""

from typing import Any

# What each measurement's benchmark has written to its --json file, by measurement.
Data = dict[str, Any]


class Refusal(Exception):
    """A reason to write no page."""
