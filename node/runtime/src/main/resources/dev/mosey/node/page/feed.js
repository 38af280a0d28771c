// Fills the store: one reading of everything, then the events; figures that have no event are read again.
import { events, forgetToken, get, hasToken, Problem, toBeSeen } from "./api.js";
import { Reader } from "./reader.js";
import { Watch } from "./watch.js";

const NEW_LOGIN = "new login";
const RETRY_MS = 1000, RETRY_MS_MOST = 4000;
/** More processes than this would help nobody. */
const PROCESSES_MOST = 20_000;

/** Progress, pending reasons and the end of a task's startup have no event. */
const JOBS_POLL_MS = 2000;

const placements = ({ active }) => JSON.stringify(active.items.map(({ id, state, host, tasks }) => [id, state, host, tasks]));

const pause = (millis) => new Promise((resume) => setTimeout(resume, millis));

export class Feed {
  #store;
  #changed;
  #lastId = null;
  /** What happened while the processes are being read: the answer may be older. */
  #meanwhile = [];
  #follows = false;
  #stream = new AbortController();
  #readers;

  constructor(store, changed) {
    this.#store = store;
    this.#changed = changed;
    this.nodes = this.#reader("/nodes", 2000, (page) => store.nodesRead(page));
    this.processes = this.#reader("/processes?brief=true", 10_000, (page) => this.#processesRead(page), () => {
      this.#meanwhile = [];
      return 10_000;
    });
    this.jobs = new Reader(() => this.#readJobs(), JOBS_POLL_MS);
    this.moves = this.#reader("/moves", 300_000, (page) => store.movesRead(page), () => 1000);
    this.curves = this.#reader("/curves", 15_000, (columns) => { store.curves = columns; });
    this.#readers = [this.nodes, this.processes, this.jobs, this.curves, this.moves];
    document.addEventListener("visibilitychange", () => { if (document.hidden) { this.#stream.abort(); } });
  }

  /** Begins, when there is a token. */
  start() {
    if (!hasToken()) {
      this.#set("locked");
      return;
    }
    this.#store.user = null;
    this.#store.refused = null;
    this.#set("connecting");
    this.#all();
    if (this.#follows) {
      this.#stream.abort(NEW_LOGIN);
    } else {
      this.#follow();
    }
  }

  /** Loads the data for a route, and stops following the previous job. */
  show(route) {
    const { watched, listing } = this.#store, id = route.view === "job" && hasToken() ? route.name : null;
    this.#store.route = route;
    if (JSON.stringify(route.filter) !== JSON.stringify(listing.filter)) {
      listing.setFilter(route.filter);
      this.jobs.soon();
    }
    if ((watched && watched.id) === id) { return; }
    if (watched) { watched.end(); }
    this.#store.watched = id && new Watch(id, this.#changed);
  }

  /** Something was done here: nobody wants to wait to see it. */
  soon() {
    this.nodes.soon();
    this.jobs.now();
    if (this.#store.watched) { this.#store.watched.reader.soon(); }
  }

  showMoreJobs() {
    this.#store.listing.showMore();
    this.jobs.now();
  }

  #all() {
    this.#store.listing.invalidateHistory();
    this.#readers.forEach((reader) => reader.now());
  }

  async #readJobs() {
    if (!hasToken()) { return false; }
    const store = this.#store, { listing } = store, before = placements(listing);
    try {
      [store.user] = await Promise.all([store.user ?? get("/whoami").then(({ user }) => user), listing.read()]);
      store.listingError = null;
      // Large listings are read less often.
      this.jobs.soonMs = 250 + listing.active.items.length;
      this.jobs.everyMs = JOBS_POLL_MS + 8 * listing.active.items.length;
      if (placements(listing) !== before) { this.processes.soon(); }
    } catch (failed) {
      store.listingError = failed instanceof Problem && !failed.isStranger ? "Cannot list jobs: " + failed.message : null;
      this.#failed(failed);
    }
    this.#changed();
    return true;
  }

  /** most: says when a reading begins how many items it is to have. */
  #reader(path, everyMs, take, most) {
    return new Reader(async () => {
      const bound = most ? (path.includes("?") ? "&" : "?") + "limit=" + most() : "";
      const answer = await this.#get(path + bound);
      if (answer) {
        await take(answer);
        this.#changed();
      }
      return hasToken();
    }, everyMs);
  }

  /** Undefined when it failed. */
  #get(path) { return get(path).catch((failed) => this.#failed(failed)); }

  /** A home gives its processes in parts; the first are shown at once, later ones when all are there. */
  async #processesRead(first) {
    const store = this.#store, items = first.items;
    let page = first;
    if (first.next && store.processes.size === 0) {
      store.processesRead({ items });
      this.#changed();
    }
    while (page.next && items.length < PROCESSES_MOST) {
      page = await this.#get("/processes?brief=true&limit=10000&after=" + encodeURIComponent(page.next));
      if (!page) { return; }
      items.push(...page.items);
    }
    store.processesRead({ items, next: page.next });
    this.processes.soonMs = Math.min(this.processes.everyMs, 100 + items.length);
    this.#meanwhile.forEach((event) => store.happened(event));
  }

  #set(link) {
    const store = this.#store;
    if (link === "lost") { store.lostSince ??= Date.now(); } else { store.lostSince = null; }
    store.link = link;
    this.#changed();
  }

  #failed(failed) {
    if (failed instanceof Problem && failed.isStranger) {
      forgetToken();
      this.#store.refused = failed.message;
      this.#set("locked");
    } else if (!(failed instanceof Problem)) {
      this.#stream.abort(); // a stream may not notice that its other end is gone
    }
  }

  async #follow() {
    this.#follows = true;
    let wait = RETRY_MS;
    while (hasToken()) {
      this.#stream = new AbortController();
      try {
        await events(this.#lastId, this.#stream.signal, () => {
          wait = RETRY_MS;
          // Without an event ID, the stream does not replay what happened before it opened.
          this.#store.listing.invalidateHistory();
          this.jobs.soon();
          this.#set("live");
        }, (event, id) => this.#told(event, id));
      } catch (failed) {
        this.#failed(failed);
      }
      if (document.hidden) {
        await toBeSeen();
      } else if (hasToken() && this.#stream.signal.reason !== NEW_LOGIN) {
        this.#set("lost");
        await pause(wait);
        wait = Math.min(2 * wait, RETRY_MS_MOST);
      }
    }
    this.#follows = false;
  }

  #told(event, id) {
    if (id !== undefined) { this.#lastId = id; }
    if (event === null) { return; }
    this.#meanwhile.push(event);
    if (this.#meanwhile.length > 10_000) { this.#meanwhile.shift(); }
    const clear = this.#store.happened(event);
    if (event.event === "reread") {
      this.#all();
    } else if (event.event.startsWith("job-")) {
      if (!clear) { this.processes.soon(); }
      this.jobs.soon();
      const { watched } = this.#store;
      if (watched && ((watched.job || watched).id + ".").startsWith(event.job + ".")) { watched.reader.soon(); }
      if (event.event === "job-ended") { this.#store.listing.onTaskEnded(event.job); }
    }
    this.#changed();
  }
}
