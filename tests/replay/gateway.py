"""A gateway before the local etcd. While one member is away, it refuses every second write, like a gateway that still
takes turns with that member."""
import http.client
import http.server
import itertools
import socket
import threading
import time

turns, away = itertools.count(), 0


def reaches(host):
    try:
        socket.create_connection((host, 2380), 0.5).close()
    except OSError:
        return False
    return True


def watch():
    global away
    while True:
        away = sum(not reaches(f"10.66.{zone}.1") for zone in (1, 2, 3))
        time.sleep(0.2)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if away == 1 and self.path.endswith("/kv/put") and next(turns) % 2 == 0:
            return 503, b'{"error": "no upstream"}'
        etcd = http.client.HTTPConnection("127.0.0.1", 2379, timeout=10)
        etcd.request(self.command, self.path, body)
        reply = etcd.getresponse()
        return reply.status, reply.read()

    def do_GET(self):
        status, body = self.answer()
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


threading.Thread(target=watch, daemon=True).start()
socket.getfqdn = lambda name: name  # a testbed has no name server
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("0.0.0.0", 2479), Handler).serve_forever()
