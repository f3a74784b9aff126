// A feed carries only the first topics or groups. This asks the gateway for the others that match a text.

import { get, query } from './api.js';
import { Poll } from './poll.js';

/** @typedef {Record<string, any>} Item */

/**
 * @param {'topic' | 'group'} kind the property that names an item
 * @param {(items: Item[], note: string) => void} show receives the feed's items and the matches, and why matches may be missing
 */
export function feedSearch(kind, show) {
  const list = `${kind}s`;
  let text = '';
  let feed = { items: /** @type {Item[]} */ ([]), isPartial: false };
  let found = { items: /** @type {Item[]} */ ([]), note: '' };
  const poll = new Poll(
    signal => get(`/cluster/${list}${query({ contains: text })}`, signal),
    frame => take(frame[list], frame.count > frame[list].length ? 'more match than are listed' : ''),
    error => take([], `the search failed: ${error.message}`));

  /**
   * @param {Item[]} items
   * @param {string} note
   */
  function take(items, note) {
    found = { items, note };
    const all = new Map([...items, ...feed.items].map(item => [item[kind], item]));
    show([...all.values()], note);
  }

  function restart() {
    if (feed.isPartial && text !== '') {
      poll.start();
      take(found.items, 'searching …');
    } else {
      poll.stop();
      take([], feed.isPartial ? `only ${feed.items.length} are listed; the filter searches all by name` : '');
    }
  }

  return {
    /** @param {Item} frame the feed's newest frame */
    update(frame) {
      feed = { items: frame[list], isPartial: frame.count > frame[list].length };
      if (feed.isPartial && poll.isRunning) {
        take(found.items, found.note);
      } else {
        restart();
      }
    },

    /** @param {string} next an empty text ends the search */
    find(next) {
      if (next.trim() !== text) {
        text = next.trim();
        restart();
      }
    },
  };
}
