// The schedules with their next and last runs.

import { addressOf } from '../core/address.js';
import { newId, path, post } from '../core/api.js';
import { commandButton, curl } from '../core/commands.js';
import { button } from '../core/controls.js';
import { confirm, perform } from '../core/dialog.js';
import { h, setAvailable } from '../core/dom.js';
import { plural, relative, toSecond } from '../core/format.js';
import { listAndDetail } from '../core/place.js';
import { polledList } from '../core/polledlist.js';
import { problemsOf, toneOf } from '../core/problems.js';
import { scheduleChanged, scheduleRun } from '../core/results.js';
import { guard, scheduleRight } from '../core/rights.js';
import { powerShell, sh } from '../core/shell.js';
import { runDetail } from './detail.js';
import { recentRuns } from './runs.js';

/**
 * @typedef {{ name: string, cron: string, timeZone: string, owner?: string | null, topic: string, queue: string | null, paused: boolean,
 *   nextRun: string | null, lastRun: string | null, error: string | null, skipped?: number,
 *   recentRuns?: import('./runs.js').Run[] }} Schedule
 */

export function schedulesSection() {
  /** @type {import('../core/table.js').Column<Schedule>[]} */
  const columns = [
    { title: 'Schedule', value: each => each.name, className: 'name' },
    { title: 'State', value: stateOf, tone: stateTone, note: stateNote, className: 'status' },
    { title: 'Cron', value: each => each.cron.split(' from ')[0], note: each => each.timeZone, className: 'place' },
    { title: 'Target', id: 'topic', value: each => each.queue ? `queue ${each.queue}` : `topic ${each.topic}`, href: targetAddress },
    runColumn('Next run', 'nextRun'),
    runColumn('Last run', 'lastRun'),
    { title: 'Recent runs', value: each => each.recentRuns?.[0]?.state ?? '', make: recentRuns },
    { title: 'Actions', value: () => null, make: each => actions(each, () => list.refresh()), className: 'actions' },
  ];
  const list = polledList({
    title: 'Schedules',
    hint: 'A cron expression is in its schedule’s time zone; the times of runs are in yours',
    empty: 'No schedules yet. Create one: wiber schedule create NAME "0 2 * * *" TOPIC TEXT.',
    route: '/v1/schedules',
    source: '/live/schedules',
    commands: { console: 'wiber schedule', powerShell: 'Get-WiberSchedule' },
    itemsOf: (/** @type {{ schedule: Schedule, queue: string | null }[]} */ views) => views.map(({ schedule, queue }) => ({ ...schedule, queue })),
    keyOf: each => each.name,
    columns,
  });
  const detail = runDetail();

  /** @param {URLSearchParams} query */
  function open(query) {
    list.open({ section: 'schedules', parts: [], query });
    list.show();
  }

  return listAndDetail({ list: { elements: list.elements, open, close: list.hide }, detail, feeds: [] });
}

/** @param {Schedule} schedule */
const targetAddress = ({ name, queue, topic }) =>
  queue ? addressOf('queues', [queue]) : addressOf('messages', [topic], { header: `wiber-schedule:${name}` });

/** @param {Schedule} schedule */
const stateOf = ({ error, paused }) => error ? 'blocked' : paused ? 'paused' : 'active';

/** @param {Schedule} schedule */
const stateTone = schedule => toneOf(problemsOf(schedule.name, 'schedule')) || (stateOf(schedule) === 'active' ? 'good' : '');

/** @param {Schedule} schedule */
const stateNote = ({ name, error, skipped }) =>
  error ?? problemsOf(name, 'schedule')[0]?.message ?? (skipped ? `${plural(skipped, 'run')} skipped` : '');

/**
 * @param {string} title
 * @param {'nextRun' | 'lastRun'} run
 * @returns {import('../core/table.js').Column<Schedule>}
 */
function runColumn(title, run) {
  return {
    title,
    value: each => each[run] ?? '',
    text: each => toSecond(each[run]),
    note: ({ [run]: time }) => time && relative(time),
    className: 'time',
  };
}

/**
 * @param {Schedule} schedule
 * @param {() => void} changed
 */
function actions({ name, queue, topic }, changed) {
  /**
   * @param {HTMLElement} pressed
   * @param {string} action
   * @param {(result: any) => string} describe
   */
  const send = (pressed, action, describe) => perform(pressed, () => post(path`/v1/schedules/${name}/` + action), describe).then(changed);
  const run = button('Run now', 'plain', async pressed => {
    const text = `${queue ? `A job starts in queue ${queue}` : `Its message is published to ${topic}`}. The next run does not change.`;
    if (await confirm({ title: `Run ${name} now?`, text, action: 'Run now', isDanger: false, tools: [commandButton(() => commands(name))] })) {
      // The id deduplicates a request that the gateway resends after a failover.
      await send(pressed, `run?id=${newId()}`, scheduleRun);
    }
  }, name);
  const pause = button('Pause', 'plain', pressed => send(pressed, 'pause', scheduleChanged), name);
  const resume = button('Resume', 'plain', pressed => send(pressed, 'resume', scheduleChanged), name);
  return {
    element: h('div', {}, run, pause, resume),

    /** @param {Schedule} now */
    show(now) {
      [run, pause, resume].forEach(each => guard(each, scheduleRight(now)));
      setAvailable(pause, !now.paused);
      setAvailable(resume, now.paused);
    },
  };
}

/** @param {string} name */
function commands(name) {
  const cmdlets = { Run: 'Start-WiberSchedule', Pause: 'Suspend-WiberSchedule', Resume: 'Resume-WiberSchedule' };
  return Object.fromEntries(Object.entries(cmdlets).map(([verb, cmdlet]) => [`${verb} ${name}`, {
    curl: curl('POST', path`/v1/schedules/${name}/${verb.toLowerCase()}`),
    console: `wiber schedule ${verb.toLowerCase()} ${sh(name)}`,
    powerShell: `${cmdlet} ${powerShell(name)}`,
  }]));
}
