import asyncio

import frontrun
import ormar
from sqlalchemy import MetaData, create_engine

from support import URL, check

config = ormar.OrmarConfig(MetaData(), ormar.DatabaseConnection(URL.replace("sqlite:", "sqlite+aiosqlite:")))
engine = create_engine(URL)


class Tag(ormar.Model):
    ormar_config = config.copy()
    id: int = ormar.Integer(primary_key=True)
    name: str = ormar.String(max_length=20, unique=True)


def setup():
    config.metadata.drop_all(engine)
    config.metadata.create_all(engine)
    return []


async def add(results):
    _, is_new = await Tag.objects.get_or_create(name="new")
    results.append(is_new)


async def explore():
    async with config.database:
        return await frontrun.explore(setup, [add, add], lambda results: sorted(results) == [False, True])


def test_race():
    check(asyncio.run(explore()))
