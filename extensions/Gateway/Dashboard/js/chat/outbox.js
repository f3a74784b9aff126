// The lines that were sent but are not stored yet. They stay visible, and are sent in order and once, however long an outage lasts.

import { newId, path, post } from '../core/api.js';
import { button } from '../core/controls.js';
import { h, setText } from '../core/dom.js';

const retryMs = 1_000;

export function chatOutbox() {
  const element = h('ol', { class: 'unsent', 'aria-label': 'Unsent lines' });
  let previous = Promise.resolve();
  addEventListener('beforeunload', event => element.childElementCount > 0 && event.preventDefault());
  return {
    element,

    /**
     * @param {string} topic
     * @param {{ message: string, sender: string }} line
     */
    send(topic, line) {
      const state = h('small', { text: `not stored in ${topic} yet` });
      const row = h('li', {}, h('p', { text: line.message }), state);
      element.append(row);
      previous = previous.then(() => store(topic, { ...line, message_id: `msg_${Date.now()}_${newId()}` })).then(() => row.remove(), error => {
        setText(state, `rejected: ${error.message}`);
        state.className = 'bad';
        row.append(button('Discard', 'quiet', () => row.remove()));
      });
    },
  };
}

/**
 * @param {string} topic
 * @param {object} body
 */
async function store(topic, body) {
  while (true) {
    try {
      return await post(path`/dm/${topic}`, body);
    } catch (/** @type {any} */ error) {
      if (!error.isTransient) {
        throw error;
      }

      await new Promise(resolve => { setTimeout(resolve, retryMs); });
    }
  }
}
