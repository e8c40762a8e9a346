// Counts with the defaults of ioredis while each server of a cluster restarts.
//
//     node rolling_restart.cjs PORT PORT PORT
//
// The library repeats each command whose reply is missing when its connection ends. The counter must still equal the
// successful replies, plus at most those in doubt. The requests to the test are those of ioredis.js.

const assert = require("node:assert");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const answers = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const counts = { succeeded: 0, inDoubt: 0 };

async function request(action) {
  console.log("request:", action);
  assert.equal((await answers.next()).value, "done");
}

async function increment(client) {
  try {
    await client.incr("counted");
    counts.succeeded += 1;
  } catch (error) {
    if (error.message.startsWith("INDOUBT")) counts.inDoubt += 1;
  }
}

async function awaitSuccesses(count) {
  const target = counts.succeeded + count;
  while (counts.succeeded < target) await sleep(10);
}

// Sends an increment every 2 ms on one connection, without waiting for the replies.
async function restartUnderLoad(port) {
  const client = new Redis(port);
  // A lost connection is expected.
  client.on("error", () => {});
  const increments = [];
  const timer = setInterval(() => increments.push(increment(client)), 2);

  await awaitSuccesses(50);
  await request(`restart ${port}`);
  await awaitSuccesses(50);
  clearInterval(timer);
  await Promise.all(increments);
  client.disconnect();
}

async function main(ports) {
  for (const port of ports) await restartUnderLoad(port);

  const counter = Number(await new Redis(ports[0]).get("counted"));
  const { succeeded, inDoubt } = counts;
  const isRight = succeeded <= counter && counter <= succeeded + inDoubt;
  assert(isRight, `${counter}; expected ${succeeded}, and ${inDoubt} in doubt`);
  console.log("passed 1");
  process.exit();
}

main(process.argv.slice(2).map(Number)).catch((error) => {
  console.error(error);
  process.exit(1);
});
