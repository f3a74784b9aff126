// Done and dead jobs per hour, as the cluster has counted them.

import { get, query } from '../core/api.js';
import { gridLines, nice } from '../core/chart.js';
import { h, s, setText } from '../core/dom.js';
import { clock, count, shortCount } from '../core/format.js';
import { select } from '../core/panel.js';
import { Poll } from '../core/poll.js';

/** @typedef {{ start: string, done: number, dead: number }} Hour */

const hourMs = 3_600_000;
const [height, left, right, top, bottom] = [150, 52, 8, 8, 20];
const markWidth = 56;

/** A few dead jobs beside many done ones must stay visible. */
const barMin = 2;

export function outcomesChart() {
  const title = 'Jobs per hour';
  const span = select([['24', '24 hours'], ['168', '7 days'], ['720', '30 days']], { 'aria-label': 'Period of the chart' });
  const plot = s('svg', { class: 'plot', height, role: 'img', 'aria-label': title });
  const [done, dead] = [h('span'), h('span')];
  const key = (/** @type {string} */ tone, /** @type {Element} */ text) => h('li', {}, h('i', { class: `swatch block ${tone}`, 'aria-hidden': 'true' }), text);
  const pointed = h('p', { class: 'pointed', 'aria-hidden': 'true' });
  const note = h('p', { class: 'plot-empty' });
  const box = h('div', { class: 'plot-box' }, plot, note, pointed);

  /** @type {Hour[]} */
  let hours = [];

  /** @type {string | null} */
  let queue = null;
  const poll = new Poll(
    signal => get(`/v1/queue-history${query({ queue, since: sinceOf(Number(span.value)) })}`, signal),
    response => show(response.hours, ''),
    failure => show([], failure.message),
    5_000);
  span.addEventListener('change', () => poll.start());
  new ResizeObserver(draw).observe(box);
  plot.addEventListener('pointerleave', () => setText(pointed, ''));
  for (const name of ['pointermove', 'pointerdown']) {
    plot.addEventListener(name, (/** @type {PointerEvent} */ event) => {
      const hour = hours[Math.floor((event.clientX - box.getBoundingClientRect().left - left) / (box.clientWidth - left - right) * hours.length)];
      setText(pointed, hour ? `${dayOf(hour)} ${timeOf(hour)}  done ${count(hour.done)}  dead ${count(hour.dead)}` : '');
    });
  }

  /**
   * @param {Hour[]} all
   * @param {string} problem
   */
  function show(all, problem) {
    hours = all;
    const sum = (/** @type {'done' | 'dead'} */ state) => count(hours.length === 0 ? null : hours.reduce((total, each) => total + each[state], 0));
    setText(done, `done ${sum('done')}`);
    setText(dead, `dead ${sum('dead')}`);
    setText(note, problem);
    plot.setAttribute('aria-label', `${title}: ${done.textContent}, ${dead.textContent}`);
    draw();
  }

  function draw() {
    const width = box.clientWidth;
    if (width < 80) {
      return;
    }

    const max = nice(Math.max(10, ...hours.map(each => each.done + each.dead)));
    const y = (/** @type {number} */ value) => top + (height - top - bottom) * (1 - value / max);
    const step = (width - left - right) / hours.length;
    const size = (/** @type {number} */ value) => value === 0 ? 0 : Math.max(barMin, y(0) - y(value));

    /** @type {(tone: string, i: number, below: number, value: number) => Element[]} */
    const bar = (tone, i, below, value) => value === 0 ? [] : [s('rect', {
      class: `column ${tone}`, x: left + i * step, y: y(0) - size(below) - size(value), width: Math.max(barMin, step * 0.8), height: size(value),
    })];
    plot.setAttribute('width', String(width));
    plot.replaceChildren(
      ...gridLines(0, max, y, width, shortCount),
      ...hours.flatMap((each, i) => bar('good', i, each.dead, each.done)),
      ...hours.flatMap((each, i) => bar('bad', i, 0, each.dead)),
      ...marks(hours, step));
  }

  return {
    element: h('figure', { class: 'chart' },
      h('figcaption', {}, h('h3', { text: title }), h('ul', { class: 'legend' }, key('good', done), key('bad', dead)), span), box),

    /** @param {string | null} name the queue, or null for all queues together */
    open(name) {
      if (name !== queue || !poll.isRunning) {
        queue = name;
        show([], '');
        poll.start();
      }
    },
    close: () => poll.stop(),
  };
}

/**
 * The default of 24 hours follows the cluster's clock.
 * @param {number} hourCount
 */
const sinceOf = hourCount => hourCount === 24 ? null : new Date(Date.now() - (hourCount - 1) * hourMs).toISOString();

/** @param {Hour} hour */
const timeOf = ({ start }) => clock(start).slice(0, 5);

/** @param {Hour} hour */
const dayOf = ({ start }) => new Date(start).toLocaleDateString('en-US', { month: 'short', day: 'numeric' });

/**
 * Labels round hours of the local time, or days, as many as fit.
 * @param {Hour[]} hours
 * @param {number} step the width of an hour
 */
function marks(hours, step) {
  const every = [1, 2, 3, 6, 12].find(each => each * step >= markWidth) ?? 24;
  const skipped = Math.ceil(markWidth / (every * step));
  return hours.map((hour, i) => ({ hour, x: left + i * step, at: new Date(hour.start).getHours() }))
    .filter(({ x, at }) => at % every === 0 && x + markWidth / 4 < left + hours.length * step)
    .filter((_, i) => i % skipped === 0)
    .map(({ hour, x, at }) => s('text', { class: 'tick', x, y: height - 5, 'text-anchor': 'middle', text: at === 0 ? dayOf(hour) : timeOf(hour) }));
}
