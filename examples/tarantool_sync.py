"""Tarantool: a fixed master, two replicas, a synchronous space. A read commits a write, so is not dirty."""

import tarantool

from dscheck.recording import LibrarySystem, NotLeader

READ = "return box.atomic(function(k) box.space.kv:replace{-1, 0} return box.space.kv:get(k) end, ...)"


class Sync(LibrarySystem):
    sizes = range(3, 4)
    errors = (tarantool.Error,)

    def command(self, node):
        peers = ", ".join(f"'{peer.address}'" for peer in self.nodes)
        return [
            "tarantool",
            node.write_file(
                "init.lua",
                f"""
            box.cfg{{listen='{node.address}', work_dir='{node.folder}', feedback_enabled=false,
                wal_mode='fsync', memtx_memory=64*2^20, read_only={str(node > 0).lower()},
                replication={{{peers}}}, replication_synchro_quorum=2, replication_synchro_timeout=1000}}
            if {int(node)} == 0 then box.once('schema', function()
                box.schema.user.grant('guest', 'super')
                box.schema.space.create('kv', {{is_sync=true}}):create_index('p', {{parts={{1, 'integer'}}}})
            end) end""",
            ),
        ]

    def connect(self, node):
        return tarantool.Connection(node.host, node.port, socket_timeout=2, reconnect_max_attempts=0)

    def setup(self, client):
        return all(self.connect(n).eval("return box.info.status")[0] == "running" for n in self.nodes)

    def at_master(self, client):
        if client.eval("return box.info.ro")[0]:
            raise NotLeader()
        return client

    def read(self, client, key):
        rows = self.at_master(client).eval(READ, key).data
        return rows[0][1] if rows and rows[0] else None

    def write(self, client, key, value):
        self.at_master(client).replace("kv", (key, value))
