// A real cluster of `quorate-thin` on loopback. QUORATE_THIN names the program.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { QUORATE } from "./browser.js";

const THIN = resolve(process.env.QUORATE_THIN ?? `${dirname(QUORATE)}/quorate-thin`);
const CLIENT = fileURLToPath(new URL("../../src/thin/client.sh", import.meta.url));
const IDS = [1, 2, 3];

/** The number of lines that an idle cluster traces in about two seconds. */
const IDLE_LINES = 250;

const run = promisify(execFile);

/**
 * Returns free addresses. Their ports are below those of outgoing connections, so that a server
 * finds its own again after a restart.
 * @param {number} count
 */
async function freeAddresses(count) {
  const addresses = [];
  for (let port = 20_000 + (process.pid % 1000) * 10; addresses.length < count; port += 1) {
    const server = createServer().listen(port, "127.0.0.1");
    const isFree = await once(server, "listening").then(() => true, () => false);
    if (!isFree) continue;
    await once(server.close(), "close");
    addresses.push(`127.0.0.1:${port}`);
  }
  return addresses;
}

/**
 * Runs two writes and a failover between them, with idle seconds before and after it.
 * @param {string} folder
 * @returns {Promise<{ traces: string[], killed: number }>} The names of the traces in the folder.
 */
export async function runWithFailover(folder) {
  const addresses = await freeAddresses(2 * IDS.length);
  const clientAddress = (id) => addresses[IDS.length + id - 1];
  const ask = async (id, ...command) => (await run(CLIENT, [clientAddress(id), ...command])).stdout;
  const files = IDS.map((id) => `n${id}.log=${addresses[id - 1]},${clientAddress(id)}`);
  await run(THIN, ["init", ...files], { cwd: folder });

  const servers = new Map();
  const start = async (id) => {
    const child = spawn(THIN, ["run", `n${id}.log`, `n${id}.trace`], { cwd: folder, stdio: "ignore" });
    servers.set(id, { child, exit: once(child, "exit") });
    await ask(id, "status");
  };
  const kill = (id) => {
    servers.get(id).child.kill("SIGKILL");
    return servers.get(id).exit;
  };

  const traces = IDS.map((id) => `n${id}.trace`);
  const lines = () => traces.flatMap((name) => readFileSync(`${folder}/${name}`, "utf8").split("\n")).length;
  const idle = async () => {
    const enough = lines() + IDLE_LINES;
    await until(() => lines() >= enough);
  };
  // A write has an unknown outcome if a busy machine causes an election. A second one does no harm.
  const write = (id, ...command) => until(() => ask(id, ...command).then(() => true, () => false));

  let killed;
  try {
    for (const id of IDS) await start(id);
    await write(1, "set", "greeting", "hello");
    await idle();

    await until(async () => {
      killed = Number(/leader=n(\d)/.exec(await ask(1, "status"))?.[1]);
      return IDS.includes(killed);
    });
    await kill(killed);
    await write((killed % IDS.length) + 1, "cas", "greeting", "hello", "good-morning-to-you");
    await start(killed);
    await idle();
  } finally {
    await Promise.all([...servers.keys()].map(kill));
  }

  for (const name of traces) {
    // A server may have died within a line.
    const text = readFileSync(`${folder}/${name}`, "utf8");
    writeFileSync(`${folder}/${name}`, `${text.slice(0, text.lastIndexOf("\n"))}\n{"event":"end"}\n`);
  }
  return { traces, killed };
}

/**
 * Waits until a condition holds.
 * @param {() => boolean | Promise<boolean>} condition
 */
async function until(condition) {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    assert.ok(Date.now() < deadline, `the small cluster has not reached ${condition}`);
    await delay(50);
  }
}
