// The queues with their job counts, and one queue with its jobs.

import { addressOf } from '../core/address.js';
import { listAndDetail } from '../core/place.js';
import { groupDetail } from '../groups/detail.js';
import { groupList, stateColumn, topicsColumn } from '../groups/list.js';
import { jobColumns } from './states.js';

/** @param {any} app */
export function queuesSection(app) {
  const list = groupList(app, {
    title: 'Queues',
    noun: 'queue',
    hint: 'Select a count to open its jobs',
    empty: 'No queues yet. A queue is created when its first worker starts: wiber run TOPIC --queue NAME -- PROGRAM.',
    className: 'cards',
    includes: group => Boolean(group.jobs),
    columns: [
      { title: 'Queue', value: queue => queue.group, href: queue => addressOf('queues', [queue.group]), className: 'name' },
      stateColumn,
      ...jobColumns,
      { title: 'Workers', value: queue => queue.memberCount, className: 'number extra' },
      topicsColumn,
    ],
  });
  return listAndDetail({ list, detail: groupDetail(app, 'queues'), feeds: ['groups'] });
}
