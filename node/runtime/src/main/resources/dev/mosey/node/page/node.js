// One node: what runs there, and what can be done with it.
import { button, dd, div, dl, dt, h, h1, h2, p, section, span } from "./html.js";
import { clock, count, duration, local } from "./format.js";
import { List, NODE, TASK_COLUMNS } from "./lists.js";
import { administers } from "./login.js";
import { NodeLog } from "./nodelog.js";
import { meters } from "./nodes.js";

const COLUMNS = TASK_COLUMNS.filter((column) => column !== NODE);
const CLOSED = new Set(["blocked", "draining", "isolated"]);

function restartWarning(guests) {
  const restarting = guests.filter(({ move }) => move === "restart").length;
  return restarting > 0 ? count(restarting, "task") + " with --move restart will lose all progress. " : "";
}

const drain = (steer, node, guests) => steer.ask({
  title: "Drain " + node.name + "?", does: "Drain node", danger: true,
  text: (guests.length ? count(guests.length, "task") + " will migrate to other nodes; any that cannot will finish here. "
    : "No tasks are running on this node. ") + restartWarning(guests) + "The node will accept no new tasks until you reopen it.",
  run: () => steer.node("drain", node.name),
});

export const Node = ({ steer, node, name, guests = [] }) => {
  if (!node) { return p({ class: "notice", role: "alert" }, "No such node: " + name); }
  const does = (text, act, more) => button({ type: "button", onClick: act, ...more }, text);
  const fact = (what, value) => value !== undefined && value !== false && value !== "" && [dt(what), dd(value)];
  return div({ class: "job" },
    div({ class: "title" }, h1(node.name), span({ class: "badge " + (node.state === "up" ? node.mode : node.state) }, node.state === "up" ? node.mode : node.state),
      node.state === "up" && administers() && steer.store.link !== "lost" && div({ class: "actions", role: "toolbar", "aria-label": "Actions for " + node.name },
        CLOSED.has(node.mode) && does("Reopen", () => steer.node("undrain", node.name)),
        (node.mode === "open" || node.closed) && does("Block", () => steer.node("block", node.name)),
        node.mode !== "draining" && does("Drain", () => drain(steer, node, guests), { class: "danger" }))),
    div({ class: "about" }, node.load !== undefined && section({ class: "panel meters" }, meters(node, guests)), section({ class: "panel" }, dl({ class: "facts" },
      fact("Cores", node.cores),
      fact("Version", node.version),
      fact("Labels", (node.labels || []).join(", ")),
      fact("Last update", node.age_seconds !== undefined && duration(node.age_seconds) + " ago"),
      fact("Reason", node.reason),
      fact("Withheld GPUs", node.gpu_faults?.join("; ")),
      fact("Closed to guests", local(node.closed)),
      fact("Excluded", local(node.left_out)),
      fact(node.asleep ? "Asleep since" : node.shut_down ? "Shut down since" : "Unreachable since",
      node.away && clock(node.away))))),
    h(List, { name: "Tasks", heading: h2, noun: "task", columns: COLUMNS, items: guests }),
    administers() && h(NodeLog, { key: name, name }));
};
