// One consumer group: how far behind it was and is, its members and its partitions.

import { addressOf, visit } from '../core/address.js';
import { get, path, remove } from '../core/api.js';
import { chart } from '../core/chart.js';
import { commandButton } from '../core/commands.js';
import { h, setHidden, setText } from '../core/dom.js';
import { confirm, perform } from '../core/dialog.js';
import { count, ms, shortCount } from '../core/format.js';
import { facts, panel, scrollBox, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { spanChoice } from '../core/timeaxis.js';
import { groupCommands } from './commands.js';
import { askReset } from './reset.js';

/** The gateway notes lags every half minute while no page shows groups. */
const gapMs = 90_000;

const stateText = {
  stable: 'stable', rebalancing: 'rebalancing: a partition is moving to another member', empty: 'empty: the next member resumes from the committed offsets',
};

export function groupDetail(app) {
  const reset = h('button', { type: 'button', class: 'plain', text: 'Reset offsets', on: { click: () => askReset(group, () => poll.start()) } });
  const forget = h('button', { type: 'button', class: 'danger', text: 'Delete', on: { click: () => deleteGroup(forget, name) } });
  const about = facts(['Lag', 'State', 'Clients']);
  const span = spanChoice(app);
  const lags = chart({ title: 'Lag', format: count, mark: shortCount, minSpan: 10, isBroken: (before, at) => at - before > gapMs });
  const members = h('tbody');
  const memberTable = scrollBox('Members', h('table', {}, h('caption', { text: 'Members' }),
    tableHead(['Member', 'Client', 'Topics', 'Partitions', 'Session timeout']), members));
  const partitions = h('tbody');
  const frame = panel({ title: 'Group', back: ['All groups', addressOf('groups')], tools: [span.element, reset, commandButton(() => groupCommands(name)), forget] },
    about.element, lags.element, memberTable,
    scrollBox('Partitions', h('table', {}, h('caption', { text: 'Partitions' }),
      tableHead(['Topic', 'Partition', 'Next offset', 'End offset', 'Lag', 'Member']), partitions)));
  let name = null;
  let group = null;

  const poll = new Poll(async signal => {
    const [described, past] = await Promise.all([
      get(path`/v1/groups/${name}`, signal), get(path`/cluster/groups/${name}/lag`, signal),
    ]);
    return { described, past };
  }, draw, error => frame.say('error', error.message));

  function draw({ described, past }) {
    group = described;
    frame.ready();
    about.show([count(group.lag), stateText[group.state] ?? group.state, group.kind === 'kafka' ? 'Kafka clients' : 'Wiber clients']);
    const now = Date.now();
    const { spanMs } = app.history;
    span.update();
    const points = [...past.points.map(([at, value]) => ({ at, value })), { at: now, value: group.lag }];
    lags.update([{ id: 'lag', label: 'messages', className: 'accent', values: points.filter(each => each.at >= now - spanMs) }], now, spanMs);
    setHidden(memberTable, group.members.length === 0);
    members.replaceChildren(...group.members.map(each => h('tr', {},
      h('td', { text: each.member }), h('td', { text: each.client ?? '–' }), h('td', { text: each.topics.join(', ') }),
      h('td', { class: 'number', text: count(each.partitionCount) }), h('td', { class: 'number', text: ms(each.sessionTimeoutMs) }))));
    partitions.replaceChildren(...group.partitions.map(each => h('tr', {},
      h('td', {}, h('a', { href: addressOf('topics', [each.topic]), text: each.topic })), h('td', { class: 'number', text: String(each.partition) }),
      h('td', { class: 'number', text: each.offset === null ? 'none' : count(each.offset) }),
      h('td', { class: 'number', text: count(each.endOffset) }),
      h('td', { class: `number ${each.lag === 0 ? '' : 'fair'}`, text: count(each.lag) }),
      h('td', { text: each.member ? each.revoking ? `${each.member}, revoking` : each.member : '–' }))));
  }

  return {
    elements: [frame.element],
    open(next) {
      if (next !== name) {
        name = next;
        setText(frame.heading, name);
        frame.say('loading', 'Loading …');
      }

      poll.start();
    },
    close: () => poll.stop(),
  };
}

async function deleteGroup(button, name) {
  const isSure = await confirm({
    title: `Delete the group ${name}?`,
    text: 'The committed offsets are deleted. The messages remain.',
    action: 'Delete group',
  });
  if (!isSure) {
    return;
  }

  const isDone = await perform(button, async () => {
    await remove(path`/v1/groups/${name}`);
    return true;
  }, () => `deleted the group ${name}`);
  if (isDone) {
    visit(addressOf('groups'));
  }
}
