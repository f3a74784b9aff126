// Roles over time, out of the points of the history. Pure: points in, segments out.

import { isGap } from '../core/history.js';

/** Stretches of one role in one term: `[{ role, term, from, to }]`. */
export function segments(points, id) {
  const found = [];
  const now = points.at(-1)?.at ?? 0;
  for (const { at, point } of points) {
    const node = point.nodes.find(each => each.id === id);
    const last = found.at(-1);
    if (!node || node.role === 'unknown') {
      continue;
    }

    if (last && isGap(last.to, at, now)) {
      found.push({ role: node.role, term: node.term, from: at, to: at });
    } else if (last && last.role === node.role && (last.term === node.term || node.role === 'down')) {
      last.to = at;
    } else {
      if (last) {
        last.to = at;
      }

      found.push({ role: node.role, term: node.term, from: at, to: at });
    }
  }

  return found;
}
