// One job: its row in the list, and its details.

import { addressOf } from '../core/address.js';
import { describeRefresh, post } from '../core/api.js';
import { copyText } from '../core/commands.js';
import { button } from '../core/controls.js';
import { openDialog } from '../core/dialog.js';
import { h, keyed, setAvailable, setClass, setHidden, setText } from '../core/dom.js';
import { duration, moment, ms, relative } from '../core/format.js';
import { Poll } from '../core/poll.js';
import { outputBlock } from './output.js';
import { describeRun, jobAddress, runAddress, tones } from './states.js';

/**
 * @typedef {{ number: number, startedAt: string, durationMs: number, host: string, processId: number }} Attempt
 * @typedef {{ queue: string, topic: string, topicNumber: number, partition: number, offset: number, state: string, attempts?: number,
 *   name: string, shortName: string, id?: string, key?: string, preview?: string, longPreview?: string,
 *   workerName?: string, since?: string, nextRetry?: string, lastError?: string,
 *   time?: string, failedAt?: string, errorSummary?: string, progress?: string, lastAttempt?: Attempt, changedBy?: string, changedAt?: string,
 *   parent?: string, waitsFor?: string, rateLimitedUntil?: string, followUpLevel?: number,
 *   run?: import('./states.js').RunSummary, canRetry: boolean, canCancel: boolean }} Job
 * @typedef {{ job: Job }} JobView The node's job, beside the values that the gateway adds.
 * @typedef {(pressed: HTMLElement, action: 'retry' | 'cancel', jobs: Job[]) => unknown} Act
 */

export const jobTitles = ['Job', 'State', 'Time', 'Payload', 'Last error or progress', 'Attempts', 'Next retry', 'Key', 'Worker', 'Queue'];

/**
 * @param {JobView} view
 * @returns {Job}
 */
export const jobOf = ({ job, ...additions }) => ({ ...job, ...additions });

/**
 * @param {Job} job
 * @param {(jobs: Job[], isSelected: boolean) => void} choose
 * @param {Act} act
 */
export function jobRow(job, choose, act) {
  const box = h('input', { type: 'checkbox', 'aria-label': `Select ${job.name}`, on: { change: () => choose([job], box.checked) } });
  const state = h('span');
  const open = () => showDetails(job, act);
  const name = button('', 'row-open', open);
  const cells = [
    h('td'),
    ...['job-payload', 'job-error'].map(className => h('td', { class: className, on: { click: open } })),
    ...jobTitles.slice(5).map(title => h('td', { data: { title } })),
  ];
  return {
    element: h('tr', {},
      h('td', {}, box), h('td', { class: 'place' }, name), h('td', { class: 'status' }, state), ...cells),

    /**
     * @param {Job} now
     * @param {boolean} isSelected
     */
    show(now, isSelected) {
      job = now;
      box.checked = isSelected;
      name.title = job.name;
      setText(name, job.shortName);
      setText(state, job.state);
      setClass(state, tones[job.state] ?? '');
      [
        job.time && moment(job.time), job.preview,
        job.waitsFor ? `waits for run ${job.waitsFor}` : job.progress ?? job.errorSummary ?? (job.rateLimitedUntil && 'waits for the rate limit'),
        job.attempts || null, job.nextRetry && relative(job.nextRetry), job.key, job.workerName, job.queue,
      ].forEach((value, i) => setText(cells[i], value));
    },
  };
}

/**
 * The dialog reads its job itself, because a job that changes its state can leave the list.
 * @param {Job} job
 * @param {Act} act
 */
export function showDetails(job, act) {
  const close = () => dialog.close();

  /** @param {'retry' | 'cancel'} action */
  const run = action => (/** @type {HTMLElement} */ pressed) => {
    close();
    act(pressed, action, [job]);
  };
  const retry = button('Retry now', 'plain', run('retry'));
  const cancel = button('Cancel job', 'danger', run('cancel'));
  const [runLink, messageLink] = ['Open run', 'Open message'].map(text => h('a', { class: 'button', text, on: { click: close } }));
  const copy = button('Copy link', 'plain', () => copyText(new URL(jobAddress(job.queue, job.name), location.href).href));
  const staleness = h('p', { class: 'bad', role: 'status' });
  const facts = h('dl', { class: 'detail' });
  const [payload, error] = [textBlock(), textBlock()];
  const output = outputBlock();

  /** @param {Job} now */
  function show(now) {
    job = now;
    const { topic, partition, offset } = job;
    const runId = job.run?.id ?? job.waitsFor ?? job.parent;
    setHidden(staleness, true);
    keyed(facts, factsOf(job), (/** @type {Fact} */ { key }) => key, (/** @type {Fact} */ { tag }) => ({ element: h(tag) }),
      (/** @type {{ element: Element }} */ { element }, /** @type {Fact} */ { text }) => setText(element, text));
    payload.show(job.lastError ? 'Payload' : 'Payload (first 200 bytes)', job.longPreview ?? job.preview ?? 'The message was removed.');
    error.show('Last error', job.lastError);
    output.show(job);
    setAvailable(retry, job.canRetry);
    setAvailable(cancel, job.canCancel);
    setHidden(runLink, !runId);
    runLink.href = runAddress(runId ?? '');
    messageLink.href = addressOf('messages', [topic], { offset, partition, open: `${partition}@${offset}` });
  }

  const poll = new Poll(signal => post('/live/job', referenceOf(job), signal), view => show(jobOf(view)), failure => {
    setText(staleness, describeRefresh(failure));
    setHidden(staleness, false);
  });
  show(job);
  const blocks = job.state === 'running' ? [output, payload, error] : [payload, error, output];

  /** @type {HTMLDialogElement} */
  const dialog = openDialog(`Job ${job.name}`, [staleness, facts, ...blocks.map(each => each.element)],
    [copy, runLink, messageLink, retry, cancel, button('Close', 'plain', close)]);
  dialog.classList.add('wide-dialog');
  dialog.addEventListener('close', () => {
    poll.stop();
    output.close();
  });
  poll.startLater();
}

/**
 * The fields by which the gateway finds a job.
 * @param {Job} job
 */
export const referenceOf = ({ queue, topic, topicNumber, partition, offset, state, id, nextRetry }) =>
  ({ queue, topic, topicNumber, partition, offset, state, id, nextRetry });

/**
 * @typedef {{ key: string, tag: string, text: unknown }} Fact a term or its value
 * @param {Job} job
 * @returns {Fact[]}
 */
function factsOf(job) {
  const last = job.lastAttempt;
  return Object.entries({
    State: job.state,
    Queue: job.queue,
    [['waiting', 'retrying', 'postponed', 'done'].includes(job.state) ? 'Sent' : 'Since']: job.since && moment(job.since),
    'Waits for run': job.waitsFor,
    'Rate limit': job.rateLimitedUntil && `all waiting jobs start by ${moment(job.rateLimitedUntil)}`,
    Run: job.run && describeRun(job.run),
    Progress: job.progress,
    'Last failure': job.state !== 'dead' && job.failedAt && moment(job.failedAt),
    Attempts: job.attempts,
    'Next retry': job.nextRetry && moment(job.nextRetry),
    Key: job.key,
    Id: job.id !== job.name && job.id,
    Worker: job.workerName,
    'Changed by hand': job.changedAt && `${moment(job.changedAt)} by ${job.changedBy}`,
    Recorded: last && `attempt ${last.number} on ${last.host}, PID ${last.processId}`,
    Started: last && `${moment(last.startedAt)}, ran for ${last.durationMs < 60_000 ? ms(last.durationMs) : duration(last.durationMs)}`,
  }).filter(([, value]) => value).flatMap(([name, text]) => [{ key: name, tag: 'dt', text: name }, { key: `${name}:`, tag: 'dd', text }]);
}

function textBlock() {
  const heading = h('h3');
  const content = h('pre', { class: 'payload-whole', role: 'region', tabindex: '0' });
  const element = h('div', { class: 'job-text' }, heading, content);
  return {
    element,

    /**
     * @param {string} title
     * @param {string | null | undefined} text
     */
    show(title, text) {
      content.ariaLabel = title;
      setText(heading, title);
      setText(content, text);
      setHidden(element, typeof text !== 'string');
    },
  };
}
