// The output format that workload_test.go reads.
const { existsSync } = require("node:fs");
const { setTimeout: pause } = require("node:timers/promises");

const done = (stream, n) => console.log(`done ${stream} ${n}`);
const error = (e) => console.log(`error ${String(e.message ?? e).replaceAll("\n", " ")}`);

// repeat starts numbered operations, one after another.
async function repeat(stream, interval, operation) {
  for (let n = 1; ; n++, await pause(interval)) {
    if (stream === "idle") await until(() => !existsSync(process.env.IDLE));
    console.log(`start ${stream} ${n}`);
    await operation(n).catch((e) => error(`${stream} ${n}: ${e.message}`));
  }
}

// until waits for a condition. The test has the deadline.
async function until(condition) {
  while (!(await condition())) await pause(50);
}

module.exports = { done, error, repeat, until };
