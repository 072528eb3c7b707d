"""Queues exports on the local disk, for a consumer that runs later."""

import json
import os
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

from huey import SqliteHuey

huey = SqliteHuey(filename=os.environ["QUEUE_FILE"], fsync=sys.argv[1] == "fsync")


@huey.task()
def export(order):
    print("exported", order)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        export(int(self.path[1:]))
        self.reply(None)

    def do_GET(self):
        try:
            self.reply([task.args[0] for task in huey.pending()])
        except sqlite3.DatabaseError as error:
            self.log_error("no task can be read: %s", error)
            self.reply([])

    def reply(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
