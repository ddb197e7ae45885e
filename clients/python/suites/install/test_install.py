"""Installs the package in each documented way, and uses it as a user would."""

import os
import re
import shutil
import struct
import subprocess
import zipfile

import pytest

thorough = pytest.mark.thorough
WITH_GO = {"PATH": os.environ["PATH"]}


def test_wheel(installed):
    assert installed.use_server().samefile(installed.bin / "skein")
    query = [
        "sql",
        "--data",
        "data",
        "--format",
        "csv",
        "-c",
        "SELECT max(ring) AS r FROM birds",
    ]
    assert installed.run("skein", *query, PATH=str(installed.bin)) == "r\n3"


def test_wheels_hold_what_their_tags_say(wheels):
    found = [w for w in wheels.glob("*.whl") if not w.name.endswith("-any.whl")]
    assert found
    for wheel in found:
        with zipfile.ZipFile(wheel) as archive:
            (entry,) = (e for e in archive.infolist() if e.file_size > 5 << 20)
            assert entry.filename.endswith(".data/scripts/skein")
            assert entry.external_attr >> 16 & 0o111 == 0o111
            binary = archive.read(entry)
            metadata = "-".join(wheel.name.split("-")[:2]) + ".dist-info"
            assert b"Apache License" in archive.read(f"{metadata}/licenses/LICENSE")
            notices = archive.read(
                f"{metadata}/extra_metadata/third_party_licenses.txt"
            )
            assert b"PostgreSQL Global Development Group" in notices
        system, major, minor, machine = re.search(
            r"(manylinux|macosx)_(\d+)_(\d+)_(\w+)", wheel.name
        ).groups()
        oldest = (int(major), int(minor))
        if system == "manylinux":
            assert (
                struct.unpack_from("<H", binary, 18)[0]
                == {"x86_64": 62, "aarch64": 183}[machine]
            )
            assert b"\0.symtab\0" not in binary
            for version in re.findall(rb"\0GLIBC_(\d+)\.(\d+)", binary):
                assert tuple(map(int, version)) <= oldest
        else:
            assert (
                struct.unpack_from("<I", binary, 4)[0]
                == {"x86_64": 0x1000007, "arm64": 0x100000C}[machine]
            )
            build_version = binary.index(
                struct.pack("<III", 0x32, 24, 1)
            )  # LC_BUILD_VERSION
            assert (binary[build_version + 14], binary[build_version + 13]) == oldest


def test_git_url(new, repository):
    url = repository.as_uri().replace("file://", "git+file://localhost")
    new.install(f"skein-client @ {url}#subdirectory=clients/python", **WITH_GO)
    assert new.use_server().samefile(new.bin / "skein")


def test_git_url_without_go(new, repository, installed):
    new.install(f"git+{repository.as_uri()}")
    assert "Go was not on the PATH" in new.refusal()
    assert new.use_server(PATH=str(installed.bin)).samefile(installed.bin / "skein")


def test_archive_has_all_packages_and_embedded_files(wheels, tmp_path):
    (archive,) = wheels.glob("*.tar.gz")
    subprocess.run(["tar", "-xzf", archive], cwd=tmp_path, check=True)
    (source,) = tmp_path.glob("*/server")
    subprocess.run(["go", "list", "-deps", "./cmd/skein"], cwd=source, check=True)
    assert not list(source.rglob("testdata"))


@thorough
def test_source_archive_without_a_c_compiler(new, wheels):
    (archive,) = wheels.glob("*.tar.gz")
    (new.path / "go").symlink_to(shutil.which("go"))
    new.install("--no-cache-dir", archive, CC="no-such-compiler")
    assert new.use_server().samefile(new.bin / "skein")


@thorough
def test_client_only_wheel(new, wheels):
    new.install(*wheels.glob("*-any.whl"))
    assert "SKEIN_BUILD_SERVER=0" in new.refusal()


@thorough
@pytest.mark.parametrize("option", ["--target", "--prefix"])
def test_other_directory(new, wheel, option):
    other = new.directory / "other"
    new.install("--no-deps", option, other, wheel)
    (package,) = other.rglob("skein/binary.py")
    assert new.use_server(PYTHONPATH=str(package.parent.parent)).samefile(
        other / "bin" / "skein"
    )


@thorough
def test_editable(new, repository):
    new.install("--editable", repository / "clients" / "python", **WITH_GO)
    assert new.use_server().samefile(new.bin / "skein")
    assert new.run(new.python, "-c", "import skein; print(skein.__file__)").startswith(
        str(repository)
    )


@thorough
def test_package_directory_alone(new, repository):
    copy = shutil.copytree(repository / "clients" / "python", new.directory / "copy")
    new.install(copy, **WITH_GO)
    assert "without the rest of the repository" in new.refusal()


@thorough
def test_go_that_is_too_old(new, repository):
    copy = shutil.copytree(repository, new.directory / "copy")
    (copy / "go.mod").write_text("module skein\n\ngo 1.999\n")
    variables = {**WITH_GO, "GOTOOLCHAIN": "local"}
    assert "requires go >= 1.999" in new.install(
        copy, status=1, SKEIN_BUILD_SERVER="1", **variables
    )
    new.install(copy, **variables)
    assert "requires go >= 1.999" in new.refusal()
