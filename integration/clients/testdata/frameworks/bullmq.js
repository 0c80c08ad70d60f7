// Runs BullMQ producers and workers. $PREFIX, if set, is BullMQ's key prefix.
const assert = require("node:assert");
const { setTimeout: pause } = require("node:timers/promises");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");
const { url, sentinels, name, db } = require("../endpoint");
const { done, error, repeat, until } = require("./report");

const options = { connection: url ? { url } : { sentinels, name, db } };
if (process.env.PREFIX) options.prefix = process.env.PREFIX;

async function main() {
  const queue = new Queue("jobs", options);
  const idle = new Queue("idle", options);
  const flows = new FlowProducer(options);
  const events = new QueueEvents("jobs", options);
  const workers = [
    new Worker("jobs", finishJob, options),
    new Worker("idle", finishJob, options),
    new Worker("children", async (job) => job.data.n, options),
    new Worker("parents", finishFlow, options),
  ];
  for (const part of [queue, idle, flows, events, ...workers]) part.on("error", error);
  for (const worker of workers) worker.on("failed", (_, e) => error(e));
  events.on("completed", ({ returnvalue }) => returnvalue.event && done("event", returnvalue.n));

  // QueueEvents only sees events after its first XREAD, which no promise waits for.
  let listening = false;
  events.once("completed", () => (listening = true));
  for (let n = 1; !listening; n++) await queue.add("warmup", { n }).then(() => pause(100));

  repeat("job", 400, (n) => {
    console.log(`start event ${n}`);
    return queue.add("job", { n, event: true }).catch((e) => {
      error(`event ${n}: ${e.message}`);
      throw e;
    });
  });
  repeat("idle", 400, (n) => idle.add("idle", { n }));
  repeat("delayed", 800, (n) => queue.add("delayed", { n }, { delay: 100 }));
  repeat("flow", 800, (n) => {
    const children = [n, 2 * n].map((n) => ({ name: "child", queueName: "children", data: { n } }));
    return flows.add({ name: "parent", queueName: "parents", data: { n }, children });
  });
  await until(async () => (await queue.getWorkers()).length > 0);
  repeat("getWorkers", 800, async (n) => {
    assert.equal((await queue.getWorkers()).length, 1);
    done("getWorkers", n);
  });
}

async function finishJob(job) {
  done(job.name, job.data.n);
  return job.data;
}

async function finishFlow(job) {
  const results = Object.values(await job.getChildrenValues());
  assert.deepEqual(results.sort((a, b) => a - b), [job.data.n, 2 * job.data.n]);
  done("flow", job.data.n);
}

main().catch(error);
