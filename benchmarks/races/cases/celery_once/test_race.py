"""A `QueueOnce` task is queued twice: github.com/cameronmaske/celery-once/pull/60."""

from celery import Celery
from celery_once import QueueOnce

from dscheck.testing import concurrently, database, interleavings

db = database("redis")
app = Celery(broker=db.url)
app.conf.ONCE = {"backend": "celery_once.backends.Redis", "settings": {"url": db.url}}


@app.task(base=QueueOnce, once={"graceful": True})
def send_report():
    pass


@interleavings(db)
def test_race():
    concurrently(lambda: send_report.delay().id is not None, lambda: send_report.delay().id is not None)
