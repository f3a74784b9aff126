// Finds jobs in all queues: #search?text=c1500.

import { note } from '../core/address.js';
import { button } from '../core/controls.js';
import { h, setValue } from '../core/dom.js';
import { field, panel } from '../core/panel.js';
import { jobsPanel } from './jobs.js';

export function searchSection() {
  const text = /** @type {HTMLInputElement} */ (h(
    'input', { type: 'search', autocomplete: 'off', data: { key: 'filter' }, on: { change: find } }));
  const frame = panel({ title: 'Find a job in any queue', className: 'job-search' },
    h('div', { class: 'filter' }, field('A part of its id, its key or its error', text), button('Search', 'primary', find)));
  const jobs = jobsPanel(() => {}, { isSearch: true });
  frame.ready();

  function find() {
    note({ text: text.value.trim(), after: '' });
  }

  return {
    elements: [frame.element, ...jobs.elements],

    /** @param {import('../core/address.js').Address} address */
    open({ query }) {
      setValue(text, query.get('text') ?? '');
      if (text.value) {
        jobs.open('', query);
      } else {
        jobs.close();
        text.focus();
      }
    },
    hide: jobs.close,
  };
}
