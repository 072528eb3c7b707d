"""raftos behind lines of JSON: [key] reads, [key, value] writes. Arguments: host port folder me peers..."""

import asyncio
import json
import sys

import raftos
from raftos.cryptors import DummyCryptor
from raftos.exceptions import NotALeaderException
from raftos.serializers import JSONSerializer

# These two lines restore what Python has removed since the release of raftos 0.2.6.
Queue, asyncio.futures.InvalidStateError = asyncio.Queue, asyncio.InvalidStateError
asyncio.Queue = lambda loop=None: Queue()

host, port, folder, me, *peers = sys.argv[1:]


async def serve(reader, writer):
    while line := await reader.readline():
        key, *value = json.loads(line)
        cell = raftos.Replicated(name=str(key))  # a new one, since a used one caches its value
        try:
            result = await (cell.set(*value) if value else cell.get())
        except NotALeaderException:
            result = "follower"
        writer.write(json.dumps(result).encode() + b"\n")
    writer.close()


async def main():
    raftos.configure({"log_path": folder, "serializer": JSONSerializer, "cryptor": DummyCryptor})
    await raftos.register(me, cluster=peers)
    await (await asyncio.start_server(serve, host, int(port))).serve_forever()


asyncio.run(main())
