// Usage: node app.js api|plain|idempotent
const http = require("node:http");
const { promisify } = require("node:util");
const Queue = require("bee-queue");

const { HOST, PORT, REDIS_URL } = process.env;
const mode = process.argv[2];
const queue = new Queue("charges", { redis: { url: REDIS_URL }, isWorker: mode !== "api", getEvents: false });

function serve() {
  http
    .createServer(async (request, response) => {
      await queue.createJob({ order: request.url.slice(1) }).save();
      response.end();
    })
    .listen(PORT, HOST);
}

function work() {
  const ledger = queue.client.duplicate();
  const charge = promisify(mode === "idempotent" ? ledger.hsetnx : ledger.hincrby).bind(ledger);
  queue.process((job) => charge("charges", job.data.order, 1));
  queue.checkStalledJobs(5000);
}

queue.ready().then(mode === "api" ? serve : work);
