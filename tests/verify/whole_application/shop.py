"""POST /orders/N stores an order with one line. Beside that, a listener and a scheduler have sessions of their own.

The program is correct, except for the mistakes that the variable BUGS names.
"""
import http.server
import os
import select
import threading
import time

import psycopg2
from psycopg2.extensions import POLL_OK, POLL_READ, set_wait_callback
from psycopg2.extensions import connection as Connection

BUGS = os.environ["BUGS"].split()


def wait_for_server(connection: Connection) -> None:
    while (state := connection.poll()) != POLL_OK:
        to_read, to_write = ([connection], []) if state == POLL_READ else ([], [connection])
        if not any(select.select(to_read, to_write, [], 2)):
            raise psycopg2.OperationalError("the database does not answer")


def connect(name: str) -> Connection:
    connection = psycopg2.connect("", application_name=name, target_session_attrs="read-write")
    connection.autocommit = True
    return connection


def store(number: int) -> None:
    connection = connect("web")
    try:
        for statement in ["BEGIN", f"INSERT INTO lines VALUES ({number})", f"INSERT INTO orders VALUES ({number})", "COMMIT"]:
            try:
                connection.cursor().execute(statement)
            except psycopg2.Error as error:
                print(f"error in order {number}: {error}".splitlines()[0], flush=True)
                if "repeats-one-statement" not in BUGS or not statement.startswith("INSERT"):
                    raise
                connection = connect("web")
                connection.cursor().execute(statement)
    finally:
        connection.close()


def keep_session(name: str, first_statement: str) -> None:
    """The session's first statement is hidden at once by those that test it."""
    has_begun = False
    while True:
        try:
            connection = connect(name)
            if not (has_begun and f"{name}-begins-once" in BUGS):
                connection.cursor().execute(first_statement)
            has_begun = True
            while True:
                connection.cursor().execute("SELECT 1")
                time.sleep(0.2)
        except psycopg2.Error:
            if has_begun and "ends" in BUGS:
                os._exit(1)
            time.sleep(0.2)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            store(int(self.path.removeprefix("/orders/")))
            self.send_response(201)
        except psycopg2.Error:
            self.send_response(503)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """A line for each request would hide the errors."""


if __name__ == "__main__":
    set_wait_callback(wait_for_server)
    for session in [("listener", "LISTEN orders"), ("scheduler", "SELECT pg_advisory_lock(7)")]:
        threading.Thread(target=keep_session, args=session, daemon=True).start()
    http.server.ThreadingHTTPServer((os.environ["LISTEN"], int(os.environ["PORT"])), Handler).serve_forever()
