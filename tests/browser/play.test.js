// Play, pause and speed, and what the cluster does by itself.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { QUORATE, atStep, explore, openPage, perform, scenario } from "./browser.js";
import { caption, failOver, openCluster, play, press, roles } from "./playing.js";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

// These tests mostly wait for the timer of the player, so they overlap.
describe("Play", { concurrency: 2 }, () => {
  test("one click plays a failover, and a phone shows each caption and acting server", async () => {
    const { address } = await explore();
    const page = await openPage(address, { viewport: { width: 390, height: 844 }, hasTouch: true });
    await page.getByLabel("Speed").selectOption("8");
    await page.evaluate(() => {
      const isVisible = (element) => {
        const { x, y, width, height } = element.getBoundingClientRect();
        return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
      };
      globalThis.seen = [];
      new MutationObserver(() => {
        const comment = document.querySelector("#caption .comment");
        const acting = document.querySelector(".acting .name");
        if (!acting) return;
        const roles = [...document.querySelectorAll(".servers .role")].map((role) => role.textContent);
        globalThis.seen.push({
          text: `${comment.textContent} ${roles}`,
          isVisible: isVisible(comment) && isVisible(acting),
        });
      }).observe(document.getElementById("servers"), { childList: true });
    });
    await page.locator(".invitation button").first().tap();
    await caption(page, "stable. n2 leads term 2");

    const seen = await page.evaluate(() => globalThis.seen);
    assert.deepEqual(seen.filter(({ isVisible }) => !isVisible), []);
    const story = seen.map(({ text }) => text).join("\n");
    assert.match(story, /election for term 1.*writes c1.*n1 stops.*down,leader,follower.*starts again/s);
  });

  test("a user stops the leader during Play, and a follower takes over", async () => {
    await failOver(await openPage((await explore()).address));
  });

  test("Play is disabled until the run of a link has loaded", async () => {
    const page = await openCluster("servers=3 network=faulty");
    const { promise: released, resolve: release } = Promise.withResolvers();
    await page.route("**/steps", (route) => released.then(() => route.continue()));
    await page.reload({ waitUntil: "commit" });
    assert.ok(await page.locator('[data-key="play"]').isDisabled());
    assert.ok(await page.getByLabel("Speed").isDisabled());

    release();
    await play(page);
    await press(page, "Pause");
  });

  test("a link keeps the stopped servers, and a minority elects nobody", async () => {
    const page = await openCluster("servers=3 network=faulty");
    await press(page, "Stop n1");
    await press(page, "Stop n2");
    await perform(page, "heal");
    await caption(page, "The network heals");
    await page.reload();
    await play(page);
    await caption(page, "there is no leader");
    assert.deepEqual(await roles(page), ["down", "down", "candidate"]);
    await press(page, "Start n2");
    await caption(page, "stable");
    assert.equal((await roles(page))[0], "down");
    assert.equal(await page.locator(".network span").nth(1).textContent(),
      "cut: n1 → n2, n1 → n3, n2 → n1, n3 → n1");
  });

  test("a leader that is cut off during Play is replaced, and steps down", async () => {
    const page = await openCluster("servers=3 network=faulty");
    await play(page);
    await page.locator('[data-key="faults n1"]').click();
    await press(page, "Cut all connections");
    await caption(page, "n2 leads term 2, but n1 hears no leader");
    assert.deepEqual(await roles(page), ["candidate", "leader", "follower"]);
    assert.match(await page.locator("#caption .detail").textContent(), /Pre-Vote prevents this/);
  });

  test("a follower that hears no leader times out, and deposes it without Pre-Vote", async () => {
    const page = await openCluster("servers=3 network=faulty", ["settle", "cut n1>n2"]);
    await play(page);
    await caption(page, "stable. n2 leads term 2");
    assert.match(await page.locator("#history").textContent(), /n2 hears from no leader.*Without Pre-Vote.*depose n1/);
  });

  test("with Pre-Vote, that follower times out and the leader stays", async () => {
    const page = await openCluster("servers=3 network=faulty pre_vote=yes", ["settle", "cut n1>n2"]);
    await play(page);
    await caption(page, "n1 leads term 1, but n2 hears no leader");
    assert.match(await page.locator("#history").textContent(), /With Pre-Vote.*n2 → n3\s*RequestPreVote/);
    assert.match(await page.locator("#caption .detail").textContent(), /With Pre-Vote, no term rises/);
  });

  for (const setting of ["network=faulty pre_vote=yes", "network=facts"]) {
    test(`Play finds a successor for a crashed leader, with ${setting}`, async () => {
      const page = await openCluster(`servers=3 ${setting}`);
      await perform(page, "crash n1 keep=0");
      await page.locator(".step", { hasText: "crash" }).waitFor();
      await play(page);
      await caption(page, /stable. n[23] leads term 2/);
    });
  }

  test("the space bar plays and pauses, and axe finds nothing while a server is down", async () => {
    const { address } = await explore(scenario("failover"));
    for (const colorScheme of ["light", "dark"]) {
      const page = await openPage(`${address}#.47`, { colorScheme, bypassCSP: true });
      await page.addScriptTag({ content: AXE });
      const { violations } = await page.evaluate(() => globalThis.axe.run());
      assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);

      await page.clock.install({ time: 0 });
      await page.clock.pauseAt(60_000);
      await page.keyboard.press("Space");
      await page.clock.runFor(2300);
      await atStep(page, 48);
      await page.keyboard.press("Space");
      await page.clock.runFor(10_000);
      assert.match(await page.locator("#moves output").textContent(), /^48 /);
    }
  });

  test("a saved report plays, and pauses at its violation", async (context) => {
    const folder = mkdtempSync(`${tmpdir()}/quorate `);
    context.after(() => rmSync(folder, { recursive: true }));
    const lines = ["elect n1 {n2}", "wipe n2", "election_timeout n3", "end"];
    const heading = ["scenario version=1", "setting servers=3 network=faulty"];
    writeFileSync(`${folder}/run.txt`, [...heading, ...lines].join("\n"));
    execFileSync(QUORATE, ["explore", `${folder}/run.txt`, "--html", `${folder}/run.html`]);
    const page = await openPage(`${pathToFileURL(`${folder}/run.html`)}#.0`);
    await play(page);
    await page.getByRole("button", { name: "Play", exact: true }).waitFor();
    assert.equal(await page.locator("#moves output").textContent(), "6 / 7");
    assert.match(await page.locator("#verdict").textContent(), /Violated: TermMonotonic/);
  });
});
