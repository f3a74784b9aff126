import { listAndDetail } from '../core/place.js';
import { topicDetail } from './detail.js';
import { topicList } from './list.js';

/** The topics: what they hold, how they are kept, and who reads them. */
export function topicsSection(app) {
  return listAndDetail({ list: topicList(app), detail: topicDetail(app), feeds: ['topics', 'groups'] });
}
