// @ts-check
// Closes a patient's records when the permission to read them ends.

import { element, notice, say } from "./notices.js";

const INTERVAL_MS = 15_000;
/** Records stay visible so long after the source last confirmed the permission. */
const LEASE_MS = 45_000;

/** @param {HTMLElement} records */
function guard(records) {
  const { source, referral: id, withheld = "" } = records.dataset;
  const unconfirmed = notice(
    "alert",
    say(
      "The source hospital cannot be reached. The records return once it confirms your access.",
      "暂时无法连接来源医院。待其确认调阅权限后，病历将恢复显示。",
    ),
  );
  let confirmedAt = Date.now();

  function showIfConfirmed() {
    const isConfirmed = Date.now() - confirmedAt < LEASE_MS;
    if (isConfirmed && unconfirmed.isConnected) unconfirmed.replaceWith(records);
    if (!isConfirmed && records.isConnected) records.replaceWith(unconfirmed);
  }

  function close() {
    const text = say(
      "Your access to these records has ended or changed.",
      "您对该病历的调阅权限已终止或变更。",
    );
    const link = { href: location.href, className: "button" };
    const closed = notice("alert", text, element("a", link, say("Open again", "重新调阅")));
    (records.isConnected ? records : unconfirmed).replaceWith(closed);
    records.replaceChildren();
    timers.forEach(clearInterval);
  }

  async function check() {
    // A tab that has slept must not show its records before the answer comes.
    showIfConfirmed();
    const askedAt = Date.now();
    const response = await fetch("/api/v1/care/permissions", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ source, id }),
      signal: AbortSignal.timeout(INTERVAL_MS),
    }).catch(() => undefined);
    if (!response || response.status >= 500 || response.status === 429) return;

    /** @type {{ withheld: string[] } | undefined} */
    const permission = response.ok ? await response.json() : undefined;
    if (!permission?.withheld.every((name) => withheld.split(" ").includes(name))) return close();
    confirmedAt = askedAt;
    showIfConfirmed();
  }

  const timers = [setInterval(() => void check(), INTERVAL_MS), setInterval(showIfConfirmed, 1000)];
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && records.hasChildNodes()) void check();
  });
}

const records = document.querySelector("[data-referral]");
if (records instanceof HTMLElement) guard(records);
