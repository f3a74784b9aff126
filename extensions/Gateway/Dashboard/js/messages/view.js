// What the message browser shows, as its address, its reads and its live feed say it. Pure: values in, values out.

import { addressOf } from '../core/address.js';
import { timeText } from './query.js';

/**
 * @typedef {object} View
 * @property {string} topic
 * @property {'latest' | 'earliest' | 'offset'} from where the first page begins
 * @property {string} offset with `from: 'offset'`
 * @property {number} limit messages of a page
 * @property {boolean} live
 * @property {string} page the place of a later page, as an answer gave it; empty for the first
 * @property {string} open the place of the message that is open; empty for none
 * @property {string} partition empty for all, as all conditions that follow
 * @property {string} key
 * @property {string} keyBase64 a key that is no text
 * @property {string} id
 * @property {string} header name:value
 * @property {string} sender
 * @property {string} recipient
 * @property {string} text in the payload
 * @property {string} since RFC 3339, as `until`
 * @property {string} until
 */

export const pageSizes = [50, 100, 200];

/** The conditions, as reads and addresses name them. */
export const conditions = ['partition', 'key', 'keyBase64', 'id', 'header', 'sender', 'recipient', 'text', 'since', 'until'];

/**
 * @param {Pick<import('../core/address.js').Address, 'parts' | 'query'>} address
 * @returns {View}
 */
export function viewOf({ parts, query }) {
  const text = name => query.get(name) ?? '';
  const limit = Number(text('limit'));
  return {
    topic: parts[0] ?? '',
    from: text('offset') !== '' ? 'offset' : text('from') === 'earliest' ? 'earliest' : 'latest',
    offset: text('offset'),
    limit: pageSizes.includes(limit) ? limit : pageSizes[0],
    live: text('live') === 'true',
    page: text('page'),
    open: text('open'),
    ...Object.fromEntries(conditions.map(name => [name, text(name)])),
  };
}

/**
 * The newest messages of a topic.
 * @param {string} topic
 * @returns {View}
 */
export function viewOfTopic(topic) {
  return viewOf({ parts: [topic], query: new URLSearchParams() });
}

/**
 * The address of a view; what is usual is left out of it.
 * @param {Partial<View>} view
 */
export function addressOfView(view) {
  const { topic, from, offset, limit, live, page, open } = view;
  return addressOf('messages', topic ? [topic] : [], {
    from: from === 'earliest' ? from : '',
    offset: from === 'offset' ? offset || '0' : '',
    ...Object.fromEntries(conditions.map(name => [name, view[name]])),
    limit: limit === pageSizes[0] ? '' : limit,
    live: live ? 'true' : '',
    page,
    open,
  });
}

/**
 * The first read of a page.
 * @param {View} view
 */
export function startParameters({ from, offset, since, limit, page }) {
  switch (from) {
    case 'latest':
      return { last: limit, since, before: page };
    case 'offset':
      return page ? { cursor: page, limit } : { offset, limit };
    default:
      return page ? { cursor: page, limit } : since ? { since, limit } : { from: 'earliest', limit };
  }
}

/**
 * The conditions of a read; where it begins has `since`.
 * @param {View} view
 */
export function filterParameters(view) {
  return Object.fromEntries(conditions.filter(name => name !== 'since').map(name => [name, view[name]]));
}

/**
 * The conditions as the live feed takes them.
 * @param {View} view
 */
export function liveConditions({ topic, partition, id, until, ...view }) {
  return {
    topic,
    partition: partition === '' ? null : Number(partition),
    messageId: id,
    until: until || null,
    ...Object.fromEntries(['key', 'keyBase64', 'header', 'sender', 'recipient', 'text'].map(name => [name, view[name]])),
  };
}

/**
 * The conditions in words, for people; empty if there are none.
 * @param {View} view
 */
export function describeConditions(view) {
  return conditions.filter(name => view[name] !== '').map(name => `${name} ${view[name]}`).join(', ');
}

/** A time of the API as a field of the form has it: in this machine's zone, to the second. */
export function localTime(time) {
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? ''
    : new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

/** What a field of the form has, as the API takes it. */
export function apiTime(local) {
  return local === '' ? '' : timeText(local);
}
