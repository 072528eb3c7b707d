"""`get_or_create` violates a unique constraint: github.com/ormar-orm/ormar/pull/1666."""

import ormar
from sqlalchemy import MetaData, create_engine

from dscheck.testing import concurrently, database, interleavings

db = database("sqlite")
config = ormar.OrmarConfig(MetaData(), ormar.DatabaseConnection(f"sqlite+aiosqlite:///{db.path}"))


class Tag(ormar.Model):
    ormar_config = config.copy()
    id: int = ormar.Integer(primary_key=True)
    name: str = ormar.String(max_length=20, unique=True)


@interleavings(db)
async def test_race():
    config.metadata.create_all(create_engine(db.url))
    async with config.database:
        await concurrently(Tag.objects.get_or_create(name="new"), Tag.objects.get_or_create(name="new"))
