// The jobs of a queue or a run, one page at a time. The address holds the view: #queues/render?state=retrying&key=a.

import { note } from '../core/address.js';
import { get, path, post, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { button } from '../core/controls.js';
import { confirm, perform } from '../core/dialog.js';
import { h, keyed, setAvailable, setClass, setHidden, setText, setValue } from '../core/dom.js';
import { count, plural } from '../core/format.js';
import { field, panel, scrollBox, select, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { jobCommands } from '../groups/commands.js';
import { apiTime, localTime } from '../messages/view.js';
import { jobOf, jobRow, jobTitles } from './job.js';

/**
 * @typedef {import('./job.js').Job} Job
 * @typedef {{ jobs: Job[], next?: string | null, run?: import('./states.js').RunSummary }} JobPage
 */

const states = ['waiting', 'running', 'cancelling', 'retrying', 'postponed', 'dead', 'cancelled', 'expired', 'done'];

/** The states that confirm each action. */
const actions = {
  retry: { to: ['waiting', 'running', 'retrying', 'postponed', 'done'], done: 'retried' },
  cancel: { to: ['cancelling', 'cancelled'], done: 'cancelled' },
};

/** @param {Job} job */
const keyOf = job => `${job.queue}/${job.topicNumber}/${job.partition}/${job.offset}`;

/** @param {URLSearchParams} parameters */
const viewOf = parameters =>
  Object.fromEntries(['state', 'key', 'id', 'run', 'since', 'until', 'after'].map(name => [name, parameters.get(name) ?? '']));

/**
 * @param {() => void} changed called after jobs were cancelled or retried
 * @param {(run: import('./states.js').RunSummary) => void} [showRun] receives the summary whenever a run's page is read
 */
export function jobsPanel(changed, showRun) {
  let queue = '';
  let view = viewOf(new URLSearchParams());

  /** @type {JobPage} */
  let page = { jobs: [] };

  /** @type {Set<string>} Selected by position, so that an action never hits a row that has moved under the pointer. */
  const selected = new Set();

  const filter = () => note({
    state: state.value, key: key.value, id: id.value, run: run.value, since: apiTime(since.value), until: apiTime(until.value), after: '',
  });
  const state = select([['', 'unfinished'], ...states.map(each => [each, each])], { on: { change: filter } });
  const [key, id, run] = [0, 1, 2].map(() => h('input', { type: 'search', autocomplete: 'off', on: { change: filter } }));
  const [since, until] = [0, 1].map(() => h('input', { type: 'datetime-local', step: '1', on: { change: filter } }));
  const retry = button('Retry now', 'plain', () => act(retry, 'retry', targets('retry')));
  const cancel = button('Cancel jobs', 'danger', () => act(cancel, 'cancel', targets('cancel')));
  const first = button('First page', 'plain', () => note({ after: '' }));
  const next = button('Next page', 'plain', () => note({ after: page.next }));
  const all = h('input', { type: 'checkbox', 'aria-label': 'Select all jobs of this page', on: { change: () => choose(page.jobs, all.checked) } });
  const head = tableHead(['', ...jobTitles]);
  head.rows[0].cells[0].replaceChildren(all, h('span', { class: 'visually-hidden', text: 'Selected' }));
  const rows = h('tbody');
  const table = scrollBox('Table: jobs', h('table', { class: showRun ? 'job-list of-run' : 'job-list' }, head, rows));
  const status = h('p', { class: 'hint', role: 'status' });
  const tools = [retry, cancel, commandButton(() => jobCommands(queue, view))];
  const searches =
    [field('Id', id), field('Key', key), field('Schedule or run', run), field('Since', since), field('Until', until)];
  const frame = panel({ title: 'Jobs', className: 'job-panel', tools, fold: 'Options' },
    h('div', { class: 'filter foldable' }, field('State', state), ...showRun ? [] : searches),
    table, h('div', { class: 'pages' }, first, next, status));
  const poll = new Poll(signal => read(queue, view, signal), show, error => say('bad', `Not current: ${error.message}`));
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
    return page.jobs.filter(job => selected.has(keyOf(job)) && (action === 'retry' ? job.canRetry : job.canCancel));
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
    if (page.run) {
      showRun?.(page.run);
    }

    const chosen = page.jobs.filter(job => selected.has(keyOf(job))).length;
    keyed(rows, page.jobs, keyOf, (/** @type {Job} */ job) => jobRow(job, choose, act),
      (/** @type {ReturnType<jobRow>} */ row, /** @type {Job} */ job) => row.show(job, selected.has(keyOf(job))));
    all.checked = chosen > 0 && chosen === page.jobs.length;
    all.indeterminate = chosen > 0 && !all.checked;
    setHidden(table, page.jobs.length === 0);
    setAvailable(retry, targets('retry').length > 0);
    setAvailable(cancel, targets('cancel').length > 0);
    setAvailable(first, view.after !== '');
    setAvailable(next, Boolean(page.next));
    say('hint', page.jobs.length > 0 ? `${count(chosen)} of ${plural(page.jobs.length, 'job')} selected`
      : page.next ? 'No job matches so far. The next page continues the search.'
        : query(view) === '' ? 'No job is unfinished. Select a count above to list finished jobs.' : 'No job matches.');
  }

  /**
   * @param {HTMLElement} pressed
   * @param {keyof actions} action
   * @param {Job[]} jobs
   */
  async function act(pressed, action, jobs) {
    const [target, shown] = [queue, view];
    const isPartial = jobs.length > 1 && Boolean(page.next || view.after);
    const what = jobs.length === 1 ? `job ${jobs[0].name}` : plural(jobs.length, 'job');
    const question = { title: `Cancel ${what}?`, text: 'A running job is stopped. A cancelled job cannot be retried.', action: 'Cancel jobs', dismiss: 'Keep' };
    if (action === 'retry' || await confirm(question)) {
      await perform(pressed, () => send(action, jobs).then(() => isPartial ? describeRest(target, shown) : ''),
        (/** @type {string} */ rest) => `${actions[action].done} ${what}${rest}`);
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
     * @param {string} name the queue, or empty for the run in the parameters
     * @param {URLSearchParams} parameters
     */
    open(name, parameters) {
      const wanted = viewOf(parameters);
      if (poll.isRunning && name === queue && query(wanted) === query(view)) {
        return;
      }

      [queue, view] = [name, wanted];
      setValue(state, view.state);
      setValue(key, view.key);
      setValue(id, view.id);
      setValue(run, view.run);
      setTime(since, view.since);
      setTime(until, view.until);
      setText(state.options[0], query({ ...view, state: '', after: '' }) ? 'any' : 'unfinished');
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
 * Leaves a field alone that already has the time, because the user may be typing in it.
 * @param {HTMLInputElement} input
 * @param {string} time
 */
function setTime(input, time) {
  if (apiTime(input.value) !== time) {
    setValue(input, localTime(time));
  }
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
  const route = queue ? path`/live/groups/${queue}/jobs` : '/live/jobs';
  let requestsLeft = 10;
  do {
    /** @type {Omit<JobPage, 'jobs'> & { jobs: import('./job.js').JobView[] }} */
    const { jobs, ...rest } = await get(route + query({ ...view, after: page.next }), signal);
    page = { jobs: jobs.map(jobOf), ...rest };
  } while (page.jobs.length === 0 && page.next && --requestsLeft > 0);
  return page;
}

/**
 * An action changes only one page, so its result says how many jobs of the list remain.
 * @param {string} queue
 * @param {Record<string, string>} view
 */
async function describeRest(queue, view) {
  const isCounted = view.state !== '' && view.state !== 'cancelling' && query({ ...view, state: '', after: '' }) === '';
  const counts = isCounted ? await get(path`/live/groups/${queue}`).then(({ head }) => head.counts, () => null) : null;
  return counts ? `; ${count(counts[view.state])} still ${view.state}` : '; other pages have more jobs';
}

/**
 * Jobs that wait for a run come first, because cancelling the others would start them. A retry takes follow-ups last, the
 * innermost first, so that they wait for the other jobs again.
 * @param {keyof actions} action
 * @param {Job[]} jobs
 */
async function send(action, jobs) {
  const ordered = jobs.toSorted((a, b) => Number(!a.waitsFor) - Number(!b.waitsFor));
  const levelOf = (/** @type {Job} */ job) => action === 'retry' ? job.followUpLevel ?? Infinity : 0;
  for (const level of [...new Set(jobs.map(levelOf))].toSorted((a, b) => b - a)) {
    const stage = ordered.filter(job => levelOf(job) === level);
    for (const queue of new Set(stage.map(job => job.queue))) {
      await sendToQueue(queue, action, stage.filter(job => job.queue === queue));
    }
  }
}

/**
 * @param {string} queue
 * @param {keyof actions} action
 * @param {Job[]} jobs
 */
async function sendToQueue(queue, action, jobs) {
  /** @type {JobPage} */
  const result = await post(path`/v1/groups/${queue}/jobs/${action}`, {
    jobs: jobs.map(({ topic, topicNumber, partition, offset }) => ({ topic, topicNumber, partition, offset })),
  });

  // A retried job can be dead again, and then has a new time of change or, as a copy, a new offset. A delayed message cannot run early.
  const wasRetried = (/** @type {Job} */ job, /** @type {Job} */ before) =>
    action === 'retry' && job.state === 'dead' && (job.offset !== before.offset || (job.changedAt ?? '') > (before.changedAt ?? ''));
  const missed = result.jobs.filter((job, i) =>
    actions[action].to.includes(job.state) ? action === 'retry' && job.topic === 'wiber.delayed' : !wasRetried(job, jobs[i]));
  if (missed.length > 0) {
    const { name } = jobs[result.jobs.indexOf(missed[0])];
    throw new Error(`${actions[action].done} ${count(jobs.length - missed.length)} of ${plural(jobs.length, 'job')}; ${name} is ${missed[0].state}`);
  }
}
