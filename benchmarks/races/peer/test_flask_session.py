from contextlib import nullcontext

import frontrun
from flask import Flask, session
from flask_session import Session
from redis import Redis

from support import URL, check

redis = Redis.from_url(URL)
app = Flask(__name__)
app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis, TESTING=True)
Session(app)


@app.post("/cart/<item>")
def add(item):
    session["cart"] = [*session.get("cart", []), item]
    return session["cart"]


def setup():
    redis.flushdb()
    browser = app.test_client()
    browser.post("/cart/tea")
    return browser


def explore(make_lock):
    def post(browser, item):
        with make_lock():
            browser.post(f"/cart/{item}")

    workers = [lambda browser: post(browser, "milk"), lambda browser: post(browser, "rice")]
    return frontrun.explore(setup, workers, lambda browser: len(browser.post("/cart/salt").json) == 4)


def test_race():
    check(explore(nullcontext))


def test_workaround():
    check(explore(lambda: redis.lock("session-lock", timeout=30)))
