"""Consul's key-value store on three servers, with consistent reads: linearizable."""

import consul

from dscheck.recording import LibrarySystem


class ConsulKV(LibrarySystem):
    sizes = range(3, 6)
    errors = (consul.ConsulException,)

    def command(self, node):
        peers = " ".join(f"-retry-join {peer.address_for('serf')}" for peer in self.nodes)
        config = node.write_file(
            "server.hcl",
            """disable_update_check = true
            performance { raft_multiplier = 1 }
            ports { dns = -1, serf_wan = -1 }""",
        )
        return f"""consul agent -server -node {node.name} -bootstrap-expect {len(self.nodes)}
            -data-dir {node.folder}/data -config-file {config} -bind {node.host} -client {node.host}
            -http-port {node.port} -server-port {node.port_for("raft")}
            -serf-lan-port {node.port_for("serf")} {peers} -retry-interval 1s"""

    def connect(self, node):
        return consul.Consul(node.host, node.port, consistency="consistent", connections_timeout=2)

    def disconnect(self, client):
        client.http.session.close()

    def read(self, client, key):
        _, entry = client.kv.get(str(key))
        return entry and entry["Value"]

    def write(self, client, key, value):
        client.kv.put(str(key), str(value))

    def cas(self, client, key, old, new):
        while True:
            _, entry = client.kv.get(str(key))
            if (entry and int(entry["Value"])) != old:
                return False
            if client.kv.put(str(key), str(new), cas=entry["ModifyIndex"] if entry else 0):
                return True
