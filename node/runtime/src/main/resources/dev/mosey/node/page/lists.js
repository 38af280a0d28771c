// Whole lists as tables, with the columns that mon has: to be searched and put in order.
import { a, button, Component, div, h, h1, input, label as caption, p, section, span, table, tbody, td, th, thead, tr } from "./html.js";
import { bytes, clock, duration, local, since, until } from "./format.js";
import { label } from "./store.js";

const SHOWN_MOST = 300;

const link = (id, text = id) => a({ href: "#/job/" + id }, text);
const ran = (job) => job.started && (new Date(job.ended || Date.now()) - new Date(job.started)) / 1000;
const inWords = (seconds) => seconds === undefined ? "" : duration(seconds);

/** Each: its head, what it shows of an item, and by what it puts items in order where that is something else. */
const PROCESS = ["Process", (job) => link(job.id), (job) => job.id];
const STATE = ["State", (job) => job.state];
const USER = ["User", (job) => job.user];
const COMMAND = ["Command", (job) => link(job.id, label(job)), label];

export const PROCESSES = [
  PROCESS,
  ["State", (job) => job.state + (job.quiet_seconds > 0 ? ", no output for " + duration(job.quiet_seconds) : ""), (job) => job.state],
  ["Host", (job) => job.host],
  ["CPU", (job) => ran(job) > 0 && job.cpu_seconds !== undefined && Math.round(100 * job.cpu_seconds / ran(job)) + "%",
    (job) => job.cpu_seconds / ran(job) || 0],
  ["Memory", (job) => job.rss_bytes > 0 && bytes(job.rss_bytes), (job) => job.rss_bytes || 0],
  ["Time", (job) => inWords(job.cpu_seconds), (job) => job.cpu_seconds || 0],
  ["Moves", (job) => job.moved],
  USER, COMMAND,
];

/** 36/100: ended of all. */
export const tasksEnded = ({ tasks }) => {
  if (!tasks) { return ""; }
  const sum = (states) => states.reduce((all, state) => all + (tasks[state] || 0), 0);
  return sum(["done", "failed", "cancelled", "lost"]) + "/" + sum(Object.keys(tasks));
};

const QUEUE = [
  ["Waiting", (job) => link(job.id), (job) => job.id], STATE, ["Home", (job) => job.home], ["Priority", (job) => job.priority],
  ["Tasks", tasksEnded], ["Since", (job) => since(job.submitted), (job) => job.submitted],
  ["Starts", (job) => job.starts && "in about " + until(job.starts), (job) => job.starts],
  USER, COMMAND, ["Reason", (job) => local(job.reason)],
];

const MOVES = [
  ["Moved", (move) => move.id && link(move.id), (move) => move.id], ["At", (move) => clock(move.at), (move) => move.at],
  ["From", (move) => move.from], ["To", (move) => move.to],
  ["Pause", (move) => inWords(move.pause_seconds), (move) => move.pause_seconds || 0],
  ["Why", (move) => move.reason], ["Outcome", (move) => move.outcome],
];

/** "failed: exit 3", "failed: 1 of 12 tasks", "cancelled". */
export function ending({ exit = {}, state, reason, tasks }) {
  const all = tasks && Object.values(tasks).reduce((sum, one) => sum + one);
  const more = tasks ? (tasks[state] || 0) + " of " + all + " tasks"
    : reason || exit.why || (exit.signal && "signal " + exit.signal) || (exit.code && "exit " + exit.code);
  return state + (more && more !== state ? ": " + local(more) : "");
}

const ENDED = [
  ["Job", (job) => link(job.id), (job) => job.id], ["Ended", (job) => clock(job.ended), (job) => job.ended],
  ["Host", (job) => job.host], ["Ran", (job) => inWords(ran(job)), (job) => ran(job) || 0],
  ["Time", (job) => inWords(job.cpu_seconds), (job) => job.cpu_seconds || 0], USER, COMMAND, ["How", ending],
];

/** What is sought for in: all that the columns show as text. */
const words = (item) => [item.id, item.name, item.state, item.host, item.home, item.user, item.from, item.to, item.reason,
  item.outcome, item.command && item.command.join(" "), item.class_name];

const figure = ([, shown, by = shown]) => by;

function order(column) {
  const by = figure(column);
  return (one, other) => {
    const first = by(one), second = by(other);
    return typeof first === "number" ? second - first : String(first || "").localeCompare(String(second || ""));
  };
}

/** Figures come with the greatest first, as in mon; a second press turns the order round. */
export class Table extends Component {
  state = { word: "", by: null, turned: false };

  #head(column) {
    const { by, turned } = this.state, chosen = by === column;
    const falls = chosen && typeof figure(column)(this.props.items[0]) === "number";
    return th({ scope: "col", "aria-sort": chosen ? falls === turned ? "ascending" : "descending" : null },
      button({ type: "button", class: "plain", onClick: () => this.setState({ by: column, turned: chosen && !turned }) },
        column[0]));
  }

  render({ items, columns, name }, { word, by, turned }) {
    let shown = items;
    if (word) { shown = shown.filter((item) => words(item).some((text) => text && text.toLowerCase().includes(word))); }
    if (by) { shown = shown.toSorted(order(by)); }
    if (turned) { shown = shown.toReversed(); }
    return div({ class: "list" },
      div({ class: "search" }, caption({ for: "find" }, "Filter"),
        input({ id: "find", type: "search", value: word,
          onInput: ({ target }) => this.setState({ word: target.value.trim().toLowerCase() }) }),
        span({ class: "quiet", role: "status" }, word ? shown.length + " of " + items.length : items.length + " total")),
      items.length > 0 && div({ class: "panel scroll", tabIndex: 0, role: "region", "aria-label": name },
        table(thead(tr(columns.map((column) => this.#head(column)))),
          tbody(shown.slice(0, SHOWN_MOST).map((item) => tr({ key: item.id + (item.at || "") },
            columns.map(([, show]) => td(show(item)))))))),
      shown.length > SHOWN_MOST && p({ class: "quiet" }, "and " + (shown.length - SHOWN_MOST) + " more"));
  }
}

/** What the page has beside the nodes, by the word in its address; in the order in which mon has them. */
export const LISTS = {
  processes: ["Processes", PROCESSES, (store) => [...store.processes.values()]],
  queue: ["Queue", QUEUE, (store) => store.queue],
  moves: ["Migrations", MOVES, (store) => store.moves],
  ended: ["Finished", ENDED, (store) => store.ended],
};

export const List = ({ store }) => {
  const [name, columns, items] = LISTS[store.list];
  return section({ class: "whole" },
    h1(name),
    store.list === "queue" && store.why && p({ class: "why" }, local(store.why)),
    h(Table, { key: name, name, columns, items: items(store) }));
};
