"""peer.py SOCKET PORT: an mTLS server on PORT, and a client that reads "PORT SERVER-NAME" lines and prints "ok" or the error for each."""
import logging
import socket
import sys
import threading
import traceback

from OpenSSL import SSL
from spiffe import X509Source
from spiffetls import create_ssl_context, dial

# The library reloads its used contexts at each renewal, which pyOpenSSL refuses. So each connection gets a new one.
logging.disable(logging.ERROR)
source = X509Source(socket_path="unix://" + sys.argv[1])


def serve(listener):
    while True:
        with listener.accept()[0] as plain:
            try:
                conn = SSL.Connection(create_ssl_context(SSL.TLS_SERVER_METHOD, source), plain)
                conn.set_accept_state()
                conn.recv(4096)
                conn.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
                conn.shutdown()
            except Exception:
                traceback.print_exc()


threading.Thread(target=serve, args=[socket.create_server(("127.0.0.1", int(sys.argv[2])))], daemon=True).start()
print("ok", flush=True)
for line in sys.stdin:
    try:
        conn = dial("127.0.0.1:" + line.split()[0], source)
        conn.sendall(b"GET / HTTP/1.1\r\nHost: peer\r\nConnection: close\r\n\r\n")
        response = conn.recv(4096)
        conn.close()
        print("ok" if b" 200 " in response else response, flush=True)
    except Exception as e:
        print(repr(e), repr(e.__cause__), flush=True)
