// Tests a cluster with the Node.js library ioredis.
//
//     node ioredis.js LEADER FOLLOWER FOLLOWER
//
// The arguments are the ports for clients. The test that runs this script kills and restarts servers on request: a line
// on standard output that begins with "request: ", answered by a line on standard input. The last line contains the
// number of checks.

const assert = require("node:assert");
const fs = require("node:fs");
const readline = require("node:readline");
const Redis = require("ioredis");

const WRITES = 300;
const WRITERS = 4;

const answers = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function request(action) {
  console.log("request:", action);
  assert.equal((await answers.next()).value, "done");
}

// Repeats a command that a long election has interrupted.
function retry(client, words, attempts = 10) {
  return client.call(...words).catch((error) => {
    if (attempts === 1 || !/^(TRYAGAIN|INDOUBT) /.test(error.message)) throw error;
    return retry(client, words, attempts - 1);
  });
}

// Sends writes in a session, several at a time. The library repeats them on a new connection.
async function write(client, written) {
  const session = await retry(client, ["SESSION"]);
  for (let number = 1; number <= WRITES; number += 3) {
    const some = [number, number + 1, number + 2];
    await Promise.all(some.map((it) => retry(client, ["ONCE", session, it, number - 1, "INCR", "counted"])));
    written.set(session, number + 2);
  }
}

async function transactions(client, other) {
  assert.deepEqual(await client.multi().incr("n").expire("n", 100).exec(), [[null, 1], [null, 1]]);
  await client.watch("n");
  await other.incr("n");
  assert.equal(await client.multi().set("n", 0).exec(), null);
  assert.equal(await client.get("n"), "2");
}

// Loses a WATCH by an error that the program ignores, and by a broken connection.
async function lostWatches(port) {
  const [usual, careful] = [new Redis(port), new Redis(port, { retryStrategy: null })];
  usual.watch("k".repeat(70_000)).catch(() => {});
  await assert.rejects(usual.multi().incr("guarded").exec(), /EXECABORT .* WATCH/);
  for (const client of [usual, careful]) {
    await client.watch("guarded");
    await client.incr("guarded");
    await new Promise((resolve) => client.once("close", resolve).stream.destroy());
  }
  await assert.rejects(careful.multi().incr("guarded").exec());
  // The guide warns of this.
  assert.deepEqual(await usual.multi().incr("guarded").exec(), [[null, 3]]);
}

// Runs the recipe of the guide.
async function locks(client) {
  const page = fs.readFileSync(`${__dirname}/../../../src/guide/server/lock_a_resource.md`, "utf8");
  const recipe = page.split("```js")[1].split("```")[0];
  const run = new (async () => {}).constructor("send", "writeReport", `${recipe}; return acquire;`);
  const send = (...words) => client.call(...words);
  const tokens = [];
  const acquire = await run(send, async (token) => tokens.push(token));
  const sent = [];
  const twice = (...words) => {
    sent.push(words);
    const reply = send(...words);
    return words[0] === "EXEC" ? sent.map((again) => send(...again)).at(-1) : reply;
  };
  const first = await acquire(twice, "report", 100_000);
  assert.deepEqual([tokens, first.token, await first.extend()], [[1], 3, true]);
  assert.equal(await acquire(send, "report", 100_000), null);
  await client.pexpire("lock:report", 0);
  const second = await acquire(send, "report", 100_000);
  assert.deepEqual([second.token, await first.extend(), await first.release()], [5, false, false]);
  assert.deepEqual([await second.release(), await client.exists("lock:report")], [true, 0]);
}

async function main(port) {
  const clients = Array.from({ length: WRITERS }, () => new Redis(port));
  // A lost connection is expected.
  clients.forEach((client) => client.on("error", () => {}));
  const written = new Map();
  const all = Promise.all(clients.map((client) => write(client, written)));
  for (const least of [WRITES / 4, WRITES / 2]) {
    while (written.size < WRITERS || Math.min(...written.values()) < least) {
      await Promise.race([all, new Promise((resolve) => setTimeout(resolve, 1))]);
    }
    await request(`kill ${port}`);
    await request("restart the killed server");
  }
  await all;
  assert.equal(await retry(clients[0], ["GET", "counted"]), String(WRITES * WRITERS));
  assert.equal(await clients[0].set("k", "v"), "OK");
  assert.equal(await clients[0].get("k"), "v");
  await assert.rejects(clients[0].call("ONCE", 99999, 1, 0, "INCR", "counted"), /^ReplyError: NOSESSION /);
  await transactions(clients[0], clients[1]);
  await locks(clients[0]);
  await lostWatches(port);
  console.log("passed 14");
  process.exit();
}

main(Number(process.argv[2])).catch((error) => {
  console.error(error);
  process.exit(1);
});
