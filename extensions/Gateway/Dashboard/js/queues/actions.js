// Retrying and cancelling jobs. The gateway orders and pages them, with the code of the CLI.

import { get, postLines, query } from '../core/api.js';
import { confirm, perform, toast } from '../core/dialog.js';
import { h, setText } from '../core/dom.js';
import { count, plural } from '../core/format.js';
import { jobsChanged, pastOf } from '../core/results.js';

/**
 * @typedef {'retry' | 'cancel'} Action
 * @typedef {Record<string, string | number | null | undefined>} Filter the queue, the conditions, and `asOf` from their count
 * @typedef {{ changed: number, isLast: boolean, error?: string, warnings?: string[] }} Line
 */

const effects = {
  retry: 'A dead job gets all of its attempts again.',
  cancel: 'A cancelled job cannot be retried.',
};

/** Fires "change" after jobs were cancelled or retried, so that their lists are read again. */
export const jobChanges = new EventTarget();

/**
 * The fields by which the gateway finds a job.
 * @param {import('./job.js').Job} job
 */
export const referenceOf = ({ queue, topic, topicNumber, partition, offset, state, id, nextRetry }) =>
  ({ queue, topic, topicNumber, partition, offset, state, id, nextRetry });

/**
 * Changes the given jobs, or those of a filter, and returns the last line of the response.
 * @param {Action} action
 * @param {{ jobs?: object[], filter?: Filter }} selection
 * @param {(changed: number) => void} [showProgress]
 */
async function changeJobs(action, { jobs, filter = {} }, showProgress) {
  /** @type {Line} */
  let last = { changed: 0, isLast: false };
  await postLines(`/live/jobs/${action}${query(filter)}`, { jobs }, line => {
    last = line;
    showProgress?.(last.changed);
  });
  jobChanges.dispatchEvent(new Event('change'));
  return last;
}

/**
 * Changes jobs that the page shows, and asks before it cancels them. Returns false if the user declines.
 * @param {HTMLElement} pressed
 * @param {Action} action
 * @param {import('./job.js').Job[]} jobs
 * @param {() => Promise<string>} [describeRest] says how many jobs of the list remain
 */
export async function changeShown(pressed, action, jobs, describeRest) {
  const name = jobs.length === 1 ? jobs[0].name : undefined;
  const title = `Cancel ${name ? `job ${name}` : plural(jobs.length, 'job')}?`;
  if (action === 'cancel' && !await confirm({ title, text: `A running job is stopped. ${effects.cancel}`, action: 'Cancel jobs', dismiss: 'Keep' })) {
    return false;
  }

  await perform(
    pressed,
    async () => ({ ...await changeJobs(action, { jobs: jobs.map(referenceOf) }), rest: await describeRest?.() ?? '' }),
    result => jobsChanged(action, result, jobs.length, name) + result.rest);
  return true;
}

/**
 * Asks with the number, and then changes the failed jobs that were counted.
 * @param {HTMLElement} pressed
 * @param {Action} action
 * @param {Filter} filter
 * @param {number} total
 * @param {string} subject what the jobs have in common
 */
export async function changeCounted(pressed, action, filter, total, subject) {
  const title = `${action === 'retry' ? 'Retry' : 'Cancel'} ${plural(total, 'job')}`;
  const content = [h('p', { class: 'hint', text: `${effects[action]} Jobs that fail later are not included.` })];
  if (!await confirm({ title: `${title}?`, text: subject, content, action: title, dismiss: 'Keep', isDanger: action === 'cancel' })) {
    return;
  }

  const label = h('span');
  const bar = h('progress', { max: total, 'aria-label': title });
  const status = h('div', { class: 'toast news job-progress' }, label, bar);
  const show = (/** @type {number} */ changed) => {
    setText(label, `${count(changed)} of ${count(total)} ${pastOf[action]}`);
    bar.setAttribute('value', String(changed));
  };
  show(0);
  document.getElementById('toasts')?.append(status);
  await perform(pressed, () => changeJobs(action, { filter }, show), result => jobsChanged(action, result, total));
  status.remove();
}

/**
 * Counts the dead jobs of a queue, and then asks.
 * @param {HTMLElement} pressed
 * @param {Action} action
 * @param {string} queue
 */
export async function changeDead(pressed, action, queue) {
  const filter = { queue, state: 'dead' };
  const counted = await get(`/live/causes${query(filter)}`).catch(error => toast(error.message, 'failed'));
  if (counted?.count > 0) {
    const subject = `All dead jobs of ${queue}, of ${plural(counted.causeCount, 'cause')}`;
    await changeCounted(pressed, action, { ...filter, asOf: counted.asOf }, counted.count, subject);
  } else if (counted) {
    toast(`${queue} has no dead jobs`, 'news');
  }
}
