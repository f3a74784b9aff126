// New messages of a topic as they are stored. What comes is put aside and shown once a frame, however fast it comes.

import { schedule } from '../core/frame.js';
import { count, rate } from '../core/format.js';
import { cursorBehind, placeParameters } from './query.js';
import { liveConditions } from './view.js';

const rateWindowMs = 2_000;

/** More than the table shows need not wait for it. */
const waitingMax = 1_000;

export class LiveTail {
  #end = null;
  #waiting = [];
  #times = [];
  #received = 0;
  #leftOut = 0;

  constructor(app, id, table, tell) {
    this.app = app;
    this.id = id;
    this.table = table;
    this.tell = tell;
    table.whenLeft(() => this.#end !== null && schedule(this.#show));
  }

  /**
   * Follows what a view shows, behind a cursor.
   * @param {import('./view.js').View} view
   * @param {string} cursor
   */
  start(view, cursor) {
    this.stop();
    this.#received = 0;
    this.#leftOut = 0;
    let place = cursor;
    const { topic } = view;
    const command = () => {
      this.tell(`Live: waiting for messages in ${topic}${cursor === '' ? ', which does not exist yet' : ''}`);
      return { ...liveConditions(view), ...placeParameters(place), isThinned: true };
    };
    this.#end = this.app.live.follow(this.id, command, frame => {
      // Other notices are of an outage, which the page reports itself, and would outlast it.
      if (frame.hasEnded) {
        this.tell(`Not live: ${frame.detail}; retrying …`);
      } else if (frame.type === 'messages') {
        place = cursorBehind(place, [...frame.leftOutEnds, ...frame.messages]);
        this.#take(frame);
      }
    });
  }

  stop() {
    this.#end?.();
    this.#end = null;
    this.#waiting = [];
    this.#times = [];
  }

  #take({ messages, leftOut }) {
    const received = messages.length + leftOut;
    this.#received += received;
    this.#leftOut += leftOut;
    const now = performance.now();
    this.#times = this.#times.filter(each => now - each.at < rateWindowMs);
    this.#times.push({ at: now, count: received });
    this.#waiting.push(...messages);
    if (this.#waiting.length > waitingMax) {
      this.#waiting = this.#waiting.slice(-waitingMax);
    }

    schedule(this.#show);
  }

  #show = () => {
    if (this.#end === null) {
      return;
    }

    const isHeld = this.table.isHeld;
    if (!isHeld) {
      this.table.prepend(this.#waiting);
      this.#waiting = [];
    }

    const now = performance.now();
    this.#times = this.#times.filter(each => now - each.at < rateWindowMs);
    const recent = this.#times.reduce((sum, each) => sum + each.count, 0) * 1000 / rateWindowMs;
    this.tell(`Live: ${count(this.#received)} received, ${rate(recent)}`
      + `${this.#leftOut === 0 ? '' : `; ${count(this.#leftOut)} arrived too fast to display`}`
      + `${isHeld ? '; paused while a message has the pointer or focus' : ''}`);
    this.table.element.dataset.received = String(this.#received);
  };
}
