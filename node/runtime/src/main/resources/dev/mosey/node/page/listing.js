// Loads the rows of the Jobs table. Active jobs are polled; the history is read only after a change.
import { get } from "./api.js";
import { NO_FILTER } from "./route.js";
import { ACTIVE, FINISHED, STATE_FILTERS } from "./states.js";

/** @typedef {{items: import("./states.js").Job[], notes: string[], hasMore: boolean}} Rows */

export const PAGE_ROWS = 100;
const ACTIVE_ROWS_MIN = 1000;
const REQUEST_ROWS_MAX = 10_000;

/** @type {Rows} */
const NO_ROWS = { items: [], notes: [], hasMore: false };

/** @type {(path: string, parameters: object, limit: number) => Promise<Rows>} */
async function fetchRows(path, parameters, limit) {
  const items = [], notes = [];
  let after;
  do {
    const query = { ...parameters, limit: Math.min(REQUEST_ROWS_MAX, limit - items.length), ...(after && { after }) };
    const page = await get(path + "?" + new URLSearchParams(query));
    items.push(...page.items);
    notes.push(...page.notes || []);
    after = page.next;
  } while (after && items.length < limit);
  return { items, notes, hasMore: Boolean(after) };
}

export class Listing {
  filter = NO_FILTER;
  /** The number of rows to show. */
  limit = PAGE_ROWS;
  /** The active jobs, regardless of the filter. */
  active = NO_ROWS;
  /** All loaded jobs, active ones first. The view applies the filter. */
  rows = NO_ROWS;
  #loadedFilter = null;
  #history = [];
  #isHistoryStale = true;
  /** The jobs that were active at the last read, or have had a task finish since. */
  #candidateIds = new Set();

  get isLoading() { return this.#loadedFilter !== this.filter; }

  /** @param {import("./route.js").Filter} filter */
  setFilter(filter) {
    this.filter = filter;
    this.limit = PAGE_ROWS;
    this.invalidateHistory();
  }

  showMore() {
    this.limit *= 2;
    this.invalidateHistory();
  }

  invalidateHistory() { this.#isHistoryStale = true; }

  /** @param {string} jobId */
  onTaskEnded(jobId) { this.#candidateIds.add(jobId); }

  /** Replaces all rows at once, so that a job that finishes does not vanish in between. */
  async read() {
    const { filter, limit } = this, states = STATE_FILTERS[filter.state], candidateIds = this.#candidateIds;
    const activeLimit = Math.max(ACTIVE_ROWS_MIN, limit);
    let needsHistory = this.#isHistoryStale;
    this.#isHistoryStale = false;
    this.#candidateIds = new Set();
    try {
      const active = await fetchRows("/jobs", { brief: true, state: ACTIVE }, activeLimit);
      let matching = states.active ? [active] : [];
      if (active.hasMore && states.active && (filter.mine || filter.text || states.active !== ACTIVE)) {
        matching = await search("/jobs", { brief: true, state: states.active }, filter, activeLimit);
      }
      for (const { id } of active.items) {
        candidateIds.delete(id);
        this.#candidateIds.add(id);
      }
      needsHistory ||= candidateIds.size > 0 || this.#history.some(({ notes }) => notes.length > active.notes.length)
        || active.notes.length !== this.active.notes.length;
      if (needsHistory) {
        const parameters = states.finished === FINISHED ? {} : { state: states.finished };
        this.#history = states.finished ? await search("/history", parameters, filter, limit) : [];
      }
      const parts = [...matching, ...this.#history];
      // A retried job is also still in the history.
      const byId = Map.groupBy([active, ...parts].flatMap(({ items }) => items), ({ id }) => id);
      this.active = active;
      this.rows = {
        items: Array.from(byId.values(), ([job]) => job),
        notes: [active, ...parts].find(({ notes }) => notes.length > 0)?.notes ?? [],
        hasMore: parts.some(({ hasMore }) => hasMore),
      };
      this.#loadedFilter = filter;
    } catch (error) {
      this.invalidateHistory();
      throw error;
    }
  }
}

/** Fetches the first rows and, if there are more, those whose name equals the search text. */
async function search(path, parameters, { mine, text }, limit) {
  const query = { ...parameters, ...(mine && { mine }) }, name = text.trim();
  const first = await fetchRows(path, query, limit);
  return first.hasMore && name ? [first, await fetchRows(path, { ...query, name }, limit)] : [first];
}
