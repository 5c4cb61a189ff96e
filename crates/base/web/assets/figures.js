// @ts-check
// Adds the node's own figures to what it says of itself. They come from `/metrics`.

/** @param {number} value @param {string} name */
function written(value, name) {
  const language = document.documentElement.lang;
  if (name.endsWith("_seconds")) return new Date(value * 1000).toLocaleDateString(language);
  if (name.endsWith("_bytes")) {
    const digits = { maximumFractionDigits: 1 };
    return `${(value / 1e9).toLocaleString(language, digits)} GB`;
  }
  return value.toLocaleString(language);
}

async function fill() {
  const answer = await fetch("/metrics");
  if (!answer.ok) return;
  const text = await answer.text();
  for (const place of document.querySelectorAll("[data-figure]")) {
    if (!(place instanceof HTMLElement)) continue;
    const name = place.dataset.figure ?? "";
    const value = new RegExp(`^medveil_${name} (\\d+)$`, "m").exec(text)?.[1];
    if (!value) continue;
    place.textContent = (place.dataset.text ?? "{}").replace("{}", written(Number(value), name));
  }
}

// Without the figures, the page still says how everything is.
fill().catch(() => undefined);
