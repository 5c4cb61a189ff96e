// @ts-check
// Retakes the manual's pictures into the folder IMAGES. Run it with `just screenshots`.

import { execFileSync } from "node:child_process";
import { pathToFileURL } from "node:url";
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
  await save(await actAs("researcher"), "home");
  await save(await actAs("patient", { phone: true }), "my-data", 360, 720);
});

task("desk", "a picture of the desk's preview", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(["Choose files", "选择文件"], `${HOSPITAL}/patients/visits.csv`);
  await u.click(["Choose a purpose", "选择用途"]);
  await u.click(["Share with a research partner", "提供给合作单位做研究"]);
  await u.see(["Records released", "输出记录数"]);
  await save(u, "desk");
});

task("report", "a picture of the report that the tour writes", async ({ actAs, lang }) => {
  /** @param {string} line */
  const medveil = (line) =>
    execFileSync(MEDVEIL, ["--lang", lang, ...line.split(" ")], { cwd: HOSPITAL, stdio: "pipe" });
  const tables = ["patients", "visits", "diagnoses", "labs", "medications"];
  const files = tables.map((table) => `sample/${table}.csv`).join(" ");
  medveil("synth --patients 200 --seed 1 --formats csv --out sample --overwrite");
  medveil(`deid ${files} --plan hipaa-safe-harbor --key keys/data.key --out shown --overwrite`);
  const u = await actAs("visitor", { url: pathToFileURL(`${HOSPITAL}/shown/report.html`).href });
  await u.page.setViewportSize({ width: 940, height: 640 });
  const list = u.page.locator("dl", { hasText: "Records released" }).first();
  const figures = await list.boundingBox();
  await save(u, "report", 940, figures ? Math.ceil(figures.y + figures.height) + 16 : 640);
});
