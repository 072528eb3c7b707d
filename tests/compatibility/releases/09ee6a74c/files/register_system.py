"""A server that never syncs its registers, and a client with its own socket, for a stored plan of servers."""

import socket

from dscheck.recording import LibrarySystem

SERVER = r"""
use IO::Socket::INET;
my $listener = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 16, ReuseAddr => 1) or die $!;
chdir $ARGV[1] or die $!;
while (my $client = $listener->accept) {
    my ($key, $value) = split ' ', <$client> // next;
    if (length $value) {
        open my $file, '>', $key or die $!;
        print $file $value;
    } elsif (open my $file, '<', $key) {
        print $client readline($file);
    }
    print $client "\n";
}
"""


class Registers(LibrarySystem):
    def command(self, node):
        return ["perl", "-e", SERVER, node.address, node.folder]

    def connect(self, node):
        return node

    def read(self, client, key):
        return self.request(client, f"{key}\n") or None

    def write(self, client, key, value):
        self.request(client, f"{key} {value}\n")

    def request(self, node, line):
        with socket.create_connection((node.host, node.port), timeout=1) as connection:
            connection.sendall(line.encode())
            reply = connection.makefile().readline()
        if not reply:
            raise ConnectionError("no reply")
        return reply.strip()
