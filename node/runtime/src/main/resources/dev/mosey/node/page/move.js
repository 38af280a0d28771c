// Moves by hand: the nodes to choose from, or one on which the process was dropped.
import { get } from "./api.js";
import { Component, div, h, input, label, p, small, span } from "./html.js";
import { duration } from "./format.js";
import { isMine } from "./login.js";
import { slotsInUse } from "./states.js";

export const canMigrate = (job) => job.state === "running" && !job.array && Boolean(job.move) && job.move !== "never"
  && job.on?.length !== 1 && isMine(job);

/** Returns the other nodes that accept tasks and that the job allows, least loaded first. */
export const migrationTargets = (store, { host, on, not = [] }) => store.nodes
  .filter((node) => node.state === "up" && node.mode === "open" && node.load !== undefined && node.slots > 0)
  .filter(({ name }) => name !== host && (!on || on.includes(name)) && !not.includes(name))
  .sort((one, other) => one.load - other.load);

/** What a move to each node would bring, by its name; those of which nothing is known are missing. */
async function prospects({ id }) {
  const { items } = await get("/processes/" + id + "/prospects").catch(() => ({ items: [] }));
  return new Map(items.map((item) => [item.node, item]));
}

const gain = ({ gain_seconds: gains }) => gains > 0 ? "saves " + duration(gains) : "no speedup";

/** What is known of a move there before it is made. */
async function forecast({ id }, name, known) {
  const why = await get("/jobs/" + id + "/why?node=" + encodeURIComponent(name));
  const there = (why.nodes || []).find((node) => node.node === name);
  if (there && !there.could) { return name + ": " + there.why; }
  const prospect = known.get(name);
  if (!prospect) { return "The task can run on that node."; }
  return (prospect.gain_seconds > 0 ? "The task would save " + duration(prospect.gain_seconds) : "The task would not run faster")
    + " on that node; migrating costs " + duration(prospect.cost_seconds) + ".";
}

class Choice extends Component {
  state = { name: this.props.wish.target, text: "", known: new Map() };

  async componentDidMount() {
    this.setState({ known: await prospects(this.props.job) });
    if (this.state.name) { this.#choose(this.state.name); }
  }

  async #choose(name) {
    this.props.wish.target = name;
    this.setState({ name, text: "" });
    const text = await forecast(this.props.job, name, this.state.known).catch((failed) => failed.message);
    if (this.state.name === name) { this.setState({ text }); }
  }

  render({ nodes, guests, job }, { name, text, known }) {
    return div({ class: "choice", role: "radiogroup", "aria-label": "Node" },
      nodes.map((node) => label({ key: node.name },
        input({ type: "radio", name: "node", required: true, checked: node.name === name,
          onChange: () => this.#choose(node.name) }),
        span(node.name),
        small({ class: "quiet" },
          known.has(node.name) && gain(known.get(node.name)) + ", ",
          "load " + node.load.toFixed(2) + ", " + slotsInUse(node, guests.get(node.name)) + " of " + node.slots + " slots in use"))),
      p({ class: "forecast", role: "status" }, text),
      job.move === "restart" && p({ class: "bad" }, "The task will restart from the beginning and lose its progress."));
  }
}

/** Asks where it is to go; a node on which it was dropped is chosen already. */
export function askWhere(steer, store, job, target = null) {
  const wish = { target };
  const nodes = migrationTargets(store, job);
  if (nodes.length === 0) {
    steer.say("Cannot migrate: no other node is accepting tasks.", true);
    return;
  }
  steer.ask({
    title: "Migrate " + job.id + " from " + job.host, does: "Start migration",
    body: () => h(Choice, { wish, nodes, guests: store.guests, job }),
    run: () => steer.migrate(job, wish.target),
  });
}

/** A process that is dragged from one node to another; what the move would bring stands at each of them. */
export class Drag {
  constructor(steer, store, changed) {
    Object.assign(this, { steer, store, changed });
  }

  start(process) {
    this.#set({ process, name: null, text: "", known: new Map() });
    prospects(process).then((known) => this.#more(process, { known }));
  }

  /** Returns whether it may be dropped there. */
  over(name) {
    const { drag } = this.store;
    if (!drag || !migrationTargets(this.store, drag.process).some((node) => node.name === name)) { return false; }
    if (name !== drag.name) {
      this.#set({ ...drag, name, text: "..." });
      forecast(drag.process, name, drag.known).catch((failed) => failed.message).then((text) => {
        if (this.store.drag && this.store.drag.name === name) { this.#more(drag.process, { text }); }
      });
    }
    return true;
  }

  isOver(name) { return this.store.drag !== null && this.store.drag.name === name; }

  /** What is known of a move to this node. */
  hint(name) {
    const { drag } = this.store;
    if (!drag) { return undefined; }
    return drag.name === name ? drag.text : drag.known.has(name) ? gain(drag.known.get(name)) : undefined;
  }

  drop(name) {
    const { process } = this.store.drag;
    this.end();
    askWhere(this.steer, this.store, process, name);
  }

  end() { this.#set(null); }

  #more(process, news) {
    if (this.store.drag && this.store.drag.process === process) { this.#set({ ...this.store.drag, ...news }); }
  }

  #set(drag) {
    this.store.drag = drag;
    this.changed();
  }
}
