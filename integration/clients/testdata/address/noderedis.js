// Runs the jobs of application_test.go with node-redis, with a client for each.
const { existsSync } = require("node:fs");
const { createClient, createSentinel, defineScript, WatchError } = require("redis");
const { url, sentinels, name } = require("../endpoint");

const prefix = process.env.PREFIX;
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

const bump = defineScript({
  SCRIPT: "return redis.call('INCR', KEYS[1])",
  NUMBER_OF_KEYS: 1,
  parseCommand: (parser, key) => parser.pushKey(key),
  transformReply: (reply) => reply,
});

const jobs = {
  write: async (redis) => {
    const n = await redis.incr(prefix + "count");
    await redis.set(prefix + "copy", String(n));
    return n;
  },
  multi: async (redis) => {
    const [one, other] = await redis.multi().incr(prefix + "one").incr(prefix + "other").exec();
    return one === other ? one : -1;
  },
  watch: async (redis) => {
    for (;;) {
      await redis.watch(prefix + "watched");
      const n = Number(await redis.get(prefix + "watched")) + 1;
      try {
        await redis.multi().set(prefix + "watched", String(n)).exec();
        return n;
      } catch (e) {
        if (!(e instanceof WatchError)) throw e;
        console.log("watch again");
      }
    }
  },
  script: (redis) => redis.bump(prefix + "scripted"),
  pipeline: async (redis) => { // what is asked for in one go is sent in one go
    const all = Array.from({ length: 16 }, () => redis.incr(prefix + "hurried"));
    const results = await Promise.all(all);
    // A Sentinel client repeats each command on its own after a closed connection, which can change their order.
    return url ? results.pop() : Math.max(...results);
  },
  push: async (redis, last) => (await redis.rPush(prefix + "jobs", String(last + 1))) && last + 1,
  pop: async (redis) => (await redis.blPop(prefix + "jobs", 0)).element,
  wait: (redis) => redis.blPop(prefix + "idle", 6).then(() => 0),
  publish: async (redis, last) => {
    await redis.publish(prefix + "news", String(last + 1));
    return last + 1;
  },
};

async function connect(job) {
  const redis = url ? createClient({ url, scripts: { bump } }) : createSentinel({ name, sentinelRootNodes: sentinels, scripts: { bump } });
  redis.on("error", (e) => console.log(`${job} closed ${e.message}`));
  await redis.connect();
  return redis;
}

async function repeat(job, turn) {
  const redis = await connect(job);
  for (let last = 0; ; await pause(job === "pop" ? 0 : 400)) {
    if (job === "write" && existsSync(process.env.IDLE)) continue;
    try {
      // A Sentinel client has WATCH only on a reserved connection.
      last = Number(await (job === "watch" && !url ? redis.use(turn) : turn(redis, last)));
      console.log(`${job} ok ${last}`);
    } catch (e) {
      console.log(`${job} error ${e.message || e.constructor.name}`);
    }
  }
}

async function listen() {
  const subscriber = await connect("listen");
  await subscriber.subscribe(prefix + "news", (n) => console.log(`listen ok ${n}`));
}

for (const [job, turn] of Object.entries(jobs)) repeat(job, turn);
listen();
