"""Finds the server's executable, which embedded mode starts."""

import csv
import os
import shutil
import sys
from pathlib import Path

from .errors import error

_UNABLE_TO_CONNECT = "08001"
_SITE = Path(__file__).absolute().parent.parent


def find() -> str:
    """Return the absolute path of the server, or raise OperationalError (08001).

    The server is $SKEIN_BINARY, or else the one that was installed with this package,
    or else `skein` on the PATH.
    """
    if chosen := os.environ.get("SKEIN_BINARY"):
        if found := shutil.which(os.path.expanduser(chosen)):
            return os.path.abspath(found)
        raise error(
            _UNABLE_TO_CONNECT,
            f"SKEIN_BINARY is {chosen!r}, which is not an executable file "
            f"(SQLSTATE {_UNABLE_TO_CONNECT}). Hint: Set it to the path of the skein "
            "binary, or unset it.",
        )
    metadata = _metadata()
    if found := (metadata and _installed(metadata)) or shutil.which("skein"):
        return os.path.abspath(found)
    raise error(
        _UNABLE_TO_CONNECT,
        "embedded mode needs Skein's server, but this package has none and `skein` is "
        f"not on the PATH (SQLSTATE {_UNABLE_TO_CONNECT}). Hint: Install the wheel that "
        "`make wheels` builds for this platform. Or put Go 1.27 on the PATH, and repeat "
        "the install with `pip install --force-reinstall --no-cache-dir`. Or set "
        f"SKEIN_BINARY to the path of a skein binary.{_why_missing(metadata)}",
    )


def _metadata() -> Path | None:
    """Return the package's .dist-info directory. An editable install has it elsewhere."""
    # Importing importlib.metadata would add to the time of the first connection.
    for site in (_SITE, *map(Path, sys.path)):
        for record in site.glob("skein_client-*.dist-info/RECORD"):
            return record.parent
    return None


def _installed(metadata: Path) -> str | None:
    """Return the server that the installer has recorded, if it is still there."""
    site = metadata.parent
    with open(metadata / "RECORD", newline="", encoding="utf-8") as record:
        names = [row[0] for row in csv.reader(record) if row]
    for name in names:
        if os.path.basename(name) != "skein":
            continue
        # `pip install --target` moves the scripts to bin/ after it has recorded them.
        for path in (site / "bin" / "skein", site / name):
            if shutil.which(str(path)):
                return os.path.realpath(path)
    return None


def _why_missing(metadata: Path | None) -> str:
    """Return what the build has noted. pip hides the output of a build that succeeds."""
    if metadata and (note := metadata / "extra_metadata" / "no_server.txt").is_file():
        return "\nThe package was built without it: " + note.read_text("utf-8")
    return ""
