import { replaceAddress } from '../core/address.js';
import { listAndDetail } from '../core/place.js';
import { mainStates } from '../queues/states.js';
import { groupDetail } from './detail.js';
import { groupList } from './list.js';

/** Consumer groups: who reads what, how far behind, and from where on. */
export function groupsSection(app) {
  const section = listAndDetail({ list: groupList(app), detail: groupDetail(app), feeds: ['groups'] });
  return {
    ...section,
    open(address) {
      // Bookmarks may sort this list by a job count, which only the list of queues has.
      if (mainStates.includes(address.query.get('sort')?.replace(/^-/, ''))) {
        replaceAddress(location.hash.replace('groups', 'queues'));
      } else {
        section.open(address);
      }
    },
  };
}
