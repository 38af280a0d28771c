// All that the page knows. Readings and events change it here alone; what is drawn only reads it.
// An object or list that is the same as before need not be drawn again: a change makes a new one.
import { quoted } from "./format.js";
import { Listing } from "./listing.js";
import { parseRoute } from "./route.js";
import { countByGroup, hostsOf } from "./states.js";

const MOVES_MOST = 1000;
/** For a larger event, such as a cancelled array, rereading the running tasks is cheaper. */
const EVENT_TASKS_MAX = 1000;

/** What of a process is drawn wherever it is shown; the other figures are read from it when asked for. */
const DRAWN = ["state", "host", "label", "frozen", "incarnation", "move", "exclusive"];

/** The numbers of "1-9:2,12%4". */
export function indices(text, limit = Infinity) {
  const all = [];
  for (const part of text.split("%")[0].split(",")) {
    const [, from, to = from, step = 1] = /^(\d+)(?:-(\d+))?(?::(\d+))?$/.exec(part) || [];
    for (let index = Number(from); index <= Number(to) && all.length < limit; index += Number(step)) { all.push(index); }
  }
  return all;
}

/** What people call it: its name, or else what it runs. */
export function label(job) {
  if (job.name) { return job.name; }
  const words = job.command || [job.class_name || job.id];
  return [words[0].replace(/^.*\//, ""), ...words.slice(1).map(quoted)].join(" ");
}

const sameList = (one, other) =>
  one !== undefined && one.length === other.length && one.every((each, at) => each === other[at]);

export class Store {
  /** How the node is reached: connecting, live, lost, or locked: it wants a token. */
  link = "connecting";
  lostSince = null;
  /** Why a token was not taken. */
  refused = null;
  notes = [];
  missing = [];
  nodes = [];
  /** What runs, by id, in the order in which it came to be known. */
  processes = new Map();
  /** The same by host. */
  guests = new Map();
  listing = new Listing();
  /** The user that this page's requests act as. */
  user = null;
  /** Why the jobs could not be read, or null. */
  listingError = null;
  moves = [];
  curves = null;
  /** The job that is looked at, as watch.js follows it. */
  watched = null;
  route = parseRoute("");
  /** What is asked before something is done, and what came of what was done last. */
  question = null;
  said = null;
  /** The process that is dragged, the node under it, and what is known of that move. */
  drag = null;
  #regroup = false;
  #processStates = {};
  /** The moves of each process, by its id. */
  #moved = new Map();

  nodesRead(page) {
    this.nodes = page.items;
    this.notes = page.notes || [];
  }

  /** All of them, or the first when none are known yet; in their order. */
  processesRead(page) {
    const before = this.processes;
    this.processes = new Map();
    for (const job of page.items) { this.#put(job, before.get(job.id)); }
    this.missing = page.next ? ["Too many tasks are running to show them all."] : [];
    this.#regroup = true;
  }

  /** Returns the newest known version of each job. */
  latest(jobs) {
    const known = new Map([...this.listing.rows.items, this.watched?.job].map((job) => [job?.id, job]));
    return jobs.map((job) => known.get(job.id) || job);
  }

  /** Counts the cluster's tasks by state, from the same data as the table and the open job's page. */
  taskCounts() {
    const { items, hasMore } = this.listing.active, shown = !this.watched?.problem && this.watched?.job;
    if (hasMore) {
      // Too many jobs to list. The nodes' totals do not distinguish held tasks.
      const waiting = this.nodes.reduce((sum, node) => sum + (node.waiting || 0), 0);
      return { ...countByGroup([{ tasks: this.#processStates }]), waiting };
    }
    return countByGroup(shown && shown.task === undefined ? [shown, ...items.filter(({ id }) => id !== shown.id)] : items);
  }

  movesRead(page) {
    this.moves = page.items;
    this.#moved = Map.groupBy(page.items.filter((move) => move.outcome === "moved"), (move) => move.id);
    for (const [id, moves] of this.#moved) {
      if (this.processes.has(id)) { this.processes.get(id).moved = moves.length; }
    }
  }

  /** Something happened. Returns whether it is clear what has become of the processes, and what to call them. */
  happened(event) {
    switch (event.event) {
      case "job-started": return this.#each(event, (id, known) => this.#put({
        ...known, id, job: event.job, user: event.user, name: event.name, host: event.to, state: event.state,
        home: event.node, incarnation: event.incarnation,
      }));
      case "job-moved": return this.#each(event, (id, known) => this.#put({
        ...known, id, job: event.job, name: event.name, host: event.to, state: event.state, home: event.node,
        incarnation: event.incarnation, came: { from: event.from, at: Date.now() },
      }));
      case "job-requeued":
      case "job-ended": return this.#each(event, (id) => this.processes.delete(id));
      case "move":
        if (!this.moves.some(({ id, at }) => id === event.job && at === event.at)) {
          this.movesRead({ items: [{ ...event, id: event.job, outcome: event.state }, ...this.moves].slice(0, MOVES_MOST) });
        }
        return true;
      case "node-away":
        this.nodes = this.nodes.map((node) => node.name === event.to ? { ...node, state: "away" } : node);
        return true;
      default: return event.event !== "reread";
    }
  }

  #each(event, change) {
    const job = this.listing.active.items.find(({ id }) => id === event.job);
    const tasks = event.tasks || (job && job.array);
    if (!tasks && event.count > 1 || event.count > EVENT_TASKS_MAX) { return false; }
    let clear = true;
    for (const id of tasks ? indices(tasks).map((index) => event.job + "." + index) : [event.job]) {
      const known = this.processes.get(id);
      clear &&= Boolean(known || job || event.name) || event.event === "job-ended";
      change(id, known || { command: job?.command, class_name: job?.class_name, move: job?.move, resources: job?.resources });
    }
    this.#regroup = true;
    return clear;
  }

  #put(job, known = this.processes.get(job.id)) {
    const next = { ...job, label: label(job), came: job.came || (known && known.came),
      moved: (this.#moved.get(job.id) || []).length };
    const same = known && DRAWN.every((field) => known[field] === next[field]);
    this.processes.set(job.id, same ? Object.assign(known, next) : next);
  }

  /** To be called before anything is drawn. */
  settle() {
    if (!this.#regroup) { return; }
    this.#regroup = false;
    const states = {};
    for (const { state } of this.processes.values()) { states[state] = (states[state] || 0) + 1; }
    this.#processStates = states;
    const guests = new Map();
    for (const process of this.processes.values()) {
      for (const host of hostsOf(process)) { guests.set(host, guests.get(host) ?? []).get(host).push(process); }
    }
    for (const [host, processes] of guests) {
      const before = this.guests.get(host);
      if (sameList(before, processes)) { guests.set(host, before); }
    }
    this.guests = guests;
  }
}
