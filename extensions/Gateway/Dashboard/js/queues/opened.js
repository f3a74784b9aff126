// A job over its list: #queues/render?job=NAME, or in a list of several queues #search?text=a&queue=render&job=NAME.

import { addressWith, parseAddress, visit } from '../core/address.js';
import { OpenedDialog } from '../core/opened.js';
import { showDetails } from './job.js';

const opened = new OpenedDialog();

/** @type {import('./job.js').Job | undefined} The job of the row that is being clicked. */
let clicked;

/** @param {import('./job.js').Job} job */
export function showJob(job) {
  clicked = job;
  visit(addressWith({ queue: parseAddress(location.hash).section === 'queues' ? '' : job.queue, job: job.name }));
  clicked = undefined;
}

/**
 * The address has changed.
 * @param {import('../core/live.js').Live} live
 */
export function followJob(live) {
  const { section, parts, query } = parseAddress(location.hash);
  const [queue, name] = [section === 'queues' ? parts[0] : query.get('queue'), query.get('job')];
  opened.follow(
    queue && name ? JSON.stringify([queue, name]) : '',
    closed => showDetails(queue ?? '', name ?? '', { known: clicked, live, closed }),
    () => visit(addressWith({ queue: '', job: '' })));
}
