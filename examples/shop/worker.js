// Ships the queued orders. A job leaves the queue only afterwards, and may come twice.
const { db, queue, poll } = require("./stores");

poll(async () => {
  const orders = await queue.lrange("jobs", 0, -1);
  if (orders.length === 0) return;
  await db.query("INSERT INTO shipments SELECT unnest($1::int[]) ON CONFLICT DO NOTHING", [orders]);
  await queue.pipeline(orders.map((order) => ["lrem", "jobs", 0, order])).exec();
});
