// The output of an open job: its lines as it prints them, and its record after it has ended.

import { get, path, post, query } from '../core/api.js';
import { h, setHidden, setText } from '../core/dom.js';
import { Poll } from '../core/poll.js';

/**
 * @typedef {import('./job.js').Job} Job
 * @typedef {{ kind: 'output' | 'gap' | 'notice', attempt: number, text: string }} Line
 */

const linesMax = 10_000;
const charsMax = 1_000_000;
const waitMs = 5_000;
const pauseMs = 200;
const unfinished = ['waiting', 'running', 'cancelling', 'retrying', 'postponed'];

export function outputBlock() {
  const status = h('p', { class: 'bad', role: 'status' });
  const content = h('pre', { class: 'payload-whole job-output', role: 'region', tabindex: '0', 'aria-label': 'Output' });
  const heading = h('h3', { text: 'Output' });
  const text = h('div', { class: 'job-text' }, heading, content);

  /** @type {Job} */
  let job;

  /** @type {string | null} */
  let after = null;
  let chars = 0;

  /** The attempt of the latest line. */
  let attempt = 0;

  /** The outcome whose output is complete, if any. */
  let shown = '';
  const poll = new Poll(read, draw, failure => setText(status, `Cannot read the output: ${failure.message}`), pauseMs);
  setHidden(text, true);

  /** @param {AbortSignal} signal */
  async function read(signal) {
    try {
      const last = after !== null || unfinished.includes(job.state) ? await readLines(signal) : job;
      if (last) {
        await readRecord(last, signal);
        shown = outcomeOf(last);
        poll.stop();
        draw();
      }
    } catch (error) {
      await new Promise(resolve => { setTimeout(resolve, 1_000); });
      throw error;
    }
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<Job | null>} the job if no more lines follow
   */
  async function readLines(signal) {
    const { topic, topicNumber, partition, offset } = job;
    const page = await get(path`/v1/groups/${job.queue}/jobs/lines` + query({ topic, topicNumber, partition, offset, after, waitMs }), signal);
    signal.throwIfAborted();

    // A hidden tab draws no frames, so the lines are added here.
    append(page.lines);
    after = page.next;
    job = after === null ? { ...job, ...page.job } : job;
    return after === null ? job : null;
  }

  /**
   * @param {Job} last
   * @param {AbortSignal} signal
   */
  async function readRecord({ queue, topic, topicNumber, partition, offset, state, lastAttempt }, signal) {
    const record = await post('/live/job-output', { queue, topic, topicNumber, partition, offset, state, lastAttempt }, signal);
    signal.throwIfAborted();

    // A lost worker leaves no record, and that of an earlier attempt must not replace its lines.
    if (record.text && (lastAttempt?.number ?? attempt) >= attempt) {
      content.replaceChildren(record.text);
      setText(heading, record.truncated ? 'Output (truncated)' : 'Output');
    }

    setHidden(text, !content.hasChildNodes());
  }

  function draw() {
    setText(status, '');
  }

  /** @param {Line[]} lines */
  function append(lines) {
    const isAtEnd = content.scrollTop + content.clientHeight >= content.scrollHeight - 4;
    for (const { kind, text: line } of lines) {
      const element = kind === 'output' ? h('span', { text: `${line}\n` }) : h('span', { class: kind === 'gap' ? 'fair' : 'hint', text: `[${line}]\n` });
      chars += element.textContent.length;
      content.append(element);
    }

    attempt = lines.at(-1)?.attempt ?? attempt;
    for (let excess = content.childElementCount - linesMax; excess > 0 || chars > charsMax; excess--) {
      chars -= content.firstChild.textContent.length;
      content.firstChild.remove();
      setText(heading, 'Output (latest lines)');
    }

    setHidden(text, content.childElementCount === 0);
    if (isAtEnd) {
      content.scrollTop = content.scrollHeight;
    }
  }

  return {
    element: h('div', {}, status, text),

    /**
     * Follows the job, and starts again if it was retried after its end.
     * @param {Job} now
     */
    show(now) {
      job = now;

      // A delayed message gets its position in the queue when it is due.
      if (!poll.isRunning && shown !== outcomeOf(job) && job.topic !== 'wiber.delayed') {
        content.replaceChildren();
        [chars, attempt, after] = [0, 0, null];
        setText(heading, 'Output');
        poll.start();
      }
    },
    close: () => poll.stop(),
  };
}

/** @param {Job} job */
const outcomeOf = ({ state, lastAttempt }) => `${unfinished.includes(state) ? 'unfinished' : state} ${lastAttempt?.startedAt}`;
