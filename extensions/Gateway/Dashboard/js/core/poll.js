// Asks for something again and again while it is shown, one question at a time.

import { ApiError, outage } from './api.js';
import { schedule } from './frame.js';

/** Without a majority, a request that is open for this long is taken to wait for one. */
const stalledMs = 700;

export class Poll {
  #ask;
  #draw;
  #fail;
  #pauseMs;
  #isCostly;
  #asking = null;
  #timer = 0;

  /**
   * @param {(signal: AbortSignal) => Promise<any>} ask
   * @param {(answer: any) => void} draw called in a frame
   * @param {(error: Error) => void} fail why there is nothing new; it is asked again all the same
   * @param {number} [pauseMs] the time between a response and the next request
   * @param {{ isCostly?: boolean }} [options] a costly request is repeated only after ten times its duration
   */
  constructor(ask, draw, fail, pauseMs = 2_000, { isCostly = false } = {}) {
    this.#isCostly = isCostly;
    this.#ask = ask;
    this.#draw = draw;
    this.#fail = fail;
    this.#pauseMs = pauseMs;
  }

  get isRunning() {
    return this.#asking !== null;
  }

  /** Begins, or asks anew at once. */
  start() {
    this.stop();
    this.#look();
  }

  /** Begins after one pause, for a caller that has just read the value. */
  startLater() {
    this.stop();
    this.#timer = setTimeout(() => this.#look(), this.#pauseMs);
  }

  stop() {
    clearTimeout(this.#timer);
    this.#asking?.abort();
    this.#asking = null;
  }

  async #look() {
    const asking = new AbortController();
    this.#asking = asking;
    let pauseMs = this.#pauseMs;
    const waiting = new ApiError(outage.text, 'no_majority', 503);
    const stalled = setInterval(() => outage.isOn && this.#asking === asking && this.#fail(waiting), stalledMs);
    try {
      const start = performance.now();
      const answer = await this.#ask(asking.signal);
      pauseMs = Math.max(pauseMs, this.#isCostly ? 10 * (performance.now() - start) : 0);
      schedule(() => this.#asking === asking && this.#draw(answer));
    } catch (error) {
      if (this.#asking === asking) {
        this.#fail(outage.isOn && error.isTransient ? waiting : error);
      }
    }

    clearInterval(stalled);
    if (this.#asking === asking) {
      this.#timer = setTimeout(() => this.#look(), pauseMs);
    }
  }
}
