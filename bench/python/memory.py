"""The peak anonymous memory of processes. The kernel records no such peak."""

import re
import threading
from pathlib import Path

INTERVAL = 0.020  # seconds between samples


def anonymous(pid: int) -> int:
    """Return the resident bytes of a process that no file backs."""
    status = Path(f"/proc/{pid}/status").read_text()
    return sum(int(n) << 10 for n in re.findall(r"RssAnon:\s+(\d+)", status))


class Sampler:
    """Samples the sum over each group of processes until it is closed."""

    def __init__(self, groups: dict[str, list[int]]) -> None:
        self.groups = groups
        self.peaks = dict.fromkeys(groups, 0)
        self.closed = threading.Event()
        self.thread = threading.Thread(target=self.sample)
        self.thread.start()

    def sample(self) -> None:
        """Raise the peaks."""
        while not self.closed.wait(INTERVAL):
            for name, pids in self.groups.items():
                self.peaks[name] = max(self.peaks[name], sum(map(anonymous, pids)))

    def close(self) -> None:
        """Stop sampling."""
        self.closed.set()
        self.thread.join()
