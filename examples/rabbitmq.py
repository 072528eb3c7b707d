"""A RabbitMQ quorum queue, with publisher confirms and manual acknowledgements: at least once."""

import pika

from dscheck.recording import LibrarySystem


class RabbitMQ(LibrarySystem):
    errors = (pika.exceptions.AMQPError,)

    def environment(self, node):
        conf = f"listeners.tcp.1 = {node.address}\nloopback_users = none\nlog.console = true\n"
        return {
            # Debian's script in /usr/sbin changes the user. Erlang's schedule depends on the PATH.
            "PATH": "/usr/lib/rabbitmq/bin:/usr/bin:/bin",
            "HOME": str(node.folder),
            "RABBITMQ_NODENAME": "rabbit@localhost",
            "RABBITMQ_CONFIG_FILE": str(node.write_file("rabbitmq.conf", conf)),
            "RABBITMQ_MNESIA_BASE": f"{node.folder}/data",
            "RABBITMQ_LOG_BASE": f"{node.folder}/log",
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(node.write_file("plugins", "[].\n")),
        }

    def command(self, node):
        return "rabbitmq-server"

    def connect(self, node):
        channel = pika.BlockingConnection(pika.ConnectionParameters(node.host, node.port)).channel()
        channel.confirm_delivery()
        return channel

    def disconnect(self, client):
        client.connection.close()

    def setup(self, client):
        client.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum"})

    def enqueue(self, client, job):
        client.basic_publish("", "jobs", str(job), pika.BasicProperties(delivery_mode=2), mandatory=True)

    def receive(self, client):
        method, _, body = client.basic_get("jobs")
        return method and (body, method.delivery_tag)

    def acknowledge(self, client, delivery):
        client.basic_ack(delivery)
