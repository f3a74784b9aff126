// The outcomes of a schedule's recent runs. Each links to its jobs.

import { addressOf } from '../core/address.js';
import { h, keyed, setClass, setText } from '../core/dom.js';
import { tones } from '../queues/states.js';

/** @typedef {{ id: string, time: string, queue: string, state: string }} Run Queue and state are null if no queue reads the topic. */

/** @type {Record<string, string>} */
const symbols = { done: '✓', dead: '✗', expired: '✗', retrying: '!', cancelled: '–', unknown: '?' };

export function recentRuns() {
  const element = h('div', { class: 'runs' });
  return {
    element,

    /** @param {{ recentRuns?: Run[] }} schedule */
    show(schedule) {
      const runs = (schedule.recentRuns ?? []).filter(run => run.queue);
      keyed(element, runs, (/** @type {Run} */ run) => `${run.id} ${run.queue}`, runLink,
        (/** @type {ReturnType<runLink>} */ link, /** @type {Run} */ run) => link.show(run.state, run === runs[0]));
    },
  };
}

/** @param {Run} run */
function runLink({ id, queue }) {
  const element = h('a', { href: addressOf('queues', [queue], { run: id }) });
  return {
    element,

    /**
     * @param {string} state
     * @param {boolean} isLatest
     */
    show(state, isLatest) {
      setText(element, isLatest ? state : symbols[state] ?? '…');
      setClass(element, tones[state] ?? '');
      element.title = element.ariaLabel = `${state}: ${id}`;
    },
  };
}
