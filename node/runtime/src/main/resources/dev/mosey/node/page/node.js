// One node: what runs there, and what can be done with it.
import { button, dd, div, dl, dt, h, h1, p, section, span } from "./html.js";
import { amounts, clock, count, duration, gib, local } from "./format.js";
import { PROCESSES, Table } from "./lists.js";
import { administers } from "./login.js";

const CLOSED = new Set(["blocked", "draining", "isolated"]);

const drain = (steer, node, guests) => steer.ask({
  title: "Drain " + node.name + "?", does: "Drain node", danger: true,
  text: (guests.length ? count(guests.length, "task") + " will migrate to other nodes; any that cannot will finish here. "
    : "No tasks are running on this node. ") + "The node will accept no new tasks until you reopen it.",
  run: () => steer.node("drain", node.name),
});

export const Node = ({ steer, node, name, guests = [] }) => {
  if (!node) { return p({ class: "notice", role: "alert" }, "No such node: " + name); }
  const does = (text, act, more) => button({ type: "button", onClick: act, ...more }, text);
  const fact = (what, value) => value !== undefined && value !== false && value !== "" && [dt(what), dd(value)];
  return div({ class: "job" },
    div({ class: "title" }, h1(node.name), span({ class: "badge " + node.mode }, node.state === "up" ? node.mode : node.state),
      node.state === "up" && administers() && div({ class: "actions", role: "toolbar", "aria-label": "Actions for " + node.name },
        CLOSED.has(node.mode) && does("Reopen", () => steer.node("undrain", node.name)),
        (node.mode === "open" || node.closed) && does("Block", () => steer.node("block", node.name)),
        node.mode !== "draining" && does("Drain", () => drain(steer, node, guests), { class: "danger" }))),
    section({ class: "panel" }, dl({ class: "facts" },
      fact("Load", node.load !== undefined && node.load.toFixed(2) + " on " + count(node.cores, "core")),
      fact("Memory", node.memory_total_mb > 0 && gib(node.memory_free_mb) + " of " + gib(node.memory_total_mb) + " GiB free"),
      fact("Slots", node.slots !== undefined && node.running + " of " + node.slots + " in use"),
      fact("Resources", amounts(node.resources)),
      fact("Labels", (node.labels || []).join(", ")),
      fact("Last update", node.age_seconds !== undefined && duration(node.age_seconds) + " ago"),
      fact("Closed to guests", local(node.closed)),
      fact("Excluded", local(node.left_out)),
      fact("Unreachable since", node.away && clock(node.away)))),
    h(Table, { name: "Processes on " + node.name, columns: PROCESSES, items: guests }));
};
