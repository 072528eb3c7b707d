"""A leader asks a controller to change the in-sync replicas. Requests and updates are lists of dicts."""

from dscheck import Model, action, always, choose, param, require, var

REPLICAS = ["a", "b", "c"]
LEADER = "a"


class AsyncIsr(Model):
    max_version: int = param(3)
    max_offset: int = param(2)
    maximal: bool = param(True)
    controller: dict = var({"isr": set(REPLICAS), "version": 0})
    leader: dict = var(
        {"isr": set(REPLICAS), "version": 0, "pending": set(), "offsets": dict.fromkeys(REPLICAS, 0)}
    )
    requests: list[dict] = var([])
    updates: list[dict] = var([])

    def high_watermark(self):
        isr = self.leader["isr"] | self.leader["pending"] if self.maximal else self.leader["isr"]
        return min(self.leader["offsets"][r] for r in isr)

    def write_isr(self, isr):
        require(self.controller["version"] < self.max_version)
        self.controller = {"isr": set(isr), "version": self.controller["version"] + 1}
        self.updates.append({"isr": set(isr), "version": self.controller["version"]})

    def request(self, isr):
        message = {"isr": isr, "version": self.leader["version"]}
        if message not in self.requests:
            self.requests.append(message)
            self.requests.sort(key=lambda m: (m["version"], sorted(m["isr"])))
        self.leader["pending"] |= isr

    @action
    def controller_shrinks(self):
        r = choose(self.controller["isr"] - {LEADER})
        self.write_isr(self.controller["isr"] - {r})

    @action
    def controller_handles(self):
        m = choose(self.requests)
        require(m["version"] == self.controller["version"])
        self.write_isr(m["isr"])

    @action
    def ask_shrink(self):
        r = choose(self.leader["isr"] - {LEADER})
        self.request(self.leader["isr"] - {r})

    @action
    def ask_expand(self):
        r = choose([r for r in REPLICAS if r not in self.leader["isr"]])
        require(self.leader["offsets"][r] >= self.high_watermark())
        self.request(self.leader["isr"] | {r})

    @action
    def write(self):
        require(self.leader["offsets"][LEADER] < self.max_offset)
        self.leader["offsets"][LEADER] += 1

    @action
    def handle_update(self):
        u = choose([u for u in self.updates if u["version"] > self.leader["version"]])
        self.leader.update(isr=set(u["isr"]), version=u["version"], pending=set())

    @action
    def replicate(self):
        offsets = self.leader["offsets"]
        r = choose([r for r, o in offsets.items() if o < offsets[LEADER]])
        offsets[r] += 1

    @always
    def valid_high_watermark(self):
        return all(self.leader["offsets"][r] >= self.high_watermark() for r in self.controller["isr"])
