"""The fields of a target in profiles.yml."""

import os
from dataclasses import dataclass, field
from typing import Any

from dbt.adapters.contracts.connection import Credentials
from dbt.flags import get_flags
from dbt_common.exceptions import DbtRuntimeError

import skein
from skein.embedded import MEMORY, Database

# dbt closes its connections after each node, and the server must outlast them.
_databases: dict[str, Database] = {}


def close_databases() -> None:
    """Let the embedded servers end."""
    for database in list(_databases.values()):
        database.close()


@dataclass
class SkeinCredentials(Credentials):
    """Where the gateways or the data directory are, and how to log in."""

    database: str = "skein"
    schema: str = "public"
    host: str | list[str] = "127.0.0.1"
    port: int = 8815
    user: str | None = None
    password: str | None = field(default=None, repr=False)
    tls: bool = False
    tls_ca: str | None = None
    settings: dict[str, Any] = field(default_factory=dict)
    numeric_rules: str | None = None
    connect_timeout: float = 10
    retries: int = 1
    path: str | None = None
    token: str | None = field(default=None, repr=False)
    insecure: bool = False

    _ALIASES = {"dbname": "database", "pass": "password", "username": "user"}  # noqa: RUF012

    def __post_init__(self) -> None:
        if self.database != "skein":
            raise DbtRuntimeError(
                f'Skein has one database, "skein". Remove "database: {self.database}".'
            )
        if self.path is None:
            return
        if (self.host, self.port) != (SkeinCredentials.host, SkeinCredentials.port):
            raise DbtRuntimeError(
                'A target has "path", or "host" and "port", not both.'
            )
        if not self.path or "://" in self.path:
            raise DbtRuntimeError(
                f'"path" is a local directory or "{MEMORY}", not "{self.path}".'
            )
        if not self.path.startswith(MEMORY):
            # Only some commands change to the project's directory.
            flags = get_flags()  # type: ignore[no-untyped-call]
            project = getattr(flags, "PROJECT_DIR", None) or ""
            path = os.path.join(project, os.path.expanduser(self.path))
            # abspath() would shorten link/.., which is not the link's own directory.
            up = os.pardir in path.split(os.sep)
            self.path = os.path.realpath(path) if up else os.path.abspath(path)

    @property
    def type(self) -> str:
        """The name of the adapter."""
        return "skein"

    @property
    def unique_field(self) -> str:
        """A value that identifies the cluster."""
        return str(self.path or self.host)

    def _connection_keys(self) -> tuple[str, ...]:
        if self.path:
            return ("path", "database", "schema", "numeric_rules")
        login = ("host", "port", "user", "database", "schema", "tls", "tls_ca")
        return (*login, "numeric_rules")

    def connect(self) -> skein.Connection:
        """Connect to the embedded server, or to the first gateway that answers."""
        hosts = self.host.split(",") if isinstance(self.host, str) else self.host
        # dbt has no use for the Arrow types that the columns were ingested as.
        settings = {"application_name": "dbt", "skein.arrow_types": "off"}
        if self.numeric_rules is not None:
            settings["numeric_rules"] = self.numeric_rules
        for name, value in self.settings.items():
            # YAML reads on and off as booleans.
            is_switch = isinstance(value, bool)
            settings[name] = ("on" if value else "off") if is_switch else str(value)
        path = self.path
        database = _databases.setdefault(path, Database(path)) if path else None
        return skein.connect(
            None if database else [self._with_port(host.strip()) for host in hosts],
            path=database,
            user=self.user,
            password=self.password,
            token=self.token,
            insecure=self.insecure,
            tls=self.tls,
            tls_ca=self.tls_ca,
            autocommit=True,
            settings=settings,
            connect_timeout=self.connect_timeout,
        )

    def _with_port(self, host: str) -> str:
        has_port = host.removesuffix("/").rpartition(":")[2].isdigit()
        return host if has_port else f"{host}:{self.port}"
