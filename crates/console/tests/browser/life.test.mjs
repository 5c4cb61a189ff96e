// @ts-check
// The whole life of a dataset, by four people through the pages alone: a data steward publishes a
// contract, a researcher applies, the committee approves, a patient sees the use and withdraws, and
// a regulator follows all of it. All of them come from other machines, so they see only what their
// roles may. Pages that `pages.test.mjs` does not open are checked for faults.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { chromium } from "playwright-core";
import { ELSEWHERE, LONG, enrol, giveKey, isFine, key, startDesk, visitor } from "./visitor.mjs";

const { CHROMIUM = "", MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;

/** @type {import("playwright-core").Browser} */
let browser;
before(async () => {
  browser = await chromium.launch({ executablePath: CHROMIUM });
});
after(() => browser.close());

/**
 * A member of an organisation's staff, who has signed in on the start page.
 * @param {string} organisation
 * @param {string} locale
 */
async function staff(organisation, locale) {
  const person = await visitor(browser, { locale, ...ELSEWHERE });
  await person.page.goto(MEDVEIL_URL);
  await person.page.click('header a[href^="/sign-in"]');
  await giveKey(person.page, organisation);
  await person.page.waitForURL(`${MEDVEIL_URL}/`);
  return person;
}

/**
 * Signs what the page asks for, and waits until the ledger has answered.
 * @param {import("playwright-core").Page} page
 * @param {string} organisation
 */
async function sign(page, organisation) {
  await page.waitForSelector("form[data-sign]");
  await giveKey(page, organisation);
  await page.waitForSelector("form[data-sign]", { state: "detached", ...LONG });
}

/**
 * A recipient opens a release on their own machine, where it is decrypted, and saves its files.
 * @param {string} release the address of its page
 * @param {string} organisation
 * @param {string} file
 */
async function open(release, organisation, file) {
  const desk = await startDesk();
  const { context, page, errors } = await visitor(browser, { locale: "en-GB" });
  await page.goto(desk.address);
  await page.click('a[href="/fetch"]');
  await isFine(page);
  await page.fill("input[name=release]", release);
  await page.fill("input[name=account]", key(organisation));
  await page.click("main form button");
  await page.waitForSelector(".mark.good", LONG);
  await isFine(page);
  const saved = page.waitForEvent("download");
  await page.click('a[href$="/zip"]');
  await (await saved).saveAs(file);
  assert.deepEqual(errors, []);
  await context.close();
  await desk.stop();
}

/**
 * @param {string} locale
 * @param {string} hospital the owner of the data, whose committee decides
 * @param {string} applicant the organisation that asks for them
 */
async function live(locale, hospital, applicant) {
  const label = `life-${locale.slice(0, 2)}-${Date.now()}`;
  const [steward, researcher, regulator] = await Promise.all([
    staff(hospital, locale),
    staff(applicant, locale),
    staff("regulator-1", locale),
  ]);

  // The patient opens a wallet on a phone, and permits research.
  const patient = await visitor(browser, { locale, viewport: { width: 360, height: 800 }, ...ELSEWHERE });
  const handle = await enrol(patient.page, hospital);
  await patient.page.locator("details.choice summary").first().click();
  await patient.page.click("details[open] form button");
  await patient.page.click("form[data-sign] button");
  await patient.page.waitForURL("**/signed/**", LONG);

  // The steward publishes a contract.
  const { page: desk } = steward;
  await desk.click('main a[href="/contracts"]');
  await desk.click('a[href^="/contracts/new"]');
  await desk.selectOption("select[name=template]", "clinical-research");
  await desk.fill("input[name=label]", label);
  await desk.locator("input[name=dataset]").first().check();
  await desk.click("form.panel button");
  // Few patients of the demo have agreed to anything yet.
  await desk.selectOption("select[name=consent]", "opt-out");
  await desk.fill("input[name=risk]", "20");

  // They see what the plan does, leave out the sex of the patients, and give the plan to their
  // node.
  await desk.click('button[formaction="/contracts/new/plan"]');
  await desk.waitForSelector("#outcome .figures");
  await isFine(desk);
  await desk.selectOption('.columns li:has(bdi:text-is("sex")) select', "redact");
  await desk.waitForSelector(".columns .own", LONG);
  const plan = desk.waitForEvent("download");
  await desk.click('button[formaction$="/file"]');
  await (await plan).saveAs(`${MEDVEIL_DEMO}/${hospital}/plans/${label}.toml`);
  await desk.click("#plan button[value=terms]");
  await desk.fill("textarea[name=policy]", "forbid (principal, action, resource)\nwhen { context.nothing };");
  await desk.click("button[value=try]");
  assert.match(await desk.locator("[role=alert]").first().innerText(), /line 2/);
  await desk.fill("textarea[name=policy]", "");
  await desk.click("button[value=try]");
  await desk.waitForSelector("#trial .mark.good");
  await isFine(desk);
  await desk.click("button[value=sign]");
  await desk.waitForSelector("form[data-sign]");
  await isFine(desk);
  await sign(desk, hospital);
  const contract = new URL(desk.url()).pathname;

  // The researcher finds the data, and applies.
  const { page: study } = researcher;
  await study.click('main a[href="/datasets"]');
  await study.click('nav a[href="/contracts"]');
  await study.click(`text=${label}`);
  await study.click('a[href$="/apply"]');
  await study.click("form.panel button");
  // The approval of the ethics committee is missing.
  assert.ok((await study.locator(".field .wrong, legend .wrong").count()) > 0);
  const approval = { name: "approval.txt", mimeType: "text/plain", buffer: Buffer.from(label) };
  await study.setInputFiles("input[data-digest=ethics]", approval);
  await study.waitForFunction(() => {
    const digest = document.querySelector("input[name=ethics]");
    return digest instanceof HTMLInputElement && digest.value.length === 64;
  });
  await study.click("form.panel button");
  await study.waitForSelector(".notice.good");
  await sign(study, applicant);
  const request = new URL(study.url()).pathname;
  assert.match(request, /^\/requests\//);

  // The committee approves.
  await desk.click('nav a[href="/contracts"]');
  await desk.click('a[href="/requests/waiting"]');
  await desk.click(`tr:has-text("${label}") a[href^="/requests/"]`);
  await desk.click('a[href$="/approve"]');
  await desk.waitForSelector(".notice.good");
  await sign(desk, hospital);

  // The researcher sees the decision, and soon the release. They open it on their own machine.
  await study.reload();
  await study.waitForSelector(".mark.good");
  const release = study.locator('a[href^="/releases/"]').first();
  for (const end = Date.now() + LONG.timeout; (await release.count()) === 0; await study.reload()) {
    assert.ok(Date.now() < end, "there is no release");
    await study.waitForTimeout(500);
  }
  await isFine(study);
  const released = (await release.getAttribute("href")) ?? "";
  const data = `${MEDVEIL_DEMO}/${label}.zip`;
  await open(`${MEDVEIL_URL}${released}`, applicant, data);
  const names = execFileSync("python3", ["-m", "zipfile", "-l", data]).toString();
  assert.match(names, /receipt\.json/);

  // The patient sees the use, and withdraws.
  await patient.page.goto(`${MEDVEIL_URL}/wallet/${handle}`);
  await patient.page.waitForSelector(`tr:has(a[href="${released}"]):has(a[href="#consent-1"])`);
  await isFine(patient.page);
  const kept = patient.page.waitForEvent("download");
  await patient.page.click(`a[href="/evidence${released}"]`);
  const proof = `${MEDVEIL_DEMO}/${label}-use.evidence`;
  await (await kept).saveAs(proof);
  execFileSync(MEDVEIL, ["verify", proof, "--genesis", `${MEDVEIL_DEMO}/genesis.toml`]);
  await patient.page.click("#consent-1 button.danger");
  await patient.page.waitForURL("**/signed/**", LONG);
  await patient.page.click("main a.button");
  await patient.page.waitForURL(`**/wallet/${handle}`);
  assert.equal(await patient.page.locator("#consent-1 button.danger").count(), 0);

  // The regulator finds each step on the trail, and takes the evidence.
  const { page: trail } = regulator;
  await trail.click('main a[href="/trail"]');
  for (const step of [contract, request, released, "/consents/"]) {
    await trail.waitForSelector(`.events a[href^="${step}"]`);
  }
  await trail.click(`.events a[href="${released}"]`);
  const saved = trail.waitForEvent("download");
  await trail.click(".proof a.button");
  const file = `${MEDVEIL_DEMO}/${label}.evidence`;
  await (await saved).saveAs(file);
  await isFine(trail);
  execFileSync(MEDVEIL, ["verify", file, "--genesis", `${MEDVEIL_DEMO}/genesis.toml`]);
  assert.ok(fs.statSync(file).size > 0);

  for (const person of [steward, researcher, regulator, patient]) {
    assert.deepEqual(person.errors.filter((error) => !error.includes("422")), []);
    await person.context.close();
  }
}

// Both at once: most of the time goes by while the ledger answers.
describe("a dataset lives its whole life through the pages", { concurrency: true }, () => {
  test("in English", () => live("en-GB", "hospital-1", "hospital-2"));
  test("in Chinese", () => live("zh-CN", "hospital-3", "hospital-4"));
});
