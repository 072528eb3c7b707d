// POST /orders/ID/ITEM charges for an order and queues it for shipping, unless the item is sold out.
// The variable BUG turns on one of three bugs. Each stands beside its fix.
const http = require("node:http");
const { db, queue, transaction, poll } = require("./stores");

const { BUG } = process.env;
const STOCK = 3;
if (!["none", "race", "retry", "outbox"].includes(BUG)) throw new Error(`there is no bug ${BUG}`);

async function place(client, order, item) {
  // race: without the lock, two transactions both see the last unit.
  if (BUG !== "race") await client.query("SELECT pg_advisory_xact_lock($1)", [item]);
  const { rows } = await client.query("SELECT id FROM charges WHERE item = $1", [item]);

  // retry: the gateway repeats a request whose reply is lost. The order's id is the idempotency key.
  if (BUG !== "retry" && rows.some((row) => row.id === order)) return "repeated";
  if (rows.length >= STOCK) return "sold out";
  await client.query("INSERT INTO charges VALUES ($1, $2)", [order, item]);

  // outbox: the job must commit with the charge. A push after the commit is lost in a crash.
  if (BUG !== "outbox") await client.query("INSERT INTO outbox VALUES ($1)", [order]);
  return "new";
}

poll(async () => {
  const orders = (await db.query("SELECT id FROM outbox")).rows.map((row) => row.id);
  if (orders.length === 0) return;
  await queue.rpush("jobs", ...orders);
  await db.query("DELETE FROM outbox WHERE id = ANY($1)", [orders]);
});

http
  .createServer(async (request, response) => {
    const [order, item] = request.url.split("/").slice(2).map(Number);
    try {
      const outcome = await transaction((client) => place(client, order, item));
      if (BUG === "outbox" && outcome === "new") await queue.rpush("jobs", order);
      response.end(JSON.stringify(outcome !== "sold out"));
    } catch (error) {
      response.writeHead(503).end(String(error));
    }
  })
  .listen(process.env.PORT, process.env.HOST);
