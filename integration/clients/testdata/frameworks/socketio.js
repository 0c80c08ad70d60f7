// Runs two socket.io servers on the ports in $PORTS, joined by the Redis adapter through the
// proxy at $URL, with one client each. ADAPTER=sharded selects the sharded adapter on
// node-redis instead of the default one on ioredis.
const assert = require("node:assert");
const { createServer } = require("node:http");
const { createAdapter, createShardedAdapter } = require("@socket.io/redis-adapter");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");
const { done, error, repeat, until } = require("./report");

const sharded = process.env.ADAPTER === "sharded";

// The adapter does not handle the failure of a PUBLISH, which would end the process.
process.on("unhandledRejection", error);

async function connect() {
  const url = process.env.URL;
  if (sharded) return require("redis").createClient({ url }).on("error", error).connect();
  const { Redis } = require("ioredis");
  return new Redis(url).on("error", error).on("close", () => error("connection closed"));
}

async function serve(port, stream) {
  const adapter = (sharded ? createShardedAdapter : createAdapter)(await connect(), await connect());
  const server = new Server(createServer().listen(Number(port), "127.0.0.1"), { adapter });
  io(`http://127.0.0.1:${port}`, { transports: ["websocket"] }).on(stream, (n) => done(stream, n));
  return server;
}

async function main() {
  const ports = process.env.PORTS.split(",");
  const a = await serve(ports[0], "b-to-a");
  const b = await serve(ports[1], "a-to-b");
  const seesBothClients = async (server) => (await server.fetchSockets().catch(() => [])).length === 2;
  await until(async () => (await seesBothClients(a)) && (await seesBothClients(b)));

  repeat("a-to-b", 200, async (n) => a.emit("a-to-b", n));
  repeat("b-to-a", 200, async (n) => b.emit("b-to-a", n));
  // fetchSockets uses PUBSUB NUMSUB to learn how many servers must respond.
  repeat("fetchSockets", 800, async (n) => {
    assert.equal((await a.fetchSockets()).length, 2);
    done("fetchSockets", n);
  });
}

main().catch(error);
