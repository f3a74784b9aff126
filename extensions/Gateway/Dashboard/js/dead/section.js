import { listAndDetail } from '../core/place.js';
import { deadLetters } from './letters.js';
import { deadSummary } from './summary.js';

/** Messages that consumer groups gave up. */
export function deadSection(app) {
  return listAndDetail({ list: deadSummary(app), detail: deadLetters(), feeds: ['groups'] });
}
