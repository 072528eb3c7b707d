import asyncio

import frontrun
import psycopg
from tortoise import Model, Tortoise, fields

from support import URL, check


class Setting(Model):
    key = fields.CharField(20, unique=True)
    value = fields.TextField()


def setup():
    with psycopg.connect(URL) as connection:
        connection.execute("DELETE FROM setting")
    return []


def put(value):
    async def worker(results):
        setting, _ = await Setting.update_or_create({"value": value}, key="theme")
        results.append(setting.value == value)

    return worker


async def explore():
    await Tortoise.init(db_url=URL.replace("postgresql:", "asyncpg:"), modules={"app": [__name__]})
    await Tortoise.generate_schemas()
    try:
        return await frontrun.explore(setup, [put("dark"), put("light")], all)
    finally:
        await Tortoise.close_connections()


def test_race():
    check(asyncio.run(explore()))
