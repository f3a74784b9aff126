// The form that starts a job.

import { visit } from '../core/address.js';
import { newId, path, post } from '../core/api.js';
import { openForm } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { field, select } from '../core/panel.js';
import { jobStarted } from '../core/results.js';
import { bodyOf } from '../messages/outgoing.js';
import { looksLikeJson } from '../messages/written.js';
import { jobAddress } from './states.js';

/** @param {string} queue */
export function askStart(queue) {
  const payload = /** @type {HTMLTextAreaElement} */ (h('textarea', { rows: 5, spellcheck: 'false' }));
  const [id, key] = [0, 1].map(() => /** @type {HTMLInputElement} */ (h('input', { type: 'text', autocomplete: 'off' })));
  const kind = select([['text', 'text'], ['json', 'JSON']]);

  // JSON is suggested until the user chooses. It stays selected after a typing error, which is then rejected and not sent as text.
  const suggest = () => { kind.value = looksLikeJson(payload.value) ? 'json' : kind.value; };
  payload.addEventListener('input', suggest);
  kind.addEventListener('change', () => payload.removeEventListener('input', suggest));

  // The same form can be sent again after a timeout without starting a second job.
  id.placeholder = `manual-${newId()}`;
  openForm({
    title: `Start a job in ${queue}`,
    content: [field('Payload', payload), field('Payload type', kind), field('Id', id), field('Key (jobs with the same key run in order)', key)],
    action: 'Start',
    work: async () => post(
      path`/v1/queues/${queue}/jobs`, bodyOf({ payload: payload.value, id: id.value || id.placeholder, key: key.value || undefined }, kind.value === 'json')),
    describe: jobStarted,
    done: result => visit(jobAddress(queue, result.id)),
  });
}
