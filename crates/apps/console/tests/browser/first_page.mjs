// @ts-check
// How soon the first page can be used by a browser that has nothing of it yet:
//
//   CHROMIUM=$(command -v chromium) node first_page.mjs http://localhost:8080 [RUNS]

import { chromium } from "playwright-core";

const [url = "http://localhost:8080", runs = "20"] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "" });

/** Opens the page with an empty cache. */
async function open() {
  const context = await browser.newContext();
  const page = await context.newPage();
  const tools = await context.newCDPSession(page);
  await tools.send("Performance.enable", { timeDomain: "threadTicks" });
  await page.goto(url, { waitUntil: "load" });
  const seen = await page.evaluate(async () => {
    const painted = () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime;
    while (!painted()) await new Promise(requestAnimationFrame);
    /** @type {any[]} */
    const [visit] = performance.getEntriesByType("navigation");
    /** @type {any[]} */
    const files = performance.getEntriesByType("resource");
    return {
      painted: painted() ?? 0,
      // By then the scripts have run, too.
      usable: Math.max(painted() ?? 0, visit.domContentLoadedEventEnd),
      answered: visit.responseEnd - visit.requestStart,
      files: files.length,
      bytes: files.reduce((sum, file) => sum + file.transferSize, visit.transferSize),
    };
  });
  const { metrics } = await tools.send("Performance.getMetrics");
  const worked = metrics.find(({ name }) => name === "TaskDuration")?.value ?? 0;
  await context.close();
  return { ...seen, worked: worked * 1000 };
}

/** @type {Awaited<ReturnType<typeof open>>[]} */
const all = [];
for (let run = 0; run < Number(runs); run += 1) all.push(await open());
await browser.close();
/** @param {keyof typeof all[0]} name */
const spread = (name) => {
  const values = all.map((one) => one[name]).sort((one, other) => one - other);
  const [least, median, most] = [0, values.length >> 1, values.length - 1].map((at) => Math.round(values[at] ?? 0));
  return { least, median, most };
};
console.log(JSON.stringify({
  answered_ms: spread("answered"),
  painted_ms: spread("painted"),
  usable_ms: spread("usable"),
  // The processor time of the page's thread, which a busy machine does not change.
  worked_ms: spread("worked"),
  files: spread("files").most,
  bytes: spread("bytes").most,
}, null, 1));
