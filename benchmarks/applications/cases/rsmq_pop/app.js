// Usage: node app.js api|pop|receive
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const { promisify } = require("node:util");
const RedisSMQ = require("rsmq");

const { HOST, PORT, REDIS_URL } = process.env;
const { hostname, port } = new URL(REDIS_URL);
const mode = process.argv[2];
const queue = new RedisSMQ({ host: hostname, port });
const qname = "mail";

function serve() {
  http
    .createServer(async (request, response) => {
      await queue.sendMessageAsync({ qname, message: request.url.slice(1) });
      response.end();
    })
    .listen(PORT, HOST);
}

async function work() {
  const sadd = promisify(queue.redis.sadd).bind(queue.redis);
  for (;;) {
    const { id, message } =
      mode === "pop" ? await queue.popMessageAsync({ qname }) : await queue.receiveMessageAsync({ qname });
    if (!id) {
      await sleep(1000);
      continue;
    }
    await sadd("done", message);
    if (mode !== "pop") await queue.deleteMessageAsync({ qname, id });
  }
}

queue
  .createQueueAsync({ qname })
  .catch((error) => {
    if (error.name !== "queueExists") throw error;
  })
  .then(mode === "api" ? serve : work);
