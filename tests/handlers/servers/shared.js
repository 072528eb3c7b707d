// Claims a key at the Redis of REDIS_PORT. All requests share one connection, as with the usual drivers.
const connection = require("net").connect(process.env.REDIS_PORT, "127.0.0.1");
const waiting = [];
require("readline")
  .createInterface({ input: connection })
  .on("line", (reply) => waiting.shift()(reply));

if (process.env.INTERVAL) setInterval(() => {}, process.env.INTERVAL);

function call(...words) {
  connection.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`);
  return new Promise((resolve) => waiting.push(resolve));
}

require("http")
  .createServer(async (request, response) => {
    if (request.url === "/late") return response.end(void setTimeout(call, 60, "INCR", "count"));
    const isFree = (await call("EXISTS", "owner")) === ":0";
    if (isFree) await call("SET", "owner", request.url.slice(1));
    response.end(String(isFree));
  })
  .listen(process.env.PORT, "127.0.0.1");
