// The cluster's problems as the gateway reports them. All sections take their colors from this list.

import { remedyButton } from '../overview/remedies.js';
import { addressOf } from './address.js';
import { button } from './controls.js';
import { h, keyed, setClass, setHidden, setText } from './dom.js';

/**
 * @typedef {{ result: 'warn' | 'fail', check: string, target: string, message: string, action: string | null, subject: string,
 *   remedies: import('../overview/remedies.js').Remedy[] }} Problem
 */

/** @type {Record<string, string>} */
const sections = { clock: 'time', topic: 'topics', group: 'groups', queue: 'queues', schedule: 'schedules', quota: 'quotas' };

/** @type {{ problems: Problem[] | null, failure: string }} The problems are null while they are unknown. */
export const health = { problems: null, failure: '' };

/**
 * @param {string} target
 * @param {...string} subjects
 */
export function problemsOf(target, ...subjects) {
  return (health.problems ?? []).filter(problem => problem.target === target && subjects.includes(problem.subject));
}

/**
 * The class that colors the worst of these problems; empty if there is none.
 * @param {Problem[]} problems
 */
export function toneOf(problems) {
  return problems.some(problem => problem.result === 'fail') ? 'bad' : problems.length > 0 ? 'fair' : '';
}

/** @param {Problem} problem */
export function sectionOf({ subject }) {
  return sections[subject] ?? 'cluster';
}

/** @param {Problem} problem */
function causeOf(problem) {
  const { subject, target } = problem;
  return addressOf(sectionOf(problem), ['node', 'topic', 'group', 'queue'].includes(subject) ? [target] : [],
    { filter: subject === 'schedule' ? target : '', prefer: subject === 'queue' ? 'dead' : '' });
}

/** @param {Problem} problem */
const titleOf = ({ check, target }) => `${check}: ${target}`;

/** A phone shows only the first problems, and each remedy on request. */
const phone = matchMedia('(max-width: 40rem)');
const phoneProblemsMax = 3;
phone.addEventListener('change', () =>
  document.querySelectorAll('.problem-remedy:not(.optional)').forEach(remedy => remedy.toggleAttribute('open', !phone.matches)));

/** Problems with their remedies. Each links to its cause. */
export function problemList() {
  const list = h('ul', { class: 'problems' });
  const more = button('', 'plain', () => element.classList.add('unfolded'));
  const element = h('div', { class: 'problem-list', hidden: true }, list, more);
  return {
    element,

    /** @param {Problem[]} problems */
    show(problems) {
      // A message can change with every poll, and a target can have several problems of one check.
      const keyOf = (/** @type {Problem} */ problem) =>
        `${problems.filter(each => titleOf(each) === titleOf(problem)).indexOf(problem)} ${titleOf(problem)}`;
      keyed(list, problems, keyOf, problemRow, (/** @type {ReturnType<typeof problemRow>} */ row, /** @type {Problem} */ problem) =>
        row.show(problem, problems.indexOf(problem) >= phoneProblemsMax));
      setText(more, `Show all ${problems.length} problems`);
      setHidden(more, problems.length <= phoneProblemsMax);
      setHidden(element, problems.length === 0);
    },
  };
}

/** @param {Problem} problem */
function problemRow(problem) {
  const [severity, message] = ['severity', 'message'].map(name => h('p', { class: `problem-${name}` }));
  const remedy = h('p');

  // The text of this remedy only repeats its buttons as commands.
  const hasButtons = problem.remedies.some(each => each.action === 'retry');
  const details = h('details', { class: `problem-remedy ${hasButtons ? 'optional' : ''}`, open: !phone.matches && !hasButtons },
    h('summary', { text: 'Details and remedy' }), remedy);
  const buttons = h('div', { class: 'problem-actions' });
  const element = h('li', {}, severity, h('a', { href: causeOf(problem), text: titleOf(problem) }), message, details, buttons);
  let shownAction = '';
  return {
    element,

    /**
     * @param {Problem} now
     * @param {boolean} isFolded
     */
    show(now, isFolded) {
      setClass(element, `problem ${toneOf([now])} ${isFolded ? 'further' : ''}`);
      setText(severity, now.result === 'fail' ? 'Error' : 'Warning');
      setText(message, now.message);
      keyed(buttons, now.remedies, JSON.stringify, (/** @type {any} */ each) => ({ element: remedyButton(each) }), () => {});
      if ((now.action ?? '') !== shownAction) {
        shownAction = now.action ?? '';
        remedy.replaceChildren(...shownAction.split('`').map((text, i) => i % 2 === 1 ? h('code', { text }) : text));
      }
    },
  };
}
