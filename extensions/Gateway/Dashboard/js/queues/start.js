// The form that starts a job.

import { visit } from '../core/address.js';
import { path, post } from '../core/api.js';
import { openForm } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { field } from '../core/panel.js';
import { jobAddress } from './states.js';

/** @param {string} queue */
export function askStart(queue) {
  const payload = /** @type {HTMLTextAreaElement} */ (h('textarea', { rows: 5, spellcheck: 'false' }));
  const [id, key] = [0, 1].map(() => /** @type {HTMLInputElement} */ (h('input', { type: 'text', autocomplete: 'off' })));

  // The same form can be sent again after a timeout without starting a second job.
  const defaultId = `manual-${[...crypto.getRandomValues(new Uint8Array(6))].map(byte => byte.toString(16).padStart(2, '0')).join('')}`;
  id.placeholder = defaultId;
  openForm({
    title: `Start a job in ${queue}`,
    content: [field('Payload, as text or JSON', payload), field('Id', id), field('Key (jobs with the same key run in order)', key)],
    action: 'Start',
    async work() {
      const name = id.value || defaultId;
      const fields = JSON.stringify({ id: name, key: key.value || undefined }).slice(1);
      const result = await post(path`/v1/queues/${queue}/jobs`,
        `{"payload":${isDocument(payload.value) ? payload.value : JSON.stringify(payload.value)},${fields}`);
      if (result.duplicate && id.value) {
        throw new Error(`A job with the id ${name} exists already, so nothing was started.`);
      }

      return name;
    },
    done(name) {
      visit(jobAddress(queue, name));
      return `started job ${name}`;
    },
  });
}

/**
 * An object or array is sent as it was typed, because parsing it would round large numbers.
 * @param {string} text
 */
function isDocument(text) {
  try {
    return /^\s*[[{]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}
