"""A lease lasts ten seconds, by the time stamps of the log."""

from datetime import datetime, timedelta

from dscheck import Model, Reading, action, mapping, require, var


class Leases(Model):
    until: dict[str, datetime] = var({})

    @action
    def grant(self, name: str, at: datetime) -> None:
        require(name not in self.until or self.until[name] <= at)
        self.until[name] = at + timedelta(seconds=10)

    @mapping
    def read(self, record: dict) -> Reading:
        return Reading("grant", [record["lease"], datetime.fromisoformat(record["time"])])
