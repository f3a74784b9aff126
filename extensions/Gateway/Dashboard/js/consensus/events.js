// The nodes' own record of elections, which they keep whether a page is open or not.

import { h, keyed, setText } from '../core/dom.js';
import { moment } from '../core/format.js';
import { latest } from '../core/frame.js';

/** @typedef {{ sequence: number, timeMs: number, node: string, kind: string, text: string, reason: string, count: number }} RaftEvent */

/**
 * @param {any} app
 * @param {string} label
 * @param {(events: RaftEvent[]) => RaftEvent[]} choose takes all events, the newest first
 */
export function eventList(app, label, choose) {
  const list = h('ol', { class: 'changes', 'aria-label': `${label}, newest first`, tabindex: '0' });
  const none = h('p', { class: 'hint', text: 'Loading …' });
  app.live.on('failure', (/** @type {any} */ { feed, detail }) => feed === 'raft-events' && setText(none, detail));
  app.live.on('raft-events', latest((/** @type {{ events: RaftEvent[] }} */ { events }) => {
    const shown = choose(events);
    keyed(list, shown, (/** @type {RaftEvent} */ each) => `${each.node} ${each.sequence}`, eventRow,
      (/** @type {ReturnType<typeof eventRow>} */ row, /** @type {RaftEvent} */ { count }) => setText(row.repeats, count > 1 ? ` (${count} times)` : ''));
    setText(none, shown.length > 0 ? '' : 'No node has reported an election.');
  }));
  return h('div', {}, list, none);
}

/** @param {RaftEvent} event */
function eventRow({ timeMs, node, kind, text, reason }) {
  const repeats = h('span');
  const element = h('li', { data: { kind } },
    h('span', { class: 'change-time', text: moment(timeMs) }),
    h('span', {}, h('strong', { text: `${node} ${text}` }), h('span', { text: reason && `: ${reason}` }), repeats));
  return { element, repeats };
}
