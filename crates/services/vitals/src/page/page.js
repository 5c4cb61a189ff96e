// Opens the viewing and draws its lines. Readings stay in memory only, and go when it ends.
"use strict";

const HOUR = 3600000;
const root = document.documentElement;
const byId = id => document.getElementById(id);

/** The readings of each sign, in the order of their times. */
const readings = new Map();
let minutes = 5;
let until = 0;
let ended = false;
/** The last beat, and when anything last came. The hospital's clock counts, not this one. */
let beat = null;
let heard = performance.now();

const now = () => beat.time_ms + performance.now() - beat.at;
const clock = time => new Date(time).toLocaleTimeString("en-GB");
const moment = time => new Date(time).toLocaleString("sv-SE");

/** Puts a text in both languages into an element, unless it is there. */
function say(element, en, zh) {
  if (element.textContent === en + zh) return element;
  element.replaceChildren(...[["en", en], ["zh", zh]].map(([className, textContent]) =>
    Object.assign(document.createElement("span"), { className, textContent })));
  return element;
}

function state(en, zh, wrong) {
  say(byId("state"), en, zh).classList.toggle("wrong", wrong);
}

function end(en, zh) {
  if (ended) return;
  ended = true;
  readings.clear();
  byId("data").remove();
  state(`Ended: ${en}.`, `已结束：${zh}。`, true);
}

const handlers = {
  begin(line) {
    until = line.until_ms;
    byId("data").hidden = false;
  },
  reading(line) {
    if (!readings.has(line.sign)) readings.set(line.sign, []);
    const list = readings.get(line.sign);
    list.splice(list.findLastIndex(other => other.time_ms <= line.time_ms) + 1, 0, line);
  },
  retraction(line) {
    const rest = readings.get(line.sign)?.filter(other => other.time_ms !== line.time_ms);
    if (rest?.length) return readings.set(line.sign, rest);
    readings.delete(line.sign);
    if (byId(line.sign)) byId(line.sign).hidden = true;
  },
  trouble(line) {
    const when = [line.time_ms, line.until_ms].filter(Boolean).map(clock).join(" – ");
    const list = byId("troubles").querySelector("ul");
    list.prepend(say(document.createElement("li"), `${when} ${line.en}`, `${when} ${line.zh}`));
    list.children[20]?.remove();
    byId("troubles").hidden = false;
  },
  beat(line) {
    beat = { ...line, at: performance.now() };
    const parts = [
      [true, `Live. Permitted until ${moment(until)}.`, `实时。获准查看至 ${moment(until)}。`],
      [!line.devices, "The patient has no paired device.", "该患者没有已配对的设备。"],
      [line.silent, `Silent devices: ${line.silent} of ${line.devices}.`,
        `${line.devices} 台设备中有 ${line.silent} 台无新读数。`],
      [line.withheld, "The contract's plan withholds readings.", "合同的方案隐去了部分读数。"],
    ].filter(([holds]) => holds);
    state(parts.map(it => it[1]).join(" "), parts.map(it => it[2]).join(""), parts.length > 1);
    draw();
  },
  pause: line => state(`Paused: ${line.en}.`, `已暂停：${line.zh}。`, true),
  end: line => end(line.en, line.zh),
};

function draw() {
  if (ended || !beat) return;
  const to = now();
  for (const [sign, list] of readings) {
    // The newest one stays, however old it is.
    const kept = list.findIndex(reading => reading.time_ms >= to - HOUR);
    list.splice(0, kept < 0 ? list.length - 1 : kept);
    if (byId(sign)) chart(byId(sign), list, to - minutes * 60000, to);
  }
}

function chart(figure, list, from, to) {
  const newest = list.at(-1);
  const seconds = Math.max(0, Math.round((to - newest.time_ms) / 1000));
  const rounded = value => Math.round(value * 10) / 10;
  figure.hidden = false;
  figure.classList.toggle("stale", to - newest.time_ms > 3 * newest.every_ms + 2000);
  figure.querySelector("strong").textContent = rounded(newest.value);
  const [count, en, zh] = seconds < 120 ? [seconds, "s", "秒"] : [seconds / 60 | 0, "min", "分钟"];
  say(figure.querySelector(".age"), `${count} ${en} ago`, `${count} ${zh}前`);

  const shown = list.filter(reading => reading.time_ms >= from);
  const bound = pick => shown.reduce((most, reading) => pick(most, reading.value), newest.value);
  const [low, high] = [Math.floor(bound(Math.min) - 1), Math.ceil(bound(Math.max) + 1)];
  const paths = { line: "", dots: "", late: "" };
  shown.forEach((reading, at) => {
    const x = 40 + 436 * Math.min(1, (reading.time_ms - from) / (to - from));
    const y = 120 - 110 * (reading.value - low) / (high - low);
    const place = `${x.toFixed(1)} ${y.toFixed(1)}`;
    const goesOn = at > 0 && reading.time_ms - shown[at - 1].time_ms <= 3 * reading.every_ms;
    paths.line += (goesOn ? "L" : "M") + place;
    if (reading.late) paths.late += `M${place}m-3 0a3 3 0 1 0 6 0a3 3 0 1 0-6 0`;
    else if (!goesOn || reading === newest) paths.dots += `M${place}h0`;
  });
  for (const name in paths) figure.querySelector("." + name).setAttribute("d", paths[name]);
  const labels = [high, low, clock(from), clock(to)];
  figure.querySelectorAll("text").forEach((text, at) => text.textContent = labels[at]);
  figure.querySelector("ol").replaceChildren(...list.slice(-10).reverse().map(reading =>
    Object.assign(document.createElement("li"), {
      textContent: `${clock(reading.time_ms)} · ${rounded(reading.value)}`,
    })));
}

/** Makes buttons with an attribute choose its value. */
function choice(name, first, choose) {
  const buttons = document.querySelectorAll(`[data-${name}]`);
  const press = value => {
    buttons.forEach(it => it.setAttribute("aria-pressed", it.dataset[name] === value));
    choose(value);
  };
  buttons.forEach(it => it.addEventListener("click", () => press(it.dataset[name])));
  press(first);
}

async function follow(ticket) {
  const response = await fetch("viewings", { method: "POST", body: ticket });
  const take = text => {
    const line = JSON.parse(text);
    heard = performance.now();
    if (!ended) handlers[line.type]?.(line);
  };
  if (!response.ok) return take(await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop();
    lines.forEach(take);
  }
}

const chinese = navigator.language.startsWith("zh");
choice("language", chinese ? "zh-Hans" : "en", value => root.lang = value);
choice("minutes", "5", value => { minutes = Number(value); draw() });

const ticket = location.hash.slice(1);
history.replaceState(null, "", location.pathname);
// A new ticket in the same tab does not load the page by itself.
addEventListener("hashchange", () => location.reload());
if (ticket) {
  state("The hospital asks the ledger …", "医院正在查询账本……", false);
  const lost = () => end("the connection to the hospital is lost", "与医院的连接已断开");
  follow(ticket).then(lost, lost);
  // Old readings must never look like new ones.
  setInterval(() => {
    const silence = performance.now() - heard;
    if (ended) return;
    if (silence > 60000) return lost();
    if (silence > 5000) state("Paused: the hospital does not answer.", "已暂停：医院无应答。", true);
  }, 1000);
  setInterval(draw, 1000);
} else {
  end("each viewing needs a new address from `medveil vitals watch`",
    "每次查看都需要用 `medveil vitals watch` 取得新地址");
}
