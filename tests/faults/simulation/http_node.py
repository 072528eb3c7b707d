"""Registers over HTTP, with TLS if `key.pem` exists. Arguments: address, port, `memory` or `disk`."""

import json
import os
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from threading import Lock

address, port, storage = sys.argv[1:]
log, lock = open("log", "a+"), Lock()  # noqa: SIM115
log.seek(0)
values = dict(map(json.loads, log)) if storage == "disk" else {}


class Handler(BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):
        with lock:
            text = values.get(self.path, "null")
        self.reply(text)

    def do_PUT(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with lock:
            print(json.dumps([self.path, text]), file=log, flush=True)
            values[self.path] = text
        self.reply("null")


ThreadingHTTPServer.server_bind = TCPServer.server_bind  # without a lookup of the host's name
ThreadingHTTPServer.request_queue_size = 128
server = ThreadingHTTPServer((address, int(port)), Handler)
if os.path.exists("key.pem"):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("key.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
