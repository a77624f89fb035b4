"""The application on gunicorn. README.md describes it."""

import http
import time

import state


def application(environ, start_response):
    environ["wsgi.input"].read()
    query = state.begin(environ["QUERY_STRING"])
    status = http.HTTPStatus.INTERNAL_SERVER_ERROR
    if "cached" in query or state.database_works():
        time.sleep(int(query["ms"]) / 1000)
        status = http.HTTPStatus(int(query["status"]))
    body = b"done\n"
    start_response(f"{status.value} {status.phrase}", [("X-Site", state.SITE), ("Content-Length", str(len(body)))])
    return [body]
