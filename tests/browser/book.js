// The book of `cargo xtask book`: all of its links, and its search.

import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { openPage } from "./browser.js";

const ROOT = new URL("../../", import.meta.url).href;
const BOOK = `${ROOT}target/page/book/`;
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA } = process.env;
const REPOSITORY = `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/blob/${GITHUB_SHA}/`;

test("each page is in the book, and each link leads to a file and its section", async () => {
  const page = await openPage(`${BOOK}index.html`, { ready: "main" });
  const sources = ["src/guide", "src/guide/server"]
    .flatMap((folder) => readdirSync(new URL(ROOT + folder)))
    .filter((name) => name.endsWith(".md"));
  sources.push("small_cluster.md");
  const sections = new Map();
  const links = [];
  for (const source of sources) {
    const address = BOOK + source.replace("README", "index").replace(".md", ".html");
    await page.goto(address);
    sections.set(address, await page.$$eval("[id]", (all) => all.map(({ id }) => id)));
    const targets = await page.$$eval("a[href]", (all) => all.map(({ href }) => href));
    links.push(...targets.map((target) => [source, target.replace(REPOSITORY, ROOT)]));
  }
  const own = links.filter(([, target]) => target.startsWith("file:"));
  const broken = own.filter(([, target]) => {
    const [file, section] = target.split("#");
    // The test `architecture` checks the sections of the documents outside the book.
    return !existsSync(new URL(file)) || (section && sections.get(file)?.includes(section) === false);
  });
  assert.deepEqual(broken, []);
  assert.ok(own.some(([, target]) => !target.startsWith(BOOK)) && own.length > 200);
});

test("the sidebar begins with the small cluster and the checker, and ends with the full server", async () => {
  const page = await openPage(`${BOOK}index.html`, { ready: "main" });
  assert.deepEqual(await page.locator(".part-title").allTextContents(), [
    "Understand it",
    "Run the small cluster",
    "Check the protocol",
    "Check a change",
    "Reference of the checker",
    "Evidence",
    "The full server",
  ]);
  await page.getByRole("main").getByRole("link", { name: "The small cluster", exact: true }).click();
  await page.waitForURL(/small_cluster\.html$/);
});

test("a search leads to the section of its term", async () => {
  const page = await openPage(`${BOOK}index.html`, { ready: "main" });
  await page.getByRole("button", { name: /search/i }).click();
  await page.getByRole("searchbox").pressSequentially("fencing token");
  await page.getByRole("link", { name: /» The fencing token/ }).click();
  await page.waitForURL(/lock_a_resource\.html.*#the-fencing-token$/);
});
