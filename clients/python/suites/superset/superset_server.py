"""Starts Superset on loopback, and calls its REST API as its pages do."""

import os
import secrets
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import requests

PROGRAMS = Path(sys.executable).parent


class Client:
    def __init__(self, address, password):
        self.url = f"http://{address}/api/v1/"
        self.session = requests.Session()
        self.session.trust_env = False
        login = self.post(
            "security/login", username="admin", password=password, provider="db"
        )
        self.session.headers["Authorization"] = f"Bearer {login['access_token']}"
        self.session.headers["X-CSRFToken"] = self.get("security/csrf_token/")["result"]

    def call(self, method, path, **options):
        reply = self.session.request(method, self.url + path, timeout=300, **options)
        if not reply.ok:
            raise requests.HTTPError(f"{reply.status_code} {reply.text}")
        return reply.json()

    def get(self, path, **query):
        return self.call("GET", path, params=query)

    def post(self, path, **body):
        return self.call("POST", path, json=body)


@contextmanager
def running(home):
    """Set up Superset in an empty directory, and yield a client of its administrator."""
    password = secrets.token_hex()
    env = {
        **{k: v for k, v in os.environ.items() if not k.startswith("SUPERSET")},
        "SUPERSET_HOME": str(home),
        "SUPERSET_SECRET_KEY": secrets.token_hex(),
        "SCARF_ANALYTICS": "false",
    }
    admin = f"--username admin --firstname a --lastname a --email a@example.com --password {password}"
    for command in "db upgrade", f"fab create-admin {admin}", "init":
        subprocess.run([PROGRAMS / "superset", *command.split()], env=env, check=True)
    # Requests wait in the socket's backlog until Superset has started.
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port, fd = listener.getsockname()[1], listener.fileno()
        flags = f"--bind fd://{fd} --threads 4 --timeout 300 --no-control-socket superset.app:create_app()"
        server = subprocess.Popen(
            [PROGRAMS / "gunicorn", *flags.split()], env=env, pass_fds=[fd]
        )
    try:
        client = Client(f"127.0.0.1:{port}", password)
        with client.session:
            yield client
    finally:
        server.terminate()
        server.wait()
