"""The files that the Python applications share with the test. README.md describes them."""

import os
import pathlib
import time
import urllib.parse

SITE = os.environ["SITE"]
STATE = pathlib.Path(os.environ["STATE"])


def begin(query_string):
    """Records a request's execution, and returns its query."""
    query = dict(urllib.parse.parse_qsl(query_string))
    with (STATE / "executions").open("a") as executions:
        executions.write(query["id"] + "\n")
    return query


def database_works():
    """Waits while the database hangs."""
    while (state := (STATE / "database").read_text()) == "hung":
        time.sleep(0.2)
    return state == "up"
