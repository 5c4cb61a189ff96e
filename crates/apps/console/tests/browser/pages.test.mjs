// @ts-check
// What all pages share: menus, names, times, proofs, and the protection of half-filled forms.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { DEMO, browser, task } from "./harness.mjs";
import { User } from "./user.mjs";
import { faults, invite, visitor } from "./visitor.mjs";

const { MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;
const NAME = ["Contract name", "合同名称"];
const CONTINUE = ["Continue", "下一步"];

/** @param {User} u */
const menuOf = (u) => u.page.locator("header nav a").allTextContents();

/** @param {User} u */
const stored = (u) => u.page.evaluate(() => JSON.stringify(localStorage));

/** Another tab of the same browser, on the home page. @param {User} u */
async function newTab(u) {
  const page = await u.page.context().newPage();
  await page.goto(MEDVEIL_URL);
  return new User(page, u.run);
}

/** @param {User} u */
const newContract = (u) => u.click(["Offer data", "对外提供数据"]);

task("home", "each role has its own menu and pending work", async ({ actAs, say }) => {
  const committee = await actAs("committee");
  await committee.see(DEMO.waiting);
  const researcher = await actAs("researcher");
  await researcher.see(["Your work", "我的工作台"]);
  assert.ok(!(await researcher.text()).includes(DEMO.waiting[0]));
  assert.doesNotMatch(String(await menuOf(researcher)), /Approvals|Audit|Node|审批|审计|节点/);
  const patient = await actAs("patient", { phone: true });
  assert.equal(String(await menuOf(patient)), say("My data,How it works", "我的数据,使用说明"));
  assert.equal(await patient.page.getByRole("searchbox").count(), 0);
});

task("names", "a page has titles and local times, and folds its proof", async ({ actAs, say }) => {
  const u = await actAs("steward");
  await u.menu(["Releases", "发布包"]);
  await u.click(DEMO.released);
  await u.see(DEMO.dataset);
  const time = u.scope.locator("time", { hasText: ":" }).first();
  const at = new Date((await time.getAttribute("datetime")) ?? "");
  const timeZone = say("America/New_York", "Asia/Shanghai");
  assert.equal(await time.textContent(), at.toLocaleString("sv", { timeZone }));
  assert.doesNotMatch(await u.text(), /[\da-f]{10}…/);
  await u.scope.getByText(say("Proof and technical", "存证与技术细节")).last().click();
  const file = await u.download(["Download the evidence", "下载证据文件"]);
  execFileSync(MEDVEIL, ["verify", file, "--genesis", `${MEDVEIL_DEMO}/genesis.toml`]);

  // The title has just been resolved for the steward, but an uninvolved member may not read it.
  const outsider = await actAs("visitor", { url: `${MEDVEIL_URL}/sign-in?next=/releases` });
  const key = `${MEDVEIL_DEMO}/hospital-2/keys/administrator.key`;
  await outsider.upload(["key file", "密钥文件"], key);
  await outsider.see(DEMO.dataset);
  assert.ok(!(await outsider.text()).includes(DEMO.released[0]));
});

task("draft", "a closed tab loses nothing, and stores no plain text", async ({ actAs }) => {
  const [first, text] = [await actAs("steward"), '未完成 <b>"unfinished"'];
  await newContract(first);
  await first.fill(NAME, text);
  await first.page.waitForFunction(() => localStorage.length);
  assert.match(await stored(first), /^\{"medveil-draft-[\da-f]+":"[\da-f]+"\}$/);
  assert.ok(!(await stored(first)).includes(Buffer.from("unfinished").toString("hex")));
  const cookies = await first.page.context().cookies();
  assert.equal(cookies.find(({ name }) => name === "medveil-draft")?.expires, -1);
  await first.page.close();

  const u = await newTab(first);
  await newContract(u);
  await u.click(["Restore", "恢复"]);
  assert.equal(await u.scope.getByLabel(/Contract name|合同名称/).inputValue(), text);
  await u.menu(["Account", "账户"]);
  await u.click(["Sign out", "退出登录"]);
  await u.see(["Use a passkey", "使用通行密钥"]);
  assert.equal(await stored(u), "{}");
});

task("private", "a record number is never stored, and leaving it asks first", async ({ actAs }) => {
  const u = await actAs("front-desk");
  await u.menu(["Front desk", "服务台"]);
  await u.scope.getByLabel(/Record number|病案号/).pressSequentially("P123");
  const asked = u.page.waitForEvent("dialog");
  await u.page.close({ runBeforeUnload: true });
  await (await asked).dismiss();
  assert.equal(await stored(u), "{}");
});

task("expiry", "a form outlasts its session and the network", async ({ actAs, unique }) => {
  const u = await actAs("steward");
  const context = u.page.context();
  await newContract(u);
  await u.fill(NAME, unique);
  await context.setOffline(true);
  await u.click(CONTINUE);
  await u.see(["cannot be reached", "无法连接服务器"]);
  await context.setOffline(false);
  await u.page.evaluate(() => fetch("/api/v1/sessions/current", { method: "DELETE" }));
  await u.click(CONTINUE);
  await u.see(["Your session has ended", "登录已失效"]);
  await u.shot("expired");
  const opened = context.waitForEvent("page");
  await u.click(["Sign in again", "重新登录"]);
  await new User(await opened, u.run).sign();
  await u.click(CONTINUE);
  await u.click(["Review and sign", "核对并签署"]);
  await u.see(unique);
});

task("menus", "every menu entry opens an accessible page", async ({ actAs, lang }) => {
  const inspected = new Set();
  for (const person of ["operator", "regulator", "steward", "researcher", "patient", "visitor"]) {
    const u = await actAs(person, { phone: lang === "zh" });
    await u.page.emulateMedia({ colorScheme: lang === "zh" ? "dark" : "light" });
    await u.inspect();
    const links = await u.page.locator("header nav a, .ways a").all();
    const paths = new Set(await Promise.all(links.map((link) => link.getAttribute("href"))));
    for (const url of [...paths].map((path) => new URL(path ?? "", u.page.url()))) {
      const status = await u.page.evaluate(async (url) => (await fetch(url)).status, url.href);
      assert.equal(status, 200, `${person}: ${url}`);
      if (inspected.has(url.pathname)) continue;
      inspected.add(url.pathname);
      await u.page.goto(url.href);
      await u.inspect();
    }
  }
});

test("pages outside the menus are accessible on a phone", async () => {
  const viewport = { width: 360, height: 800 };
  const { context, page } = await visitor(await browser(), { viewport });
  for (const path of ["/", "/design", "/transactions", "/blocks/2", "/search?q=hba1c", "/none"]) {
    const response = await page.goto(MEDVEIL_URL + path);
    assert.equal(response?.status(), path === "/none" ? 404 : 200, path);
    assert.deepEqual(await faults(page), [], path);
  }
  await context.close();
});

test("the keyboard skips the menu, and so does a printout", async () => {
  const { context, page } = await visitor(await browser(), {});
  await page.goto(MEDVEIL_URL);
  for (const key of ["Tab", "Enter", "Tab"]) await page.keyboard.press(key);
  const focused = page.locator("main a:focus");
  assert.notEqual(await focused.evaluate((link) => getComputedStyle(link).outlineStyle), "none");
  await page.emulateMedia({ media: "print" });
  assert.ok(!(await page.locator("header nav").isVisible()));
  assert.ok(await page.locator("h1").isVisible());
  await context.close();
});

test("new events appear live, with names and local times", async () => {
  const { context, page } = await visitor(await browser(), { locale: "en-GB" });
  await page.goto(`${MEDVEIL_URL}/trail`);
  await page.waitForSelector(".live.on");
  const { patient } = invite("hospital-1");
  const text = await page.locator(`.new:has([href*="${patient}"])`).first().innerText();
  assert.match(text, /Linhai First People's Hospital/);
  assert.doesNotMatch(text, /UTC/);
  await context.close();
});
