// The points of the charts: what the gateway kept from before, and what came since. Those of the last minutes are all here; of the
// hours before one now and then, and each at which a role or a term had changed.

/** How far charts and timelines can go back. */
export const spans = [[5 * 60_000, '5 minutes'], [60 * 60_000, '1 hour'], [6 * 60 * 60_000, '6 hours']];

const recentMs = spans[0][0];
const longestMs = spans.at(-1)[0];
const olderIntervalMs = 30_000;

/** Where points are further apart than this, nobody looked; older points are further apart anyway. */
const gapMs = 6_000;
const olderGapMs = 3 * olderIntervalMs;

/**
 * Whether nobody looked at the cluster between two points.
 * @param {number} before the time of the first
 * @param {number} at the time of the second
 * @param {number} now
 */
export function isGap(before, at, now) {
  return at - before > (now - before > recentMs ? olderGapMs : gapMs);
}

export class History {
  /** How much of it is looked at now. */
  spanMs = recentMs;
  #older = [];
  #recent = [];
  #counted = null;

  /** The points that are looked at, the oldest first. */
  get points() {
    const newest = this.#recent.at(-1)?.at ?? 0;
    return this.spanMs === recentMs
      ? this.#recent
      : [...this.#older.filter(each => each.at >= newest - this.spanMs), ...this.#recent];
  }

  /**
   * Takes what the gateway has from before. It may have been started again since this page came, and know less than the page.
   * @param {object[]} points
   */
  begin(points) {
    const known = [...this.#older, ...this.#recent].map(each => each.point).filter(each => each.at < (points[0]?.at ?? Infinity));
    this.#older = [];
    this.#recent = [];
    this.#counted = null;
    for (const point of [...known, ...points]) {
      this.add(point);
    }
  }

  add(point) {
    let rate = this.#recent.at(-1)?.rate ?? null;
    if (point.published === null) {
      rate = null;
    } else if (point.publishedAt !== this.#counted?.publishedAt) {
      rate = rateBetween(this.#counted, point);
      this.#counted = point;
    }

    this.#recent.push({ at: point.at, rate, point });
    while (this.#recent[0].at < point.at - recentMs) {
      this.#age(this.#recent.shift());
    }

    while (this.#older.length > 0 && this.#older[0].at < point.at - longestMs) {
      this.#older.shift();
    }
  }

  /** The publish rate of late: over a second or so, or it would jump with every look. */
  get rate() {
    const rates = this.#recent.slice(-4).map(each => each.rate).filter(each => each !== null);
    return rates.length === 0 ? null : rates.reduce((sum, each) => sum + each, 0) / rates.length;
  }

  #age(entry) {
    const last = this.#older.at(-1);
    if (last && entry.at - last.at < olderIntervalMs && rolesOf(entry) === rolesOf(last)) {
      return;
    }

    this.#older.push({ ...entry, rate: rateBetween(last?.point, entry.point) ?? entry.rate });
  }
}

function rolesOf({ point }) {
  return point.nodes.map(node => `${node.id} ${node.role} ${node.term}`).join();
}

/** Messages a second between two points; null if nobody counted, or not for long. */
function rateBetween(before, point) {
  if (!before || before.published === null || point.published === null) {
    return null;
  }

  // A topic that was deleted takes its messages out of the sum.
  const elapsedMs = point.publishedAt - before.publishedAt;
  return elapsedMs > 0 && elapsedMs < olderGapMs ? Math.max(0, (point.published - before.published) * 1000 / elapsedMs) : null;
}
