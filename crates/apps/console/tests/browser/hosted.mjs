// A hosted contract in the console. .ci/hosted.sh runs it against its three hospitals.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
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

async function reloadUntil(page, text) {
  for (let tries = 0; !(await page.getByText(text).first().isVisible()); tries++) {
    assert.ok(tries < 120, await page.innerText("main"));
    await page.waitForTimeout(500);
    await page.reload();
  }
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

    for (const key of ["bo.key", "cy.key"]) {
      const reviewer = await signIn(language, key, `${APPLICATION}/study`);
      await reloadUntil(reviewer, say("Ready for review", "待审核"));
      assert.equal((await author.request.get(`${author.url()}/results.zip`)).status(), 422);
      await reviewer.getByRole("link", { name: title }).first().click();
      await reviewer.getByText(say("It contains a pseudonym.", "含有假名。")).waitFor();
      await inspect(reviewer, `review-${language}`);
      await reviewer.getByRole("button", { name: say("Approve", "批准") }).click();
      await reviewer.setInputFiles("[data-key-file]:enabled", join(NETWORK, key));
      await reviewer.getByText(say("Recorded on the ledger", "已上链存证")).waitFor();
    }

    const link = say("Download with report", "下载结果");
    await reloadUntil(author, link);
    assert.doesNotMatch(await author.content(), /persons: 1500/);
    medveil(`script verify ${await download(author, link)} --genesis net/north/genesis.toml`);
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
