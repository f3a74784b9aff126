// The outcomes of a schedule's recent runs. Each links to its jobs.

import { addressOf } from '../core/address.js';
import { h, keyed, setClass, setHidden, setText } from '../core/dom.js';
import { describeRun, runAddress, runCounts, runDuration, tones } from '../queues/states.js';

/**
 * Queue and state are null if no queue reads the topic.
 * @typedef {{ id: string, time: string, queue: string, state: string, run?: import('../queues/states.js').RunSummary }} Run
 */

/** @type {Record<string, string>} */
const symbols = { done: '✓', dead: '✗', expired: '✗', retrying: '!', cancelled: '–', unknown: '?' };

export function recentRuns() {
  const links = h('div', { class: 'runs' });
  const latest = h('a', { title: 'Show the history' });
  return {
    element: h('div', {}, links, h('small', {}, latest)),

    /** @param {{ name: string, recentRuns?: Run[] }} schedule */
    show(schedule) {
      const runs = (schedule.recentRuns ?? []).filter(run => run.queue);
      setText(latest, runs[0]?.run && `${runCounts(runs[0].run)} in ${runDuration(runs[0].run)}`);
      latest.href = runAddress(schedule.name);
      setHidden(latest, !runs[0]?.run);
      keyed(links, runs, (/** @type {Run} */ run) => `${run.id} ${run.queue}`, runLink,
        (/** @type {ReturnType<typeof runLink>} */ link, /** @type {Run} */ run) => link.show(run, run === runs[0]));
    },
  };
}

/**
 * A run without a summary is known only to its queue.
 * @param {Run} run
 */
export const jobsAddress = ({ id, queue, run }) => run ? runAddress(id) : addressOf('queues', [queue], { run: id });

/** @param {Run} first */
function runLink(first) {
  const element = h('a', { href: jobsAddress(first) });
  return {
    element,

    /**
     * @param {Run} now
     * @param {boolean} isLatest
     */
    show({ id, state, run }, isLatest) {
      setText(element, isLatest ? state : symbols[state] ?? '…');
      setClass(element, tones[state] ?? '');
      element.title = element.ariaLabel = run ? `${id}: ${describeRun(run)}` : `${state}: ${id}`;
    },
  };
}
