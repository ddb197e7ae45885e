"""The module's functions, which share a temporary database that starts at its first use."""

import inspect
import threading
from collections.abc import Callable
from functools import wraps
from typing import Concatenate, ParamSpec, TypeVar

from .. import forks
from .opening import open
from .session import Session

P = ParamSpec("P")
T = TypeVar("T")


class _Default:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.session: Session | None = None
        self.inherited = False
        forks.track(self)

    def _after_fork(self) -> None:
        self.lock, self.inherited = threading.Lock(), True


_default = _Default()


def default_connection() -> Session:
    """Return the session of sql(). A forked child gets its own, on the same database."""
    with _default.lock:
        if _default.session is None or _default.session._closed:
            _default.session = open()
        elif _default.inherited:
            _default.session = _default.session.cursor()
        _default.inherited = False
        return _default.session


def set_default_connection(connection: Session) -> None:
    """Make sql() and the module's other functions use a session of open()."""
    if not isinstance(connection, Session):
        raise TypeError("the default connection must come from skein.open()")
    with _default.lock:
        _default.session, _default.inherited = connection, False


def close() -> None:
    """Close the session of sql(). The next call starts an empty database."""
    with _default.lock:
        session, _default.session = _default.session, None
    if session:
        session.close()


def _function(method: Callable[Concatenate[Session, P], T]) -> Callable[P, T]:
    @wraps(method, assigned=("__name__", "__doc__"))
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        session = kwargs.pop("connection", None) or default_connection()
        if not isinstance(session, Session):
            raise TypeError("the connection must come from skein.open()")
        return method(session, *args, **kwargs)

    signature = inspect.signature(method)
    _, *parameters = signature.parameters.values()
    vars(call)["__signature__"] = signature.replace(parameters=parameters)
    return call


append = _function(Session.append)
begin = _function(Session.begin)
commit = _function(Session.commit)
execute = _function(Session.execute)
executemany = _function(Session.executemany)
fetch_df = _function(Session.fetch_df)
fetchall = _function(Session.fetchall)
fetchdf = _function(Session.fetchdf)
fetchmany = _function(Session.fetchmany)
fetchnumpy = _function(Session.fetchnumpy)
fetchone = _function(Session.fetchone)
from_arrow = _function(Session.from_arrow)
from_csv_auto = _function(Session.from_csv_auto)
from_df = _function(Session.from_df)
from_parquet = _function(Session.from_parquet)
from_query = _function(Session.from_query)
interrupt = _function(Session.interrupt)
query = _function(Session.query)
read_csv = _function(Session.read_csv)
read_json = _function(Session.read_json)
read_parquet = _function(Session.read_parquet)
register = _function(Session.register)
rollback = _function(Session.rollback)
sql = _function(Session.sql)
table = _function(Session.table)
to_arrow_reader = _function(Session.to_arrow_reader)
to_arrow_table = _function(Session.to_arrow_table)
unregister = _function(Session.unregister)
view = _function(Session.view)
