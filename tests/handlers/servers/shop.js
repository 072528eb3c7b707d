// Redeems a coupon in several ways, at the PostgreSQL or MariaDB of DATABASE_URL. POST /ROUTE/USER.
const http = require("http");
const { setTimeout: sleep } = require("timers/promises");

const url = process.env.DATABASE_URL;
const size = Number(process.env.POOL || 10);

function openPool() {
  if (url.startsWith("mysql")) {
    const pool = require("mysql2/promise").createPool({ uri: url, connectionLimit: size });
    return async () => {
      const connection = await pool.getConnection();
      const query = async (sql, ...values) => (await connection.execute(sql.replace("$1", "?"), values))[0];
      return { query, control: (sql) => connection.query(sql), release: () => connection.release() };
    };
  }
  const pool = new (require("pg").Pool)({ connectionString: url, max: size });
  return async () => {
    const client = await pool.connect();
    const query = async (sql, ...values) => (await client.query(sql, values)).rows;
    return { query, control: query, release: () => client.release() };
  };
}

const connect = openPool();

async function query(...statement) {
  const db = await connect();
  return db.query(...statement).finally(db.release);
}

async function redeem(user, lock) {
  const db = await connect();
  await db.control("BEGIN");
  const [{ owner }] = await db.query(`SELECT owner FROM coupon ${lock}`);
  if (owner === null) await db.query("UPDATE coupon SET owner = $1", user);
  await db.control("COMMIT");
  db.release();
  return owner === null;
}

async function redeemAfterParallelQueries(user, lock) {
  await Promise.all([query("INSERT INTO audit VALUES ($1)", user), query("SELECT count(*) FROM prices")]);
  return redeem(user, lock);
}

let mutex = Promise.resolve();
const routes = {
  racy: (user) => redeem(user, ""),
  locked: (user) => redeem(user, "FOR UPDATE"),
  mutex: (user) => (mutex = mutex.then(() => redeem(user, ""))),
  parallel_racy: (user) => redeemAfterParallelQueries(user, ""),
  parallel: (user) => redeemAfterParallelQueries(user, "FOR UPDATE"),
  async late(user) {
    const isRedeemed = await redeem(user, "FOR UPDATE");
    sleep(5).then(() => query("INSERT INTO audit VALUES ($1)", user));
    return isRedeemed;
  },
};

http
  .createServer(async (request, response) => {
    const [, route, user] = request.url.split("/");
    response.end(JSON.stringify(await routes[route](user)));
  })
  .listen(process.env.PORT, "127.0.0.1");
