// A queue's jobs, one page at a time. The address holds the view: #groups/render?state=retrying&key=a.

import { addressOf, note } from '../core/address.js';
import { get, path, post, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { confirm, openDialog, perform } from '../core/dialog.js';
import { h, isAvailable, keyed, setAvailable, setClass, setHidden, setText, setValue } from '../core/dom.js';
import { count, moment, plural } from '../core/format.js';
import { field, panel, scrollBox, select, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { jobCommands } from './commands.js';

/**
 * @typedef {{ topic: string, topicNumber: number, partition: number, offset: number, state: string, attempts?: number, id?: string,
 *   key?: string, preview?: string, worker?: string, nextRetry?: string, lastError?: string }} Job
 * @typedef {{ jobs: Job[], next?: string | null }} JobPage
 */

const pageSize = 50;
const states = ['waiting', 'running', 'cancelling', 'retrying', 'postponed', 'dead', 'cancelled', 'expired', 'done'];

/** @type {Record<string, string>} */
const tones = { retrying: 'fair', cancelling: 'fair', dead: 'bad', expired: 'bad' };

/** The states that each action applies to, and those that confirm it. */
const actions = {
  retry: { from: ['retrying', 'postponed', 'dead'], to: ['waiting', 'running', 'retrying', 'postponed', 'done'], done: 'retried' },
  cancel: { from: ['waiting', 'running', 'retrying', 'postponed', 'dead'], to: ['cancelling', 'cancelled'], done: 'cancelled' },
};

/** @param {Job} job */
const keyOf = job => `${job.topicNumber}/${job.partition}/${job.offset}`;

/** @param {Job} job */
const nameOf = job => `${job.topic}/${job.partition} @ ${job.offset}`;

/** @param {() => void} changed called after jobs were cancelled or retried */
export function jobsPanel(changed) {
  let queue = '';
  let view = { state: '', key: '', id: '', after: '' };

  /** @type {JobPage} */
  let page = { jobs: [] };

  /** @type {Set<string>} Selected by position, so that an action never hits a row that has moved under the pointer. */
  const selected = new Set();

  const filter = () => note({ state: state.value, key: key.value, id: id.value, after: '' });
  const state = select([['', 'unfinished'], ...states.map(each => [each, each])], { on: { change: filter } });
  const [key, id] = [0, 1].map(() => h('input', { type: 'search', autocomplete: 'off', on: { change: filter } }));
  const retry = button('Retry now', 'plain', () => act(retry, 'retry'));
  const cancel = button('Cancel jobs', 'danger', () => act(cancel, 'cancel'));
  const first = button('First page', 'plain', () => note({ after: '' }));
  const next = button('Next page', 'plain', () => note({ after: page.next }));
  const all = h('input', { type: 'checkbox', 'aria-label': 'Select all jobs of this page', on: { change: () => choose(page.jobs, all.checked) } });
  const head = tableHead(['', 'Job', 'State', 'Attempts', 'Key', 'Id', 'Worker', 'Next retry', 'Last error', 'Payload']);
  head.rows[0].cells[0].replaceChildren(all, h('span', { class: 'visually-hidden', text: 'Selected' }));
  const rows = h('tbody');
  const table = scrollBox('Table: jobs', h('table', { class: 'job-list' }, head, rows));
  const status = h('p', { class: 'hint', role: 'status' });
  const frame = panel(/** @type {any} */ ({ title: 'Jobs', className: 'job-panel', tools: [retry, cancel, commandButton(() => jobCommands(queue, view))] }),
    h('div', { class: 'filter' }, field('State', state), field('Key', key), field('Id', id), h('div', { class: 'filter-buttons' }, first, next)),
    status, table);
  const poll = new Poll(signal => read(queue, view, signal), show, error => say('bad', error.message));
  frame.ready();
  setHidden(frame.element, true);

  /**
   * @param {string} className
   * @param {string} text
   */
  function say(className, text) {
    setClass(status, className);
    setText(status, text);
  }

  /** @param {keyof actions} action */
  function targets(action) {
    return page.jobs.filter(job => selected.has(keyOf(job)) && actions[action].from.includes(job.state));
  }

  /**
   * @param {Job[]} jobs
   * @param {boolean} isSelected
   */
  function choose(jobs, isSelected) {
    jobs.forEach(job => isSelected ? selected.add(keyOf(job)) : selected.delete(keyOf(job)));
    show(page);
  }

  /** @param {JobPage} loaded */
  function show(loaded) {
    page = loaded;
    const chosen = page.jobs.filter(job => selected.has(keyOf(job))).length;
    keyed(rows, page.jobs, keyOf, (/** @type {Job} */ job) => jobRow(job, choose),
      (/** @type {ReturnType<jobRow>} */ row, /** @type {Job} */ job) => row.show(job, selected.has(keyOf(job))));
    all.checked = chosen > 0 && chosen === page.jobs.length;
    all.indeterminate = chosen > 0 && !all.checked;
    setHidden(table, page.jobs.length === 0);
    setAvailable(retry, targets('retry').length > 0);
    setAvailable(cancel, targets('cancel').length > 0);
    setAvailable(first, view.after !== '');
    setAvailable(next, Boolean(page.next));
    say('hint', page.jobs.length > 0 ? `${count(chosen)} of ${plural(page.jobs.length, 'job')} selected`
      : page.next ? 'No job matches so far. The next page continues the search.' : 'No job matches.');
  }

  /**
   * @param {HTMLElement} pressed
   * @param {keyof actions} action
   */
  async function act(pressed, action) {
    const [target, jobs] = [queue, targets(action)];
    const what = jobs.length === 1 ? `job ${nameOf(jobs[0])}` : plural(jobs.length, 'job');
    const question = { title: `Cancel ${what}?`, text: 'A running job is stopped. A cancelled job cannot be retried.', action: 'Cancel jobs', dismiss: 'Keep' };
    if (action === 'retry' || await confirm(question)) {
      await perform(pressed, () => send(target, action, jobs), () => `${actions[action].done} ${what}`);
      choose(jobs, false);
      if (poll.isRunning) {
        poll.start();
        changed();
      }
    }
  }

  return {
    element: frame.element,

    /**
     * @param {string} name
     * @param {URLSearchParams} parameters
     */
    open(name, parameters) {
      const value = (/** @type {string} */ parameter) => parameters.get(parameter) ?? '';
      const wanted = { state: value('state'), key: value('key'), id: value('id'), after: value('after') };
      if (poll.isRunning && name === queue && query(wanted) === query(view)) {
        return;
      }

      [queue, view] = [name, wanted];
      setValue(state, view.state);
      setValue(key, view.key);
      setValue(id, view.id);
      setText(state.options[0], view.key || view.id ? 'any' : 'unfinished');
      selected.clear();
      show({ jobs: [] });
      say('hint', 'Loading …');
      setHidden(frame.element, false);
      poll.start();
    },
    close() {
      poll.stop();
      setHidden(frame.element, true);
    },
  };
}

/**
 * A node limits its work per request, so a search can return empty pages.
 * @param {string} queue
 * @param {Record<string, string>} view
 * @param {AbortSignal} signal
 */
async function read(queue, view, signal) {
  /** @type {JobPage} */
  let page = { jobs: [], next: view.after };
  let requestsLeft = 10;
  do {
    page = await get(path`/v1/groups/${queue}/jobs` + query({ ...view, after: page.next, limit: pageSize }), signal);
  } while (page.jobs.length === 0 && page.next && --requestsLeft > 0);
  return page;
}

/**
 * @param {string} queue
 * @param {keyof actions} action
 * @param {Job[]} jobs
 */
async function send(queue, action, jobs) {
  /** @type {JobPage} */
  const result = await post(path`/v1/groups/${queue}/jobs/${action}`, {
    jobs: jobs.map(({ topic, topicNumber, partition, offset }) => ({ topic, topicNumber, partition, offset })),
  });

  // A job with a new offset was sent back, even if it has already failed again.
  const missed = result.jobs.filter((job, i) => !actions[action].to.includes(job.state) && (action === 'cancel' || job.offset === jobs[i].offset));
  if (missed.length > 0) {
    throw new Error(`${actions[action].done} ${count(jobs.length - missed.length)} of ${plural(jobs.length, 'job')}; ${nameOf(missed[0])} is ${missed[0].state}`);
  }
}

/**
 * @param {string} text
 * @param {string} className
 * @param {() => unknown} click
 * @returns {HTMLElement}
 */
function button(text, className, click) {
  const element = h('button', { type: 'button', class: className, text, on: { click: () => isAvailable(element) && click() } });
  return element;
}

/**
 * @param {Job} job
 * @param {(jobs: Job[], isSelected: boolean) => void} choose
 */
function jobRow(job, choose) {
  const { topic, partition, offset } = job;
  const box = h('input', { type: 'checkbox', 'aria-label': `Select ${nameOf(job)}`, on: { change: () => choose([job], box.checked) } });
  const link = h('a', { text: nameOf(job), href: addressOf('messages', [topic], { offset, partition, open: `${partition}@${offset}` }) });
  const cells = Array.from({ length: 6 }, () => h('td'));
  const preview = h('td', { class: 'place' });
  const error = button('', 'job-error', () => {
    const dialog = openDialog(`Last error of ${nameOf(job)}`, [h('pre', { class: 'job-error-text', text: error.textContent })],
      [button('Close', 'plain', () => dialog.close())]);
    dialog.classList.add('wide-dialog');
  });
  return {
    element: h('tr', {},
      h('td', {}, box), h('td', { class: 'place' }, link), ...cells, h('td', {}, error), preview),

    /**
     * @param {Job} now
     * @param {boolean} isSelected
     */
    show(now, isSelected) {
      box.checked = isSelected;
      [now.state, now.attempts || null, now.key, now.id, now.worker, now.nextRetry && moment(now.nextRetry)]
        .forEach((value, i) => setText(cells[i], value ?? '–'));
      setClass(cells[0], tones[now.state] ?? '');
      setText(preview, now.preview ?? '–');
      setText(error, now.lastError);
      setHidden(error, !now.lastError);
    },
  };
}
