// A message is identified by its topic, that topic's incarnation, its partition and its offset.

import { get, outage, path } from '../core/api.js';
import { h, setHidden, setText } from '../core/dom.js';
import { plural } from '../core/format.js';
import { Poll } from '../core/poll.js';

/** @typedef {{ topic: string, topicNumber?: number | null, partition: number, offset: number }} Position without a number, in the current topic */

/**
 * A position within its topic as addresses have it: NUMBER~PARTITION@OFFSET.
 * @param {Position} position
 */
export const placeOf = ({ topicNumber, partition, offset }) => `${typeof topicNumber === 'number' ? `${topicNumber}~` : ''}${partition}@${offset}`;

/**
 * @param {string} topic
 * @param {string} place
 * @returns {Position | null}
 */
export function parsePlace(topic, place) {
  const [, number, partition, offset] = /^(?:(\d+)~)?(\d+)@(\d+)$/.exec(place) ?? [];
  return offset ? { topic, topicNumber: number ? Number(number) : null, partition: Number(partition), offset: Number(offset) } : null;
}

/**
 * @param {Position | null | undefined} message
 * @param {Position} position
 */
export const isAt = (message, { topic, topicNumber, partition, offset }) => message?.topic === topic
  && message.partition === partition && message.offset === offset && (topicNumber ?? message.topicNumber) === message.topicNumber;

/** @param {{ cursor?: string | null, history?: string | null }} response */
const incarnationOf = ({ cursor, history }) => cursor?.includes('~') ? `${cursor.split('~')[0]} ${history ?? ''}` : '';

/**
 * The same request would be rejected again.
 * @param {{ status: number }} error
 */
const isRejection = ({ status }) => status >= 400 && status < 500;

/**
 * Keeps a view of a topic's messages true. It reloads the view if the topic was created, deleted or recreated, and after an outage.
 * @param {() => void} reload
 * @param {(text: string) => void} explain shows why the view is still loading
 */
export function topicWatch(reload, explain) {
  const element = h('p', { class: 'notice', role: 'status', hidden: true });
  let topic = '';

  /** @type {string | null} The incarnation that the view shows, or null while it loads. */
  let shown = null;

  // A node that has restarted lacks its latest messages until a leader confirms them.
  let mayBeStale = false;

  /** @param {AbortSignal} signal */
  async function read(signal) {
    mayBeStale ||= outage.isOn;
    const hasRecovered = mayBeStale && !outage.isOn;
    return { ...await get(path`/live/topics/${topic}` + (hasRecovered ? '?confirm=true' : ''), signal), hasRecovered };
  }

  const poll = new Poll(read, now => {
    setText(element, `An open transaction hides the newest messages (${plural(now.hiddenCount, 'offset')}) until it ends.`);
    setHidden(element, now.hiddenCount === 0);
    if (now.hasRecovered || (shown !== null && shown !== incarnationOf(now))) {
      mayBeStale &&= !now.hasRecovered;
      reload();
    }
  }, (/** @type {any} */ error) => {
    mayBeStale ||= outage.isOn;
    if (isRejection(error)) {
      poll.stop();
    } else if (shown === null) {
      explain(error.message);
    }
  });
  return {
    element,
    stop: () => poll.stop(),

    /** @param {string} name */
    loading(name) {
      shown = null;
      if (name !== topic || !poll.isRunning) {
        topic = name;
        setHidden(element, true);
        poll.start();
      }
    },

    /** @param {Parameters<typeof incarnationOf>[0]} response of a read */
    loaded(response) {
      shown ??= incarnationOf(response);
    },

    /** @param {{ code?: string, status: number }} error */
    failed(error) {
      shown = error.code === 'unknown_topic' ? '' : 'none';
      if (shown !== '' && isRejection(error)) {
        poll.stop();
      }
    },
  };
}
