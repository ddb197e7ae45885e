"""Rewrites the marked regions of a Markdown page."""

import re
from collections import Counter
from collections.abc import Mapping

from . import Refusal

BEGIN, END = "<!-- figures:", "<!-- end -->"
REGION = re.compile(rf"(?ms)^{BEGIN}([\w-]+) -->$(.*?)^{END}$")


def rewrite(page: str, contents: Mapping[str, str]) -> str:
    """Replace the content of each region. The page must have each exactly once."""
    regions = REGION.findall(page)
    if not page.count(BEGIN) == page.count(END) == len(regions):
        raise Refusal(f"each line {BEGIN}NAME --> needs its own line {END}")
    counts = Counter(name for name, _ in regions)
    for name in sorted(counts.keys() | contents.keys()):
        if name not in contents:
            raise Refusal(f"there are no figures for the region {name}")
        if counts[name] != 1:
            raise Refusal(f"the region {name} occurs {counts[name]} times")
    return REGION.sub(lambda m: f"{BEGIN}{m[1]} -->\n\n{contents[m[1]]}\n\n{END}", page)
