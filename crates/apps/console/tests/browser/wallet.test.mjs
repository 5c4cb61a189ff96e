// @ts-check
// A family's wallets, from other machines: a guardian decides for a child, who then loses the
// phone.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { chromium } from "playwright-core";
import {
  ELSEWHERE,
  LONG,
  enrol,
  giveKey,
  givePasskeys,
  invite,
  isFine,
  visitor,
} from "./visitor.mjs";

const { CHROMIUM = "", MEDVEIL_URL = "" } = process.env;
const PHONE = { locale: "en-GB", viewport: { width: 360, height: 800 }, ...ELSEWHERE };

/** @type {import("playwright-core").Browser} */
let browser;
before(async () => {
  browser = await chromium.launch({ executablePath: CHROMIUM });
});
after(() => browser.close());

/** Signs with the passkey, and goes back when the ledger has taken it.
 * @param {import("playwright-core").Page} page */
async function sign(page) {
  await page.click("form[data-sign] button");
  await page.waitForURL("**/signed/**", LONG);
  assert.equal(await page.innerText("h1"), "Done");
  await page.click("main a.button");
}

test("a guardian decides for a patient, and agrees to the key of a new phone", async () => {
  const people = await Promise.all(
    [PHONE, PHONE, PHONE, ELSEWHERE].map((options) => visitor(browser, options)),
  );
  const [child, parent, newPhone, steward] = people.map((person) => person.page);
  const handle = await enrol(child, "hospital-1");
  const guardian = await enrol(parent, "hospital-1");
  const wallet = `${MEDVEIL_URL}/wallet/${handle}`;
  assert.equal((await parent.goto(wallet))?.status(), 403);

  await child.click("#guardians summary");
  await child.fill("textarea[name=guardians]", guardian);
  await isFine(child);
  await child.click("#guardians button");
  await sign(child);

  await parent.goto(wallet);
  await parent.locator("details.choice summary").first().click();
  await parent.click("details.choice[open] form button");
  await sign(parent);
  await child.reload();
  await child.waitForSelector("#consent-1");

  await newPhone.goto(`${MEDVEIL_URL}/wallet`);
  await givePasskeys(newPhone);
  await newPhone.click('a[href="/wallet/lost"]');
  await newPhone.fill("input[name=handle]", handle);
  await newPhone.click("main form button");
  await newPhone.click("form[data-enrol] button");
  const key = await newPhone.innerText("[data-new-key]");
  await isFine(newPhone);

  await steward.goto(`${MEDVEIL_URL}/sign-in?next=/patients/${handle}`);
  await giveKey(steward, "hospital-1");
  await steward.fill("input[name=wallet]", key);
  await isFine(steward);
  await steward.click("main form button");
  await steward.waitForSelector("form[data-sign]");
  await giveKey(steward, "hospital-1");
  await steward.waitForURL("**/signed/**", LONG);

  // The old phone is warned, and the new one cannot sign in yet.
  await child.reload();
  await child.waitForSelector(".alarm");
  await newPhone.goto(wallet);
  await newPhone.click("button[data-passkey]");
  await newPhone.waitForSelector("[role=alert]:not(:empty)");

  await parent.goto(wallet);
  await isFine(parent);
  await parent.click('form[action$="/agree"] button');
  await sign(parent);

  // A browser that has only the passkey, as after its synchronisation, opens the wallet too.
  await newPhone.evaluate(() => localStorage.clear());
  await newPhone.click("button[data-passkey]");
  await newPhone.waitForURL(wallet, LONG);
  await newPhone.click("#consent-1 button.danger");
  await newPhone.click("form[data-sign] button");
  await newPhone.waitForURL("**/signed/**", LONG);
  assert.equal(await newPhone.innerText("h1"), "Done");

  // The session of the lost phone ends.
  for (
    const end = Date.now() + LONG.timeout;
    !child.url().includes("/sign-in");
    await child.goto(wallet)
  ) {
    assert.ok(Date.now() < end, "the lost phone still opens the wallet");
    await child.waitForTimeout(500);
  }
  for (const { context, errors } of people) {
    assert.deepEqual(
      errors.filter((error) => !/status of 40[13]/.test(error)),
      [],
    );
    await context.close();
  }
});

test("a code opens one wallet, and a form that is sent again changes nothing", async () => {
  const { context, page } = await visitor(browser, PHONE);
  await givePasskeys(page);
  const { patient, code } = invite("hospital-1");
  const enter = async () => {
    await page.goto(`${MEDVEIL_URL}/wallet`);
    await page.fill("textarea[name=code]", code);
    await page.click('form[action="/wallet/code"] button');
  };
  await enter();
  await page.click("form[data-enrol] button");
  await page.waitForURL(`${MEDVEIL_URL}/wallet/${patient}`, LONG);

  // Two pages ask for a signature. The second is stale once the first is signed.
  await page.locator("details.choice summary").first().click();
  await page.click("details.choice[open] form button");
  const stale = await page
    .locator("form[data-sign] input[data-key]")
    .evaluate((draft) => draft.outerHTML);
  await page.goto(`${MEDVEIL_URL}/wallet/${patient}`);
  await page.locator("details.choice summary").nth(1).click();
  await page.click("details.choice[open] form button");
  const signing = page.waitForRequest("**/signed");
  await sign(page);
  const data = (await signing).postData() ?? "";
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const again = await page.request.post(`${MEDVEIL_URL}/signed`, { data, headers });
  assert.match(await again.text(), /Done/);

  await page.locator("details.choice summary").first().click();
  await page.click("details.choice[open] form button");
  await page.waitForSelector("form[data-sign] button:enabled");
  await page.locator("form[data-sign] input[data-key]").evaluate((draft, stale) => {
    const old = new DOMParser().parseFromString(stale, "text/html").querySelector("input");
    for (const name of ["value", "data-digest"])
      draft.setAttribute(name, old?.getAttribute(name) ?? "");
  }, stale);
  await page.click("form[data-sign] button");
  await page.waitForSelector("text=The signing page has expired");
  await page.click("main a.button");
  await page.waitForSelector("#consent-1");
  assert.equal(await page.locator("#consent-2").count(), 0);

  await context.clearCookies();
  await enter();
  assert.match(await page.innerText("#code-fault"), /has been used/);
  await context.close();
});
