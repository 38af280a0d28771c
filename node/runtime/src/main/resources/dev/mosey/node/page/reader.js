import { toBeSeen } from "./api.js";

/**
 * Reads again and again as long as read() says that it goes on: never twice at once, sooner when asked, and the longer
 * readings take the rarer. One or two slow ones do not count: they have waited for a node that was just lost.
 */
export class Reader {
  #timer;
  #reading = false;
  #again = false;
  #tookMs = [0, 0, 0];
  #ended = false;
  #isDueSoon = false;
  /** The delay of soon(), which limits the request rate during a burst of events. */
  soonMs = 250;

  constructor(read, everyMs) {
    this.read = read;
    this.everyMs = everyMs;
  }

  async now() {
    clearTimeout(this.#timer);
    this.#isDueSoon = false;
    if (this.#reading) {
      this.#again = true;
      return;
    }
    this.#reading = true;
    await toBeSeen();
    const begun = performance.now();
    const goesOn = await this.read();
    this.#tookMs = [...this.#tookMs.slice(1), performance.now() - begun];
    this.#reading = false;
    if (this.#again) { this.soon(); } else if (goesOn) { this.#next(this.everyMs); }
    this.#again = false;
  }

  /** Within a moment, so that many wishes are one. */
  soon() {
    if (this.#reading) {
      this.#again = true;
    } else if (!this.#isDueSoon) {
      // Restarting the timer would postpone the read for as long as events keep arriving.
      this.#isDueSoon = true;
      this.#next(this.soonMs);
    }
  }

  end() {
    this.#ended = true;
    clearTimeout(this.#timer);
  }

  #next(millis) {
    clearTimeout(this.#timer);
    if (this.#ended) { return; }
    this.#timer = setTimeout(() => this.now(), Math.max(millis, 3 * Math.min(...this.#tookMs)));
  }
}
