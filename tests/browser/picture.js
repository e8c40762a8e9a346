// Makes the pictures of the README: a failover, in light and dark mode.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { chromium } from "playwright-core";

const STEP = 53;
const SIZE = { width: 1440, height: 775 };

const story = "tests/scenarios/failover.txt";
const server = spawn(process.env.QUORATE, ["explore", "--port", "0", story]);
const [output] = await once(server.stdout, "data");
const [address] = /http:\S+/.exec(output);
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
for (const colorScheme of ["light", "dark"]) {
  const page = await browser.newPage({ viewport: SIZE, colorScheme, reducedMotion: "reduce" });
  await page.goto(`${address}#.${STEP}`);
  await page.locator(`.step[aria-current][data-step="${STEP}"]`).waitFor({ timeout: 30_000 });
  await page.screenshot({ path: `models/explorer/picture-${colorScheme}.png` });
}
await browser.close();
server.kill();
