// @ts-check
// Adds new entries to a trail as they happen. The server makes them, so that they look the same.

/**
 * @param {HTMLElement} list the entries, the newest first
 * @param {HTMLElement} status says whether the page is connected
 */
function follow(list, status) {
  const filters = list.dataset.live ?? "";
  const most = 200;
  let asking = false;
  let again = false;

  async function add() {
    if (asking) {
      again = true;
      return;
    }
    asking = true;
    do {
      again = false;
      const first = list.firstElementChild;
      const after = first instanceof HTMLElement ? (first.dataset.id ?? "0:0") : "0:0";
      const answer = await fetch(`/trail/new?${filters}after=${encodeURIComponent(after)}`);
      if (!answer.ok) break;
      const page = new DOMParser().parseFromString(`<ol>${await answer.text()}</ol>`, "text/html");
      const entries = page.querySelectorAll("li");
      for (const entry of entries) entry.classList.add("new");
      list.prepend(...entries);
      while (list.children.length > most) list.lastElementChild?.remove();
    } while (again);
    asking = false;
  }

  const events = new EventSource(`/api/v1/events?${filters}`);
  const say = (/** @type {string | undefined} */ text, /** @type {boolean} */ good) => {
    status.textContent = text ?? "";
    status.classList.toggle("on", good);
  };
  events.addEventListener("open", () => say(status.dataset.waiting, true));
  events.addEventListener("error", () => say(status.dataset.lost, false));
  // Each kind of event has a name of its own, which the list knows.
  for (const kind of (list.dataset.kinds ?? "").split(" ").filter(Boolean)) {
    events.addEventListener(kind, () => void add().catch(() => say(status.dataset.lost, false)));
  }
  addEventListener("pagehide", () => events.close());
}

const list = document.querySelector("[data-live]");
const status = document.querySelector(".live");
if (list instanceof HTMLElement && status instanceof HTMLElement) follow(list, status);
