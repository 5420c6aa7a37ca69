// Keeps a view live. What has `data-live` changes in place, lists with `data-append` grow at their
// end, and nothing else moves: where the view has other blocks by now, a link offers to load it.
"use strict";
(() => {
  // The worker sends an event at least every 15 seconds.
  const SILENCE = 40000;
  const RETRY = 3000;
  const shape = (page) => page.getElementById("lead")?.dataset.shape;
  const shown = shape(document);
  const live = document.getElementById("live");
  let stream, timer, reading, again;

  function lost() {
    if (live.className) return;
    live.firstChild.textContent = "not live since ";
    live.className = "stale";
  }

  function offer(page) {
    const link = page.createElement("a");
    link.href = location.pathname + location.search;
    link.textContent = "Show it";
    page.getElementById("lead").append(" This view has changed. ", link);
  }

  function patch(page) {
    if (shape(page) !== shown) offer(page);
    document.title = page.title;
    for (const old of document.querySelectorAll("[data-live], [data-append], #live")) {
      const now = page.getElementById(old.id);
      if (!now) continue;
      if (old.hasAttribute("data-append")) {
        old.append(...[...now.children].slice(old.children.length));
        continue;
      }
      old.className = now.className;
      if (old.innerHTML === now.innerHTML) continue;
      const focused = old.contains(document.activeElement) && document.activeElement.href;
      old.replaceChildren(...now.childNodes);
      if (focused) [...old.querySelectorAll("a")].find((a) => a.href === focused)?.focus({ preventScroll: true });
    }
  }

  // One at a time, and once more if an event came meanwhile.
  async function read() {
    again = true;
    if (reading) return;
    reading = true;
    while (again) {
      again = false;
      try {
        const answer = await fetch(location.href, { redirect: "error" });
        if (!answer.ok) throw new Error(answer.statusText);
        patch(new DOMParser().parseFromString(await answer.text(), "text/html"));
      } catch {
        lost();
      }
    }
    reading = false;
  }

  function reconnectIn(time) {
    clearTimeout(timer);
    timer = setTimeout(() => { lost(); connect(); }, time);
  }

  // A browser has only six connections to a server, so tabs that nobody sees give theirs up.
  function connect() {
    clearTimeout(timer);
    stream?.close();
    if (document.hidden) return lost();
    stream = new EventSource("/live");
    stream.onmessage = () => { reconnectIn(SILENCE); read(); };
    stream.onerror = () => { stream.close(); lost(); reconnectIn(RETRY); };
    reconnectIn(SILENCE);
  }

  document.addEventListener("visibilitychange", connect);
  connect();
})();
