"""A news feed (timeline) with hybrid fan-out: on write for most authors, and on read for celebrities.

Pushing a post to millions of followers is slow, and pulling from every author makes reads slow. So a feed
merges pushed and pulled posts. An author can cross the celebrity threshold in either direction, so each post
records how it is distributed. Pushes are asynchronous, and the reader may unfollow or the post be deleted
meanwhile. The worker therefore checks the subscription again, and a feed stores post ids instead of copies.

There is one author, and feeds are unordered. The worker checks and pushes atomically; otherwise a reader
could unfollow in between.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    eventually_always,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Post(Node):
    state: Literal["draft", "published", "deleted"] = var("draft")
    pulled: bool = var(False)
    """Whether it is fanned out on read instead of on write."""


class Reader(Node):
    follows: bool = var(False)
    feed: set[Post] = var(set())
    """The posts that were pushed."""
    queue: set[Post] = var(set())
    """The posts that are waiting to be pushed."""


class FeedFanout(Model):
    """News feed with hybrid fan-out: followers eventually see all posts, and others see none."""

    pinned: ClassVar = (
        Count({"posts": 1}, 34, 98),
        Count({}, 298, 1_124),
        Count({"readers": 2}, 2_950, 16_898),
    )
    posts: int = param(2, "posts", least=1)
    readers: int = param(1, "readers", least=1)

    famous: bool = var(False)
    """Whether the author is a celebrity now."""

    def setup(self) -> None:
        self.make(Post, self.posts, "post")
        self.make(Reader, self.readers, "r")

    # -- the author

    @action(fair=False)
    def publish(self, p: Post) -> None:
        require(p.state == "draft")
        p.state, p.pulled = "published", self.famous
        if not self.famous:
            for r in self.all(Reader):
                if r.follows:
                    r.queue.add(p)

    @action(fair=False)
    def delete(self, p: Post) -> None:
        require(p.state == "published")
        p.state = "deleted"

    @action(fair=False)
    def toggle_celebrity(self) -> None:
        """Cross the celebrity threshold, in either direction."""
        self.famous = not self.famous

    # -- readers

    @action(fair=False)
    def follow(self, r: Reader) -> None:
        """Follow the author, and backfill the feed with the posts that were pushed earlier."""
        require(not r.follows)
        r.follows = True
        r.feed.update(p for p in self.all(Post) if p.state == "published" and not p.pulled)

    @action(fair=False)
    def unfollow(self, r: Reader) -> None:
        require(r.follows)
        r.follows, r.feed = False, set()

    @action
    def push(self, r: Reader, p: Post) -> None:
        require(p in r.queue)
        r.queue.remove(p)
        if self.may_push(r):
            r.feed.add(p)

    def may_push(self, r: Reader) -> bool:
        return r.follows

    def sees(self, r: Reader, p: Post) -> bool:
        return self.is_visible(p) and (p in r.feed or (r.follows and self.is_pulled(p)))

    def is_visible(self, p: Post) -> bool:
        return p.state == "published"

    def is_pulled(self, p: Post) -> bool:
        return p.pulled

    # -- properties

    @always
    def only_followers_see(self, r: Reader, p: Post) -> bool:
        return r.follows or not self.sees(r, p)

    @always
    def deleted_is_gone(self, r: Reader, p: Post) -> bool:
        return p.state != "deleted" or not self.sees(r, p)

    @eventually_always
    def complete(self, r: Reader, p: Post) -> bool:
        """Eventually a follower sees every published post."""
        return self.sees(r, p) or not (r.follows and p.state == "published")

    @sometimes
    def pushes(self, r: Reader, p: Post) -> bool:
        return p in r.feed

    @sometimes
    def pulls(self, r: Reader, p: Post) -> bool:
        return p.pulled and self.sees(r, p)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=FeedFanout, breaks="complete", steps=4)
class PullsOnlyCurrentCelebrities(FeedFanout):
    """Readers pull only from current celebrities, so a former celebrity's posts disappear."""

    def is_pulled(self, p: Post) -> bool:
        return self.famous


@mutant(of=FeedFanout, breaks="only_followers_see", steps=4)
class PushesAfterUnfollow(FeedFanout):
    """The worker pushes to a reader who has unfollowed since the post was published."""

    def may_push(self, r: Reader) -> bool:
        return True


@mutant(of=FeedFanout, breaks="deleted_is_gone", steps=3)
class FeedStoresCopies(FeedFanout):
    """A feed stores copies of posts, and still shows a deleted one."""

    def is_visible(self, p: Post) -> bool:
        return p.state != "draft"
