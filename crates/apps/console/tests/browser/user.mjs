// @ts-check
// A person who operates the pages by their visible labels only.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { LONG, faults } from "./visitor.mjs";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {import("playwright-core").Locator} Locator */
/** @typedef {string | RegExp} Text */
/** @typedef {Text | Text[]} Label one text, or the English and the Chinese one */
/** @typedef {{name: string, lang: string, steps: number}} Run */

const { SHOTS } = process.env;
/** The pages that axe has checked in this process. */
const checked = new Set();

export class User {
  /**
   * @param {Page} page
   * @param {Run} run
   * @param {Locator} [scope]
   */
  constructor(page, run, scope) {
    this.page = page;
    this.run = run;
    this.scope = scope ?? page.getByRole("main");
  }

  /** The same person, looking at the innermost group with this text. @param {Label} label */
  within(label) {
    const kinds = "tr, li, fieldset, section, article, form, details, .panel";
    const options = { hasText: this.#text(label) };
    const inner = this.page.locator(kinds, options);
    const groups = this.scope.locator(kinds, options).filter({ hasNot: inner, visible: true });
    return new User(this.page, this.run, groups.first());
  }

  /** @param {Label} label */
  async menu(label) {
    await this.page.waitForLoadState();
    const header = new User(this.page, this.run, this.page.getByRole("banner"));
    const link = header.scope.getByRole("link", { name: this.#text(label), exact: true });
    if (!(await link.count())) await header.click(["More", "更多"]);
    await header.click(label);
  }

  /** Clicks a link, a button or the summary of a fold. @param {Label} label */
  async click(label) {
    const target = await this.#find(label, (name, exact) => {
      const summary = this.scope.locator("summary");
      return this.scope
        .getByRole("link", { name, exact })
        .or(this.scope.getByRole("button", { name, exact }))
        .or(exact ? summary.getByText(name, { exact }) : summary.filter({ hasText: name }));
    });
    await this.#step(() => target.click());
  }

  /** @param {Label} label @param {string} value */
  async fill(label, value) {
    const field = await this.#field(label, "textarea, input:not([type=checkbox], [type=radio])");
    await this.#step(() => field.fill(value));
  }

  /** @param {Label} label @param {Label} option */
  async select(label, option) {
    const [field, wanted] = [await this.#field(label, "select"), this.#text(option)];
    const exact = field.getByText(wanted, { exact: true });
    const found = (await exact.count()) ? exact : field.locator("option", { hasText: wanted });
    await this.#step(async () => field.selectOption(await found.first().elementHandle()));
  }

  /** @param {Label} label */
  async check(label, state = true) {
    const field = await this.#field(label, "[type=checkbox], [type=radio]");
    await this.#step(() => field.setChecked(state));
  }

  /** @param {Label} label */
  uncheck(label) {
    return this.check(label, false);
  }

  /** @param {Label} label @param {Parameters<Locator["setInputFiles"]>[0]} files */
  async upload(label, files) {
    const field = await this.#field(label, "[type=file]:enabled");
    await this.#step(() => field.setInputFiles(files));
  }

  /** @param {string} key */
  press(key) {
    return this.#step(() => this.page.keyboard.press(key));
  }

  /** Opens the URL of a QR code. @param {string} url */
  scan(url) {
    return this.#step(() => this.page.goto(url));
  }

  /** Signs with the demo's key or a passkey, and waits for the outcome. */
  async sign() {
    const name = /^(Sign|Sign with this device|签署|用本设备签署)$/;
    await this.click(name);
    await this.page.getByRole("button", { name }).first().waitFor({ state: "hidden", ...LONG });
    await this.page.waitForLoadState();
  }

  /** Returns the path of the downloaded file. @param {Label} label */
  async download(label) {
    const [file] = await Promise.all([this.page.waitForEvent("download", LONG), this.click(label)]);
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "download-"));
    const saved = path.join(folder, file.suggestedFilename());
    await file.saveAs(saved);
    return saved;
  }

  /** @param {Label} label */
  async see(label) {
    await this.#find(label, (text) => this.scope.getByText(text));
  }

  /** Reloads the page until it shows the text. @param {Label} label */
  async eventually(label) {
    const found = this.scope.getByText(this.#text(label)).filter({ visible: true }).first();
    const appears = () => found.waitFor({ timeout: 1500 }).then(() => true, () => false);
    for (const end = Date.now() + LONG.timeout; !(await appears()); await this.page.reload()) {
      assert.ok(Date.now() < end, `${this.#text(label)} did not appear`);
    }
    await this.inspect();
  }

  text() {
    return this.scope.innerText();
  }

  /** With SHOTS set, saves the page light on a desktop and dark on a phone. @param {string} name */
  async shot(name) {
    const size = this.page.viewportSize();
    if (!SHOTS || !size) return;
    const file = `${SHOTS}/${this.run.name}-${this.run.lang}-${name}`;
    for (const width of [360, 1280]) {
      await this.page.setViewportSize({ width, height: 800 });
      await this.page.emulateMedia({ colorScheme: width === 360 ? "dark" : "light" });
      await this.page.screenshot({ path: `${file}-${width}.png`, fullPage: true });
    }
    await this.page.setViewportSize(size);
  }

  /** Checks accessibility and width, once for each kind of page. */
  async inspect() {
    try {
      await this.page.waitForLoadState();
      const route = new URL(this.page.url()).pathname.replaceAll(/[\da-f]{16,}|\d+/g, "ID");
      const headings = await this.page.locator("h1, h2").allTextContents();
      const kind = `${this.run.lang} ${this.page.viewportSize()?.width} ${route} ${headings}`;
      if (checked.has(kind)) return;
      assert.deepEqual(await faults(this.page), [], kind);
      checked.add(kind);
      await this.shot(String(checked.size).padStart(2, "0") + route.replaceAll("/", "-"));
    } catch (error) {
      // A progress page may move on by itself. The next action checks its successor.
      if (!/context was destroyed|axe is not defined/.test(String(error))) throw error;
    }
  }

  /** @param {Label} label */
  #text(label) {
    return Array.isArray(label) ? label[this.run.lang === "zh" ? 1 : 0] : label;
  }

  /** @param {Label} label @param {string} kinds */
  #field(label, kinds) {
    const controls = this.page.locator(kinds);
    return this.#find(label, (text, exact) => this.scope.getByLabel(text, { exact }).and(controls));
  }

  /**
   * The first visible match, preferring an exact one.
   *
   * @param {Label} label
   * @param {(text: Text, exact: boolean) => Locator} locate
   */
  async #find(label, locate) {
    const [exact, loose] = [true, false].map((isExact) =>
      locate(this.#text(label), isExact).filter({ visible: true }).first(),
    );
    await loose.waitFor();
    await this.inspect();
    return (await exact.count()) ? exact : loose;
  }

  /** @param {() => Promise<unknown>} action */
  async #step(action) {
    this.run.steps += 1;
    await action();
    // A form is submitted only after the session check, which Playwright does not wait for.
    await this.page.locator("form[data-checking]").waitFor({ state: "detached", ...LONG });
  }
}
