"""Prints pgcli's completions, and the results of its backslash commands, for the objects of schema.sql."""

import os
import queue
import sys
import threading

from pgcli.completion_refresher import CompletionRefresher
from pgcli.pgexecute import PGExecute
from pgspecial.main import PGSpecial
from prompt_toolkit.document import Document

# The bar is the cursor.
TYPED = [
    "SELECT * FROM customer|",
    "SELECT * FROM shop.|",
    "SELECT * FROM public.|",
    "SELECT c.| FROM customers c",
    "SELECT n.| FROM public.names n",
    "SELECT n.| FROM named('a') n",
    "SELECT public.plu|",
    'SELECT * FROM shop."Orders" o JOIN customers c ON o.|',
    'SELECT * FROM shop."Orders" JOIN customer|',
    "INSERT INTO customers (*|",
    "SELECT 'sad'::public.|",
    "DROP SCHEMA sho|",
    r"\c ske|",
]
COMPARED = r"""\dt; \dt shop.*; \dv; \dm; \ds; \di; \df; \dT; \dT+; \dD shop.*; \d shop.shelves; \dE; \dn+ shop; \du reader; \dp; \ddp;
    \d; \d customers; \d+ kinds; \d shop."Orders"; \d names; \d totals; \d by_name; \d tickets; \sf plus; \sf named(text)"""
# These show sizes, or what the server has built in.
ONLY_RUN = r"""\l; \l+; \dn; \du+; \db+; \dx; \dx+; \dF; \dF+; \dD+; \dt+; \dv+; \dm+; \ds+; \di+; \df+; \d+ customers; \d+ names; \d+ totals; \d pg_class"""

server, special = PGExecute(dsn=os.environ["SKEIN_POSTGRES_URL"]), PGSpecial()
failures = []
for commands in COMPARED, ONLY_RUN:
    for command in map(str.strip, commands.split(";")):
        print(command)
        for _, rows, headers, status, _, succeeded, _ in server.run(
            command, special, exception_formatter=str
        ):
            if not succeeded:
                failures.append(f"{command}: {status}")
            elif commands == COMPARED:
                print(headers, *rows or [], status, sep="\n")
assert "FROM customers" in server.view_definition("names")
print(server.function_definition("plus"))
assert "customers" in server.casing()

refreshed = queue.Queue()
threading.excepthook = lambda failure: refreshed.put(failure.exc_value)
CompletionRefresher().refresh(server, special, refreshed.put)
completer = refreshed.get()
assert not isinstance(completer, Exception), (completer, failures)
for typed in TYPED:
    document = Document(typed.replace("|", ""), typed.index("|"))
    offered = sorted(c.text for c in completer.get_completions(document, None))
    assert offered, typed
    print(typed, offered)
sys.exit("\n".join(failures) or 0)
