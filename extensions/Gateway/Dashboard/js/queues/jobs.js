// The jobs of a queue or a run, one page at a time. The address holds the view: #queues/render?state=retrying&key=a.

import { note } from '../core/address.js';
import { describeRefresh, get, path, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { button } from '../core/controls.js';
import { h, keyed, setAvailable, setClass, setHidden, setText, setValue } from '../core/dom.js';
import { count, plural } from '../core/format.js';
import { field, panel, scrollBox, select, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { guard, may } from '../core/rights.js';
import { jobCommands } from '../groups/commands.js';
import { apiTime, localTime } from '../messages/view.js';
import { changeShown, jobChanges } from './actions.js';
import { causesPanel } from './causes.js';
import { jobOf, jobRow, jobTitles } from './job.js';
import { showJob } from './opened.js';

/**
 * @typedef {import('./job.js').Job} Job
 * @typedef {{ jobs: Job[], next?: string | null, warning?: string | null, run?: import('./states.js').RunSummary }} JobPage
 */

const states = ['waiting', 'running', 'cancelling', 'retrying', 'postponed', 'dead', 'cancelled', 'expired', 'done'];

/** @param {Job} job */
const keyOf = job => `${job.queue}/${job.topicNumber}/${job.partition}/${job.offset}`;

/** @param {URLSearchParams} parameters */
const viewOf = parameters => Object.fromEntries(['state', 'key', 'id', 'run', 'since', 'until', 'error', 'cause', 'text', 'after']
  .map(name => [name, parameters.get(name) ?? '']));

/**
 * @param {() => void} changed called after jobs were cancelled or retried
 * @param {object} [options]
 * @param {(run: import('./states.js').RunSummary) => void} [options.showRun] receives the summary whenever a run's page is read
 * @param {boolean} [options.isSearch] whether it lists the jobs of all queues that match a text
 */
export function jobsPanel(changed, { showRun, isSearch = false } = {}) {
  let queue = '';
  let view = viewOf(new URLSearchParams());

  /** @type {JobPage} */
  let page = { jobs: [] };

  /** @type {Set<string>} Selected by position, so that an action never hits a row that has moved under the pointer. */
  const selected = new Set();

  const filter = () => note({
    state: state.value, key: key.value, id: id.value, run: run.value, since: apiTime(since.value), until: apiTime(until.value),
    error: error.value, after: '',
  });
  const state = select([['', 'unfinished'], ...[...showRun ? ['unfinished'] : [], ...states].map(each => [each, each])], { on: { change: filter } });
  const [key, id, run, error] = [0, 1, 2, 3].map(() => h('input', { type: 'search', autocomplete: 'off', on: { change: filter } }));
  const [since, until] = [0, 1].map(() => h('input', { type: 'datetime-local', step: '1', on: { change: filter } }));
  const retry = button('Retry now', 'plain', () => act(retry, 'retry', targets('retry')));
  const cancel = button('Cancel jobs', 'danger', () => act(cancel, 'cancel', targets('cancel')));
  const first = button('First page', 'plain', () => note({ after: '' }));
  const next = button('Next page', 'plain', () => note({ after: page.next }));
  const all = h('input', { type: 'checkbox', 'aria-label': 'Select all jobs of this page', on: { change: () => choose(page.jobs, all.checked) } });
  const head = tableHead(['', ...jobTitles]);
  head.rows[0].cells[0].replaceChildren(all, h('span', { class: 'visually-hidden', text: 'Selected' }));
  const rows = h('tbody');
  const table = scrollBox('Table: jobs', h('table', { class: showRun || isSearch ? 'job-list of-run' : 'job-list' }, head, rows));
  const status = h('p', { class: 'hint', role: 'status' });
  const anyCause = button('Show all causes', 'plain', () => note({ cause: '', after: '' }));
  const tools = [retry, cancel, commandButton(() => jobCommands(queue, view))];
  const searches = showRun ? [field('Error', error)]
    : [field('Id', id), field('Key', key), field('Error', error), field('Schedule or run', run), field('Since', since), field('Until', until)];
  const frame = panel({ title: 'Jobs', className: 'job-panel', tools, fold: 'Options' },
    isSearch ? null : h('div', { class: 'filter foldable' }, field('State', state), ...searches, anyCause),
    table, h('div', { class: 'pages' }, first, next, status));
  const poll = new Poll(signal => read(queue, view, signal), show, failure => say('bad', describeRefresh(failure)), undefined,
    { isCostly: isSearch });
  const causes = causesPanel();
  jobChanges.addEventListener('change', refresh);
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

  /** @param {import('./actions.js').Action} action */
  function targets(action) {
    return page.jobs.filter(job => selected.has(keyOf(job)) && may(`Read:Group:${job.queue}`) && (action === 'retry' ? job.canRetry : job.canCancel));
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
    keyed(rows, page.jobs, keyOf, (/** @type {Job} */ job) => jobRow(job, choose, showJob),
      (/** @type {ReturnType<typeof jobRow>} */ row, /** @type {Job} */ job) => row.show(job, selected.has(keyOf(job))));
    all.checked = chosen > 0 && chosen === page.jobs.length;
    all.indeterminate = chosen > 0 && !all.checked;
    setHidden(table, page.jobs.length === 0);
    setAvailable(retry, targets('retry').length > 0);
    setAvailable(cancel, targets('cancel').length > 0);
    setAvailable(first, view.after !== '');
    setAvailable(next, Boolean(page.next));
    const unsearched = isSearch && page.next ? '. Not every job has been searched yet; the next page continues.' : '';
    const omitted = page.warning ? ` (${page.warning})` : '';
    say('hint', (page.jobs.length > 0 ? `${count(chosen)} of ${plural(page.jobs.length, 'job')} selected${unsearched}`
      : page.next ? 'No job matches so far. The next page continues the search.'
        : query(view) === '' ? 'No job is unfinished. Select a count above to list finished jobs.' : 'No job matches.') + omitted);
  }

  /**
   * @param {HTMLElement} pressed
   * @param {import('./actions.js').Action} action
   * @param {Job[]} jobs
   */
  async function act(pressed, action, jobs) {
    const [target, shown] = [queue, view];
    const isPartial = jobs.length > 1 && Boolean(page.next || view.after);
    if (await changeShown(pressed, action, jobs, isPartial ? () => describeRest(target, shown) : undefined)) {
      choose(jobs, false);
    }
  }

  function refresh() {
    if (poll.isRunning) {
      poll.start();
      causes.refresh();
      changed();
    }
  }

  return {
    elements: [causes.element, frame.element],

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
      [retry, cancel].forEach(each => guard(each, `Read:Group:${queue}`));
      setValue(state, view.state);
      setValue(key, view.key);
      setValue(id, view.id);
      setValue(run, view.run);
      setValue(error, view.error);
      setHidden(anyCause, view.cause === '');
      setTime(since, view.since);
      setTime(until, view.until);
      setText(state.options[0], query({ ...view, state: '', after: '' }) ? 'any' : 'unfinished');
      selected.clear();
      show({ jobs: [] });
      say('hint', 'Loading …');
      setHidden(frame.element, false);
      poll.start();
      if (!isSearch) {
        causes.open(queue, view);
      }
    },
    close() {
      poll.stop();
      causes.close();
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
  const route = queue ? path`/live/groups/${queue}/jobs` : view.text ? '/live/search' : '/live/jobs';
  let requestsLeft = view.text ? 1 : 10;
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
