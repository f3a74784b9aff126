// Asks for something again and again while it is shown, one question at a time.

import { schedule } from './frame.js';

export class Poll {
  #ask;
  #draw;
  #fail;
  #pauseMs;
  #asking = null;
  #timer = 0;

  /**
   * @param {(signal: AbortSignal) => Promise<any>} ask
   * @param {(answer: any) => void} draw called in a frame
   * @param {(error: Error) => void} fail why there is nothing new; it is asked again all the same
   * @param {number} [pauseMs] the time between a response and the next request
   */
  constructor(ask, draw, fail, pauseMs = 2_000) {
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
    try {
      const answer = await this.#ask(asking.signal);
      schedule(() => this.#asking === asking && this.#draw(answer));
    } catch (error) {
      if (this.#asking === asking) {
        this.#fail(error);
      }
    }

    if (this.#asking === asking) {
      this.#timer = setTimeout(() => this.#look(), this.#pauseMs);
    }
  }
}
