// The nodes, and on each what runs there. A process that moves is seen to move.
import { a, article, Component, div, h, h2, h3, input, li, pure, section, span, ul } from "./html.js";
import { duration, gib } from "./format.js";
import { LastMigration } from "./lists.js";
import { canMigrate } from "./move.js";
import { slotsInUse, stateName } from "./states.js";

const DENSE_FROM = 40;
const GUESTS_MOST = 12, GUESTS_MOST_DENSE = 40;
const FLIGHT_MS = 900;

const still = matchMedia("(prefers-reduced-motion: reduce)");

const meter = (name, share, text, dense, warnAbove = Infinity) =>
  div({ class: "meter", role: "meter", "aria-label": name, "aria-valuemin": 0, "aria-valuemax": 100,
    "aria-valuenow": Math.round(100 * share), "aria-valuetext": text, title: dense ? name + " " + text : null },
    !dense && span({ class: "name" }, name),
    span({ class: "rail" }, span({ class: share > warnAbove ? "fill full" : "fill",
      style: { transform: "scaleX(" + Math.max(0, Math.min(1, share)).toFixed(3) + ")" } })),
    !dense && span({ class: "value" }, text));

class Guest extends Component {
  shouldComponentUpdate(next) { return next.process !== this.props.process; }

  /** One that has just come flies in from where it was, unless there are so many that nobody could follow. */
  componentDidMount() {
    const { came } = this.props.process;
    if (!came || this.props.dense || still.matches || Date.now() - came.at > FLIGHT_MS) { return; }
    const from = document.querySelector("[data-node=" + CSS.escape(came.from) + "]");
    if (!from) { return; }
    const there = from.getBoundingClientRect(), here = this.base.getBoundingClientRect();
    const shift = "translate(" + (there.x - here.x + there.width / 3) + "px," + (there.y - here.y + 24) + "px)";
    this.base.animate([{ transform: shift, zIndex: 5 }, { transform: "none", zIndex: 5 }],
      { duration: FLIGHT_MS, easing: "ease-in-out" });
  }

  // With very many the keyboard would never get past them; the page of the node has them all.
  render({ process, dense, drag }) {
    const { id, label, state } = process;
    const begin = (event) => {
      event.dataTransfer.setData("text/plain", id);
      drag.start(process);
    };
    const looks = { class: "guest " + state, href: "#/job/" + id,
      title: [label, id, stateName(state)].join(" · "), draggable: canMigrate(process),
      onDragStart: canMigrate(process) ? begin : null };
    return dense ? a({ ...looks, tabIndex: -1 }) : li(a(looks, state === "frozen" && "suspended: ", label));
  }
}

const Guests = pure(({ processes, dense, name, drag }) => {
  const most = dense ? GUESTS_MOST_DENSE : GUESTS_MOST;
  return (dense ? div : ul)({ class: "guests", onDragEnd: () => drag.end() },
    processes.slice(0, most).map((process) => h(Guest, { key: process.id, process, dense, drag })),
    processes.length > most && (dense ? span : li)(
      a({ class: "quiet", href: "#/node/" + name }, "and " + (processes.length - most) + " more")));
});

/** Calls back with whether the element can be seen, or nearly. */
const callbacks = new WeakMap();
const viewer = new IntersectionObserver((entries) =>
  entries.forEach(({ target, isIntersecting }) => callbacks.get(target)(isIntersecting)), { rootMargin: "20%" });

/** Of very many nodes only those that can be seen have their processes drawn. */
class GuestsInView extends Component {
  state = { seen: false };

  shouldComponentUpdate(next, state) { return state.seen !== this.state.seen || state.seen && next !== this.props; }

  componentDidMount() {
    this.place = this.base.parentElement;
    callbacks.set(this.place, (seen) => this.setState({ seen }));
    viewer.observe(this.place);
  }

  componentWillUnmount() { viewer.unobserve(this.place); }

  render(properties, { seen }) { return seen ? h(Guests, properties) : div({ class: "guests" }); }
}

/** What jobs take of what a node has beside cores and memory, like GPUs. */
const resources = (node, processes, dense) => Object.entries(node.resources || {}).map(([name, all]) => {
  const taken = processes.reduce((sum, { resources: asked }) => sum + ((asked && asked[name]) || 0), 0);
  return meter(name, taken / all, taken + " of " + all, dense);
});

function gpuMeters({ index, load_percent: load, memory_used_mb: used, memory_total_mb: total, occupied }, dense) {
  return [
    meter("GPU " + index, load / 100 || 0, (load === undefined ? "unknown" : load + "%") + (occupied ? ", occupied" : ""), dense),
    used !== undefined && total > 0 && meter("VRAM " + index, used / total, gib(used) + " of " + gib(total) + " GiB", dense),
  ];
}

/** Full slots are normal; only overload and low memory get the warning colour. */
export function meters(node, processes, dense) {
  const slots = dense ? 0 : slotsInUse(node, processes), used = (node.memory_total_mb || 0) - (node.memory_free_mb || 0);
  return [
    !dense && node.slots > 0 && meter("slots", slots / node.slots, slots + " of " + node.slots, dense),
    node.load !== undefined && meter("load", node.load, node.load.toFixed(2), dense, 1.5),
    node.memory_total_mb > 0 && meter("memory", used / node.memory_total_mb,
      gib(used) + " of " + gib(node.memory_total_mb) + " GiB", dense, 0.95),
    node.resources && resources(node, processes, dense),
    node.gpus?.map((gpu) => gpuMeters(gpu, dense)),
  ];
}

/** How old the figures are, in steps that people care about: this need not change every second. */
const age = (seconds) => duration(5 * Math.round(seconds / 5)) + " ago";

const NONE = [];

const Node = pure(({ node, processes = NONE, dense, drag, hint, under }) => {
  const up = node.state === "up";
  const mode = up ? node.mode || "up" : "away";
  const over = (event) => { if (drag.over(node.name)) { event.preventDefault(); } };
  const drop = (event) => {
    event.preventDefault();
    drag.drop(node.name);
  };
  return article({ class: "node " + mode + (under ? " target" : ""), "data-node": node.name, "aria-label": node.name,
    onDragEnter: over, onDragOver: over, onDrop: drop },
    div({ class: "title" },
      h3({ title: node.name }, a({ href: "#/node/" + node.name }, node.name)),
      mode !== "open" && span({ class: "badge " + mode }, mode),
      up && node.age_seconds !== undefined && node.age_seconds > 10
        && span({ class: "age", title: "Time since the last update from this node" }, age(node.age_seconds))),
    meters(node, processes, dense),
    node.shut_down && div({ class: "quiet" }, "shut down"),
    node.asleep && div({ class: "quiet" }, "asleep"),
    node.reason && div({ class: "bad" }, node.reason),
    node.gpu_faults?.map((fault) => div({ class: "bad" }, fault)),
    node.left_out && div({ class: "bad" }, "excluded: " + node.left_out),
    Object.entries(node.copying || {}).map(([home, percent]) => div({ class: "quiet" }, `copying the software of ${home} (${percent}%)`)),
    hint && div({ class: "hint" }, hint),
    processes.length > 0 && h(dense ? GuestsInView : Guests, { processes, name: node.name, drag, dense }));
});

const words = (node) => [node.name, node.state, node.mode, ...(node.labels || []), ...Object.keys(node.resources || {})];

/** Of many nodes one can see those alone in whose name, state, labels or resources a word is. */
export class Nodes extends Component {
  state = { word: "" };

  render({ nodes, guests, moves, drag }, { word }) {
    const dense = nodes.length >= DENSE_FROM;
    const shown = word ? nodes.filter((node) => words(node).some((text) => text && text.includes(word))) : nodes;
    return section({ class: dense ? "nodes many" : "nodes", "aria-labelledby": "nodes" },
      div({ class: "heading" },
        h2({ id: "nodes" }, "Nodes ", span({ class: "quiet", role: word ? "status" : null },
          (word ? shown.length + " of " : "") + nodes.length)),
        h(LastMigration, { moves }),
        dense && input({ type: "search", placeholder: "Filter", "aria-label": "Filter nodes", value: word,
          onInput: ({ target }) => this.setState({ word: target.value.trim().toLowerCase() }) })),
      div({ class: dense ? "grid dense" : "grid" },
        shown.map((node) => h(Node, { key: node.name, node, processes: guests.get(node.name), dense, drag,
          hint: drag.hint(node.name), under: drag.isOver(node.name) }))));
  }
}
