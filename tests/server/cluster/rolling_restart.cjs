// Counts with the defaults of ioredis while each server of a cluster restarts.
//
//     node rolling_restart.cjs PORT PORT PORT
//
// The library repeats each command whose reply is missing when its connection ends. The counter must still equal the
// successful replies, plus at most those in doubt. A client that only reads must get no error at all. The requests to
// the test are those of ioredis.js.

const assert = require("node:assert");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const answers = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const counts = { succeeded: 0, inDoubt: 0 };
const readerErrors = [];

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

// Sends 1 KiB of single commands, which the library writes together.
function read(client) {
  const reads = Array.from({ length: 8 }, () => client.get("read".repeat(32)));
  return Promise.all(reads).catch((error) => readerErrors.push(error.message));
}

async function awaitSuccesses(count) {
  const target = counts.succeeded + count;
  while (counts.succeeded < target) await sleep(10);
}

// Every 2 ms, sends an increment on one connection and reads on another, without waiting for the replies.
async function restartUnderLoad(port) {
  const [writer, reader] = [new Redis(port), new Redis(port)];
  // A lost connection is expected.
  for (const client of [writer, reader]) client.on("error", () => {});
  const calls = [];
  const timer = setInterval(() => calls.push(increment(writer), read(reader)), 2);

  await awaitSuccesses(50);
  await request(`restart ${port}`);
  await awaitSuccesses(50);
  clearInterval(timer);
  await Promise.all(calls);
  for (const client of [writer, reader]) client.disconnect();
}

async function main(ports) {
  for (const port of ports) await restartUnderLoad(port);

  const counter = Number(await new Redis(ports[0]).get("counted"));
  const { succeeded, inDoubt } = counts;
  const isRight = succeeded <= counter && counter <= succeeded + inDoubt;
  assert(isRight, `${counter}; expected ${succeeded}, and ${inDoubt} in doubt`);
  assert.equal(readerErrors.length, 0, `${readerErrors.length} errors of readers, such as ${readerErrors[0]}`);
  console.log("passed 2");
  process.exit();
}

main(process.argv.slice(2).map(Number)).catch((error) => {
  console.error(error);
  process.exit(1);
});
