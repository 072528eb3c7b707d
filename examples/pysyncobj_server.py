"""A ReplDict with a journal and a dump file, behind XML-RPC. Arguments: host port folder me peers..."""

import sys
from socketserver import ThreadingMixIn
from xmlrpc.server import SimpleXMLRPCServer

from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

host, port, folder, me, *peers = sys.argv[1:]
data = ReplDict()
conf = SyncObjConf(journalFile=f"{folder}/journal", fullDumpFile=f"{folder}/dump")
raft = SyncObj(me, peers, conf, consumers=[data])


class Server(ThreadingMixIn, SimpleXMLRPCServer):
    daemon_threads, request_queue_size = True, 64


def read(key):
    data.set("barrier", 0, sync=True, timeout=2)  # local reads may be stale, so go through the log first
    return data.get(key)


server = Server((host, int(port)), allow_none=True, logRequests=False)
server.register_function(read)
server.register_function(lambda key, value: data.set(key, value, sync=True, timeout=2), "write")
server.register_function(raft.forceLogCompaction, "compact")
server.serve_forever()
