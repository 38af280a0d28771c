// Follows one job as long as it is looked at: its state, why it waits or stays, its elements, its output.
import { get, output } from "./api.js";
import { Lines } from "./ansi.js";
import { FAILURES_MAX, readFailures } from "./failures.js";
import { Files } from "./files.js";
import { isMine } from "./login.js";
import { Reader } from "./reader.js";
import { countTasks, FAILED, isOver } from "./states.js";
import { indices } from "./store.js";

const EVERY_MS = 1000;
/** Files and what it uses are read with every third reading. */
const RARELY = 3;
/** Of long output the end is shown. */
const TAIL_BYTES = 256 * 1024;
/** What a field of squares has room for. */
const ELEMENTS_MOST = 50_000;
const STREAMS = ["stdout", "stderr"];

/** Of a stream: its lines, how far it is read, what is left out before them, of which incarnation they are. */
const nothing = () => ({ lines: new Lines(), offset: null, skipped: 0, seen: null });

export class Watch {
  job = null;
  why = null;
  problem = null;
  /** The state of each element in order: [{ index, state }]. */
  elements = [];
  /** The first failed tasks of an array. */
  failures = [];
  /** True once the output or the array tasks have been read. */
  isLoaded = false;
  written = Object.fromEntries(STREAMS.map((name) => [name, nothing()]));
  files = new Files();
  /** What it has used in the course of time: { at, cpu_seconds, rss_bytes }. */
  usage = null;
  /** The task's migrations, including failed ones. They are read once, since that queries every node; later ones arrive as events. */
  moves = null;
  #readings = 0;
  #ended = false;

  constructor(id, changed) {
    this.id = id;
    this.changed = changed;
    this.reader = new Reader(() => this.#follow(), EVERY_MS);
    this.reader.now();
  }

  end() {
    this.#ended = true;
    this.files.end();
    this.reader.end();
  }

  async #follow() {
    let goesOn = true;
    try {
      this.job = await get("/jobs/" + encodeURIComponent(this.id));
      this.problem = null;
      goesOn = !isOver(this.job);
      if (!this.isLoaded) { this.changed(); }
      this.why = await get("/jobs/" + this.id + "/why");
      if (this.job.array) {
        await this.#readElements();
      } else if (isMine(this.job)) {
        await Promise.all(STREAMS.map((name) => this.#read(name)));
      }
      this.isLoaded = true;
      if (this.#readings++ % RARELY === 0 || !goesOn) { await this.#readMore(); }
    } catch (failed) {
      this.problem = failed;
      goesOn = ![400, 401, 404].includes(failed.status);
    }
    this.changed();
    return goesOn;
  }

  /** What its host knows; it may just be on its way to another. */
  async #readMore() {
    const { job } = this;
    if (job.host) { this.usage = await get("/jobs/" + this.id + "/usage").catch(() => this.usage); }
    if (job.out && isMine(job)) { await this.files.read(this.id).catch(() => undefined); }
    if (!job.array) { this.moves ??= await get("/moves?id=" + job.id).then((page) => page.items, () => null); }
  }

  async #readElements() {
    const elements = [], failed = [], failuresWanted = Math.min(FAILURES_MAX, countTasks(this.job, FAILED));
    let after = "0";
    while (after !== undefined && (elements.length < ELEMENTS_MOST || failed.length < failuresWanted)) {
      const page = await get("/jobs/" + this.id + "/elements?after=" + after);
      for (const { tasks, state } of page.items) {
        for (const index of indices(tasks, ELEMENTS_MOST - elements.length)) { elements.push({ index, state }); }
        if (FAILED.includes(state)) { failed.push(...indices(tasks, FAILURES_MAX - failed.length)); }
      }
      after = page.next;
    }
    this.elements = elements;
    this.failures = await readFailures(this.job, failed, this.failures);
  }

  async #read(name) {
    const written = this.written[name];
    const path = "/jobs/" + this.id + "/output?partial=true&stream=" + name;
    if (written.offset === null) {
      const { offset, size } = await output(path + "&limit=1");
      written.offset = written.skipped = Math.max(offset, size - TAIL_BYTES);
    }
    while (!this.#ended) {
      const seen = written.seen === null ? "" : "&seen=" + written.seen;
      const part = await output(path + "&offset=" + written.offset + seen);
      if (part.offset !== written.offset) {
        // It went on from a checkpoint or began again: some of what was read does not count any more.
        this.written[name] = nothing();
        return this.#read(name);
      }
      if (part.bytes.length === 0) { return undefined; }
      written.lines.add(part.bytes);
      written.offset = part.offset + part.bytes.length;
      written.seen = part.incarnation;
    }
    return undefined;
  }
}
