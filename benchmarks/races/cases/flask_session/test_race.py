"""One request overwrites the session of another: github.com/pallets-eco/flask-session/issues/71."""

from flask import Flask, session
from flask_session import Session
from redis import Redis

from dscheck.testing import concurrently, database, interleavings

db = database("redis")
redis = Redis.from_url(db.url)
app = Flask(__name__)
app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis, TESTING=True)
Session(app)


@app.post("/cart/<item>")
def add(item):
    session["cart"] = [*session.get("cart", []), item]
    return session["cart"]


@interleavings(db)
def test_race():
    browser = app.test_client()
    browser.post("/cart/tea")
    concurrently(lambda: browser.post("/cart/milk").json, lambda: browser.post("/cart/rice").json)


@interleavings(db)
def test_workaround():
    browser = app.test_client()
    browser.post("/cart/tea")

    def post(item):
        with redis.lock("session-lock", timeout=30):
            return browser.post(f"/cart/{item}").json

    concurrently(lambda: post("milk"), lambda: post("rice"))
