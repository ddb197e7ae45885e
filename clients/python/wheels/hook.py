"""Hatchling's build hook. It adds the server to a wheel, and its source to a source archive.

docs/operations/install.md describes SKEIN_BUILD_SERVER. `make wheels` builds the servers
itself, and passes one in SKEIN_WHEEL_BINARY, with its platform tag in SKEIN_WHEEL_TAG.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from packaging.tags import platform_tags

# The directory of the Go module in a source archive.
ARCHIVED_SOURCE = "server"
NOT_IN_THE_SERVER = {"bench", "clients", "dist", "e2e", "examples", "site"}
LICENCE_FILE = re.compile(
    r"(licen[cs]e|notice|copying|copyright|patents)", re.IGNORECASE
)


class NoServer(Exception):
    """Says why the server cannot be built."""


class ServerHook(BuildHookInterface):  # type: ignore[misc]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if self.target_name == "sdist":
            if source := find_source(Path(self.root)):
                for file in source_files(source):
                    name = Path(ARCHIVED_SOURCE, file.relative_to(source))
                    build_data["force_include"][str(file)] = name.as_posix()
            return

        choice = os.environ.get("SKEIN_BUILD_SERVER", "")
        if choice not in ("", "0", "1"):
            sys.exit(
                f"SKEIN_BUILD_SERVER is {choice!r}. Set it to 0 or 1, or unset it."
            )
        self.scratch = tempfile.TemporaryDirectory(prefix="skein-wheel-")
        try:
            if choice == "0":
                raise NoServer("SKEIN_BUILD_SERVER=0 asked for the client only.")
            self.add_server(build_data)
        except NoServer as reason:
            if choice == "1":
                sys.exit(f"Skein's server cannot be built: {reason}")
            # An install that needs only the client must not fail. skein.binary shows the note.
            self.app.display_warning(f"This wheel has no server: {reason}")
            self.add_metadata(build_data, "no_server.txt", str(reason))

    def add_server(self, build_data: dict[str, Any]) -> None:
        source = find_source(Path(self.root))
        if source is None:
            raise NoServer(
                "clients/python was copied without the rest of the repository."
            )
        if given := os.environ.get("SKEIN_WHEEL_BINARY"):
            binary, tag = Path(given), os.environ["SKEIN_WHEEL_TAG"]
        else:
            binary, tag = Path(self.scratch.name, "skein"), local_tag()
            self.build_server(source, binary)
        self.add_metadata(
            build_data, "third_party_licenses.txt", licences(source, binary)
        )
        build_data["shared_scripts"][str(binary)] = "skein"
        build_data.update(tag=f"py3-none-{tag}", pure_python=False)

    def build_server(self, source: Path, binary: Path) -> None:
        if os.name != "posix":
            raise NoServer("The server runs on Linux and macOS.")
        build = ["build", "-trimpath", "-buildvcs=false", *quicker_flags(source)]
        c_flags = os.environ.get("CGO_CFLAGS", "-O2")  # The default adds -g.
        cgo = go(source, "env", "CGO_ENABLED").strip()
        if cgo == "1":
            try:  # A compiler may lack its headers, or be macOS's placeholder.
                go(source, *build, "runtime/cgo", CGO_CFLAGS=c_flags)
            except NoServer as reason:
                self.app.display_warning(f"Building without the C compiler: {reason}")
                cgo = "0"
        self.app.display_info("Building Skein's server. The first build takes minutes.")
        build += ["-ldflags=-s -w", "-o", str(binary), "./cmd/skein"]
        go(source, *build, CGO_ENABLED=cgo, CGO_CFLAGS=c_flags)

    def add_metadata(self, build_data: dict[str, Any], name: str, text: str) -> None:
        file = Path(self.scratch.name, name)
        file.write_text(text, "utf-8")
        build_data["extra_metadata"][str(file)] = name

    def finalize(self, version: str, build_data: dict[str, Any], artifact: str) -> None:
        if self.target_name != "sdist":
            self.scratch.cleanup()


def quicker_flags(source: Path) -> list[str]:
    """Return the flags by which the Makefile shortens a build, with the user's own tags."""
    own = re.findall(r"-tags=([\w,.]*)", go(source, "env", "GOFLAGS"))
    return [
        f"-tags={','.join([*own[-1:], 'pebblegozstd'])}",
        "-gcflags=all=-dwarf=false",
        "-toolexec=env GOGC=400 GOMEMLIMIT=2GiB",
    ]


def find_source(package: Path) -> Path | None:
    """Return the root of the Go module, in a source archive or in the repository."""
    for root in (package / ARCHIVED_SOURCE, package.resolve().parent.parent):
        if (root / "go.mod").is_file() and (root / "cmd" / "skein").is_dir():
            return root
    return None


def source_files(source: Path) -> Iterator[Path]:
    """Yield what `go build` reads, and so none of the other files that a checkout gathers."""
    for parent, directories, names in os.walk(source):
        directory = Path(parent)
        skipped = NOT_IN_THE_SERVER if directory == source else {"testdata"}
        directories[:] = sorted(
            d for d in directories if d[0] != "." and d not in skipped
        )
        is_package = any(name.endswith(".go") for name in names)
        for name in sorted(names):
            file = directory / name
            if name.endswith(".go") and not name.endswith("_test.go"):
                yield file
                yield from embedded_files(file)
            elif (
                name in ("go.mod", "go.sum")
                or is_package
                and file.suffix in (".s", ".h")
            ):
                yield file


def embedded_files(code: Path) -> Iterator[Path]:
    for line in re.findall(
        r"^\s*//go:embed (.*)", code.read_text("utf-8"), re.MULTILINE
    ):
        for pattern in shlex.split(line):
            for match in sorted(code.parent.glob(pattern.removeprefix("all:"))):
                yield from (f for f in (match, *match.rglob("*")) if f.is_file())


def go(source: Path, *arguments: str, **variables: str) -> str:
    """Run the go command for this machine, and return its output."""
    program = shutil.which("go")
    if program is None:
        raise NoServer("Go was not on the PATH.")
    inherited = {k: v for k, v in os.environ.items() if k not in ("GOOS", "GOARCH")}
    command = f"`go {shlex.join(arguments)}`"
    try:
        done = subprocess.run(
            [os.path.abspath(program), *arguments],
            cwd=source,
            env={**inherited, "GOWORK": "off", **variables},
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            check=False,
        )
    except OSError as failure:
        raise NoServer(f"{command} did not start: {failure}") from None
    if done.returncode != 0:
        last_lines = "\n".join(done.stderr.splitlines()[-20:])
        raise NoServer(f"{command} ended with status {done.returncode}:\n{last_lines}")
    return done.stdout


def local_tag() -> str:
    """Return a platform tag that promises nothing about other machines' C libraries."""
    tags: Iterator[str] = platform_tags()
    return next(tag for tag in tags if not tag.startswith(("manylinux", "musllinux")))


def licences(source: Path, binary: Path) -> str:
    """Return the licences and notices of Go and of the modules that the binary contains."""
    linked = re.findall(
        r"^\tdep\t(\S+)", go(source, "version", "-m", str(binary)), re.MULTILINE
    )
    listed = go(source, "list", "-m", "-e", "-f", "{{.Path}}\t{{.Dir}}", *linked)
    modules = [("Go", go(source, "env", "GOROOT").strip())]
    modules += re.findall(r"^(.+)\t(.+)$", listed, re.MULTILINE)
    return "\n".join(
        f"===== {module}: {file.name}\n\n{file.read_text('utf-8', 'replace')}"
        for module, directory in modules
        for file in sorted(Path(directory).iterdir())
        if LICENCE_FILE.match(file.name) and file.is_file() and file.suffix != ".go"
    )
