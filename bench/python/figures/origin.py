"""Where figures come from: the commit, the build and the machine."""

import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

from . import Refusal

# The files on which a measurement depends. A page may change during a run, and so may
# this package: a result records the only part that matters, its benchmark's arguments.
PROGRAM = (".", ":!*.md", ":!docs", ":!site", ":!bench/python/figures")


@dataclass(frozen=True)
class Origin:
    """The commit and the machine of a run."""

    commit: str
    machine: str  # as it is published
    host: str  # tells equal machines apart


def git(root: Path, *arguments: str) -> list[str]:
    """Run git on the program's files, and return the lines of its output."""
    command = ["git", "-C", str(root), *arguments, "--", *PROGRAM]
    return subprocess.check_output(command, text=True).splitlines()


def last_commit(root: Path) -> str:
    """Return the last commit that changed the program or a benchmark."""
    return git(root, "log", "-1", "--format=%H")[0]


def changes(root: Path, commit: str) -> list[str]:
    """List the program's files that differ from a commit, and its new files."""
    untracked = git(root, "ls-files", "--others", "--exclude-standard")
    return git(root, "diff", "--name-only", commit) + untracked


def machine() -> str:
    """Describe the processor, the cores and the memory."""
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    name = re.sub(r"\((R|TM)\)", "", model[1]) if model else os.uname().machine
    cores = len(os.sched_getaffinity(0))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return f"{' '.join(name.split())}, {cores} cores, {memory / 2**30:.0f} GiB"


def identify(root: Path) -> Origin:
    """Return the origin of what is measured now."""
    return Origin(last_commit(root), machine(), os.uname().nodename)


def check_build(settings: str) -> None:
    """Refuse a binary that is slower than a user's, by its `go version -m`."""
    slow = r"-tags=\S*\bassertions\b\S*|-(?:race|cover)=true|CGO_ENABLED=0"
    if found := re.search(slow, settings):
        raise Refusal(f"Skein was built with {found[0]}. Check GOFLAGS and `go env`.")
