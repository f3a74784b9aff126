// One consumer group: how far behind it was and is, its members and its partitions.

import { h, setHidden } from '../core/dom.js';
import { count, ms } from '../core/format.js';
import { panel, scrollBox, tableHead } from '../core/panel.js';
import { spanChoice } from '../core/timeaxis.js';
import { sampleChart } from './samples.js';
import { kinds } from './list.js';
import { groupPage } from './page.js';

/** @type {Record<string, string>} */
const statusTexts = {
  paused: 'paused: members get no new messages',
  rebalancing: 'rebalancing: a partition is moving to another member',
  empty: 'empty: the next member resumes from the committed offsets',
};

/** @param {any} app */
export function groupDetail(app) {
  const page = groupPage({ noun: 'group', factNames: ['Lag', 'Status', 'Kind'], draw, hide: () => setHidden(activity.element, true) });
  const span = spanChoice(app);
  const lagChart = sampleChart('Lag');
  const members = h('tbody');
  const memberTable = scrollBox('Members', h('table', {}, h('caption', { text: 'Members' }),
    tableHead(['Client', 'Topics', 'Partitions', 'Session timeout', 'Member']), members));
  const activity = panel({ title: 'Activity', tools: [span.element] }, h('div', { class: 'charts' }, lagChart.element), memberTable, page.partitions);
  page.frame.element.querySelector('.panel-tools').lastChild.before(page.reset);

  /** @param {import('./page.js').Reading} reading */
  function draw({ head, group, lags }) {
    const [now, { spanMs }] = [Date.now(), app.history];
    activity.ready();
    setHidden(activity.element, false);
    page.about.show([count(group.lag), statusTexts[head.status] ?? head.status, kinds[group.kind ?? 'wiber']]);
    span.update();
    lagChart.update([{ id: 'lag', label: 'messages', className: 'accent', values: lags.filter(each => each.at >= now - spanMs) }], now, spanMs);
    setHidden(memberTable, group.members.length === 0);
    members.replaceChildren(...group.members.map(each => h('tr', {},
      h('td', { text: each.client ?? '–' }), h('td', { text: each.topics.join(', ') }),
      h('td', { class: 'number', text: count(each.partitionCount) }), h('td', { class: 'number', text: ms(each.sessionTimeoutMs) }),
      h('td', { class: 'place', text: each.member }))));
  }

  return { elements: [page.frame.element, activity.element], open: page.open, close: page.close, topic: page.topic };
}
