const all = (selector) => [...document.querySelectorAll(selector)];

function count() {
  document.querySelector("#decided").value = all("input:checked").length;
}

document.addEventListener("change", count);

for (const picture of all("svg")) {
  picture.addEventListener("click", () => picture.parentElement.classList.toggle("large"));
}

document.querySelector("#rest").addEventListener("click", () => {
  for (const card of all("fieldset").filter((card) => !card.querySelector(":checked"))) {
    card.querySelector("[data-current]").checked = true;
  }
  count();
});

document.querySelector("#save").addEventListener("click", ({ target }) => {
  const lines = all("input:checked").map(({ value, name }) => `${value} ${name}\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([target.dataset.earlier, ...lines]));
  link.download = "image-decisions.txt";
  link.click();
});
