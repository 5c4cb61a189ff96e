// @ts-check
// What people learn at a glance: from the catalogue, before a vote, and from the overview.

import assert from "node:assert/strict";
import { DEMO, task } from "./harness.mjs";

/** @typedef {import("./user.mjs").User} User */

const DATASETS = ["Datasets", "数据集"];
const FIND = ["Find datasets", "查找数据集"];
const WORDS = ["Disease, test, code", "疾病、检验"];

/** @param {User} u @param {string} name */
const row = (u, name) => u.scope.getByRole("row").filter({ hasText: name }).first().innerText();

/** @param {User} u @param {string} name */
const figure = (u, name) => u.scope.locator(".figures > div", { hasText: name }).first();

task("code", "a researcher finds data by an ICD code", async ({ actAs }) => {
  const u = await actAs("researcher");
  await u.menu(DATASETS);
  await u.fill(WORDS, "J06.9");
  await u.click(FIND);
  await u.within(DEMO.dataset).see([/^J06 .*nose and throat.* about \d+0 patients/, /^J06 .*约 \d+0 名/]);
  assert.doesNotMatch(await u.text(), /Laboratory results|检验结果/);
});

task("year", "a researcher finds data of 2024", async ({ actAs }) => {
  const u = await actAs("researcher");
  await u.menu(DATASETS);
  await u.fill(["Year covered", "覆盖年份"], "2024");
  await u.click(FIND);
  await u.within(DEMO.dataset).see([/about \d+0 patients.*20\d\d–/, /约 \d+0 名患者.*20\d\d–/]);
  await u.fill(["Year covered", "覆盖年份"], "1990");
  await u.click(FIND);
  await u.see(["Try fewer words", "请减少关键词"]);
});

task("variable", "a researcher learns a variable's unit and completeness", async ({ actAs, say }) => {
  const u = await actAs("researcher");
  await u.menu(DATASETS);
  await u.click(DEMO.dataset);
  await u.see(["Distributions", "取值分布"]);
  assert.match(await row(u, "glucose"), /mmol\/L/);
  assert.match(await row(u, "hba1c"), say(/%\s+about \d+ %\s+kept/, /%\s+约 \d+ %\s+保留/));
  assert.match(await row(u, "admit_date"), say(/shifted/, /日期平移/));
  await u.see([/Removed from a release: name, resident_id/, /交付时删除：name、resident_id/]);
  await u.menu(DATASETS);
  await u.click(["Laboratory results", "检验结果"]);
  await u.see(["Common tests", "常见项目数"]);
  assert.match(await row(u, "8480-6"), /(Systolic blood pressure|收缩压)\s+mmHg\s+\d+0/);
});

task("risk", "a committee sees cohort size and risk before approving", async ({ actAs, say }) => {
  const u = await actAs("committee");
  await u.click(DEMO.waiting);
  await u.eventually(["Cohort size", "队列人数"]);
  assert.match(await figure(u, say("Cohort size", "队列人数")).innerText(), /(about|约) \d+0\s/);
  const risk = await figure(u, say("Re-identification risk", "重标识风险")).innerText();
  assert.match(risk, /(at most|不超过) \d*[05]\.0 %\s+\D+20\.0 %/);
  await u.see(["Someone who knows demographics and one visit", "若掌握人口学信息和一次就诊"]);
  assert.match(await u.scope.locator(".manifest").innerText(), /(Haibin|海滨)[^]+diagnosis_code/);
  assert.doesNotMatch(await u.text(), /Privacy budget|隐私预算/);
});

task("month", "a regulator sees the month's sharing, and its evidence", async ({ actAs, say }) => {
  const u = await actAs("regulator");
  await u.see(["Who sends what to whom", "数据流向"]);
  await u.scope.locator(".map li").getByText(say("Haibin Institute", "海滨公共")).waitFor();
  assert.match(await figure(u, say("Single-patient", "单个患者")).innerText(), /\d+–\d+/);
  assert.match(await figure(u, say("Open alerts", "待处理预警")).innerText(), /[1-9]/);
  await u.menu(["Overview", "总览"]);
  await u.see(["By month", "逐月统计"]);
  await u.select(["Period", "时间范围"], /^\d{4}-\d\d$/);
  await u.click(["Show", "查看"]);
  await u.see([/^Whole consortium · \d{4}-/, /^整个联盟 · \d{4}-/]);
  const deliveries = figure(u, say("Cohort deliveries", "队列数据交付")).getByRole("link");
  const count = Number(await deliveries.innerText());
  await deliveries.click();
  await u.see(["committed to a release", "已登记发布"]);
  assert.equal(await u.scope.locator("tbody tr").count(), Math.min(count, 50));
  await u.click(["committed to a release", "已登记发布"]);
  await u.see(["Proof and technical details", "存证与技术细节"]);
});

task("hospital", "a hospital's overview begins with its own flows", async ({ actAs }) => {
  const u = await actAs("steward", { phone: true });
  await u.see([/First People's Hospital · Last 12 months/, /第一人民医院 · 最近 12 个月/]);
  await u.menu(["Overview", "总览"]);
  await u.within(["latest: ", "最近一次："]).see([/First People's Hospital/, /第一人民医院/]);
  assert.doesNotMatch(await u.text(), /Open alerts|待处理预警/);
});

task("verdict", "a regulator reads a release's verdict and all that left", async ({ actAs }) => {
  const u = await actAs("regulator");
  await u.page.goto(new URL("/releases", u.page.url()).href);
  const known = u.scope.locator("tr", { hasText: /one visit|一次就诊/ });
  await known.last().locator("a").first().click();
  await u.see(["Someone who knows demographics and one visit", "若掌握人口学信息和一次就诊"]);
  assert.match(await u.scope.locator(".manifest").innerText(), /(Haibin|海滨)[^]+diagnosis_code/);
  assert.doesNotMatch(await u.text(), /Draft|草稿/);
});
