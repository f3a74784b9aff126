// The message that is open stands in the address: back closes it, and reload or a link opens it again.

import { parseAddress, visit, addressOf } from '../core/address.js';
import { openMessage } from './detail.js';

export class OpenedMessage {
  #shown = null;

  /**
   * Opens and closes what an address says.
   * @param {string} place of the message; empty for none
   * @param {(closed: () => void) => { close: () => void, refresh: () => void }} open
   * @param {() => void} leave takes the message out of the address
   */
  follow(place, open, leave) {
    if (place === (this.#shown?.place ?? '')) {
      return;
    }

    this.close();
    if (place !== '') {
      const shown = { place, dialog: null };
      this.#shown = shown;
      shown.dialog = open(() => this.#left(shown, leave));
    }
  }

  /** What is around the message has changed. */
  refresh() {
    this.#shown?.dialog?.refresh();
  }

  close() {
    const { dialog } = this.#shown ?? {};
    this.#shown = null;
    dialog?.close();
  }

  /** The user closed the message. `history.back()` is asynchronous, so it would undo the user's next navigation. */
  #left(shown, leave) {
    if (this.#shown === shown) {
      this.#shown = null;
      leave();
    }
  }
}

/** A message over a section that is not its topic's: `#cluster?message=orders/0@12`. */
const over = new OpenedMessage();
let known = null;

/**
 * Opens a message over the section that is shown.
 * @param {object} message a message or its head
 */
export function showMessage(message) {
  known = message;
  visitMessage(placeIn(message));
}

/** The address has changed. */
export function followMessage() {
  const place = parseAddress(location.hash).query.get('message') ?? '';
  const [, topic, partition, offset] = /^(.+)\/(\d+)@(\d+)$/.exec(place) ?? [];
  over.follow(topic === undefined ? '' : place, closed => openMessage(
    known !== null && placeIn(known) === place ? known : { topic, partition: Number(partition), offset: Number(offset) }, { closed }),
  () => visitMessage(''));
}

/** @param {string} place empty for the section without a message */
function visitMessage(place) {
  const { section, parts, query } = parseAddress(location.hash);
  visit(addressOf(section, parts, { ...Object.fromEntries(query), message: place }));
}

function placeIn({ topic, partition, offset }) {
  return `${topic}/${partition}@${offset}`;
}
