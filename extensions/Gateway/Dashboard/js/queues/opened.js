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
  visit(addressWith({ queue: parseAddress(location.hash).section === 'queues' ? '' : job.queue, job: job.name, incarnation: job.incarnation }));
  clicked = undefined;
}

/**
 * The address has changed.
 * @param {import('../core/live.js').Live} live
 */
export function followJob(live) {
  const { section, parts, query } = parseAddress(location.hash);
  const [queue, name] = [section === 'queues' ? parts[0] : query.get('queue'), query.get('job')];
  const [address, incarnation] = [location.hash, query.get('incarnation')];

  // An address with only a name is completed, so that a reload or a copy of it opens no job of a recreated queue.
  const found = (/** @type {import('./job.js').Job} */ job) =>
    location.hash === address && history.replaceState(null, '', addressWith({ incarnation: job.incarnation }));
  opened.follow(
    queue && name ? JSON.stringify([queue, name, incarnation]) : '',
    closed => showDetails(queue ?? '', name ?? '', { known: clicked, incarnation, live, found, closed }),
    () => visit(addressWith({ queue: '', job: '', incarnation: '' })));
}
