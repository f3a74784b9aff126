// One queue: its status, its jobs and its workers. Its topics and partitions appear on request.

import { addressOf, note } from '../core/address.js';
import { h, keyed, setHidden } from '../core/dom.js';
import { count } from '../core/format.js';
import { panel, scrollBox, tableHead } from '../core/panel.js';
import { tiles } from '../core/tiles.js';
import { spanChoice } from '../core/timeaxis.js';
import { groupPage } from '../groups/page.js';
import { sampleChart } from '../groups/samples.js';
import { outcomesChart } from './history.js';
import { jobsPanel } from './jobs.js';
import { askStart } from './start.js';
import { jobTiles } from './states.js';

/** @param {any} app */
export function queueDetail(app) {
  let parameters = new URLSearchParams();
  const page = groupPage({ noun: 'queue', factNames: ['Status', 'Workers'], draw, hide, start: askStart });
  const counts = tiles('Jobs by state');
  const jobs = jobsPanel(page.refresh);
  const span = spanChoice(app);
  const outcomes = outcomesChart();
  const unfinished = sampleChart('Unfinished jobs');
  const workers = h('tbody');
  const workerTable = scrollBox('Workers', h('table', {}, h('caption', { text: 'Workers' }), tableHead(['Worker', 'Running jobs']), workers));
  const topics = h('div', { class: 'panel-tools' });
  unfinished.element.querySelector('figcaption').append(span.element);
  const activity = panel({ title: 'Activity' },
    h('div', { class: 'charts' }, outcomes.element, unfinished.element),
    workerTable,
    h('details', { class: 'queue-topics' }, h('summary', { text: 'Topics of this queue' }), topics, page.partitions, page.reset));
  page.frame.body.append(counts.element);

  function hide() {
    setHidden(activity.element, true);
    jobs.close();
    outcomes.close();
  }

  /** @param {import('../groups/page.js').Reading} reading */
  function draw({ head, group, workerNames, lags }) {
    // A problem links to the dead jobs if there are any, and otherwise to the unfinished ones.
    if (parameters.has('prefer')) {
      note({ prefer: '', state: head.counts.dead > 0 ? 'dead' : '' });
      return;
    }

    page.about.show([head.status, count(head.memberCount)]);
    counts.show(jobTiles(head, parameters.get('state')));
    jobs.open(head.group, parameters);
    activity.ready();
    setHidden(activity.element, false);
    span.update();
    outcomes.open(head.group);

    const [now, { spanMs }] = [Date.now(), app.history];
    unfinished.update([{ id: 'unfinished', label: 'all', className: 'accent', values: lags.filter(each => each.at >= now - spanMs) }], now, spanMs);
    setHidden(workerTable, group.members.length === 0);
    workers.replaceChildren(...group.members.map(each =>
      h('tr', {}, h('td', { text: workerNames[each.member] }), h('td', { class: 'number', text: count(each.running ?? 0) }))));

    /** @type {{ topic: string, queue: string | null }[]} */
    const all = app.topics;
    keyed(topics, all.filter(each => each.queue === head.group).map(each => each.topic), String,
      (/** @type {string} */ text) => ({ element: h('a', { class: 'button', href: addressOf('topics', [text]), text }) }), () => {});
  }

  return {
    elements: [page.frame.element, ...jobs.elements, activity.element],
    topic: page.topic,

    /**
     * @param {string} name
     * @param {URLSearchParams} query
     */
    open(name, query) {
      parameters = query;
      page.open(name);
    },
    close() {
      page.close();
      jobs.close();
      outcomes.close();
    },
  };
}
