// What every action reports. Each function words the server's response, and throws if that reports a failure.

import { keptText } from '../topics/settings.js';
import { count, ms, plural } from './format.js';
import { sizeText } from './quantity.js';

/**
 * @param {boolean} isConfirmed
 * @param {string} text
 */
function confirmed(isConfirmed, text) {
  if (!isConfirmed) {
    throw new Error(text);
  }

  return text;
}

/** @param {unknown[]} parts those that do not apply are false */
const sentence = parts => parts.filter(Boolean).join('; ');

/**
 * A deletion has no response but its status.
 * @param {string} text
 */
export const removed = text => () => text;

/** @typedef {{ status: string, node: string, action: string }} NodeResult */

/** @param {NodeResult} result */
export const nodeChanged = ({ status, node, action }) => confirmed(status === 'ok', `${node}: ${action}`);

/** @param {NodeResult[]} results */
export const clocksMeasured = results => `${results.filter(nodeChanged).map(each => each.node).join(', ')} measured all clocks`;

/** @param {{ started: string[], already_running: string[], errors: { node: string, error: string }[] }} result */
export const clusterStarted = ({ started, already_running: running, errors }) => confirmed(errors.length === 0, sentence([
  started.length > 0 && `started ${started.join(', ')}`,
  running.length > 0 && `already running: ${running.join(', ')}`,
  ...errors.map(each => `${each.node} did not start: ${each.error}`),
]));

/** @param {{ stopped: string[], killed: string[] }} result */
export const clusterStopped = ({ stopped, killed }) =>
  sentence([stopped.length > 0 && `stopped ${stopped.join(', ')}`, killed.length > 0 && `killed ${killed.join(', ')}`]) || 'no node was running';

/** @param {any} topic as the API describes it */
export const topicSaved = topic =>
  `${topic.topic} has ${plural(topic.partitions.length, 'partition')}, retention ${keptText(topic)}, and messages of up to ${sizeText(topic.messageBytesMax)}`;

/**
 * @param {{ topic: string, partition: number, offset: number | null, duplicate: boolean }} result
 * @param {number} elapsedMs
 */
export function published({ topic, partition, offset, duplicate }, elapsedMs) {
  if (offset === null) {
    return `accepted for ${topic}/${partition} in ${ms(elapsedMs)}`;
  }

  return duplicate ? `duplicate of ${topic}/${partition} @ ${offset}` : `stored as ${topic}/${partition} @ ${offset} in ${ms(elapsedMs)}`;
}

/** @param {{ stored: number, duplicates: number, delayed: number, isBinary: boolean }} result */
export const imported = ({ stored, duplicates, delayed, isBinary }) => stored + duplicates === 0 ? 'The file is empty.'
  : `${plural(stored, 'message')} stored${isBinary ? ' as binary data' : ''}`
    + `${delayed === 0 ? '' : `, ${count(delayed)} delayed`}${duplicates === 0 ? '' : `, ${count(duplicates)} skipped as duplicates`}.`;

/**
 * @param {string} action
 * @param {{ done: number, kept: number, errors: { error: string }[] }} result
 */
export const lettersChanged = (action, { done, kept, errors }) => confirmed(errors.length === 0, sentence([
  `${action === 'send-back' ? 'sent back' : 'removed'} ${plural(done, 'dead letter')}`,
  kept > 0 && `${count(kept)} of them also remain in this topic, because the token may not delete messages or the limit on deleted messages is reached`,
  errors.length > 0 && `${count(errors.length)} failed: ${errors[0].error}`,
]));

/** @param {{ group: string, paused?: boolean }} group */
export const groupChanged = ({ group, paused }) => `${paused ? 'paused' : 'resumed'} ${group}`;

/** @param {{ group: string, lag: number }} group */
export const groupReset = ({ group, lag }) => `reset ${group}; its lag is ${plural(lag, 'message')}`;

/** @param {{ name: string, paused: boolean, error: string | null }} schedule */
export const scheduleChanged = ({ name, paused, error }) =>
  paused ? `paused ${name}` : confirmed(!error, error ? `${name} is not paused, but blocked: ${error}` : `resumed ${name}`);

/** @param {{ id: string, overlaps?: string }} result */
export const scheduleRun = ({ id, overlaps }) => sentence([`ran ${id}`, overlaps && `this run overlaps the unfinished run ${overlaps}`]);

/** @param {{ id: string, duplicate: boolean }} result a duplicate has the same payload, or the node rejects it */
export const jobStarted = ({ id, duplicate }) => duplicate ? `job ${id} was already started, and does not run twice` : `started job ${id}`;

export const pastOf = { retry: 'retried', cancel: 'cancelled' };

/**
 * @param {keyof typeof pastOf} action
 * @param {{ changed: number, isLast: boolean, error?: string }} result the last line of the response
 * @param {number} total the number of selected jobs
 * @param {string} [name] of the job, if there is only one
 */
export function jobsChanged(action, { changed, isLast, error }, total, name) {
  const reason = error ?? (isLast ? 'the others changed after they were counted' : 'the connection was lost');
  confirmed(changed >= total && !error, `${pastOf[action]} ${count(changed)} of ${plural(total, 'job')}; ${reason}`);
  return `${pastOf[action]} ${name ? `job ${name}` : plural(changed, 'job')}`;
}
