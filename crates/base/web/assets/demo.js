// @ts-check
// The person whom a visitor of `medveil demo` is playing. The demo's own start page puts them into
// a cookie. Nodes neither set nor read it, and check this key's signatures like any other's.

import { cookie, element, say } from "./notices.js";

const COOKIE = "medveil-demo";

/** @returns {{en: string, zh: string, start: string, port: number, key?: string} | undefined} */
export function person() {
  try {
    const found = JSON.parse(decodeURIComponent(cookie(COOKIE) ?? ""));
    const isHere = location.origin === `http://localhost:${found.port}`;
    return isHere && /^http:\/\/localhost:\d+\//.test(found.start) ? found : undefined;
  } catch {
    return undefined;
  }
}

export function leave() {
  document.cookie = `${COOKIE}=; Path=/; Max-Age=0`;
}

export function showBanner() {
  const found = person();
  if (!found) return;
  const text = say(`Demo role: ${found.en} · `, `演示身份：${found.zh} · `);
  const link = element("a", { href: found.start }, say("Switch role", "切换身份"));
  document.querySelector("header")?.before(element("aside", { className: "demo" }, text, link));
}
