// Puts the page together: what is live, the sections, and what is the same in all of them.

import { urlOf } from './core/api.js';
import { parseAddress } from './core/address.js';
import { Live } from './core/live.js';
import { History } from './core/history.js';
import { schedule } from './core/frame.js';
import { Router } from './core/router.js';
import { feedSearch } from './core/search.js';
import { showFacts } from './core/facts.js';
import { showLink } from './core/link.js';
import { bindKeys } from './core/keys.js';
import { bindTheme } from './core/theme.js';
import { zoneName } from './core/format.js';
import { followSpan } from './core/timeaxis.js';
import { followMessage } from './messages/opened.js';
import { followJob } from './queues/opened.js';
import { outageBar } from './core/outage.js';
import { forgetRights } from './core/rights.js';
import { health } from './core/problems.js';
import { overviewSection } from './overview/section.js';
import { queuesSection } from './queues/section.js';
import { searchSection } from './queues/search.js';
import { schedulesSection } from './schedules/section.js';
import { quotasSection } from './quotas/section.js';
import { transactionsSection } from './transactions/section.js';
import { clusterSection } from './cluster/section.js';
import { messagesSection } from './messages/section.js';
import { chatSection } from './chat/section.js';
import { topicsSection } from './topics/section.js';
import { deadSection } from './dead/section.js';
import { groupsSection } from './groups/section.js';
import { clientsSection } from './clients/section.js';
import { timeSection } from './time/section.js';
import { consensusSection } from './consensus/section.js';
import { logsSection } from './logs/section.js';

const live = new Live(urlOf('/live').replace(/^http/, 'ws'));
const app = { live, history: new History(), state: null, stateSeen: 0, topics: [], topicCount: 0, ownedTopicCount: 0, topicsState: 'loading', topicsFailure: '', topicsNote: '' };

document.getElementById('zone').textContent = `times in ${zoneName()}`;
bindTheme(document.getElementById('theme'));
showLink(live, document.getElementById('link'));

const router = new Router(document.getElementById('sections'), document.getElementById('main'), live, [
  { id: 'overview', title: 'Overview', key: 'o', make: () => overviewSection(app) },
  { id: 'queues', title: 'Queues', key: 'q', make: () => queuesSection(app) },
  { id: 'schedules', title: 'Schedules', key: 's', make: schedulesSection },
  { id: 'search', title: 'Search', key: 'f', make: () => searchSection(app) },
  { id: 'cluster', title: 'Cluster', key: '1', make: () => clusterSection(app) },
  { id: 'messages', title: 'Messages', key: '2', make: () => messagesSection(app) },
  { id: 'topics', title: 'Topics', key: '3', make: () => topicsSection(app) },
  { id: 'dead', title: 'Dead letters', key: '4', make: () => deadSection(app) },
  { id: 'groups', title: 'Groups', key: '5', make: () => groupsSection(app) },
  { id: 'clients', title: 'Clients', key: '6', make: () => clientsSection(app) },
  { id: 'logs', title: 'Logs', key: '0', make: () => logsSection(app) },
  { id: 'quotas', title: 'Quotas', isFolded: true, make: quotasSection },
  { id: 'transactions', title: 'Transactions', isFolded: true, make: transactionsSection },
  { id: 'chat', title: 'Chat', key: '7', isFolded: true, make: () => chatSection(app) },
  { id: 'time', title: 'Time', key: '8', isFolded: true, make: () => timeSection(app) },
  { id: 'consensus', title: 'Consensus', key: '9', isFolded: true, make: () => consensusSection(app) },
]);
bindKeys(document.getElementById('help'), router);

function draw() {
  if (app.state === null) {
    return;
  }

  showFacts(document.getElementById('facts'), app);
  router.update();
}

live.on('history', frame => {
  app.history.begin(frame.points);
  schedule(draw);
});
live.on('state', frame => {
  app.state = frame;
  app.stateSeen = performance.now();
  app.history.add(frame.point);
  schedule(draw);
});
live.on('state', outageBar(document.getElementById('outage')));
live.on('link', forgetRights);
live.on('problems', ({ problems }) => {
  Object.assign(health, { problems, failure: '' });
  schedule(draw);
});
live.on('link', ({ status }) => status === 'waiting' && forgetProblems('the gateway is not responding'));
live.on('failure', ({ feed, detail }) => feed === 'problems' && forgetProblems(detail));

/** @param {string} failure */
function forgetProblems(failure) {
  Object.assign(health, { problems: null, failure });
  schedule(draw);
}

const topicSearch = feedSearch('topic', (topics, note) => {
  app.topics = topics;
  app.topicsNote = note;
  schedule(draw);
});
addEventListener('input', ({ target }) => target.list?.id.endsWith('topics') && topicSearch.find(target.value));
live.on('topics', frame => {
  topicSearch.update(frame);
  app.topicCount = frame.count;
  app.ownedTopicCount = frame.ownedCount;
  app.topicsState = 'known';
  schedule(draw);
});
live.on('failure', frame => {
  if (frame.feed === 'topics') {
    app.topicsState = 'failed';
    app.topicsFailure = frame.detail;
    schedule(draw);
  }
});

document.querySelector('.skip').addEventListener('click', event => {
  // The address names the section, which stays.
  event.preventDefault();
  document.getElementById('main').focus();
});
/** What the address says of whichever section is shown. */
function followAddress() {
  const { section, parts, query } = parseAddress(location.hash);
  followSpan(app, query);
  topicSearch.find(['topics', 'messages'].includes(section) ? parts[0] ?? query.get('filter') ?? '' : '');
}

addEventListener('hashchange', followAddress);
followAddress();
router.start();

function followDialogs() {
  followMessage();
  followJob(live);
}

addEventListener('hashchange', followDialogs);
followDialogs();

// On a phone the sections are a line that may be longer than the screen.
function revealSection() {
  const link = document.querySelector('#sections [aria-current]');
  link.parentElement.scrollLeft = link.offsetLeft - (innerWidth - link.offsetWidth) / 2;
}

addEventListener('hashchange', revealSection);
revealSection();
live.start();
