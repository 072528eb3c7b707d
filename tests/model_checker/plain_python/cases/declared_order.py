"""The tiers are declared fastest first, and no key is ever added or removed."""

from typing import Literal

from dscheck import Model, action, always, var


class Tiers(Model):
    tiers: dict[str, dict] = var({"memory": {}, "disk": {}})
    hit: str | None = var(None)

    @action
    def put(self, tier: Literal["memory", "disk"]):
        self.tiers[tier]["k"] = 1
        self.hit = None

    @action
    def get(self):
        self.hit = next((name for name, rows in self.tiers.items() if "k" in rows), None)

    @always
    def fastest_answers(self):
        return self.hit != "disk" or not self.tiers["memory"]
