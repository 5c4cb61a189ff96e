// @ts-check
// Keeps the parameters of a page, and what was typed into it, when the visitor chooses a language
// or colours.

for (const link of document.querySelectorAll("a[data-keep]")) {
  if (!(link instanceof HTMLAnchorElement)) continue;
  const kept = new URLSearchParams(location.search);
  new URL(link.href).searchParams.forEach((value, name) => kept.set(name, value));
  link.search = kept.toString();
  // The typed values are sent again, so that the page comes back with them.
  const typed = document.querySelector("form[data-again]");
  if (!(typed instanceof HTMLFormElement)) continue;
  link.addEventListener("click", (event) => {
    event.preventDefault();
    const step = document.createElement("input");
    Object.assign(step, { type: "hidden", name: "step", value: typed.dataset.again });
    typed.append(step);
    typed.action = link.href;
    typed.submit();
  });
}
