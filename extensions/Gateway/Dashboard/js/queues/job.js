// One job: its row in the list, and its details.

import { addressOf } from '../core/address.js';
import { describeRefresh, get, path, post, query } from '../core/api.js';
import { copyText } from '../core/commands.js';
import { button } from '../core/controls.js';
import { openDialog } from '../core/dialog.js';
import { h, keyed, setAvailable, setClass, setHidden, setText } from '../core/dom.js';
import { duration, moment, ms, relative } from '../core/format.js';
import { Poll } from '../core/poll.js';
import { guard } from '../core/rights.js';
import { placeOf } from '../messages/identity.js';
import { changeShown, referenceOf } from './actions.js';
import { outputBlock } from './output.js';
import { describeRun, jobAddress, runAddress, tones } from './states.js';

/**
 * @typedef {{ number: number, startedAt: string, durationMs: number, host: string, processId: number }} Attempt
 * @typedef {{ queue: string, topic: string, topicNumber: number, partition: number, offset: number, state: string, attempts?: number,
 *   name: string, shortName: string, id?: string, key?: string, preview?: string, longPreview?: string,
 *   workerName?: string, since?: string, nextRetry?: string, lastError?: string,
 *   time?: string, failedAt?: string, errorSummary?: string, progress?: string, lastAttempt?: Attempt, changedBy?: string, changedAt?: string,
 *   parent?: string, waitsFor?: string, rateLimitedUntil?: string, followUpLevel?: number,
 *   run?: import('./states.js').RunSummary, incarnation: number | null, canRetry: boolean, canCancel: boolean }} Job
 * @typedef {{ job: Job }} JobView The node's job, beside the values that the gateway adds.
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
 * @param {(job: Job) => void} showJob
 */
export function jobRow(job, choose, showJob) {
  const box = h('input', { type: 'checkbox', 'aria-label': `Select ${job.name}`, on: { change: () => choose([job], box.checked) } });
  const state = h('span');
  const open = () => showJob(job);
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
      ].forEach((value, i) => {
        setText(cells[i], value);
        cells[i].title = cells[i].textContent;
      });
    },
  };
}

/**
 * The dialog reads its job itself, because a job that changes its state can leave the list.
 * @param {string} queue
 * @param {string} name
 * @param {{ known?: Job, incarnation: string | null, live: import('../core/live.js').Live, found: (job: Job) => void,
 *   closed: () => void }} options `closed` can be called more than once
 */
export function showDetails(queue, name, { known: job, incarnation, live, found, closed }) {
  // The event `close` is asynchronous, so it can arrive after the user's next action.
  const close = () => {
    dialog.close();
    closed();
  };

  /** @param {'retry' | 'cancel'} action */
  const run = action => (/** @type {HTMLElement} */ pressed) => {
    close();
    changeShown(pressed, action, job ? [job] : []);
  };
  const retry = guard(button('Retry now', 'plain', run('retry')), `Read:Group:${queue}`);
  const cancel = guard(button('Cancel job', 'danger', run('cancel')), `Read:Group:${queue}`);
  const [runLink, messageLink] = ['Open run', 'Open message'].map(text => h('a', { class: 'button', text, hidden: true, on: { click: close } }));
  const copy = button('Copy link', 'plain', () => copyText(new URL(jobAddress(queue, name, job ? job.incarnation : incarnation), location.href).href));
  const staleness = h('p', { class: 'hint', role: 'status', text: 'Loading …' });
  const facts = h('dl', { class: 'detail' });
  const [payload, error] = [textBlock(), textBlock()];
  const output = outputBlock(live, () => poll.start());
  const poll = new Poll(signal => read(queue, name, incarnation, job, signal), show, failure => {
    setText(staleness, job ? describeRefresh(failure) : failure.message);
    setClass(staleness, 'bad');
    setHidden(staleness, false);
  });

  /** @type {HTMLDialogElement} */
  const dialog = openDialog(`Job ${name}`, [staleness, facts], [copy, runLink, messageLink, retry, cancel, button('Close', 'plain', close)]);

  /** @param {Job} now */
  function show(now) {
    job = now;
    const { topic, partition, offset } = job;
    const runId = job.run?.id ?? job.waitsFor ?? job.parent;
    if (!facts.nextSibling) {
      found(job);
      facts.after(...(job.state === 'running' ? [output, payload, error] : [payload, error, output]).map(each => each.element));
    }

    setHidden(staleness, true);
    keyed(facts, factsOf(job), (/** @type {Fact} */ { key }) => key, (/** @type {Fact} */ { tag }) => ({ element: h(tag) }),
      (/** @type {{ element: Element }} */ { element }, /** @type {Fact} */ { text }) => setText(element, text));
    payload.show(job.lastError ? 'Payload' : 'Payload (first 200 bytes)', job.longPreview ?? job.preview ?? 'The message was removed.');
    error.show('Last error', job.lastError);
    output.show(job);
    setAvailable(retry, job.canRetry);
    setAvailable(cancel, job.canCancel);
    setHidden(runLink, !runId);
    setHidden(messageLink, false);
    runLink.href = runAddress(runId ?? '');
    messageLink.href = addressOf('messages', [topic], { offset, partition, open: placeOf(job) });
  }

  dialog.classList.add('wide-dialog');
  dialog.addEventListener('cancel', closed);
  dialog.addEventListener('close', () => {
    poll.stop();
    output.close();
    closed();
  });
  if (job) {
    show(job);
    poll.startLater();
  } else {
    [retry, cancel].forEach(each => setAvailable(each, false));
    poll.start();
  }

  return { close };
}

/**
 * Finds a job by its name once, and then by its position.
 * @param {string} queue
 * @param {string} name
 * @param {string | null} incarnation
 * @param {Job | undefined} known
 * @param {AbortSignal} signal
 */
async function read(queue, name, incarnation, known, signal) {
  /** @type {JobView[]} */
  const views = known ? [await post('/live/job', referenceOf(known), signal)]
    : (await get(path`/live/groups/${queue}/jobs` + query({ id: name }), signal)).jobs;
  const job = views.map(jobOf).find(each => !incarnation || String(each.incarnation) === incarnation);
  if (!job) {
    throw new Error(views.length > 0 ? `The queue ${queue} was recreated, and ${name} is now another job.` : `The queue ${queue} has no job ${name}.`);
  }

  return job;
}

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
