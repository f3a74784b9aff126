// The queues with their job counts, and one queue with its jobs.

import { addressOf } from '../core/address.js';
import { listAndDetail } from '../core/place.js';
import { groupList, statusColumn } from '../groups/list.js';
import { queueDetail } from './detail.js';
import { jobColumns } from './states.js';

/** @param {any} app */
export function queuesSection(app) {
  const list = groupList(app, {
    title: 'Queues',
    noun: 'queue',
    hint: 'Select a count to open its jobs',
    empty: 'No queues yet. Create one: wiber queue create NAME.',
    className: 'cards',
    includes: group => Boolean(group.jobs),
    columns: [
      { title: 'Queue', value: queue => queue.group, href: queue => addressOf('queues', [queue.group]), className: 'name' },
      statusColumn,
      ...jobColumns,
      { title: 'Workers', value: queue => queue.memberCount, className: 'number' },
    ],
  });
  return listAndDetail({ list, detail: queueDetail(app), feeds: ['groups', 'topics'] });
}
