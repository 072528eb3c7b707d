import asyncio
from datetime import timedelta

import asyncpg
import frontrun
import psycopg
from pgqueuer import AsyncpgPoolDriver, Queries
from pgqueuer.models import CronExpressionEntrypoint

from support import URL, check

HOURLY = {CronExpressionEntrypoint("report", "0 * * * *"): timedelta(hours=1)}
RESET = "UPDATE pgqueuer_schedules SET status = 'queued', next_run = now(), heartbeat = now() - interval '1h'"


def setup():
    with psycopg.connect(URL) as connection:
        connection.execute(RESET)
    return []


async def explore():
    async with asyncpg.create_pool(URL, min_size=2) as pool:
        queries = Queries(AsyncpgPoolDriver(pool))
        await queries.install()
        await queries.insert_schedule(HOURLY)

        async def fetch(picked):
            picked.extend(await queries.fetch_schedule(HOURLY))

        return await frontrun.explore(setup, [fetch, fetch], lambda picked: len(picked) == 1)


def test_race():
    check(asyncio.run(explore()))
