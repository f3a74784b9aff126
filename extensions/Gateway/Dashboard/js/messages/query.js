// Places and times in a topic, as reads answer and take them. Pure: values in, parameters out.

/** A local time of a form as the API takes it. */
export function timeText(local) {
  const time = new Date(local);
  if (Number.isNaN(time.getTime())) {
    throw new Error('enter a start time');
  }

  return time.toISOString();
}

/** Where following begins; behind nothing in a topic that was not there, so that its first message is not passed over. */
export function placeParameters(cursor) {
  return cursor === '' ? { from: 'earliest' } : { cursor };
}

/** The same offset in so many partitions, as a cursor. */
export function placesAt(offset, partitions) {
  return Array.from({ length: partitions }, (_, partition) => `${partition}-${offset || 0}`).join('.');
}

/** The place behind everything that was seen, as a cursor; messages of other topics of the name do not count. */
export function cursorBehind(cursor, messages) {
  const [number, offsets] = cursor.includes('~') ? cursor.split('~') : ['', cursor];
  const next = new Map(offsets.split('.').filter(Boolean).map(part => part.split('-')).map(([key, value]) => [key, Number(value)]));
  for (const { partition, offset } of messages) {
    next.set(String(partition), Math.max(next.get(String(partition)) ?? 0, offset + 1));
  }

  const text = [...next].map(([key, value]) => `${key}-${value}`).join('.');
  return number === '' ? text : `${number}~${text}`;
}

/**
 * How far a search has come, in words: backwards by the place in the log, forwards by the offsets.
 * @param {{ before?: string, cursor: string, nextOffset?: number, endOffset?: number }} answer offsets if it is of one partition
 * @param {number} endOffset of all partitions together
 * @param {number} commitIndex the end of the log
 */
export function partLookedThrough({ before, cursor, nextOffset, endOffset: ownEnd }, endOffset, commitIndex) {
  const read = () => cursor.split('~').at(-1).split('.').reduce((sum, part) => sum + Number(part.split('-')[1] ?? 0), 0);
  const part = before ? 1 - parseInt(before, 10) / commitIndex
    : ownEnd === undefined ? read() / endOffset
    : nextOffset / ownEnd;
  return part >= 0 && part <= 1 ? `${Math.floor(part * 100)} %` : 'part of the topic';
}
