// One consumer group: how far behind it was and is, its members and its partitions.

import { addressOf, note, visit } from '../core/address.js';
import { get, path, post, remove } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h, isAvailable, setAvailable, setHidden, setText } from '../core/dom.js';
import { confirm, perform } from '../core/dialog.js';
import { count, duration, ms, plural } from '../core/format.js';
import { facts, panel, scrollBox, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { problemList } from '../core/problems.js';
import { tiles } from '../core/tiles.js';
import { spanChoice } from '../core/timeaxis.js';
import { outcomesChart, readJobHistory, sampleChart } from '../queues/history.js';
import { jobsPanel } from '../queues/jobs.js';
import { jobTiles } from '../queues/states.js';
import { groupCommands } from './commands.js';
import { groupProblems, kinds, stateOf } from './list.js';
import { askReset } from './reset.js';

const stateText = {
  paused: 'paused: members get no new jobs',
  rebalancing: 'rebalancing: a partition is moving to another member', empty: 'empty: the next member resumes from the committed offsets',
};

/**
 * @param {any} app
 * @param {'groups' | 'queues'} section the list to return to
 */
export function groupDetail(app, section) {
  const reset = h('button', { type: 'button', class: 'plain', text: 'Reset offsets', on: { click: () => askReset(group, () => poll.start()) } });
  const forget = h('button', { type: 'button', class: 'danger', text: 'Delete', on: { click: () => deleteGroup(forget, name, section) } });
  const pause = pauseButton('Pause', 'pause', 'paused');
  const resume = pauseButton('Resume', 'resume', 'resumed');
  const about = facts(['Lag', 'State', 'Kind']);
  const oldestLink = h('a');
  const oldestAge = h('span');
  about.element.append(h('div', {}, h('dt', { text: 'Oldest unfinished job' }), h('dd', {}, oldestLink, oldestAge)));
  const jobs = tiles('Jobs by state');
  const problems = problemList();
  const warning = h('p', { class: 'bad' });
  const jobList = jobsPanel(() => poll.start());
  const membersHead = tableHead(['Client', 'Topics', 'Partitions', 'Session timeout', 'Member']);
  const span = spanChoice(app);
  const lags = sampleChart('Lag');
  const outcomes = outcomesChart(app);
  const members = h('tbody');
  const memberTable = scrollBox('Members', h('table', {}, h('caption', { text: 'Members' }), membersHead, members));
  const partitions = h('tbody');
  const tools = [pause, resume, reset, commandButton(() => groupCommands(name)), forget];
  const frame = panel({ title: 'Group', back: [`All ${section}`, addressOf(section)], tools, fold: 'Actions' },
    problems.element, warning, about.element, jobs.element);
  const activity = panel({ title: 'Activity', tools: [span.element] }, h('div', { class: 'charts' }, outcomes.element, lags.element), memberTable,
    scrollBox('Partitions', h('table', {}, h('caption', { text: 'Partitions' }),
      tableHead(['Topic', 'Partition', 'Next offset', 'End offset', 'Lag', 'Member']), partitions)));
  let name = null;
  let group = null;
  let parameters = null;

  const poll = new Poll(async signal => {
    const [described, past, history, { oldest }] = await Promise.all([
      get(path`/v1/groups/${name}`, signal), get(path`/cluster/groups/${name}/lag`, signal), readJobHistory(name, signal),

      // The rest of the page is useful even if the job cannot be read.
      get(path`/cluster/groups/${name}/oldest`, signal).catch(() => ({ oldest: null })),
    ]);
    return { described, past, history, oldest };
  }, draw, error => say('error', error.message));

  function say(kind, text) {
    frame.say(kind, text);
    setHidden(activity.element, true);
    jobList.close();
  }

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
    const ageMs = Date.now() - Date.parse(timestamp);
    setText(oldestAge, ageMs < -60_000 ? ', with a future timestamp' : `, ${duration(Math.max(0, ageMs))} old`);
  }

  function draw({ described, past, history, oldest }) {
    group = described;

    // A problem links to the dead jobs if there are any, and otherwise to the unfinished ones.
    if (parameters.has('prefer')) {
      note({ prefer: '', state: group.jobs?.dead > 0 ? 'dead' : '' });
      return;
    }

    frame.ready();
    activity.ready();
    setHidden(activity.element, false);
    problems.show(groupProblems(group));
    about.show([count(group.lag), stateText[stateOf(group)] ?? stateOf(group), kinds[group.kind ?? 'wiber']]);
    about.element.classList.toggle('foldable', Boolean(group.jobs));
    drawOldest(oldest);
    setHidden(jobs.element, !group.jobs);
    setHidden(outcomes.element, !group.jobs);
    setText(warning, warningsOf(group));
    if (group.jobs) {
      jobs.show(jobTiles(group, parameters.get('state')));
      outcomes.show(history);
      jobList.open(name, parameters);
    } else {
      jobList.close();
    }

    setAvailable(pause, !group.paused && group.kind !== 'kafka');
    setAvailable(resume, Boolean(group.paused));
    setText(membersHead.rows[0].cells[2], group.jobs ? 'Running jobs' : 'Partitions');
    const now = Date.now();
    const { spanMs } = app.history;
    span.update();
    const points = [...past.points.map(([at, value]) => ({ at, value })), { at: now, value: group.lag }];
    const retrying = [...history.map(each => ({ at: each.at, value: each.retrying })), { at: now, value: group.jobs?.retrying }];
    const recent = values => values.filter(each => each.at >= now - spanMs);
    lags.update([
      { id: 'lag', label: group.jobs ? 'unfinished' : 'messages', className: 'accent', values: recent(points) },
      ...group.jobs ? [{ id: 'retrying', label: 'retrying', className: 'fair', values: recent(retrying) }] : [],
    ], now, spanMs);
    setHidden(memberTable, group.members.length === 0);
    members.replaceChildren(...group.members.map(each => h('tr', {},
      h('td', { text: each.client ?? '–' }), h('td', { text: each.topics.join(', ') }),
      h('td', { class: 'number', text: count(group.jobs ? each.running ?? 0 : each.partitionCount) }), h('td', { class: 'number', text: ms(each.sessionTimeoutMs) }),
      h('td', { class: 'place', text: each.member }))));
    partitions.replaceChildren(...group.partitions.map(each => h('tr', {},
      h('td', {}, h('a', { href: addressOf('topics', [each.topic]), text: each.topic })), h('td', { class: 'number', text: String(each.partition) }),
      h('td', { class: 'number', text: each.offset === null ? 'none' : count(each.offset) }),
      h('td', { class: 'number', text: count(each.endOffset) }),
      h('td', { class: 'number', text: count(each.lag) }),
      h('td', { text: each.member ? each.revoking ? `${each.member}, revoking` : each.member : '–' }))));
  }

  return {
    elements: [frame.element, jobList.element, activity.element],
    open(next, query) {
      parameters = query;
      if (next !== name) {
        name = next;
        setText(frame.heading, name);
        say('loading', 'Loading …');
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

/** @param {{ expired?: number, partitions: { blocked?: number }[] }} group */
function warningsOf({ expired = 0, partitions }) {
  const blocked = partitions.reduce((sum, each) => sum + (each.blocked ?? 0), 0);
  return [
    expired > 0 && `Retention removed ${plural(expired, 'unfinished message')}.`,
    blocked > 0 && `An open transaction blocks ${plural(blocked, 'message')}.`,
  ].filter(Boolean).join(' ');
}

async function deleteGroup(button, name, section) {
  const isSure = await confirm({
    title: `Delete the group ${name}?`,
    text: 'The committed offsets are deleted, and so are the policy and job states of a queue. The messages remain.',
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
    visit(addressOf(section));
  }
}
