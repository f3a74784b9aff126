// A chart of the gateway's samples of groups.

import { chart } from '../core/chart.js';
import { count, shortCount } from '../core/format.js';

/** The gateway samples the groups every half minute while no page shows them. */
const gapMs = 90_000;

/** @param {string} title */
export function sampleChart(title) {
  return chart({ title, format: count, mark: shortCount, minSpan: 10, isBroken: (before, at) => at - before > gapMs });
}
