"""The URL frontier of a web crawler, with leases and per-host politeness.

Fetchers lease pages from the frontier, and add the links that have not been seen. A leased page stays in the
frontier, so that it is fetched again if its fetcher crashes. For politeness, no site gets two concurrent
requests (Heydon and Najork, "Mercator: A Scalable, Extensible Web Crawler", 1999).

Every page links to all others, and the frontier has a perfect failure detector. Left out: priorities, delays
between requests, and robots.txt.
"""

from typing import ClassVar, Literal, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    choose,
    each,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)

Page = NewType("Page", int)


class Fetcher(Node):
    page: Page | None = volatile(None)


class UrlFrontier(Model):
    """Web crawler frontier: no page is lost in a crash, and no site gets two requests at once."""

    pinned: ClassVar = (Count({}, 115, 315), Count({"pages": 6, "fetchers": 3}, 1_497, 5_913))
    pages: int = param(4, "pages, on two sites", least=3)
    fetchers: int = param(2, "fetchers", least=2)
    crashes: int = budget("crash", 1)

    frontier: dict[Page, Literal["unknown", "waiting", "borrowed", "stored"]] = var(each("unknown"))
    """The state of each page. A "borrowed" page is leased to a fetcher."""

    def setup(self) -> None:
        self.domain(Page, range(1, self.pages + 1))
        self.make(Fetcher, self.fetchers, "f")
        self.frontier[Page(1)] = "waiting"

    @action
    def lease(self, f: Fetcher, page: Page) -> None:
        require(f.page is None and self.frontier[page] == "waiting" and self.site_is_idle(page))
        f.page, self.frontier[page] = page, "borrowed"

    def site_is_idle(self, page: Page) -> bool:
        """Return whether no page of the same site is leased."""
        return all(
            state != "borrowed"
            for other, state in self.frontier.items()
            if self.site(other) == self.site(page)
        )

    def site(self, page: Page | None) -> int | None:
        """Return the page's host: even pages are on one site, and odd pages on the other."""
        return None if page is None else page % 2

    @action
    def store(self, f: Fetcher, page: Page) -> None:
        require(f.page == page)
        f.page, self.frontier[page] = None, "stored"
        for link, state in self.frontier.items():
            if state == "unknown" and self.is_new(link):
                self.frontier[link] = "waiting"

    def is_new(self, link: Page) -> bool:
        """Return whether a link that was never seen is recognized as new. With an exact set, it always is."""
        return True

    @action
    def requeue(self, page: Page) -> None:
        """Requeue the page of a crashed fetcher."""
        require(self.frontier[page] == "borrowed" and self.is_abandoned(page))
        self.frontier[page] = "waiting"

    def is_abandoned(self, page: Page) -> bool:
        return all(f.page != page for f in self.all(Fetcher))

    # -- properties

    @always
    def polite(self, a: Fetcher, b: Fetcher) -> bool:
        return a is b or a.page is None or self.site(a.page) != self.site(b.page)

    @recoverable
    def nothing_lost(self, page: Page) -> bool:
        return self.frontier[page] == "stored"

    @every_step
    def stored_once(self, page: Page) -> bool:
        """A stored page is not fetched again."""
        return before(lambda: self.frontier[page]) != "stored" or self.frontier[page] == "stored"

    @sometimes
    def fetches_in_parallel(self, a: Fetcher, b: Fetcher) -> bool:
        return a is not b and a.page is not None and b.page is not None


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=UrlFrontier, breaks="nothing_lost", steps=2)
class NoRequeue(UrlFrontier):
    """A page is removed when it is handed out, so a crash of its fetcher loses it."""

    requeue = None  # type: ignore[assignment]


@mutant(of=UrlFrontier, breaks="nothing_lost", steps=2)
class BloomFilterFalsePositive(UrlFrontier):
    """A Bloom filter tracks the seen links, and a false positive is never fetched."""

    def is_new(self, link: Page) -> bool:
        return choose((True, False))


@mutant(of=UrlFrontier, breaks="polite", steps=3)
class RequeuesWhileFetching(UrlFrontier):
    """The page of a slow fetcher is handed out again, and both fetch it."""

    def is_abandoned(self, page: Page) -> bool:
        return True


@mutant(of=UrlFrontier, breaks="polite", steps=4)
class NoPerSiteLimit(UrlFrontier):
    """Fetchers exclude each other per page, but not per site."""

    def site_is_idle(self, page: Page) -> bool:
        return True
