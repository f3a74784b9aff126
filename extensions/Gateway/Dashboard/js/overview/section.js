// The first screen: problems, totals, and the work of the last minutes.

import { publishRateChart } from '../cluster/charts.js';
import { marginText } from '../cluster/nodes.js';
import { addressOf } from '../core/address.js';
import { get } from '../core/api.js';
import { commandButton, curl } from '../core/commands.js';
import { h, setHidden, setText } from '../core/dom.js';
import { healthyText } from '../core/facts.js';
import { shortCount } from '../core/format.js';
import { panel } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { health, problemList, sectionOf, toneOf } from '../core/problems.js';
import { tiles } from '../core/tiles.js';
import { spanChoice } from '../core/timeaxis.js';
import { outcomesChart } from '../queues/history.js';
import { countTone, mainStates, titleOf } from '../queues/states.js';

// Counting the schedules downloads all of them, with their messages.
const schedulesPauseMs = 60_000;

/** @param {any} app */
export function overviewSection(app) {
  const problems = problemsPanel(app);
  const totals = totalsPanel(app);
  const activity = activityPanel(app);
  const panels = [problems, totals, activity];
  return {
    elements: panels.map(each => each.element),
    feeds: ['groups', 'topics'],
    show: () => [totals, activity].forEach(each => each.poll.start()),
    hide: () => [totals, activity].forEach(each => each.poll.stop()),
    update: () => app.state && panels.forEach(each => each.update()),
  };
}

/** @param {any} app */
function problemsPanel(app) {
  const list = problemList();
  const margin = h('span');
  const none = h('p', { class: 'all-clear good' }, h('strong', { text: 'No problems' }), ' ', margin);
  const commands = { 'Check the cluster': { curl: curl('GET', '/cluster/problems'), console: 'wiber doctor', powerShell: 'Test-WiberCluster' } };
  const frame = panel({ title: 'Problems', tools: [commandButton(() => commands)] }, none, list.element);
  return {
    element: frame.element,
    update() {
      if (health.problems) {
        frame.ready();
        list.show(health.problems);
        setHidden(none, health.problems.length > 0);
        setText(margin, marginText(app.state));
      } else if (health.failure) {
        frame.say('error', `Cannot check the cluster: ${health.failure}`);
      }
    },
  };
}

/** @param {any} app */
function totalsPanel(app) {
  const jobs = tiles('Jobs of all queues');
  const totals = tiles('Totals of the cluster');
  const frames = [panel({ title: 'Jobs' }, jobs.element), panel({ title: 'Totals' }, totals.element)];

  /** @type {{ groups: { counts: Record<string, number> | null }[], count: number } | null} */
  let feed = null;
  let schedules = '–';
  app.live.on('groups', (/** @type {any} */ frame) => { feed = frame; });
  app.live.on('failure', (/** @type {any} */ frame) => { feed = frame.feed === 'groups' ? null : feed; });

  /** @param {number} value a sum over the feed, which lists only the first groups */
  const sumText = value => feed ? shortCount(value) + (feed.count > feed.groups.length ? '+' : '') : '–';

  /**
   * @param {string} label
   * @param {string} section
   * @param {string} value
   */
  const total = (label, section, value) =>
    ({ label, value, href: addressOf(section), tone: toneOf((health.problems ?? []).filter(problem => sectionOf(problem) === section)) });

  return {
    element: h('div', { class: 'pair' }, ...frames.map(frame => frame.element)),
    poll: new Poll(
      signal => get('/v1/schedules', signal),
      list => { schedules = shortCount(list.schedules.length); },
      () => { schedules = '–'; },
      schedulesPauseMs),
    update() {
      const groups = feed?.groups ?? [];
      const queues = groups.flatMap(group => group.counts ? [group.counts] : []);
      frames.forEach(frame => frame.ready());
      jobs.show(mainStates.map(state => {
        const sum = queues.reduce((all, queue) => all + queue[state], 0);
        return { label: titleOf(state), value: sumText(sum), tone: countTone(state, sum), href: addressOf('queues', [], { sort: `-${state}` }) };
      }));
      totals.show([
        total('Nodes', 'cluster', healthyText(app.state.margin).replace(' of ', '/')),
        total('Queues', 'queues', sumText(queues.length)),
        total('Schedules', 'schedules', schedules),
        total('Topics', 'topics', app.topicsState === 'known' ? shortCount(app.topicCount - app.ownedTopicCount) : '–'),
        total('Groups', 'groups', sumText(groups.length - queues.length)),
      ]);
    },
  };
}

/** @param {any} app */
function activityPanel(app) {
  const outcomes = outcomesChart();
  const rates = publishRateChart(app);
  const span = spanChoice(app);
  rates.element.querySelector('figcaption').append(span.element);
  const frame = panel({ title: 'Activity' }, h('div', { class: 'charts' }, outcomes.element, rates.element));
  return {
    element: frame.element,
    poll: { start: () => outcomes.open(null), stop: outcomes.close },
    update() {
      frame.ready();
      span.update();
      rates.update();
    },
  };
}
