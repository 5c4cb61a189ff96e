// @ts-check
// The demo's start page, its limits, and its sample content.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { test } from "node:test";
import { DEMO, task } from "./harness.mjs";

const { MEDVEIL_DEMO = "", MEDVEIL_START = "", MEDVEIL_URL = "" } = process.env;

/**
 * The status of a response, and whether it sets a cookie.
 *
 * @param {string | URL} url
 * @param {Record<string, string>} [headers]
 */
async function request(url, headers) {
  const [response] = await once(http.get(url, { headers }), "response");
  return [response.resume().statusCode, "set-cookie" in response.headers];
}

task("demo", "one click takes a role, and another switches it", async ({ actAs, say }) => {
  const u = await actAs("visitor", { url: MEDVEIL_START });
  await u.scope.getByAltText(say("QR code", "二维码")).waitFor();
  await u.click(["Researcher", "研究者"]);
  for (const word of say(["diabetes", "hba1c"], ["糖尿病"])) {
    await u.page.getByPlaceholder(say("Search all", "全站搜索")).fill(word);
    await u.press("Enter");
    await u.see(say(`Search: ${word}`, `搜索：${word}`));
    await u.see(DEMO.dataset);
  }
  await u.page.getByRole("link", { name: say("Switch role", "切换身份") }).click();
  await u.click(["Committee member", "审批委员"]);
  await u.see(DEMO.waiting);
});

test("a role needs the secret, the demo's host name and a click on its own page", async () => {
  const role = new URL("operator", MEDVEIL_START);
  assert.deepEqual(await request(role, { "sec-fetch-site": "same-origin" }), [303, true]);
  for (const path of ["/", "/operator", `/${"0".repeat(32)}/operator`]) {
    assert.deepEqual(await request(new URL(path, role)), [403, false], path);
  }
  for (const site of ["cross-site", "same-site"]) {
    assert.deepEqual(await request(role, { "sec-fetch-site": site }), [403, false], site);
  }
  assert.deepEqual(await request(role, { host: `other.test:${role.port}` }), [403, false]);
  assert.deepEqual(await request(MEDVEIL_URL + role.pathname), [404, false], "a node has no roles");
});

test("the sample release still shows that people with diabetes have higher glucose", () => {
  const text = fs.readFileSync(`${MEDVEIL_DEMO}/people/release/visits.csv`, "utf8");
  const [header, ...rows] = text.trim().split(/\r?\n/).map((line) => line.split(","));
  const [code, glucose] = [header.indexOf("diagnosis_code"), header.indexOf("glucose")];
  const [diabetic, others] = [true, false].map((wanted) => {
    const group = rows.filter((row) => row[glucose] && row[code].startsWith("E1") === wanted);
    return group.reduce((sum, row) => sum + Number(row[glucose]), 0) / group.length;
  });
  assert.ok(diabetic > others + 1, `${diabetic}, ${others}`);
  assert.ok(rows.filter((row) => row[code] === "*").length < rows.length / 5);
});
