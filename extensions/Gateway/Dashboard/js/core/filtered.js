// A list that is filtered and sorted. How it is looked at stands in the address: #topics?filter=orders&sort=-messages.

import { note } from './address.js';
import { h } from './dom.js';
import { sortedTable } from './table.js';

/**
 * @param {object} options as a sorted table takes them, and
 * @param {string} options.label
 * @param {import('./table.js').Column<any>[]} options.columns
 * @param {(item: any) => string} options.keyOf
 * @param {string} options.placeholder
 * @param {string} options.hint what the field filters, for who does not see it
 * @param {(text: string) => void} options.draw shows what has this text, in lower case, in its names
 */
export function filteredTable({ placeholder, hint, draw, ...options }) {
  const field = h('input', {
    type: 'search', placeholder, 'aria-label': hint, 'data-key': 'filter', autocomplete: 'off', on: { input: () => note({ filter: field.value }) },
  });
  const table = sortedTable({ ...options, sorted: sort => note({ sort }) });
  return {
    field,
    table,

    /** What the field says. */
    get text() {
      return field.value.trim().toLowerCase();
    },

    /**
     * Whether the item's key or its row contains the field's text.
     * @param {any} item
     */
    matches(item) {
      const cells = options.columns.map(({ value, text = value }) => text(item));
      return [options.keyOf(item), ...cells].join(' ').toLowerCase().includes(this.text);
    },

    /**
     * Shows the list as an address says.
     * @param {URLSearchParams} query
     */
    open(query) {
      const filter = query.get('filter') ?? '';
      if (field.value !== filter) {
        field.value = filter;
      }

      table.sort(query.get('sort') ?? '');
      draw();
    },
  };
}
