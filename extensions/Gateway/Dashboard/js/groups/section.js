import { listAndDetail } from '../core/place.js';
import { groupDetail } from './detail.js';
import { groupList } from './list.js';

/** Consumer groups: who reads what, how far behind, and from where on. */
export function groupsSection(app) {
  return listAndDetail({ list: groupList(app), detail: groupDetail(app), feeds: ['groups'] });
}
