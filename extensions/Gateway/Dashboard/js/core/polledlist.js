// A section that polls one route, and shows the result in a table with a filter.

import { get } from './api.js';
import { commandButton, curl } from './commands.js';
import { h, setHidden } from './dom.js';
import { filteredTable } from './filtered.js';
import { panel } from './panel.js';
import { Poll } from './poll.js';

/**
 * @template T
 * @param {object} options
 * @param {string} options.title
 * @param {string} options.hint
 * @param {string} options.empty the text for an empty list
 * @param {string} options.route
 * @param {string} [options.source] the gateway's route to poll instead
 * @param {{ console: string, powerShell: string }} options.commands those that show the same list
 * @param {(response: any) => T[]} options.itemsOf
 * @param {(item: T) => string} options.keyOf identifies a row
 * @param {import('./table.js').Column<T>[]} options.columns
 */
export function polledList({ title, hint, empty, route, source = route, commands, itemsOf, keyOf, columns }) {
  const noun = title.toLowerCase();
  const list = filteredTable({ label: title, placeholder: 'Filter', hint: `Filter the ${noun}`, draw, keyOf, columns });
  const none = h('p', { class: 'state', text: `No ${noun} match the filter.` });
  const tools = [list.field, commandButton(() => ({ [`List the ${noun}`]: { curl: curl('GET', route), ...commands } }))];
  const frame = panel({ title, hint, tools, className: 'cards', fold: 'Options' }, list.table.element, none);
  const poll = new Poll(signal => get(source, signal), show, fail);

  /** @type {T[]} */
  let items = [];

  /** @param {any} response */
  function show(response) {
    items = itemsOf(response);
    draw();
    if (items.length === 0) {
      frame.say('empty', empty);
    } else {
      frame.ready();
    }
  }

  /** @param {Error & { code?: string }} error */
  function fail({ code, message }) {
    if (code === 'tokens_disabled') {
      frame.say('empty', `This cluster does not use tokens, so it has no ${noun}.`);
    } else {
      frame.say('error', message);
    }
  }

  function draw() {
    const matching = items.filter(item => list.matches(item));
    list.table.update(matching);
    setHidden(none, matching.length > 0);
  }

  return {
    elements: [frame.element],
    hasList: true,
    open: (/** @type {import('./address.js').Address} */ { query }) => list.open(query),
    show: () => poll.start(),
    hide: () => poll.stop(),
    refresh: () => poll.isRunning && poll.start(),
  };
}
