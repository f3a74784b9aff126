// The names and colors of the states of jobs and runs.

import { addressOf } from '../core/address.js';
import { count, duration, relative } from '../core/format.js';

/**
 * @typedef {{ id: string, state: string, unfinished: number, done: number, dead: number, cancelled: number, startedAt: string,
 *   died?: number, endedAt?: string }} RunSummary
 */

export const mainStates = ['waiting', 'running', 'retrying', 'postponed', 'dead', 'done'];

/** @type {Record<string, string>} */
export const tones = { retrying: 'fair', cancelling: 'fair', dead: 'bad', expired: 'bad', done: 'good' };

/** @param {string} state */
export const titleOf = state => state[0].toUpperCase() + state.slice(1);

/**
 * @param {string} state
 * @param {number} jobs how many have this state
 */
export const countTone = (state, jobs) => jobs > 0 ? tones[state] ?? '' : '';

/** @param {string} run */
export const runAddress = run => addressOf('schedules', [run]);

/**
 * @param {string} queue
 * @param {string} job its name
 * @param {number | string | null} [incarnation] the number of its topic
 */
export const jobAddress = (queue, job, incarnation) => addressOf('queues', [queue], { job, incarnation });

/** @param {RunSummary} run */
export const runDuration = ({ startedAt, endedAt }) =>
  duration(Math.max(0, (endedAt ? Date.parse(endedAt) : Date.now()) - Date.parse(startedAt)));

/** @param {RunSummary} run */
export const runCounts = ({ dead, cancelled, unfinished, done, died = 0 }) =>
  Object.entries({ dead, cancelled, unfinished, done }).filter(([, jobs]) => jobs > 0)
    .map(([state, jobs]) => `${count(jobs)} ${state}`).join(', ') + (died > dead ? ` (${count(died)} died)` : '');

/** @param {RunSummary} run */
export const describeRun = run => `${run.state} after ${runDuration(run)}: ${runCounts(run)}`;

/** @type {import('../core/table.js').Column<any>[]} Counts that open their jobs. */
export const jobColumns = mainStates.map(state => ({
  title: titleOf(state),
  value: queue => queue.counts[state],
  text: queue => count(queue.counts[state]),
  tone: queue => countTone(state, queue.counts[state]),
  href: queue => addressOf('queues', [queue.group], { state }),
  className: 'number jobs',
}));

/** @typedef {{ maxRunning?: number, rateLimitedUntil?: string, policy?: { rateLimit?: string, startWithinMs?: number } }} QueueLimits */

/**
 * @param {string} state
 * @param {QueueLimits} limits
 * @returns {string} the limits that apply to the jobs in a state
 */
const limitsOf = (state, { maxRunning, rateLimitedUntil, policy }) => [
  state === 'running' && maxRunning ? `limit ${count(maxRunning)}` : '',
  state === 'waiting' && policy?.rateLimit
    ? `limit ${policy.rateLimit}${rateLimitedUntil ? `, through ${relative(rateLimitedUntil)}` : ''}`
    : '',
  state === 'waiting' && policy?.startWithinMs ? `deadline ${duration(policy.startWithinMs)}` : '',
].filter(Boolean).join('; ');

/**
 * @param {{ group: string, counts: Record<string, number>, jobs: QueueLimits }} queue
 * @param {string | null} shown the state whose jobs are listed
 * @returns {import('../core/tiles.js').Tile[]}
 */
export function jobTiles({ group, counts, jobs }, shown) {
  return [...mainStates, 'cancelled', 'expired'].map(state => ({
    label: titleOf(state) + (limitsOf(state, jobs) && ` (${limitsOf(state, jobs)})`),
    value: count(counts[state]),
    tone: countTone(state, counts[state]),
    href: addressOf('queues', [group], { state: state === shown ? '' : state }),
    isCurrent: state === shown,
  }));
}
