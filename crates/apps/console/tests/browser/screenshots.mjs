// @ts-check
// Retakes the manual's pictures into the folder IMAGES. Run it with `just screenshots`.

import { execFileSync } from "node:child_process";
import { pathToFileURL } from "node:url";
import { choose } from "./desk.mjs";
import { task } from "./harness.mjs";

const { IMAGES = "", MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_START = "" } = process.env;
const HOSPITAL = `${MEDVEIL_DEMO}/hospital-1`;

/**
 * @param {import("./user.mjs").User} u
 * @param {string} name
 */
async function save({ page, run }, name, width = 1120, height = 670) {
  await page.setViewportSize({ width, height });
  await page.waitForLoadState();
  await page.evaluate(() => document.querySelector(".demo")?.remove());
  await page.screenshot({ path: `${IMAGES}/${name}${run.lang === "zh" ? ".zh-CN" : ""}.png` });
}

task("console", "pictures of the console", async ({ actAs }) => {
  await save(await actAs("visitor", { url: MEDVEIL_START }), "demo");
  await save(await actAs("regulator"), "home", 1120, 760);
  await save(await actAs("patient", { phone: true }), "my-data", 360, 720);
});

task("desk", "a picture of the desk's preview", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(["Choose files", "选择文件"], `${HOSPITAL}/patients/visits.csv`);
  await choose(u);
  await save(u, "desk", 1120, 760);
  await u.click(["Compare before and after", "对比处理前后"]);
  await u.see(["Next patient", "下一名患者"]);
  const charts = await u.page.locator("figure").first().boundingBox();
  await save(u, "desk-compare", 1120, charts ? Math.ceil(charts.y + charts.height) + 8 : 670);
});

task("report", "a picture of the guide's report", async ({ actAs, lang }) => {
  /** @param {string} line */
  const medveil = (line) =>
    execFileSync(MEDVEIL, ["--lang", lang, ...line.split(" ")], { cwd: HOSPITAL, stdio: "pipe" });
  medveil("synth --patients 200 --seed 1 --formats csv --out sample --overwrite");
  const options = "--plan research-cohort --key keys/data.key --study glucose-2026";
  medveil(`deid sample ${options} --out shown --overwrite`);
  const u = await actAs("visitor", { url: pathToFileURL(`${HOSPITAL}/shown.steward.html`).href });
  await u.page.setViewportSize({ width: 992, height: 640 });
  const first = await u.page.locator(".first").boundingBox();
  await save(u, "report", 992, first ? Math.ceil(first.y + first.height) + 24 : 640);
});
