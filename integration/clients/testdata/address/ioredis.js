// Runs the jobs of application_test.go with ioredis, with a client for each.
const { existsSync } = require("node:fs");
const { Redis } = require("ioredis");
const { url, sentinels, name } = require("../endpoint");

const prefix = process.env.PREFIX;
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// results are the replies of a pipeline or transaction without an error.
function results(replies) {
  return replies.map(([error, reply]) => {
    if (error) throw error;
    return reply;
  });
}

const jobs = {
  write: async (redis) => {
    const n = await redis.incr(prefix + "count");
    await redis.set(prefix + "copy", n);
    return n;
  },
  multi: async (redis) => {
    const [one, other] = results(await redis.multi().incr(prefix + "one").incr(prefix + "other").exec());
    return one === other ? one : -1;
  },
  watch: async (redis) => {
    for (;;) {
      await redis.watch(prefix + "watched");
      const n = Number(await redis.get(prefix + "watched")) + 1;
      const replies = await redis.multi().set(prefix + "watched", n).exec();
      if (replies) return results(replies) && n;
      console.log("watch again");
    }
  },
  script: (redis) => redis.bump(prefix + "scripted"),
  pipeline: async (redis) => {
    const all = redis.pipeline();
    for (let i = 0; i < 16; i++) all.incr(prefix + "hurried");
    return results(await all.exec()).pop();
  },
  push: async (redis, last) => (await redis.rpush(prefix + "jobs", last + 1)) && last + 1,
  pop: async (redis) => (await redis.blpop(prefix + "jobs", 0))[1],
  wait: (redis) => redis.blpop(prefix + "idle", 6).then(() => 0),
  publish: async (redis, last) => {
    await redis.publish(prefix + "news", last + 1);
    return last + 1;
  },
};

function connect(job) {
  const redis = new Redis(url || { sentinels, name });
  redis.on("close", () => console.log(`${job} closed`));
  redis.on("error", (e) => console.log(`${job} closed ${e.message}`));
  return redis;
}

async function repeat(job, turn) {
  const redis = connect(job);
  redis.defineCommand("bump", { numberOfKeys: 1, lua: "return redis.call('INCR', KEYS[1])" });
  for (let last = 0; ; await pause(job === "pop" ? 0 : 400)) {
    if (job === "write" && existsSync(process.env.IDLE)) continue;
    try {
      last = Number(await turn(redis, last));
      console.log(`${job} ok ${last}`);
    } catch (e) {
      console.log(`${job} error ${e.message}`);
    }
  }
}

for (const [job, turn] of Object.entries(jobs)) repeat(job, turn);
const subscriber = connect("listen");
subscriber.on("message", (_, n) => console.log(`listen ok ${n}`));
subscriber.subscribe(prefix + "news");
