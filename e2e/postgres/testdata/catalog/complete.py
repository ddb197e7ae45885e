"""Presses the tab key in psql, whose path is the argument, and checks the completions for schema.sql."""

import os
import pty
import select
import subprocess
import sys

CASES = {
    "SELECT * FROM cust": "customers",
    "SELECT * FROM sho": "shop.",
    "SELECT * FROM shop.": '"Orders',
    "UPDATE customers SET ema": "email",
    "ALTER TABLE customers DROP CONSTRAINT has": "has_at",
    "DROP INDEX by_n": "by_name",
    "DROP SEQUENCE tick": "tickets",
    "REFRESH MATERIALIZED VIEW tot": "totals",
    "DROP FUNCTION plu": "plus",
    "DROP FUNCTION plus(": "integer, integer)",
    "DROP TYPE moo": "mood",
    "ALTER TYPE mood RENAME VALUE 'gl": "glad",
    "DROP ROLE rea": "reader",
    "DROP SCHEMA sho": "shop",
    "SHOW search_p": "search_path",
    "\\connect sk": "skein",
    "\\dv nam": "names",
}

terminal, device = pty.openpty()
environment = os.environ | {
    "TERM": "dumb",
    "PSQL_HISTORY": os.devnull,
    "INPUTRC": os.devnull,
    "COLUMNS": "200",
}
command = [sys.argv[1], "-X", os.environ["SKEIN_POSTGRES_URL"]]
psql = subprocess.Popen(
    command, stdin=device, stdout=device, stderr=device, env=environment
)


def read_until(mark):
    text = ""
    while mark not in text:
        assert select.select([terminal], [], [], 60)[0], (
            f"psql printed {text!r}, without {mark!r}"
        )
        text += os.read(terminal, 4096).decode()
    return text


try:
    read_until("skein=")
    failed = []
    for typed, wanted in CASES.items():
        os.write(
            terminal, f"{typed}\t@".encode()
        )  # psql shows the @ when the completion has ended.
        if wanted not in (shown := read_until("@").replace("\a", "")):
            failed.append(shown)
        os.write(terminal, b"\x15")  # clears the line
    assert not failed, failed
finally:
    psql.kill()
    psql.wait()
