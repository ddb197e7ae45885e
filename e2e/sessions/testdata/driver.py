"""Runs the statements of the session model through ADBC or pyarrow."""

import sys
from collections.abc import Callable

import pyarrow as pa
from adbc_driver_flightsql import dbapi
from pyarrow import flight

Connection = Callable[[str, str], object]


def first_value(table: pa.Table) -> object:
    return table[0][0].as_py() if table.num_rows and table.num_columns else ""


def adbc(keeps: str, address: str, user: str, password: str) -> Connection:
    options = {"adbc.flight.sql.rpc.call_header.skein-transactions": "on"}
    if keeps == "cookie":
        options["adbc.flight.sql.rpc.with_cookie_middleware"] = "true"
    if user:
        options |= {"username": user, "password": password}
    connection = dbapi.connect(f"grpc://{address}", options, autocommit=True)
    raw = connection.adbc_connection

    def run(way: str, text: str) -> object:
        with connection.cursor() as cursor:
            if way == "query":
                cursor.execute(text)
                return first_value(cursor.fetch_arrow_table())
            if way == "update":
                cursor.executescript(text)
            elif way == "prepared":
                cursor.adbc_prepare(text)
                cursor.adbc_statement.execute_update()
            elif way == "ingest":
                table, value = text.split()
                cursor.adbc_ingest(table, pa.table({"v": [value]}), mode="append")
            elif way == "option":
                name = "adbc.flight.sql.session.option.application_name"
                raw.set_options(**{name: text})
            elif way == "begin":
                raw.set_autocommit(False)
            else:
                getattr(raw, way)()
        return ""

    return run


class Cookies(flight.ClientMiddleware):
    def __init__(self, only_first: bool) -> None:
        self.only_first, self.cookie = only_first, ""

    def sending_headers(self) -> dict[str, str]:
        return {"cookie": self.cookie} if self.cookie else {}

    def received_headers(self, headers: dict[str, list[str]]) -> None:
        for value in headers.get("set-cookie", []):
            if not (self.cookie and self.only_first):
                self.cookie = value.partition(";")[0]


def pyarrow(keeps: str, address: str, user: str, password: str) -> Connection:
    cookies = Cookies(keeps == "first")

    class Factory(flight.ClientMiddlewareFactory):
        def start_call(self, _: object) -> Cookies:
            return cookies

    client = flight.connect(f"grpc://{address}", middleware=[Factory()])
    login = [client.authenticate_basic_token(user, password)] if user else []
    options = flight.FlightCallOptions(headers=login)

    def run(_: str, text: str) -> object:
        command = flight.FlightDescriptor.for_command(text)
        for endpoint in client.get_flight_info(command, options).endpoints:
            return first_value(client.do_get(endpoint.ticket, options).read_all())
        return ""

    run("query", "SELECT 1")  # It gets a token.
    return run


def main() -> None:
    connect = {"adbc": adbc, "pyarrow": pyarrow}[sys.argv[1]]
    run = connect(*sys.argv[2:])
    print("ok ", flush=True)
    for line in sys.stdin:
        way, _, text = line.rstrip("\n").partition(" ")
        if way == "reconnect":
            run, way, text = connect(*sys.argv[2:]), "query", "SELECT 1"
        try:
            print("ok", run(way, text), flush=True)
        except (dbapi.Error, pa.ArrowException, flight.FlightError, OSError) as error:
            print(repr(str(error)), flush=True)


if __name__ == "__main__":
    main()
