// The output of an open job: its lines as it prints them, and its record after it has ended.

import { post } from '../core/api.js';
import { h, setHidden, setText } from '../core/dom.js';
import { Poll } from '../core/poll.js';
import { referenceOf } from './actions.js';

/**
 * @typedef {import('./job.js').Job} Job
 * @typedef {{ kind: 'output' | 'gap' | 'notice', text: string }} Line
 */

const linesMax = 10_000;
const charsMax = 1_000_000;
const unfinished = ['waiting', 'running', 'cancelling', 'retrying', 'postponed'];

/**
 * @param {import('../core/live.js').Live} live
 * @param {() => void} ended called after the last line of a followed job
 */
export function outputBlock(live, ended) {
  const status = h('p', { class: 'bad', role: 'status' });
  const [content, stored] = ['Output', 'Stored record'].map(label =>
    h('pre', { class: 'payload-whole job-output', role: 'region', tabindex: '0', 'aria-label': label }));
  const heading = h('h3', { text: 'Output' });
  const record = h('details', { hidden: true }, h('summary', { text: 'Stored record' }), stored);
  const text = h('div', { class: 'job-text', hidden: true }, heading, content, record);

  /** @type {Job} */
  let job;

  /** @type {(() => void) | null} */
  let unfollow = null;
  let chars = 0;

  /** The outcome whose record was requested. */
  let outcome = '';
  const poll = new Poll(
    signal => post('/live/job-output', { ...referenceOf(job), lastAttempt: job.lastAttempt }, signal),
    showRecord,
    failure => setText(status, `Cannot read the output: ${failure.message}`));

  function follow() {
    close();
    content.replaceChildren();
    [chars, outcome] = [0, ''];
    setText(heading, 'Output');
    setHidden(record, true);
    let isRestarted = false;
    const command = () => {
      isRestarted = chars > 0;
      return { job: referenceOf(job) };
    };
    unfollow = live.follow('job', command, (/** @type {{ detail?: string, lines?: Line[], isLast?: boolean }} */ { detail, lines = [], isLast }) => {
      setText(status, detail && `Cannot read the output: ${detail}`);

      if (isRestarted && !detail) {
        isRestarted = false;
        append([{ kind: 'gap', text: 'following was interrupted, so lines may be missing or repeated' }]);
      }

      // A hidden tab draws no frames, so the lines are added here.
      append(lines);
      if (isLast) {
        close();
        ended();
      }
    });
  }

  /**
   * A record can lack standard error and the middle of a long output, so it never replaces lines that were followed.
   * @param {{ text: string | null, truncated: boolean }} output
   */
  function showRecord(output) {
    poll.stop();
    setText(status, '');
    if (chars > 0) {
      setText(stored, output.text);
      setHidden(record, !output.text);
    } else {
      setText(content, output.text);
      setText(heading, output.truncated ? 'Output (truncated)' : 'Output');
      setHidden(text, !output.text);
    }
  }

  /** @param {Line[]} lines */
  function append(lines) {
    const isAtEnd = content.scrollTop + content.clientHeight >= content.scrollHeight - 4;
    for (const { kind, text: line } of lines) {
      const element = kind === 'output' ? h('span', { text: `${line}\n` }) : h('span', { class: kind === 'gap' ? 'fair' : 'hint', text: `[${line}]\n` });
      chars += element.textContent.length;
      content.append(element);
    }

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

  function close() {
    unfollow?.();
    unfollow = null;
    poll.stop();
  }

  return {
    element: h('div', {}, status, text),
    close,

    /**
     * Follows the job, and starts again if it was retried after its end.
     * @param {Job} now
     */
    show(now) {
      job = now;
      const current = `${job.state} ${job.lastAttempt?.startedAt}`;
      if (unfollow) {
        return;
      }

      if (unfinished.includes(job.state)) {
        follow();
      } else if (outcome !== current) {
        outcome = current;
        poll.start();
      }
    },
  };
}
