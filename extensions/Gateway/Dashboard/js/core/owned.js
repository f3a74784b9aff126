// The switch that reveals the topics or letters of queues in a list. The address holds it: #topics?all=true.

import { note } from './address.js';
import { h } from './dom.js';

/** @param {string} text */
export function ownedSwitch(text) {
  /** @type {HTMLInputElement} */
  const box = h('input', { type: 'checkbox', on: { change: () => note({ all: box.checked ? 'true' : '' }) } });
  return {
    element: h('label', { class: 'switch' }, box, h('span', { text })),

    get isOn() {
      return box.checked;
    },

    /** @param {URLSearchParams} query */
    open(query) {
      box.checked = query.get('all') === 'true';
    },
  };
}
