"""The application on grpcio. README.md describes it. All messages are empty, so it needs no generated code."""

import concurrent.futures
import os
import time

import grpc

import state

SITE_METADATA = [("x-site", state.SITE)]


def begin(context):
    """Returns the seconds that a request takes. An error is a response of trailers only, as a handler's usually is."""
    query = state.begin(dict(context.invocation_metadata())["query"])
    if "cached" not in query and not state.database_works():
        context.set_trailing_metadata(SITE_METADATA)
        context.abort(grpc.StatusCode.UNAVAILABLE, "the database is down")
    if query["status"] != "200":
        context.set_trailing_metadata(SITE_METADATA)
        context.abort(grpc.StatusCode.UNKNOWN, "the input is bad")
    return int(query["ms"]) / 1000


def get(_, context):
    time.sleep(begin(context))
    context.send_initial_metadata(SITE_METADATA)
    return b""


def watch(_, context):
    left = begin(context)
    context.send_initial_metadata(SITE_METADATA)
    while left > 0 and context.is_active():
        yield b""
        time.sleep(min(left, 1))
        left -= 1


methods = {
    "Get": grpc.unary_unary_rpc_method_handler(get),
    "Watch": grpc.unary_stream_rpc_method_handler(watch),
}
# Each stream occupies a thread.
server = grpc.server(concurrent.futures.ThreadPoolExecutor(max_workers=64))
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("applications.Shop", methods)])
server.add_insecure_port("127.0.0.1:" + os.environ["PORT"])
server.start()
server.wait_for_termination()
