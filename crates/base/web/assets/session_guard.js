// @ts-check
// Holds a form back if the sign-in has expired or the node is unreachable. The page stays as it
// is, so nothing is lost, not even chosen files.

import { element, notice, say } from "./notices.js";

const TIMEOUT_MS = 20_000;

export function guardForms() {
  const { account } = document.body.dataset;
  if (!account) return;
  /** @type {"idle" | "checking" | "passed"} */
  let state = "idle";
  /** @type {HTMLElement | undefined} */
  let warning;
  /** @param {SubmitEvent} event */
  const check = async (event) => {
    const form = event.target;
    // A signature needs no session, and its passkey prompt must directly follow the click.
    const guarded = "main form:is([method=post], [data-draft]):not([data-sign], [data-enrol])";
    if (state === "passed" || !(form instanceof HTMLFormElement) || !form.matches(guarded)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    if (state === "checking") return;
    state = "checking";
    form.setAttribute("data-checking", "");
    warning?.remove();
    warning = await obstacle(account);
    state = "passed";
    if (warning) form.appendChild(warning).scrollIntoView({ block: "center" });
    else form.requestSubmit(event.submitter?.isConnected ? event.submitter : null);
    state = "idle";
    setTimeout(() => form.removeAttribute("data-checking"), 100);
  };
  addEventListener("submit", (event) => void check(event), { capture: true });
}

/**
 * A notice, if a form cannot be submitted as this account now.
 *
 * @param {string} account
 */
async function obstacle(account) {
  const now = await fetch("/api/v1/sessions/current", { signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then((response) => (response.ok ? response.json() : undefined))
    .catch(() => undefined);
  if (now?.account === account) return undefined;
  if (!now) {
    const text = say(
      "The server cannot be reached. Your entries are still here: try again in a moment.",
      "暂时无法连接服务器。已填内容仍在，请稍后重新提交。",
    );
    return notice("alert", text);
  }
  const text = say(
    "Your session has ended. Your entries are still here: sign in to the same account in a new " +
      "tab, then return and submit again.",
    "登录已失效，已填内容仍在。请在新标签页登录同一账户，再回到本页提交。",
  );
  const link = { href: "/sign-in", target: "_blank", className: "button" };
  return notice("alert", text, element("a", link, say("Sign in again", "重新登录")));
}
