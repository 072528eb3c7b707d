"""One job is in a queue and in an index. In Python both show the cancellation."""

from dscheck import Model, action, always, require, var


class Jobs(Model):
    queue: list[dict] = var([])
    by_id: dict[int, dict] = var({})

    @action
    def submit(self):
        require(not self.queue)
        job = {"id": 1, "cancelled": False}
        self.queue.append(job)
        self.by_id[1] = job

    @action
    def cancel(self):
        require(1 in self.by_id)
        self.by_id[1]["cancelled"] = True

    @always
    def agree(self):
        return all(job == self.by_id[job["id"]] for job in self.queue)
