"""Two schedulers pick one schedule: github.com/janbjorge/pgqueuer/issues/536."""

from datetime import timedelta

import asyncpg
from pgqueuer import AsyncpgPoolDriver, Queries
from pgqueuer.models import CronExpressionEntrypoint

from dscheck.testing import concurrently, database, interleavings

db = database("postgres")
HOURLY = {CronExpressionEntrypoint("report", "0 * * * *"): timedelta(hours=1)}


@interleavings(db)
async def test_race():
    async with asyncpg.create_pool(db.url, min_size=2) as pool:
        queries = Queries(AsyncpgPoolDriver(pool))
        await queries.install()
        await queries.insert_schedule(HOURLY)
        await pool.execute(
            "UPDATE pgqueuer_schedules SET next_run = now(), heartbeat = now() - interval '1h'"
        )
        picked = await concurrently(queries.fetch_schedule(HOURLY), queries.fetch_schedule(HOURLY))
        assert sum(map(len, picked)) == 1, "picked twice"
