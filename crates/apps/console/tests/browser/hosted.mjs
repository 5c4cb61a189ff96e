// A hosted contract in the console. .ci/hosted.sh runs it against its three hospitals.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { chromium } from "playwright-core";

import { ELSEWHERE, isFine, visitor } from "./visitor.mjs";

const { CHROMIUM, LANGS = "en zh", MEDVEIL, MEDVEIL_NODE, NETWORK, PROJECT, SHOTS } = process.env;
const SCRIPT = `person <- read.csv("data/person.csv")
cat("persons:", nrow(person), "\\n")
write.csv(table(sex = person$gender_concept_id), "output/counts.csv", row.names = FALSE)
write.csv(head(person), "output/head.csv")
`;
const APPLICATION = `/requests/${PROJECT}`;

const browser = await chromium.launch({ executablePath: CHROMIUM });
after(() => browser.close());

const keyOf = (member) => `net/${member}/keys/administrator.key`;
const medveil = (line) => execFileSync(MEDVEIL, line.split(" "), { cwd: NETWORK, stdio: "pipe" });
const invitation = `patient invite --code-out code.txt --json --account ${keyOf("south")}`;
const { patient } = JSON.parse(medveil(invitation));
medveil("patient enrol --code code.txt --out wallet.key");

async function signIn(locale, key, path) {
  const { page } = await visitor(browser, { locale, baseURL: MEDVEIL_NODE, ...ELSEWHERE });
  await page.goto(`/sign-in?next=${path}`);
  await page.setInputFiles("[data-key-file]:enabled", join(NETWORK, key));
  await page.waitForURL(MEDVEIL_NODE + path);
  return page;
}

/** Signs, and waits for a text of the page that follows. */
async function sign(page, key, text) {
  await page.setInputFiles("[data-key-file]:enabled", join(NETWORK, key));
  await page.getByText(text, { exact: true }).waitFor();
}

async function hasDuty(page, path) {
  const { items } = await (await page.request.get("/api/v1/duties")).json();
  return items.some((duty) => duty.page === path);
}

async function waitForDuty(page, path, isOpen) {
  for (let tries = 0; (await hasDuty(page, path)) !== isOpen; tries++) {
    assert.ok(tries < 120, `the duty for ${path} is ${isOpen ? "missing" : "still open"}`);
    await page.waitForTimeout(500);
  }
}

async function findDuty(page, path) {
  await waitForDuty(page, path, true);
  await page.goto("/");
  return page.locator(`a[href="${path}"]`);
}

async function download(page, name) {
  const started = page.waitForEvent("download");
  await page.getByRole("link", { name }).click();
  const file = await started;
  execFileSync("python3", ["-m", "zipfile", "--extract", await file.path(), NETWORK]);
  return file.suggestedFilename().replace(".zip", "");
}

async function inspect(page, name) {
  if (SHOTS) await page.screenshot({ path: join(SHOTS, `hosted-${name}.png`), fullPage: true });
  await isFine(page);
}

for (const language of LANGS.split(" ")) {
  const say = (en, zh) => (language === "zh" ? zh : en);

  test(`a script is submitted, signed for twice and verified (${language})`, async () => {
    const title = say("Persons by sex", "各性别人数");
    const author = await signIn(language, keyOf("institute"), APPLICATION);
    assert.equal(await author.getByText(say("Download data", "下载数据")).count(), 0);
    await author.getByRole("link", { name: say("Scripts and results", "脚本与结果") }).click();
    await download(author, say("Download the dummy tables", "下载模拟表"));
    const file = { name: "main.R", mimeType: "text/plain", buffer: Buffer.from(SCRIPT) };
    await author.getByLabel(say("Your script", "脚本及其所需的文件")).setInputFiles(file);
    await author.getByLabel(say("What does it compute?", "脚本计算什么？")).fill(title);
    await inspect(author, `submit-${language}`);
    await author.getByRole("button", { name: say("Submit", "提交") }).click();
    await author.getByText(/persons: \d+/).waitFor();

    // Only the reviewers learn that the script has ended.
    const run = new URL(author.url()).pathname;
    const administrator = await signIn(language, keyOf("north"), "/");
    for (const key of ["bo.key", "cy.key"]) {
      const reviewer = await signIn(language, key, "/");
      const duty = await findDuty(reviewer, run);
      assert.match(await reviewer.innerText("main"), say(/Review a script's/, /审核脚本的结果/));
      assert.equal((await author.request.get(`${run}/results.zip`)).status(), 422);
      assert.ok(!(await hasDuty(author, run)) && !(await hasDuty(administrator, run)));
      await duty.click();
      await reviewer.getByText(say("It contains a pseudonym.", "含有假名。")).waitFor();
      await inspect(reviewer, `review-${language}`);
      await reviewer.getByRole("button", { name: say("Approve", "批准") }).click();
      await sign(reviewer, key, say("Recorded on the ledger", "已上链存证"));
      await waitForDuty(reviewer, run, false);
    }

    const link = say("Download with report", "下载结果");
    await (await findDuty(author, run)).click();
    await waitForDuty(author, run, false);
    assert.doesNotMatch(await author.content(), /persons: 1500/);
    medveil(`script verify ${await download(author, link)} --genesis net/north/genesis.toml`);
  });

  test(`a hosted contract is published and amended (${language})`, async () => {
    const key = keyOf("north");
    const show = (label) =>
      JSON.parse(medveil(`contract show north/${label} --json --account ${key}`));
    const model = show("exact");
    const page = await signIn(language, key, "/contracts/new");
    const press = (en, zh) => page.getByRole("button", { name: say(en, zh) }).click();
    await page.getByLabel(say("Contract name", "合同名称")).fill(`Scripts ${language}`);
    await page.getByLabel(say("Recipients get", "提供内容")).selectOption("hosted");
    await press("Continue", "下一步");

    await page.locator("[name=runner]").selectOption(model.hosting.runner);
    await page.locator(model.hosting.reviewers.map((id) => `input[value="${id}"]`).join()).check();
    await press("Review and sign", "核对并签署");
    await page.getByText(say("Name 2 to 32", "须 2 至 32")).waitFor();
    await page.locator("[name=others]").fill(readFileSync(join(NETWORK, "cy.pub"), "utf8").trim());
    await inspect(page, `staff-${language}`);
    await press("Review and sign", "核对并签署");
    await sign(page, key, say("Privacy limits", "隐私保护"));

    await inspect(page, `terms-${language}`);
    await press("Review and sign", "核对并签署");
    await page.getByText(say("Only the host gets the records", "病历只交给托管方")).waitFor();
    await inspect(page, `contract-${language}`);
    await sign(page, key, say("Amend", "修订条款"));
    const first = show(`scripts-${language}`);
    assert.deepEqual(first.hosting, model.hosting);

    await page.getByRole("link", { name: say("Amend", "修订条款") }).click();
    await page.locator("[name=approval]").selectOption("automatic");
    await press("Review and sign", "核对并签署");
    await sign(page, key, say("Amend", "修订条款"));
    const { revision, terms } = show(`scripts-${language}`).value;
    const approvals = { committee: [], needed: 0 };
    assert.deepEqual([revision, terms], [2, { ...first.value.terms, approvals }]);
  });

  test(`a patient and the regulator see the use (${language})`, async () => {
    for (const [name, key, path] of [
      ["wallet", "wallet.key", `/wallet/${patient}`],
      ["regulator", keyOf("regulator"), APPLICATION],
    ]) {
      const page = await signIn(language, key, path);
      await page.getByText(say(/only to North.*run: [1-9]/, /只交给North.*分析 [1-9]/)).waitFor();
      await inspect(page, `${name}-${language}`);
      assert.equal((await page.goto(`${APPLICATION}/study`)).status(), 403);
    }
  });
}
