// The connections that the API and the worker have in common.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");
const { Pool } = require("pg");

const log = (error) => console.log(String(error));

const db = new Pool({
  connectionString: process.env.DATABASE_URL,
  max: 3,
  connectionTimeoutMillis: 2000,
  query_timeout: 2000,
  idle_in_transaction_session_timeout: 2000,
});
db.on("error", log).on("connect", (client) => client.on("error", log));

const queue = new Redis(process.env.REDIS_URL, { commandTimeout: 2000 }).on("error", log);

async function transaction(work) {
  const client = await db.connect();
  try {
    await client.query("BEGIN");
    const result = await work(client);
    await client.query("COMMIT");
    client.release();
    return result;
  } catch (error) {
    client.release(true); // closing the connection rolls back
    throw error;
  }
}

async function poll(work) {
  for (;;) {
    await work().catch(log);
    await sleep(250);
  }
}

module.exports = { db, queue, transaction, poll };
