"""Runs dscheck's command line for each line of input, so that the tests share the cost of its start."""

import json
import os
import signal
import sys
import webbrowser
from urllib.request import ProxyHandler, build_opener

from click.testing import CliRunner

from dscheck.cli import main
from dscheck.common import limits


def load_page_and_interrupt(url):
    """Stand in for the user of `dscheck step`."""
    try:
        with build_opener(ProxyHandler({})).open(url) as page:
            print(f"status {page.status}", flush=True)
    finally:
        os.kill(os.getpid(), signal.SIGINT)


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a test run in the background ignores it
    webbrowser.open = load_page_and_interrupt
    limits._GRACE_SECONDS = 0.05
    for line in sys.stdin:
        folder, arguments = json.loads(line)
        os.chdir(folder)
        result = CliRunner().invoke(main, arguments, catch_exceptions=False)
        print(json.dumps([result.exit_code, result.output]), flush=True)
