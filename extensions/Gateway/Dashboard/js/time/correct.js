// What a time means that was read from a node's wall clock. Pure: text and clock in, cluster time and bound out.

/** A time in microseconds since 1970: seconds with a fraction, or ISO 8601, which is local without an offset. Null if it is neither. */
export function parseTime(text) {
  const [, whole, digits = '', zone = ''] = /^(\d+|\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)?$/.exec(text.trim().toUpperCase()) ?? [];
  const day = whole?.slice(0, 10);

  // Date.parse turns February 31 into a day in March.
  const wholeMs = new Date(`${day}T00:00Z`).toJSON()?.startsWith(day) ? Date.parse(whole.replace(' ', 'T') + zone) : Number(whole + zone) * 1000;
  const timeUs = wholeMs * 1000 + Number(digits.padEnd(6, '0').slice(0, 6));
  return Number.isSafeInteger(timeUs) ? timeUs : null;
}

/** Cluster time of a time of that clock, and how far that may be off; the bound is null where the node knows none. */
export function correct(timeUs, clock) {
  return { timeUs: timeUs + clock.offsetUs, boundUs: clock.boundUs };
}

/** RFC 3339 with microseconds. */
export function timeText(timeUs) {
  const milliseconds = Math.floor(timeUs / 1000);
  const rest = String(timeUs - milliseconds * 1000).padStart(3, '0');
  return new Date(milliseconds).toISOString().replace('Z', `${rest}Z`);
}
