// The cluster's problems as the gateway reports them. All sections take their colors from this list.

import { addressOf } from './address.js';
import { h, keyed, setClass, setText } from './dom.js';

/**
 * @typedef {{ result: 'warn' | 'fail', check: string, target: string, message: string, action: string | null, subject: string }} Problem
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

/** Problems with their remedies. Each links to its cause. */
export function problemList() {
  const element = h('ul', { class: 'problems' });
  return {
    element,

    /** @param {Problem[]} problems */
    show(problems) {
      // A message can change with every poll, and a target can have several problems of one check.
      const keyOf = (/** @type {Problem} */ problem) =>
        `${problems.filter(each => titleOf(each) === titleOf(problem)).indexOf(problem)} ${titleOf(problem)}`;
      keyed(element, problems, keyOf, problemRow,
        (/** @type {ReturnType<problemRow>} */ row, /** @type {Problem} */ problem) => row.show(problem));
    },
  };
}

/** @param {Problem} problem */
function problemRow(problem) {
  const [severity, message, remedy] = ['severity', 'message', 'remedy'].map(name => h('p', { class: `problem-${name}` }));
  const element = h('li', {}, severity, h('a', { href: causeOf(problem), text: titleOf(problem) }), message, remedy);
  return {
    element,

    /** @param {Problem} now */
    show(now) {
      setClass(element, `problem ${toneOf([now])}`);
      setText(severity, now.result === 'fail' ? 'Error' : 'Warning');
      setText(message, now.message);
      setText(remedy, now.action);
    },
  };
}
