"""A node of `g-set` that appends to a log. Its argument says what it does after an error of the disk.

stop    exits                                  refuse  answers each later `add` with an error
hang    sleeps forever                         retry   syncs again, and acknowledges, which is wrong
ignore  acknowledges at once, which is wrong
"""

import json
import os
import sys
import time

reaction, is_broken = sys.argv[1], False
log = os.open("log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
os.fsync(log)  # a killed process may have left an element that is not durable yet
with open("log") as file:
    elements = {int(word) for word in file.read().replace("\0", " ").split()}


def store(element: int) -> None:
    os.write(log, b"%15d\n" % element)
    try:
        os.fsync(log)
    except OSError:
        if reaction != "retry":
            raise
        os.fsync(log)


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "read":
        body["value"] = sorted(elements)
    elif request["type"] == "add":
        try:
            if not is_broken:
                store(request["element"])
        except OSError:
            if reaction == "stop":
                raise
            if reaction == "hang":
                time.sleep(10**6)
            is_broken = reaction != "ignore"
        if is_broken:
            body |= {"type": "error", "code": 13}
        else:
            elements.add(request["element"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
