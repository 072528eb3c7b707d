"""`update_or_create` neither updates nor creates: github.com/tortoise/tortoise-orm/issues/2060."""

from tortoise import Model, Tortoise, fields

from dscheck.testing import concurrently, database, interleavings

db = database("postgres")


class Setting(Model):
    key = fields.CharField(20, unique=True)
    value = fields.TextField()


async def put(value):
    setting, is_new = await Setting.update_or_create({"value": value}, key="theme")
    return setting.value, is_new


@interleavings(db)
async def test_race():
    await Tortoise.init(db_url=db.url.replace("postgresql:", "asyncpg:"), modules={"app": [__name__]})
    await Tortoise.generate_schemas()
    try:
        await concurrently(put("dark"), put("light"))
    finally:
        await Tortoise.close_connections()
