// What the pages of one queue and of one consumer group share: reading it, its actions, its problems and its partitions.

import { addressOf, replaceAddress, visit } from '../core/address.js';
import { get, path, post, remove } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { button } from '../core/controls.js';
import { confirm, perform } from '../core/dialog.js';
import { h, setAvailable, setHidden, setText } from '../core/dom.js';
import { count, duration, plural } from '../core/format.js';
import { facts, panel, scrollBox, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { problemList } from '../core/problems.js';
import { groupChanged, removed } from '../core/results.js';
import { guard } from '../core/rights.js';
import { placeOf } from '../messages/identity.js';
import { jobAddress } from '../queues/states.js';
import { groupCommands } from './commands.js';
import { groupProblems } from './list.js';
import { askReset } from './reset.js';

/**
 * @typedef {{ topic: string, partition: number, offset: number | null, endOffset: number, lag: number, blocked?: number,
 *   member?: string, revoking?: boolean }} Partition
 * @typedef {{ member: string, client?: string, topics: string[], partitionCount: number, running?: number, sessionTimeoutMs: number }} Member
 * @typedef {{ group: string, kind?: 'wiber' | 'kafka', lag: number, paused?: boolean, expired?: number, partitions: Partition[],
 *   members: Member[], jobs?: object }} Group
 * @typedef {{ topic: string, topicNumber: number | null, partition: number, offset: number, timestamp: string, name: string }} Oldest
 * @typedef {{ head: any, group: Group, workerNames: Record<string, string>, lags: { at: number, value: number }[],
 *   oldest: Oldest | null }} Reading
 */

const texts = {
  queue: { item: 'job', deletion: 'Its policy and the states of its jobs are deleted. The messages remain.' },
  group: { item: 'message', deletion: 'The committed offsets are deleted. The messages remain.' },
};

/**
 * @param {object} options
 * @param {'queue' | 'group'} options.noun
 * @param {string[]} options.factNames
 * @param {(reading: Reading) => void} options.draw draws the rest of the page
 * @param {() => void} options.hide hides the rest of the page while there is nothing to show
 * @param {(name: string) => void} [options.start] starts a job
 */
export function groupPage({ noun, factNames, draw, hide, start }) {
  let name = '';

  /** @type {Group | null} */
  let group = null;

  const section = `${noun}s`;
  const poll = new Poll(signal => read(name, signal), show,
    (/** @type {any} */ error) => say('error', error.code === 'unknown_group' ? `The ${noun} ${name} does not exist.` : error.message));
  const refresh = () => poll.isRunning && poll.start();

  /**
   * @param {string} text
   * @param {string} action
   */
  const pauseButton = (text, action) => button(text, 'plain', async pressed => {
    await perform(pressed, () => post(path`/v1/groups/${name}/${action}`), groupChanged);
    refresh();
  });
  const [pause, resume] = [pauseButton('Pause', 'pause'), pauseButton('Resume', 'resume')];
  const about = facts(factNames);
  const [oldestLink, oldestAge] = [h('a'), h('span')];
  about.element.append(h('div', {}, h('dt', { text: `Oldest unfinished ${texts[noun].item}` }), h('dd', {}, oldestLink, oldestAge)));
  const problems = problemList();
  const warning = h('p', { class: 'bad' });
  const partitions = h('tbody');
  const commands = commandButton(() => groupCommands(name, noun));
  const starts = start ? [button('Start job', 'primary', () => start(name))] : [];
  const reset = button('Reset offsets', 'plain', () => group && askReset(group, refresh));
  const deletion = button('Delete', 'danger', askDelete);
  const tools = [...starts, pause, resume, commands, deletion];
  const frame = panel({ title: noun, back: [`All ${section}`, addressOf(section)], tools, fold: 'Actions' },
    problems.element, warning, about.element);

  /**
   * @param {string} kind
   * @param {string} text
   */
  function say(kind, text) {
    frame.say(kind, text);
    [...starts, pause, resume, reset, deletion].forEach(each => setAvailable(each, false));
    hide();
  }

  /** @param {Reading} reading */
  function show(reading) {
    // Links and bookmarks may name a queue as a group.
    if (Boolean(reading.head.jobs) !== (noun === 'queue')) {
      replaceAddress(location.hash.replace(section, noun === 'queue' ? 'groups' : 'queues'));
      return;
    }

    ({ group } = reading);
    frame.ready();
    problems.show(groupProblems(group));
    setText(warning, warningsOf(group, texts[noun].item));
    [...starts, reset, deletion].forEach(each => setAvailable(each, true));
    starts.forEach(each => guard(each, `Write:Topic:${group?.partitions[0]?.topic ?? name}`));
    setAvailable(pause, !group.paused && group.kind !== 'kafka');
    setAvailable(resume, Boolean(group.paused));
    showOldest(reading);
    partitions.replaceChildren(...group.partitions.map(partitionRow));
    draw(reading);
  }

  /** @param {Reading} reading */
  function showOldest({ oldest, head }) {
    setHidden(oldestLink, !oldest);
    if (!oldest) {
      setText(oldestAge, head.lag === 0 ? 'none' : '–');
      return;
    }

    const { topic, partition, offset, timestamp } = oldest;
    oldestLink.href = noun === 'queue' ? jobAddress(name, oldest.name, oldest.topicNumber)
      : addressOf('messages', [topic], { offset, partition, open: placeOf(oldest) });
    setText(oldestLink, noun === 'queue' ? oldest.name : `${topic}/${partition} @ ${offset}`);
    const ageMs = Date.now() - Date.parse(timestamp);
    setText(oldestAge, ageMs < -60_000 ? ', with a future timestamp' : `, ${duration(Math.max(0, ageMs))} old`);
  }

  /** @param {HTMLElement} pressed */
  async function askDelete(pressed) {
    const target = name;
    if (await confirm({ title: `Delete the ${noun} ${target}?`, text: texts[noun].deletion, action: `Delete ${noun}` })
      && await perform(pressed, () => remove(path`/v1/groups/${target}`), removed(`deleted the ${noun} ${target}`))) {
      visit(addressOf(section));
    }
  }

  return {
    frame,
    about,
    refresh,
    reset,
    partitions: scrollBox('Partitions', h('table', {}, h('caption', { text: 'Partitions' }),
      tableHead(['Topic', 'Partition', 'Next offset', 'End offset', 'Lag', 'Member']), partitions)),
    topic: () => group?.partitions[0]?.topic,

    /** @param {string} next */
    open(next) {
      if (next !== name) {
        [name, group] = [next, null];
        setText(frame.heading, name);
        [pause, resume, reset, deletion].forEach(each => guard(each, `Delete:Group:${name}`));
        starts.forEach(each => guard(each, 'Write:Topic:'));
        say('loading', 'Loading …');
      }

      poll.start();
    },
    close: () => poll.stop(),
  };
}

/**
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Reading>}
 */
async function read(name, signal) {
  const [view, past, { oldest }] = await Promise.all([
    get(path`/live/groups/${name}`, signal), get(path`/cluster/groups/${name}/lag`, signal),

    // The rest of the page is useful even if the job cannot be read.
    get(path`/cluster/groups/${name}/oldest`, signal).catch(() => ({ oldest: null })),
  ]);
  const lags = [...past.points, [Date.now(), view.group.lag]].map(([at, value]) => ({ at, value }));
  return { ...view, lags, oldest };
}

/** @param {Partition} partition */
function partitionRow({ topic, partition, offset, endOffset, lag, member, revoking }) {
  return h('tr', {},
    h('td', {}, h('a', { href: addressOf('topics', [topic]), text: topic })),
    ...[String(partition), offset === null ? 'none' : count(offset), count(endOffset), count(lag)].map(text => h('td', { class: 'number', text })),
    h('td', { text: member ? revoking ? `${member}, revoking` : member : '–' }));
}

/**
 * @param {Group} group
 * @param {string} item
 */
function warningsOf({ expired = 0, partitions }, item) {
  const blocked = partitions.reduce((sum, each) => sum + (each.blocked ?? 0), 0);
  return [
    expired > 0 && `Retention removed ${plural(expired, `unfinished ${item}`)}.`,
    blocked > 0 && `An open transaction blocks ${plural(blocked, item)}.`,
  ].filter(Boolean).join(' ');
}
