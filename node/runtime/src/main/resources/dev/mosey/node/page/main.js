// Draws what the store has, whenever it has changed.
import { a, button, div, Fragment, h, h1, header, main, nav, p, render, strong } from "./html.js";
import { forgetToken, hasToken, person, takeToken } from "./api.js";
import { Curves } from "./curves.js";
import { Feed } from "./feed.js";
import { clock, local } from "./format.js";
import { Job } from "./job.js";
import { List, LISTS } from "./lists.js";
import { isMine, Login } from "./login.js";
import { askWhere, Drag } from "./move.js";
import { Ended, Moves, Queue } from "./news.js";
import { Node } from "./node.js";
import { Nodes } from "./nodes.js";
import { JobActions, Question, Steer } from "./steer.js";
import { label, Store } from "./store.js";
import { askForJob } from "./submit.js";

const store = new Store();
const steer = new Steer(store, changed, () => feed.soon());
const drag = new Drag(steer, store, changed);
const feed = new Feed(store, changed);

const FEW_NODES = 8;

const sum = (name) => store.nodes.reduce((all, node) => all + (node[name] || 0), 0);

const LINKS = {
  connecting: () => "connecting",
  live: () => "live",
  lost: () => "disconnected since " + clock(store.lostSince),
  locked: () => "not logged in",
};

const figure = (number, what) => number > 0 && [strong(number), " " + what + " "];

/** The figures that mon has in its first line, in the same order. */
const Summary = () => p({ class: "summary" },
  strong(store.nodes.filter((node) => node.state === "up").length), " of " + store.nodes.length + " nodes up ",
  strong(store.states.running || 0), " running ", figure(store.states.moving, "moving"), figure(store.states.frozen, "frozen"),
  strong(sum("waiting")), " waiting");

const place = (href, name, here) => a({ href, "aria-current": here ? "page" : null }, name);

const Top = () => header({ class: "top" },
  h1(a({ href: "#/" }, "Mosey")),
  store.nodes.length > 0 && h(Summary),
  store.link !== "locked" && nav({ "aria-label": "Lists" },
    place("#/", "Nodes", !store.watched && !store.list && !nodeName()),
    Object.entries(LISTS).map(([word, [name]]) => place("#/" + word, name, word === store.list))),
  p({ class: "link " + store.link, role: "status" }, LINKS[store.link]()),
  store.link !== "locked" && person() && button({ type: "button", title: "Log out", onClick: leave }, person().user),
  store.link !== "locked" && button({ type: "button", class: "main", onClick: () => askForJob(steer, store) }, "Submit"));

const notices = () => [
  store.link === "lost" && "The node is unreachable. Showing data from " + clock(store.lostSince) + ".",
  ...store.notes,
  ...store.missing,
].filter(Boolean).map(local);

const Said = () => div({ class: "said", role: "status" }, store.said && p({ class: store.said.bad ? "bad" : "" },
  store.said.text, button({ type: "button", "aria-label": "Close", onClick: () => steer.say(null) }, "×")));

const Overview = () => h(Fragment, null,
  h(Curves, { curves: store.curves, moves: store.moves }),
  // The lists stand below few nodes, and beside many.
  div({ class: store.nodes.length > FEW_NODES ? "columns" : "few" },
    h(Nodes, { nodes: store.nodes, guests: store.guests, drag }),
    div({ class: "side" },
      h(Queue, { queue: store.queue, why: store.why, goesOn: store.queueGoesOn }),
      h(Moves, { moves: store.moves }),
      h(Ended, { ended: store.ended }))));

/** The node that the address names, as it did when nodes were called machines there. */
function nodeName() {
  const [, name] = /^#\/(?:node|machine)\/(.+)$/.exec(location.hash) || [];
  return name && decodeURIComponent(name);
}

/** What is read to whoever comes to a view and does not see it. */
function viewName() {
  const { watched, list } = store;
  return watched ? watched.job ? label(watched.job) : watched.id : list ? LISTS[list][0] : nodeName() || "Nodes";
}

/** What the address names: a job, a list, a node, or all. */
function View() {
  if (store.watched) {
    const { job } = store.watched;
    const actions = job && isMine(job) && h(JobActions, { steer, job, move: () => askWhere(steer, store, job) });
    return h(Job, { watch: store.watched, actions, failed: (refused) => steer.say(refused.message, true) });
  }
  if (store.list) { return h(List, { store }); }
  // Until they are read nobody may think that there are none.
  if (store.nodes.length === 0) { return null; }
  const name = nodeName();
  return name
    ? h(Node, { steer, name, node: store.nodes.find((node) => node.name === name), guests: store.guests.get(name) })
    : h(Overview);
}

const Page = () => h(Fragment, null,
  h(Top),
  notices().map((text) => p({ class: "notice", role: "alert", key: text }, text)),
  store.link === "locked"
    ? main({ "aria-label": "Log in" }, h(Login, { entered, refused: store.refused }))
    : main({ tabIndex: -1, "aria-label": viewName() }, h(View)),
  h(Said),
  store.question && h(Question, { key: store.question.title, question: store.question, close: () => steer.ask(null) }));

let asked = false;

function changed() {
  if (asked) { return; }
  asked = true;
  requestAnimationFrame(() => {
    asked = false;
    store.settle();
    document.title = viewName() + " · Mosey";
    render(h(Page), document.body);
  });
}

function leave() {
  forgetToken();
  location.reload();
}

function entered() {
  store.link = "connecting";
  store.refused = null;
  feed.start();
  look();
}

function look() {
  if (takeToken()) { feed.start(); }
  const [, job] = /^#\/job\/([^/]+)$/.exec(location.hash) || [];
  const list = location.hash.slice(2);
  feed.watch(job && hasToken() ? decodeURIComponent(job) : null, Object.hasOwn(LISTS, list) ? list : null);
  changed();
}

addEventListener("hashchange", () => {
  look();
  const view = document.querySelector("main");
  if (view) { view.focus({ preventScroll: true }); }
  scrollTo(0, 0);
});
takeToken();
feed.start();
look();
