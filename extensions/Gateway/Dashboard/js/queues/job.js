// One job: its row in the list, and its details.

import { addressOf } from '../core/address.js';
import { post } from '../core/api.js';
import { button } from '../core/controls.js';
import { openDialog } from '../core/dialog.js';
import { h, setAvailable, setClass, setText } from '../core/dom.js';
import { moment, relative } from '../core/format.js';
import { tones } from './states.js';

/**
 * @typedef {{ queue: string, topic: string, topicNumber: number, partition: number, offset: number, state: string, attempts?: number,
 *   id?: string, key?: string, preview?: string, workerName?: string, since?: string, nextRetry?: string, lastError?: string,
 *   canRetry: boolean, canCancel: boolean }} Job
 * @typedef {(pressed: HTMLElement, action: 'retry' | 'cancel', jobs: Job[]) => unknown} Act
 */

export const jobTitles = ['Job', 'State', 'Payload', 'Last error', 'Attempts', 'Next retry', 'Key', 'Worker'];

/** @param {Job} job */
export const nameOf = job => `${job.topic}/${job.partition} @ ${job.offset}`;

/**
 * @param {Job} job
 * @param {(jobs: Job[], isSelected: boolean) => void} choose
 * @param {Act} act
 */
export function jobRow(job, choose, act) {
  const box = h('input', { type: 'checkbox', 'aria-label': `Select ${nameOf(job)}`, on: { change: () => choose([job], box.checked) } });
  const state = h('span');
  const open = () => showDetails(job, act);
  const cells = [
    ...['job-payload', 'job-error'].map(name => h('td', { class: name, on: { click: open } })),
    ...jobTitles.slice(4).map(title => h('td', { data: { title } })),
  ];
  return {
    element: h('tr', {},
      h('td', {}, box), h('td', { class: 'place' }, button(nameOf(job), 'row-open', open)), h('td', { class: 'status' }, state), ...cells),

    /**
     * @param {Job} now
     * @param {boolean} isSelected
     */
    show(now, isSelected) {
      job = now;
      box.checked = isSelected;
      setText(state, job.state);
      setClass(state, tones[job.state] ?? '');
      [job.preview, job.lastError, job.attempts || null, job.nextRetry && relative(job.nextRetry), job.key, job.workerName]
        .forEach((value, i) => setText(cells[i], value));
    },
  };
}

/**
 * @param {Job} job
 * @param {Act} act
 */
function showDetails(job, act) {
  const { topic, partition, offset } = job;
  const facts = Object.entries({
    State: job.state,
    Since: job.since && moment(job.since),
    Attempts: job.attempts,
    'Next retry': job.nextRetry && moment(job.nextRetry),
    Key: job.key,
    Id: job.id,
    Worker: job.workerName,
  });
  const close = () => dialog.close();

  /** @param {'retry' | 'cancel'} action */
  const run = action => (/** @type {HTMLElement} */ pressed) => {
    close();
    act(pressed, action, [job]);
  };
  const retry = button('Retry now', 'plain', run('retry'));
  const cancel = button('Cancel job', 'danger', run('cancel'));
  setAvailable(retry, job.canRetry);
  setAvailable(cancel, job.canCancel);
  const href = addressOf('messages', [topic], { offset, partition, open: `${partition}@${offset}` });

  /** @type {HTMLDialogElement} */
  const dialog = openDialog(`Job ${nameOf(job)}`, [
    textBlock('Payload (first 200 bytes)', job.preview ?? 'The message was removed.'),
    job.state === 'done' ? outputBlock(job) : null,
    job.lastError ? textBlock('Last error', job.lastError) : null,
    h('dl', { class: 'detail' }, facts.filter(([, value]) => value).flatMap(([name, text]) => [h('dt', { text: name }), h('dd', { text })])),
  ], [h('a', { class: 'button', text: 'Open message', href, on: { click: close } }), retry, cancel, button('Close', 'plain', close)]);
  dialog.classList.add('wide-dialog');
}

/** @param {Job} job */
function outputBlock({ queue, topic, topicNumber, partition, offset, state }) {
  const status = h('p', { class: 'hint', role: 'status', text: 'Loading the output …' });
  post('/live/job-output', { queue, topic, topicNumber, partition, offset, state }).then(({ text, truncated }) => {
    if (text === null) {
      setText(status, 'No output is stored. Workers keep it with wiber run --keep-output or Register-WiberHandler -KeepOutput.');
    } else {
      status.replaceWith(textBlock(truncated ? 'Output (truncated)' : 'Output', text));
    }
  }, error => {
    setClass(status, 'bad');
    setText(status, `Cannot read the output: ${error.message}`);
  });
  return status;
}

/**
 * @param {string} title
 * @param {string} text
 */
function textBlock(title, text) {
  return h('div', { class: 'job-text' }, h('h3', { text: title }),
    h('pre', { class: 'payload-whole', role: 'region', 'aria-label': title, tabindex: '0', text }));
}
