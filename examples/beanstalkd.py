"""beanstalkd with a binlog that is synced at every write: at-least-once delivery."""

import greenstalk

from dscheck.recording import LibrarySystem


class Beanstalkd(LibrarySystem):
    errors = (greenstalk.Error,)

    def command(self, node):
        size = self.server_settings.get("binlog-size", "10485760")
        return f"beanstalkd -l {node.host} -p {node.port} -b {node.folder} -f0 -s {size}"

    def connect(self, node):
        return greenstalk.Client((node.host, node.port))

    def enqueue(self, client, job):
        client.put(
            str(job), ttr=3, delay=3 if job % 70 == 0 else 0
        )  # delayed jobs stay, and cause compaction

    def receive(self, client):
        try:
            job = client.reserve(timeout=0)
        except greenstalk.TimedOutError:
            return None
        except AssertionError:  # after a kill, the body of an unacknowledged job may be zeros
            return self.receive(client)
        return job.body, job

    def acknowledge(self, client, delivery):
        client.delete(delivery)
