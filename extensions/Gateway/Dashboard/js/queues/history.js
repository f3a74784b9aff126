// Done and failed jobs over time.

import { get, query } from '../core/api.js';
import { chart } from '../core/chart.js';
import { count, shortCount } from '../core/format.js';

/** @typedef {{ at: number, done: number, dead: number, retrying: number }} JobPoint */

/** The gateway samples the groups every half minute while no page shows them. */
const gapMs = 90_000;

/**
 * A chart of the gateway's samples of groups.
 * @param {string} title
 */
export function sampleChart(title) {
  return chart({ title, format: count, mark: shortCount, minSpan: 10, isBroken: (before, at) => at - before > gapMs });
}

/**
 * @param {string | null} queue null for all queues together
 * @param {AbortSignal} signal
 * @returns {Promise<JobPoint[]>}
 */
export function readJobHistory(queue, signal) {
  return get(`/live/job-history${query({ queue })}`, signal);
}

/** @param {any} app */
export function outcomesChart(app) {
  const outcomes = sampleChart('Jobs per minute');
  return {
    element: outcomes.element,

    /** @param {JobPoint[]} points */
    show(points) {
      const now = app.state?.point.at ?? Date.now();
      const { spanMs } = app.history;

      // The last sample holds until now; a single point would draw no line.
      const held = points.slice(-1).filter(last => now - last.at < gapMs).map(last => ({ ...last, at: now }));
      const shown = [...points, ...held].filter(point => point.at >= now - spanMs);
      outcomes.update([
        { id: 'dead', label: 'failed (dead)', className: 'bad', values: shown.map(({ at, dead }) => ({ at, value: dead })) },
        { id: 'done', label: 'done', className: 'good', values: shown.map(({ at, done }) => ({ at, value: done })) },
      ], now, spanMs);
    },
  };
}
