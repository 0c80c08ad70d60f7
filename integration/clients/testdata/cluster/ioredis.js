// Uses every shard in each round. Arguments: cluster-url, the CA, and a timeout in seconds or 0 for the defaults.
const { readFileSync } = require("node:fs");
const { setTimeout } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const [file, ca, timeout] = process.argv.slice(2);
const urls = readFileSync(file, "utf8").trim().split("\n").map((line) => new URL(line));
// The nodes that ioredis discovers get their login and TLS from redisOptions, not from a URL.
const redisOptions = { username: urls[0].username, password: urls[0].password };
if (urls[0].protocol === "rediss:") redisOptions.tls = { ca: readFileSync(ca) };
if (Number(timeout)) Object.assign(redisOptions, { socketTimeout: timeout * 1000, connectTimeout: timeout * 1000 });
const client = new Cluster(urls.map((url) => ({ host: url.hostname, port: Number(url.port) })), { redisOptions });
client.on("error", (e) => console.log("event:", e.message));

(async () => {
  for (;;) {
    try {
      for (const key of "abc") {
        await client.incr(key);
        await client.eval("return redis.call('INCR', KEYS[1])", 1, key);
        for (const [failure] of await client.pipeline().incr(key).get(key).exec()) if (failure) throw failure;
      }
      console.log("ok");
    } catch (e) {
      console.log("error:", e.message);
    }
    await setTimeout(100);
  }
})();
