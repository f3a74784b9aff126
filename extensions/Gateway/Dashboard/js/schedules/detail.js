// One run with its jobs in all queues, and the history of its schedule: #schedules/RUN, or #schedules/NAME for the latest.

import { get } from '../core/api.js';
import { setHidden, setText } from '../core/dom.js';
import { count, toSecond } from '../core/format.js';
import { panel } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { sortedTable } from '../core/table.js';
import { tiles } from '../core/tiles.js';
import { jobsPanel } from '../queues/jobs.js';
import { countTone, runAddress, runDuration, titleOf, tones } from '../queues/states.js';
import { jobsAddress } from './runs.js';

/** @typedef {import('./runs.js').Run} Run */

/** @type {('unfinished' | 'dead' | 'cancelled' | 'done')[]} */
const counted = ['unfinished', 'dead', 'cancelled', 'done'];

/** @type {import('../core/table.js').Column<Run>[]} */
const columns = [
  { title: 'Started', value: each => each.time, text: each => toSecond(each.time), className: 'time' },
  { title: 'Run', value: each => each.id, href: jobsAddress, className: 'name' },
  { title: 'State', value: each => each.state, tone: each => tones[each.state] ?? '', className: 'status' },
  {
    title: 'Duration',
    value: ({ run }) => run?.endedAt ? Date.parse(run.endedAt) - Date.parse(run.startedAt) : null,
    text: ({ run }) => run ? runDuration(run) : '–',
    className: 'number',
  },
  ...counted.map(state => ({
    title: titleOf(state),
    value: (/** @type {Run} */ { run }) => run?.[state] ?? null,
    text: (/** @type {Run} */ { run }) => run ? count(run[state]) : '–',
    tone: (/** @type {Run} */ { run }) => countTone(state, run?.[state] ?? 0),
    className: 'number',
  })),
];

export function runDetail() {
  let id = '';
  const counts = tiles('Outcome of the run');
  const summary = panel({ title: 'Run', back: ['Schedules', '#schedules'] }, counts.element);
  const runs = sortedTable({ label: 'Recent runs', columns, keyOf: each => each.id, isDescending: true });
  const history = panel({ title: 'Recent runs', className: 'cards' }, runs.element);
  const poll = new Poll(signal => get('/v1/schedules', signal), showHistory, () => setHidden(history.element, true));
  const jobs = jobsPanel(() => poll.start(), { showRun });
  summary.ready();
  history.ready();
  setHidden(history.element, true);

  /** @param {import('../queues/states.js').RunSummary} run */
  function showRun(run) {
    const href = runAddress(id);
    counts.show([
      { label: 'Outcome', value: run.state, tone: tones[run.state] ?? '', href },
      { label: 'Duration', value: runDuration(run), href },
      ...counted.map(state => ({
        label: titleOf(state),
        value: count(run[state]),
        tone: countTone(state, run[state]),
        href: `${href}?state=${state}`,
      })),
    ]);
  }

  /** @param {{ schedules: import('./section.js').Schedule[] }} response */
  function showHistory({ schedules }) {
    const schedule = schedules.find(each => each.name === id.split('@')[0]);
    const recent = schedule?.recentRuns?.filter(run => run.queue) ?? [];
    runs.update(recent);
    setHidden(history.element, recent.length === 0);
  }

  return {
    elements: [summary.element, ...jobs.elements, history.element],

    /**
     * @param {string} run
     * @param {URLSearchParams} query
     */
    open(run, query) {
      if (run !== id || !poll.isRunning) {
        id = run;
        const isSchedule = !/[@/]/.test(run);
        setText(summary.heading, isSchedule ? `Latest run of ${run}` : `Run ${run}`);
        summary.element.after(...isSchedule ? [history.element] : jobs.elements);
        counts.show([]);
        poll.start();
      }

      jobs.open('', new URLSearchParams([['run', run], ...[...query].filter(([name]) => ['state', 'error', 'after'].includes(name))]));
    },
    close() {
      poll.stop();
      jobs.close();
    },
  };
}
