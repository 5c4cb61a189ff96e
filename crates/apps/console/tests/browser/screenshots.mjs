// @ts-check
// Retakes the manual's pictures into the folder IMAGES. Run it with `just screenshots`.

import { execFileSync } from "node:child_process";
import { pathToFileURL } from "node:url";
import { TOOLS, confirmColumns, confirmTables, settle } from "./desk.mjs";
import { scratch } from "./exports.mjs";
import { task } from "./harness.mjs";
import { startDesk } from "./visitor.mjs";

const { IMAGES = "", MEDVEIL = "", MEDVEIL_START = "" } = process.env;
const FOLDER = ["Choose a folder", "选择文件夹"];
const CREATE = ["Create the release", "生成发布包"];
const ZIP = ["Download all", "全部下载"];

/** @param {string} cwd @param {string} lang @param {string} line */
const medveil = (cwd, lang, line) =>
  execFileSync(MEDVEIL, ["--lang", lang, ...line.split(/\s+/)], { cwd, stdio: "pipe" });

/**
 * @param {import("./user.mjs").User} u
 * @param {string} name
 */
async function save({ page, run }, name, width = 1120, height = 670) {
  await page.setViewportSize({ width, height });
  await page.waitForLoadState();
  await page.evaluate(() => document.querySelector(".demo")?.remove());
  await page.evaluate(() => document.querySelectorAll("*").forEach((it) => it.scrollTo(0, 0)));
  await page.screenshot({ path: `${IMAGES}/${name}${run.lang === "zh" ? ".zh-CN" : ""}.png` });
}

task("console", "pictures of the console", async ({ actAs }) => {
  await save(await actAs("visitor", { url: MEDVEIL_START }), "demo");
  await save(await actAs("regulator"), "home", 1120, 760);
  await save(await actAs("patient", { phone: true }), "my-data", 360, 720);
});

task("desk", "pictures of the steward's two deliveries", async ({ actAs, lang, say }) => {
  const home = scratch();
  const synth = `synth --seed 1 --formats csv${lang === "en" ? " --english" : ""}`;
  medveil(home, lang, `${synth} --patients 3000 --out extract`);
  medveil(home, lang, `${synth} --patients 3200 --out february`);
  const desk = await startDesk(home);
  try {
    let u = await actAs("desk", { url: desk.address });
    await u.upload(FOLDER, `${home}/extract`);
    await confirmTables(u, "Lin");
    await u.fill(["Study name", "研究名称"], "glucose-2026");
    await u.fill(["Recipient", "接收方"], say("North University", "北方大学"));
    await u.click(["Study patients over time", "开展队列研究"]);
    await u.see(["Load a list", "载入清单"]);
    await settle(u);
    for (const header of ["birth_date", "sex"]) await u.check(header);
    await u.check([/Whole table: lab/, /整张表：lab/]);
    await settle(u);
    await save(u, "desk-columns", 1120, 760);
    await confirmColumns(u);
    await save(u, "desk", 1120, 800);
    await u.click(TOOLS);
    await u.click(["Compare before and after", "对比处理前后"]);
    await u.see(["Next patient", "下一名患者"]);
    await save(u, "desk-compare", 1120, 900);
    await u.click(["Back to the plan", "返回方案"]);
    await u.click(CREATE);
    await u.download(ZIP);

    u = await actAs("desk", { url: desk.address });
    await u.click(["Next delivery", "下一次交付"]);
    await u.upload(FOLDER, `${home}/february`);
    await u.see(["Since the last delivery", "与上次交付相比"]);
    await save(u, "desk-next", 1120, 760);
    await u.click(CREATE);
    await u.download(ZIP);
  } finally {
    await desk.stop();
  }
});

task("report", "a picture of the guide's report", async ({ actAs, lang }) => {
  const [home, source] = [scratch(), "extract --plan research-cohort --schema dictionary.toml"];
  medveil(home, lang, `synth --patients 3000 --seed 1 --formats csv --out extract${lang === "en" ? " --english" : ""}`);
  medveil(home, lang, `review ${source} --by Lin --set diagnoses.note=remove --confirm all`);
  medveil(home, lang, "key new --out hospital.key");
  medveil(home, lang, `deid ${source} --key hospital.key --study glucose-2026 --out release`);
  const u = await actAs("visitor", { url: pathToFileURL(`${home}/release.steward.html`).href });
  await u.page.setViewportSize({ width: 992, height: 640 });
  const first = await u.page.locator(".first").boundingBox();
  await save(u, "report", 992, first ? Math.ceil(first.y + first.height) + 24 : 640);
});
