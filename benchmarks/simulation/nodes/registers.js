// Registers in memory, for `JsonLinesSystem`. A restart loses them, and nodes do not share them.
const net = require("net");
const readline = require("readline");

const [host, port] = process.argv[2].split(":");
const values = new Map();
const functions = {
  leads: () => true,
  read: (key) => values.get(key),
  write: (key, value) => void values.set(key, value),
};

net.createServer((socket) => {
  const lines = readline.createInterface({ input: socket });
  socket.on("error", () => {});
  lines.on("error", () => {});
  lines.on("line", (line) => {
    const [name, ...rest] = JSON.parse(line);
    socket.write(JSON.stringify({ ok: functions[name](...rest) ?? null }) + "\n");
  });
}).listen(Number(port), host);
