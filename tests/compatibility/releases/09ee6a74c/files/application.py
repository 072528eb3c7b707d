"""A service that forgets its counter in a crash, for a stored plan with roles and an assertion."""

import socket

from dscheck.recording import Application, Role, Workload

SERVER = r"""
use IO::Socket::INET;
my $listener = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 16, ReuseAddr => 1) or die $!;
defined getc $client and $client->print(++$ticket) while $client = $listener->accept;
"""


class Office(Application):
    errors = (ValueError,)
    roles = {"desk": Role(["perl", "-e", SERVER, "{node.address}"], serves_clients=True)}

    def draw(self, node):
        with socket.create_connection((node.host, node.port), timeout=1) as connection:
            connection.sendall(b"?")
            return int(connection.recv(20))


class Visitors(Workload):
    def prepare(self, session):
        super().prepare(session)
        self.seen = set()

    def act(self, client):
        ticket = client.run("draw")
        assert ticket not in self.seen, "a ticket was handed out twice"
        self.seen.add(ticket)
