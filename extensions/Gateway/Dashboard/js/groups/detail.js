// One consumer group: how far behind it was and is, its members and its partitions.

import { addressOf, visit } from '../core/address.js';
import { get, path, post, remove } from '../core/api.js';
import { chart } from '../core/chart.js';
import { commandButton } from '../core/commands.js';
import { h, isAvailable, setAvailable, setHidden, setText } from '../core/dom.js';
import { confirm, perform } from '../core/dialog.js';
import { count, duration, ms, plural, shortCount } from '../core/format.js';
import { facts, panel, scrollBox, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { spanChoice } from '../core/timeaxis.js';
import { groupCommands } from './commands.js';
import { jobsPanel } from './jobs.js';
import { askReset } from './reset.js';

/** The gateway notes lags every half minute while no page shows groups. */
const gapMs = 90_000;

const stateText = {
  stable: 'stable', rebalancing: 'rebalancing: a partition is moving to another member', empty: 'empty: the next member resumes from the committed offsets',
};

const kindText = { queue: 'queue', kafka: 'group of Kafka clients' };

export function groupDetail(app) {
  const reset = h('button', { type: 'button', class: 'plain', text: 'Reset offsets', on: { click: () => askReset(group, () => poll.start()) } });
  const forget = h('button', { type: 'button', class: 'danger', text: 'Delete', on: { click: () => deleteGroup(forget, name) } });
  const pause = pauseButton('Pause', 'pause', 'paused');
  const resume = pauseButton('Resume', 'resume', 'resumed');
  const about = facts(['Lag', 'State', 'Kind']);
  const oldestLink = h('a');
  const oldestAge = h('span');
  about.element.append(h('div', {}, h('dt', { text: 'Oldest unfinished job' }), h('dd', {}, oldestLink, oldestAge)));
  const jobs = facts(['Waiting', 'Running', 'Retrying', 'Dead', 'Done', 'Cancelled', 'Expired']);
  const warning = h('p', { class: 'bad' });
  const jobList = jobsPanel(() => poll.start());
  const membersHead = tableHead(['Member', 'Client', 'Topics', 'Partitions', 'Session timeout']);
  const span = spanChoice(app);
  const lags = chart({ title: 'Lag', format: count, mark: shortCount, minSpan: 10, isBroken: (before, at) => at - before > gapMs });
  const members = h('tbody');
  const memberTable = scrollBox('Members', h('table', {}, h('caption', { text: 'Members' }), membersHead, members));
  const partitions = h('tbody');
  const frame = panel({ title: 'Group', back: ['All groups', addressOf('groups')], tools: [span.element, pause, resume, reset, commandButton(() => groupCommands(name)), forget] },
    warning, about.element, jobs.element, jobList.element, lags.element, memberTable,
    scrollBox('Partitions', h('table', {}, h('caption', { text: 'Partitions' }),
      tableHead(['Topic', 'Partition', 'Next offset', 'End offset', 'Lag', 'Member']), partitions)));
  let name = null;
  let group = null;
  let parameters = null;

  const poll = new Poll(async signal => {
    const [described, past, { oldest }] = await Promise.all([
      get(path`/v1/groups/${name}`, signal), get(path`/cluster/groups/${name}/lag`, signal),

      // The rest of the page is useful even if the job cannot be read.
      get(path`/cluster/groups/${name}/oldest`, signal).catch(() => ({ oldest: null })),
    ]);
    return { described, past, oldest };
  }, draw, error => frame.say('error', error.message));

  function pauseButton(text, action, done) {
    const button = h('button', { type: 'button', class: 'plain', text, 'aria-disabled': 'true', on: {
      click: async () => {
        if (isAvailable(button)) {
          const target = name;
          await perform(button, () => post(path`/v1/groups/${target}/${action}`), () => `${done} ${target}`);
          if (poll.isRunning) {
            poll.start();
          }
        }
      },
    } });
    return button;
  }

  function drawOldest(oldest) {
    setHidden(oldestLink, !oldest);
    if (!oldest) {
      setText(oldestAge, group.lag === 0 ? 'none' : '–');
      return;
    }

    const { topic, partition, offset, timestamp } = oldest;
    oldestLink.href = addressOf('messages', [topic], { offset: String(offset), partition: String(partition), open: `${partition}@${offset}` });
    setText(oldestLink, `${topic}/${partition} @ ${offset}`);
    setText(oldestAge, `, ${duration(Math.max(0, Date.now() - Date.parse(timestamp)))} old`);
  }

  function draw({ described, past, oldest }) {
    group = described;
    frame.ready();
    about.show([
      count(group.lag), group.paused ? 'paused: members get no new jobs' : group.jobs?.failing ? 'failing' : stateText[group.state] ?? group.state,
      kindText[group.kind] ?? 'group of Wiber clients',
    ]);
    drawOldest(oldest);
    setHidden(jobs.element, !group.jobs);
    jobs.show(['waiting', 'running', 'retrying', 'dead', 'done', 'cancelled', 'expired'].map(state =>
      count(group.jobs?.[state]) + (state === 'running' && group.jobs?.maxRunning ? ` (limit ${count(group.jobs.maxRunning)})` : '')));
    setText(warning, warningsOf(group));
    if (group.jobs) {
      jobList.open(name, parameters);
    } else {
      jobList.close();
    }

    setAvailable(pause, !group.paused && group.kind !== 'kafka');
    setAvailable(resume, Boolean(group.paused));
    setText(membersHead.rows[0].cells[3], group.jobs ? 'Running jobs' : 'Partitions');
    const now = Date.now();
    const { spanMs } = app.history;
    span.update();
    const points = [...past.points.map(([at, value]) => ({ at, value })), { at: now, value: group.lag }];
    lags.update([{ id: 'lag', label: 'messages', className: 'accent', values: points.filter(each => each.at >= now - spanMs) }], now, spanMs);
    setHidden(memberTable, group.members.length === 0);
    members.replaceChildren(...group.members.map(each => h('tr', {},
      h('td', { text: each.member }), h('td', { text: each.client ?? '–' }), h('td', { text: each.topics.join(', ') }),
      h('td', { class: 'number', text: count(group.jobs ? each.running ?? 0 : each.partitionCount) }), h('td', { class: 'number', text: ms(each.sessionTimeoutMs) }))));
    partitions.replaceChildren(...group.partitions.map(each => h('tr', {},
      h('td', {}, h('a', { href: addressOf('topics', [each.topic]), text: each.topic })), h('td', { class: 'number', text: String(each.partition) }),
      h('td', { class: 'number', text: each.offset === null ? 'none' : count(each.offset) }),
      h('td', { class: 'number', text: count(each.endOffset) }),
      h('td', { class: `number ${each.lag === 0 ? '' : 'fair'}`, text: count(each.lag) }),
      h('td', { text: each.member ? each.revoking ? `${each.member}, revoking` : each.member : '–' }))));
  }

  return {
    elements: [frame.element],
    open(next, query) {
      parameters = query;
      if (next !== name) {
        jobList.close();
        name = next;
        setText(frame.heading, name);
        frame.say('loading', 'Loading …');
        setAvailable(pause, false);
        setAvailable(resume, false);
      }

      poll.start();
    },
    close() {
      poll.stop();
      jobList.close();
    },
  };
}

/** @param {{ jobs?: { failing?: boolean }, expired?: number, partitions: { blocked?: number }[] }} group */
function warningsOf({ jobs, expired = 0, partitions }) {
  const blocked = partitions.reduce((sum, each) => sum + (each.blocked ?? 0), 0);
  return [
    jobs?.failing && 'All recent attempts have failed. See the errors of the retrying and dead jobs.',
    expired > 0 && `Retention removed ${plural(expired, 'unfinished message')}.`,
    blocked > 0 && `An open transaction blocks ${plural(blocked, 'message')}.`,
  ].filter(Boolean).join(' ');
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
