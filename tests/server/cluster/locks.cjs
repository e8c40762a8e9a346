// Tests stock libraries for locks and rate limits, with their default settings.
// The arguments, the requests and the last line are as in ioredis.js.

const assert = require("node:assert");
const readline = require("node:readline");
const { setTimeout: pause } = require("node:timers/promises");
const Redis = require("ioredis");
const { RateLimiterRedis, RateLimiterRes } = require("rate-limiter-flexible");
const { Mutex } = require("redis-semaphore");
const Redlock4 = require("redlock");
const { default: Redlock5 } = require("redlock5");

const KILLS = 2;
const LIFETIME = 10_000;

const answers = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let checks = 0;

async function request(action) {
  console.log("request:", action);
  assert.equal((await answers.next()).value, "done");
}

// Each function acquires a lock, and returns the functions that extend and release it.
const LIBRARIES = {
  async redlock4(client, key) {
    const lock = await new Redlock4([client]).lock(key, LIFETIME);
    return { extend: () => lock.extend(LIFETIME), release: () => lock.unlock() };
  },
  async redlock5(client, key) {
    let lock = await new Redlock5([client]).acquire([key], LIFETIME);
    return { extend: async () => (lock = await lock.extend(LIFETIME)), release: () => lock.release() };
  },
  async mutex(client, key) {
    const mutex = new Mutex(client, key);
    await mutex.acquire();
    const { identifier } = mutex;
    const extend = () => new Mutex(client, key, { identifier, acquiredExternally: true, refreshInterval: 0 }).acquire();
    return { extend, release: () => mutex.release() };
  },
};

async function usesLock(client, name) {
  const lock = await LIBRARIES[name](client, `alone:${name}`);
  await lock.extend();
  assert.equal((await client.keys("*alone:*")).length, 1, name);
  await lock.release();
  assert.deepEqual(await client.keys("*alone:*"), [], name);
  checks++;
}

async function limitsRate(client, key) {
  const limiter = new RateLimiterRedis({ storeClient: client, points: 5, duration: 600 });
  const results = await Promise.allSettled(Array.from({ length: 8 }, () => limiter.consume(key)));
  assert.equal(results.filter((result) => result.status === "fulfilled").length, 5);
  assert.equal(results.filter((result) => result.reason instanceof RateLimiterRes).length, 3);
  assert.equal((await limiter.get(key)).consumedPoints, 8);
  checks++;
}

// The limiter begins a new window, and the libraries renew their locks by themselves.
async function crossesAWindowAndARenewal(client) {
  const daily = new RateLimiterRedis({ storeClient: client, points: 1, duration: 86400 });
  await daily.consume("day");
  await assert.rejects(daily.consume("day"), RateLimiterRes);

  const limiter = new RateLimiterRedis({ storeClient: client, points: 1, duration: 1 });
  await limiter.consume("window");
  while (!(await limiter.consume("window").catch((why) => assert(why instanceof RateLimiterRes)))) await pause(10);

  async function renewal(key) {
    const first = await client.pexpiretime(key);
    while ((await client.pexpiretime(key)) === first) await pause(10);
    assert((await client.pexpiretime(key)) > first, key);
  }
  const mutex = new Mutex(client, "renewed", { lockTimeout: LIFETIME, refreshInterval: 200 });
  await mutex.acquire();
  await renewal("mutex:renewed");
  await mutex.release();
  const settings = { automaticExtensionThreshold: LIFETIME - 200 };
  await new Redlock5([client]).using(["renewed"], LIFETIME, settings, () => renewal("renewed"));
  checks++;
}

// Each client increments a counter for each library, with GET and SET, while leaders are killed.
async function countersStayExact(clients) {
  const counts = Object.fromEntries(Object.keys(LIBRARIES).map((name) => [name, 0]));
  let isOver = false;
  async function increment(client, name) {
    while (!isOver) {
      // The libraries give up on a lock that others hold for long.
      const lock = await LIBRARIES[name](client, `lock:${name}`).catch(() => null);
      if (!lock) continue;
      await client.set(name, Number(await client.get(name)) + 1);
      counts[name]++;
      // After a lost connection, ioredis sends the release again, and that finds no lock.
      await lock.release().catch(() => {});
    }
  }
  const all = Promise.all(clients.flatMap((client) => Object.keys(counts).map((name) => increment(client, name))));
  async function progress() {
    const before = { ...counts };
    while (Object.keys(counts).some((name) => counts[name] < before[name] + 20)) await Promise.race([all, pause(1)]);
  }
  for (let kill = 0; kill < KILLS; kill++) {
    await progress();
    await request("kill the leader");
    await request("restart the killed server");
  }
  await progress();
  isOver = true;
  await all;
  for (const [name, count] of Object.entries(counts)) {
    assert.equal(await clients[0].get(name), String(count), name);
    checks++;
  }
}

async function main(ports) {
  // A lost connection is expected.
  const clients = ports.map((port) => new Redis(port).on("error", () => {}));
  for (const [place, client] of clients.entries()) {
    await limitsRate(client, `user${place}`);
    if (place < 2) for (const name of Object.keys(LIBRARIES)) await usesLock(client, name);
  }
  await crossesAWindowAndARenewal(clients[0]);
  await countersStayExact(clients);
  console.log("passed", checks);
  process.exit();
}

pause(120_000).then(() => assert.fail("no progress"));
main(process.argv.slice(2).map(Number));
