import { listAndDetail } from '../core/place.js';
import { deadLetters } from './letters.js';
import { deadSummary } from './summary.js';

/** Messages that consumer groups gave up. */
export function deadSection() {
  return listAndDetail({ list: deadSummary(), detail: deadLetters(), feeds: [] });
}
