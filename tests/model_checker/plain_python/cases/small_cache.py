"""An LRU cache with 221 states."""

from collections import Counter, OrderedDict

from dscheck import Model, Node, action, always, require, var


class Page(Node): ...


class Cache(Model):
    pages: OrderedDict[Page, int] = var(OrderedDict())
    evicted: Counter[Page] = var(Counter())

    def setup(self):
        self.make(Page, 4, "p")

    @action
    def touch(self, page: Page):
        self.pages[page] = 1
        self.pages.move_to_end(page)
        if len(self.pages) > 2:
            oldest, _ = self.pages.popitem(last=False)
            require(self.evicted.total() < 3)
            self.evicted[oldest] += 1

    @always
    def fits(self):
        return len(self.pages) <= 2
