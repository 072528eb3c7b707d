"""Sends a reminder five seconds after each request."""

import json
import os
import sys
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer

from apscheduler.schedulers.background import BackgroundScheduler

defaults = {"misfire_grace_time": None} if sys.argv[1] == "patient" else {}
scheduler = BackgroundScheduler(timezone=UTC, job_defaults=defaults)
sent = []


def remind(order):
    sent.append(order)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        due = datetime.now(UTC) + timedelta(seconds=5)
        scheduler.add_job(remind, "date", run_date=due, args=[int(self.path[1:])])
        self.reply(None)

    def do_GET(self):
        self.reply(sent)

    def reply(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


scheduler.start()
HTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
