// One job: its row in the list, and its details.

import { addressOf } from '../core/address.js';
import { post } from '../core/api.js';
import { button } from '../core/controls.js';
import { openDialog } from '../core/dialog.js';
import { h, setAvailable, setClass, setText } from '../core/dom.js';
import { duration, moment, ms, relative } from '../core/format.js';
import { describeRun, runAddress, tones } from './states.js';

/**
 * @typedef {{ number: number, startedAt: string, durationMs: number, host: string, processId: number }} Attempt
 * @typedef {{ queue: string, topic: string, topicNumber: number, partition: number, offset: number, state: string, attempts?: number,
 *   id?: string, key?: string, preview?: string, longPreview?: string,
 *   workerName?: string, since?: string, nextRetry?: string, lastError?: string,
 *   time?: string, failedAt?: string, errorSummary?: string, progress?: string, lastAttempt?: Attempt, changedBy?: string, changedAt?: string,
 *   parent?: string, waitsFor?: string, run?: import('./states.js').RunSummary, canRetry: boolean, canCancel: boolean }} Job
 * @typedef {(pressed: HTMLElement, action: 'retry' | 'cancel', jobs: Job[]) => unknown} Act
 */

export const jobTitles = ['Job', 'State', 'Time', 'Payload', 'Last error or progress', 'Attempts', 'Next retry', 'Key', 'Worker'];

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
    h('td'),
    ...['job-payload', 'job-error'].map(name => h('td', { class: name, on: { click: open } })),
    ...jobTitles.slice(5).map(title => h('td', { data: { title } })),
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
      [
        job.time && moment(job.time), job.preview,
        job.waitsFor ? `waits for run ${job.waitsFor}` : job.progress ?? job.errorSummary,
        job.attempts || null, job.nextRetry && relative(job.nextRetry), job.key, job.workerName,
      ].forEach((value, i) => setText(cells[i], value));
    },
  };
}

/**
 * @param {Job} job
 * @param {Act} act
 */
function showDetails(job, act) {
  const { topic, partition, offset, lastAttempt: last } = job;
  const facts = Object.entries({
    State: job.state,
    Since: job.since && moment(job.since),
    'Waits for run': job.waitsFor,
    Run: job.run && describeRun(job.run),
    Progress: job.progress,
    'Last failure': job.state !== 'dead' && job.failedAt && moment(job.failedAt),
    Attempts: job.attempts,
    'Next retry': job.nextRetry && moment(job.nextRetry),
    Key: job.key,
    Id: job.id,
    Worker: job.workerName,
    'Changed by hand': job.changedAt && `${moment(job.changedAt)} by ${job.changedBy}`,
    Recorded: last && `attempt ${last.number} on ${last.host}, PID ${last.processId}`,
    Started: last && `${moment(last.startedAt)}, ran for ${last.durationMs < 60_000 ? ms(last.durationMs) : duration(last.durationMs)}`,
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
  const runId = job.run?.id ?? job.waitsFor ?? job.parent;
  const links = Object.entries({ 'Open run': runId && runAddress(runId), 'Open message': href })
    .filter(([, address]) => address)
    .map(([text, address]) => h('a', { class: 'button', text, href: address, on: { click: close } }));

  /** @type {HTMLDialogElement} */
  const dialog = openDialog(`Job ${nameOf(job)}`, [
    h('dl', { class: 'detail' }, facts.filter(([, value]) => value).flatMap(([name, text]) => [h('dt', { text: name }), h('dd', { text })])),
    textBlock(job.lastError ? 'Payload' : 'Payload (first 200 bytes)', job.longPreview ?? job.preview ?? 'The message was removed.'),
    job.lastError ? textBlock('Last error', job.lastError) : null,
    last || job.state === 'done' ? outputBlock(job) : null,
  ], [...links, retry, cancel, button('Close', 'plain', close)]);
  dialog.classList.add('wide-dialog');
}

/** @param {Job} job */
function outputBlock({ queue, topic, topicNumber, partition, offset, state, lastAttempt }) {
  const status = h('p', { class: 'hint', role: 'status', text: 'Loading the output …' });
  post('/live/job-output', { queue, topic, topicNumber, partition, offset, state, lastAttempt }).then(({ text, truncated }) => {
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
