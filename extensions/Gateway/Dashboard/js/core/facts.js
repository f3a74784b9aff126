// The cluster in one line, at the top of every section.

import { h, setText, setClass, setHidden } from './dom.js';
import { count, plural, rate } from './format.js';
import { health, toneOf } from './problems.js';

/** Shows name, problems, leader, term, healthy voters, and the publish rate. */
export function showFacts(parent, app) {
  const facts = parent.facts ??= makeFacts(parent);
  const { state, history } = app;
  const { problems } = health;
  setText(facts.cluster, state.cluster ?? 'cluster');
  setText(facts.leader, state.leader ?? 'none');
  setText(facts.term, count(state.term));
  setText(facts.healthy, healthyText(state.margin));
  setText(facts.rate, rate(history.rate));
  setText(facts.token, state.limitedToken);
  setHidden(facts.token.parentElement, !state.limitedToken);
  document.body.classList.toggle('limited', Boolean(state.limitedToken));
  setText(facts.problems, !problems ? 'health unknown' : problems.length === 0 ? 'no problems' : plural(problems.length, 'problem'));
  setClass(facts.problems, `verdict ${problems ? toneOf(problems) || 'good' : ''}`);
}

/** @param {{ voters: number, healthy: number }} margin */
export function healthyText({ voters, healthy }) {
  return voters === 0 ? '0' : `${healthy} of ${voters}`;
}

function makeFacts(parent) {
  const problems = h('a', { href: '#overview' });
  const cluster = h('strong', { class: 'cluster-name' });
  const make = (label, className) => {
    const value = h('span', { class: 'fact-value' });
    parent.append(h('span', { class: `fact ${className}` }, h('span', { class: 'fact-label', text: label }), ' ', value));
    return value;
  };
  parent.append(h('span', { class: 'fact' }, cluster), problems);
  return {
    problems,
    cluster,
    leader: make('leader', 'fact-leader'),
    term: make('term', 'fact-term'),
    healthy: make('healthy', 'fact-healthy'),
    rate: make('rate', 'fact-rate'),
    token: make('token', 'fact-token'),
  };
}
