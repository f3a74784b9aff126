// The failed jobs of a queue or a run by cause. The address of a cause lists its jobs: #queues/import?state=dead&cause=ID.

import { addressOf } from '../core/address.js';
import { describeRefresh, get, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { button } from '../core/controls.js';
import { h, keyed, setClass, setHidden, setText } from '../core/dom.js';
import { count, plural, toSecond } from '../core/format.js';
import { panel } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { guard } from '../core/rights.js';
import { causeCommands } from '../groups/commands.js';
import { changeCounted } from './actions.js';
import { jobAddress } from './states.js';

/**
 * @typedef {{ id: string, queue: string, text: string, location?: string, count: number, firstFailedAt?: string, lastFailedAt?: string,
 *   job: string, error: string, asOf: number }} Cause
 * @typedef {{ causes: Cause[], causeCount: number, count: number, asOf: number, run: string | null, warning?: string | null }} Counted
 */

/** @type {Counted} */
const none = { causes: [], causeCount: 0, count: 0, asOf: 0, run: null };

export function causesPanel() {
  /** @type {Record<string, string>} */
  let filter = {};
  let counted = none;
  let current = '';
  const list = h('ul', { class: 'causes' });
  const status = h('p', { role: 'status' });
  const forAll = [
    button('Retry all', 'plain', pressed => act(pressed, 'retry')),
    button('Cancel all', 'danger', pressed => act(pressed, 'cancel')),
  ];
  const tools = [...forAll, commandButton(() => causeCommands(filter))];
  const frame = panel({ title: 'Causes', tools, fold: 'Actions' }, list, status);
  const poll = new Poll(signal => get(`/live/causes${query(filter)}`, signal), show, error => {
    setClass(status, 'bad');
    setText(status, describeRefresh(error));
  }, undefined, { isCostly: true });
  frame.ready();
  setHidden(frame.element, true);

  /** @param {Counted} now */
  function show(now) {
    counted = now;
    const { causes } = counted;
    const rest = counted.count - causes.reduce((sum, cause) => sum + cause.count, 0);
    keyed(list, causes, (/** @type {Cause} */ cause) => `${cause.id} ${cause.queue}`, causeRow,
      (/** @type {ReturnType<typeof causeRow>} */ row, /** @type {Cause} */ cause) => row.show(cause));
    setText(frame.heading, `${plural(counted.count, `${filter.state || 'failed'} job`)}, ${plural(counted.causeCount, 'cause')}`);
    setClass(status, 'hint');
    setText(status, rest > 0
      ? `${plural(rest, 'more job has', 'more jobs have')} other causes. Narrow the list with the field Error.` : counted.warning);

    // Above the jobs of one cause, "all" would be taken for those.
    forAll.forEach(each => setHidden(guard(each, `Read:Group:${filter.queue ?? ''}`), current !== ''));
    setHidden(frame.element, causes.length === 0);
  }

  /** @param {Cause} cause */
  function causeRow(cause) {
    const [jobs, facts, example] = [h('strong', { class: 'cause-count' }), h('span'), h('a')];
    const text = h('a', { class: 'cause-text' });
    const share = h('progress', { 'aria-hidden': 'true' });
    const element = h('li', {}, h('div', {}, jobs, share),
      h('div', {}, text, h('p', { class: 'hint' }, facts, example)),
      h('div', { class: 'cause-actions' },
        guard(button('Retry', 'plain', pressed => act(pressed, 'retry', cause), cause.text), `Read:Group:${cause.queue}`),
        guard(button('Cancel', 'danger', pressed => act(pressed, 'cancel', cause), cause.text), `Read:Group:${cause.queue}`)));
    return {
      element,

      /** @param {Cause} now */
      show(now) {
        cause = now;
        const times = [...new Set([cause.firstFailedAt, cause.lastFailedAt].flatMap(time => time ? [toSecond(time)] : []))].join(' to ');
        setText(jobs, count(cause.count));
        share.setAttribute('value', String(cause.count / counted.count));
        setText(text, cause.text);
        text.href = addressOf(
          'queues', [cause.queue], { ...filter, queue: '', run: counted.run, cause: cause.id === current ? '' : cause.id });
        element.setAttribute('aria-current', String(cause.id === current));
        setText(facts, `${[!filter.queue && `queue ${cause.queue}`, times, cause.location].filter(Boolean).join(' · ')} · latest: `);
        setText(example, cause.job);
        example.href = jobAddress(cause.queue, cause.job);
      },
    };
  }

  /**
   * @param {HTMLElement} pressed
   * @param {import('./actions.js').Action} action
   * @param {Cause} [cause] without one, all
   */
  async function act(pressed, action, cause) {
    const { count: total, asOf } = cause ?? counted;
    await changeCounted(
      pressed, action, { ...filter, queue: cause?.queue ?? filter.queue, run: counted.run, cause: cause?.id, asOf }, total,
      cause?.text ?? (counted.causeCount === 1 ? counted.causes[0].text : `The jobs of all ${count(counted.causeCount)} causes`));
  }

  return {
    element: frame.element,
    refresh: () => poll.isRunning && poll.start(),

    /**
     * @param {string} queue empty for the run in the view
     * @param {Record<string, string>} view
     */
    open(queue, { state, key, id, run, since, until, error, cause }) {
      const wanted = { queue, state, key, id, run, since, until, error };
      const isSame = poll.isRunning && query(wanted) === query(filter);
      [filter, current] = [wanted, cause];
      show(isSame ? counted : none);
      if (id || !['', 'dead', 'retrying'].includes(state)) {
        poll.stop();
      } else if (!isSame) {
        poll.start();
      }
    },
    close() {
      poll.stop();
      show(none);
    },
  };
}
