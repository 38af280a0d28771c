// Draws what the store has, whenever it has changed.
import { a, button, div, Fragment, h, h1, header, main, nav, p, render, span, strong } from "./html.js";
import { person, takeToken } from "./api.js";
import { Curves, MigrationChart } from "./curves.js";
import { Feed } from "./feed.js";
import { clock, local } from "./format.js";
import { Job } from "./job.js";
import { Jobs, RecentJobs } from "./jobs.js";
import { Migrations } from "./lists.js";
import { Login } from "./login.js";
import { Drag } from "./move.js";
import { Node } from "./node.js";
import { Nodes } from "./nodes.js";
import { jobsLink, parseRoute } from "./route.js";
import { joinSession, logOut } from "./session.js";
import { stateName } from "./states.js";
import { Question, Steer } from "./steer.js";
import { label, Store } from "./store.js";
import { askForJob } from "./submit.js";

const store = new Store();
const steer = new Steer(store, changed, () => feed.soon());
const drag = new Drag(steer, store, changed);
const feed = new Feed(store, changed);

const LINKS = {
  connecting: () => "connecting",
  live: () => "live",
  lost: () => "offline",
  locked: () => "not logged in",
};

/** The task counts in the header, with the filter that lists their jobs. */
const COUNT_FILTERS = { running: "running", starting: "running", waiting: "waiting", held: "waiting", frozen: "waiting", unknown: "running" };

function Summary() {
  const counts = store.taskCounts();
  return p({ class: "summary" }, store.nodes.length > 0 && store.user !== null && [
    span(strong(store.nodes.filter((node) => node.state === "up").length), " of " + store.nodes.length + " nodes up"),
    span({ class: "tasks" }, "Tasks:"),
    Object.entries(COUNT_FILTERS).map(([state, filter]) => (counts[state] > 0 || state === filter) &&
      a({ class: state, href: jobsLink({ state: filter }) }, strong(counts[state].toLocaleString("en")), " " + stateName(state))),
  ]);
}

const VIEW_NAMES = { overview: "Overview", jobs: "Jobs", moves: "Migrations" };

const Top = () => header({ class: "top" },
  h1(a({ href: "#/" }, "Mosey")),
  store.link !== "locked" && [
    nav({ "aria-label": "Views", onClick: () => steer.say(null) }, Object.entries(VIEW_NAMES).map(([view, name]) =>
      a({ href: view === "overview" ? "#/" : "#/" + view, "aria-current": view === store.route.view ? "page" : null }, name))),
    h(Summary),
  ],
  div({ class: "session" },
    p({ class: "link " + store.link, role: "status" }, LINKS[store.link]()),
    store.link !== "locked" && [
      button({ type: "button", class: "plain", title: "Log out", onClick: logOut }, "Log out", person() && span(" " + person().user)),
      button({ type: "button", class: "main", onClick: () => askForJob(steer, store) }, "Submit"),
    ]));

const notices = () => [...new Set([
  store.link === "lost" && "The node is unreachable. Showing data from " + clock(store.lostSince) + ".",
  store.listingError,
  ...store.notes,
  ...store.listing.rows.notes,
  ...store.missing,
])].filter(Boolean).map(local);

const Said = () => div({ class: "said", role: "status" }, store.said && p({ class: store.said.bad ? "bad" : "" },
  store.said.text, button({ type: "button", "aria-label": "Close", onClick: () => steer.say(null) }, "×")));

const Overview = () => h(Fragment, null,
  h(Curves, { curves: store.curves }),
  h(Nodes, { nodes: store.nodes, guests: store.guests, moves: store.moves, drag }),
  h(RecentJobs, { jobs: store.listing.rows.items, isLoading: store.listing.isLoading }));

/** What is read to whoever comes to a view and does not see it. */
function viewName() {
  const { watched, route } = store;
  return watched?.job ? label(watched.job) : route.name || VIEW_NAMES[route.view];
}

/** What the address names: a job, a list, a node, or all. */
function View() {
  const { watched, moves, curves, route: { view, name } } = store;
  if (view === "job") { return watched && h(Job, { key: name, watch: watched, steer }); }
  if (view === "jobs") { return h(Jobs, { store, steer, onFilter: setFilter, onMore: () => feed.showMoreJobs() }); }
  if (view === "moves") { return [h(MigrationChart, { curves, moves }), h(Migrations, { moves })]; }
  // Until they are read nobody may think that there are none.
  if (store.nodes.length === 0) { return null; }
  return name
    ? h(Node, { steer, name, node: store.nodes.find((node) => node.name === name), guests: store.guests.get(name) })
    : h(Overview);
}

const Page = () => h(Fragment, null,
  h(Top),
  h(Said),
  notices().map((text) => p({ class: "notice", role: "alert", key: text }, text)),
  store.link === "locked"
    ? main({ "aria-label": "Log in" }, h(Login, { entered, refused: store.refused }))
    : main({ tabIndex: -1, "aria-label": viewName() }, h(View)),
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

/** Keeps the filter in the URL, without moving the focus or adding to the browser's history. */
function setFilter(filter) {
  history.replaceState(null, "", jobsLink(filter));
  look();
  // The next keystroke or click must see the new filter.
  render(h(Page), document.body);
}

function entered() {
  look();
  feed.start();
  store.watched?.reader.soon();
}

function look() {
  if (takeToken()) { feed.start(); }
  feed.show(parseRoute(location.hash));
  changed();
}

addEventListener("hashchange", () => {
  look();
  const view = document.querySelector("main");
  if (view) { view.focus({ preventScroll: true }); }
  scrollTo(0, 0);
});
takeToken();
joinSession(entered);
