// Passes each request to a replica of the API, and tries the next if that fails.
const http = require("node:http");

const replicas = process.env.API.split(",");
let next = 0;

function forward(address, { method, url }) {
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${address}${url}`, { method, timeout: 500 }, (reply) => {
      reply.toArray().then((body) => (reply.statusCode === 200 ? resolve(body.join("")) : reject(body)), reject);
    });
    request.on("timeout", () => request.destroy(new Error("timeout"))).on("error", reject).end();
  });
}

http
  .createServer(async (request, response) => {
    const first = next++;
    for (let attempt = 0; attempt < replicas.length; attempt++) {
      const address = replicas[(first + attempt) % replicas.length];
      try {
        return response.end(await forward(address, request));
      } catch (error) {
        console.log(`${request.url} failed at ${address}: ${error}`);
      }
    }
    response.writeHead(502).end();
  })
  .listen(process.env.PORT, process.env.HOST);
