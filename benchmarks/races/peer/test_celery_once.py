import frontrun
from celery import Celery
from celery_once import QueueOnce
from redis import Redis

from support import URL, check

app = Celery(broker=URL)
app.conf.ONCE = {"backend": "celery_once.backends.Redis", "settings": {"url": URL}}


@app.task(base=QueueOnce, once={"graceful": True})
def send_report():
    pass


def test_race():
    redis = Redis.from_url(URL)
    check(
        frontrun.explore(
            redis.flushdb, lambda _: send_report.delay(), lambda _: redis.llen("celery") == 1, count=2
        )
    )
