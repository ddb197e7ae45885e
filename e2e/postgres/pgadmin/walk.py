"""Registers a server in pgAdmin, and requests each tab of each node in its tree, as pgAdmin's page does.

The arguments are pgAdmin's URL and a name for the server. The script prints the tree, with the SQL of each
object. It fails if a request does.
"""

import json
import os
import re
import sys
import urllib.error
import urllib.request

URL, NAME = sys.argv[1:]
opener = urllib.request.build_opener(
    urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
)
opener.open(URL + "/browser/").close()
script = opener.open(URL + "/browser/js/utils.js").read().decode()
HEADERS = {
    "X-pgA-CSRFToken": re.search(r"'csrf_token'\] = '(.*)'", script)[1],
    "Content-Type": "application/json",
}
WITH_STATISTICS = {
    "server",
    "database",
    "table",
    "column",
    "index",
    "primary_key",
    "unique_constraint",
    "mview",
    "sequence",
    "function",
    "tablespace",
}
failures = []


def call(path, body=None, method=None):
    data = None if body is None else json.dumps(body).encode()
    try:
        request = urllib.request.Request(URL + path, data, HEADERS, method=method)
        return json.load(opener.open(request))
    except urllib.error.HTTPError as error:
        failures.append(f"{path}: {error.code} {error.read().decode()[:500]}")
        return {}


def is_built_in(node):
    kind, name = node["_type"], node["label"]
    if kind == "database":
        return name != "skein"
    return name != "pg_default" and (
        name.startswith("pg_") or name in ("skein", "anonymous", "plpgsql")
    )


def print_tabs(kind, ids):
    text = re.sub(r"(?m)^--.*", "", str(call(f"/browser/{kind}/sql/{ids}")))
    if kind != "database":  # Its locale differs.
        # Sorted, because pgAdmin collects those of a role from a UNION ALL without an order.
        for words in sorted(map(str.split, text.split(";")[:-1])):
            print("   ", *words)
    call(f"/browser/{kind}/dependency/{ids}")
    dependents = call(f"/browser/{kind}/dependent/{ids}")
    if kind == "role":
        print("   ", sorted(row["name"] for row in dependents))


def use_tools(sid, did):
    call(f"/dashboard/activity/{sid}/{did}")
    found = call(f"/search_objects/search/{sid}/{did}?text=custom&type=all")
    print(
        sorted(
            (o["type"], o["name"])
            for o in found.get("data", [])
            if o["catalog_level"] == "N"
        )
    )
    call(f"/sqleditor/initialize/sqleditor/{sid}/1/{sid}/{did}", {"dbname": "skein"})
    for typed in "SELECT * FROM public.", "SELECT * FROM customers c WHERE c.":
        offered = call(f"/sqleditor/autocomplete/{sid}", [typed, typed])
        print(typed, offered and sorted(offered["data"]["result"]))
    call(f"/sqleditor/close/{sid}", method="DELETE")


def use_table_dialog(schema):
    for choices in (
        "types",
        "oftype",
        "inherits",
        "relations",
        "table_vacuum",
        "table_access_methods",
    ):
        call(f"/browser/table/get_{choices}/{schema}/")
    table = {
        "name": "made",
        "schema": "shop",
        "relowner": "Odd-Name",
        "columns": [{"name": "id", "cltype": "integer"}],
        "primary_key": [{"name": "by_id", "columns": [{"column": "id"}]}],
    }
    if made := call(f"/browser/table/obj/{schema}/", table):
        ids = f"{schema}/{made['node']['_id']}"
        call(f"/browser/column/obj/{ids}/", {"name": "note", "cltype": "text"})
        call(
            f"/browser/table/obj/{ids}",
            {"name": "renamed", "description": "New"},
            "PUT",
        )
        print(call(f"/browser/table/count_rows/{ids}"))
        print_tabs("table", ids)
        call(f"/browser/table/obj/{ids}", method="DELETE")


def visit(node, parent):
    kind = node["_type"].removeprefix("coll-")
    if kind == "constraints":
        ids, children = parent, f"/browser/{kind}/nodes/{parent}/"
    elif kind != node["_type"]:
        ids, children = parent, f"/browser/{kind}/nodes/{parent}/"
        call(f"/browser/{kind}/obj/{ids}/")
        if kind in ("database", "table", "index", "sequence", "function", "tablespace"):
            call(f"/browser/{kind}/stats/{ids}/")
    else:
        ids = f"{parent}/{node['_id']}"
        children = node["inode"] and f"/browser/{kind}/children/{ids}"
        if kind == "database":
            call(f"/browser/database/connect/{ids}", {})
            use_tools(server["_id"], node["_id"])
        if node["label"] == "shop":
            use_table_dialog(ids)
        call(f"/browser/{kind}/obj/{ids}")
        if kind in WITH_STATISTICS:
            call(f"/browser/{kind}/stats/{ids}")
        if kind == "catalog":
            return
        if kind != "server":
            print(kind, node["label"])
            print_tabs(kind, ids)
    found = call(children).get("data", []) if children else []
    if kind == "column":  # The SQL of the table has them all.
        found = found[:1]
    for child in sorted(found, key=lambda n: n["label"]):
        if not is_built_in(child):
            visit(child, ids)


registered = call(
    "/browser/server/obj/1/",
    {
        "name": NAME,
        "host": os.environ["PGHOST"],
        "port": int(os.environ["PGPORT"]),
        "db": os.environ["PGDATABASE"],
        "username": os.environ["PGUSER"],
        "password": "unused",
        "role": None,
        "connect_now": True,
        "connection_params": [],
    },
)
assert registered, failures
server = registered["node"]
call(f"/browser/server/connect/1/{server['_id']}")
call(f"/dashboard/config/{server['_id']}")
call(f"/dashboard/log_formats/{server['_id']}")
charts = "session_stats,tps_stats,ti_stats,to_stats,bio_stats"
call(f"/dashboard/dashboard_stats/{server['_id']}?chart_names={charts}")
visit(server, "1")
sys.exit("\n".join(failures) or 0)
