// Finding messages: what the address says is looked for and shown, page by page, or live as they are stored.

import { parseAddress, replaceAddress, visit } from '../core/address.js';
import { outage } from '../core/api.js';
import { h, setHidden, setText } from '../core/dom.js';
import { plural } from '../core/format.js';
import { OpenedDialog } from '../core/opened.js';
import { panel } from '../core/panel.js';
import { openMessage } from './detail.js';
import { viewForm } from './form.js';
import { parsePlace, placeOf, topicWatch } from './identity.js';
import { LiveTail } from './livetail.js';
import { cursorBehind, partLookedThrough } from './query.js';
import { isHidden, search } from './search.js';
import { MessageTable } from './table.js';
import { addressOfView, describeConditions, viewOf, viewOfTopic } from './view.js';

/**
 * @param {object} app
 * @param {{ tools: HTMLElement[], sendAgain: (message: object) => void }} parts buttons beside the heading; what "send again" does
 */
export function browserPanel(app, { tools, sendAgain }) {
  const form = viewForm(() => go(form.view()));
  const table = new MessageTable(message => go({ ...view, open: placeOf(message) }));
  const status = h('p', { class: 'browse-status', role: 'status' });
  const stop = h('button', { type: 'button', class: 'plain', text: 'Stop', on: { click: () => asking.abort() } });
  const state = h('p', { class: 'state' });
  const back = h('button', { type: 'button', class: 'plain', on: { click: () => go({ ...view, page: pagesBefore.at(-1) ?? '' }) } });
  const on = h('button', { type: 'button', class: 'plain', on: { click: () => go({ ...view, page: next }) } });
  const hiddenLine = h('p', { class: 'notice', role: 'status' });
  const pages = h('div', { class: 'pages' }, back, on);
  const watch = topicWatch(load, text => say('error', text));
  const frame = panel({ title: 'Messages', className: 'browser', tools, fold: 'Options' },
    form.element, h('div', { class: 'browse-line' }, status, stop, form.limit), hiddenLine, watch.element, state, table.element, pages);
  const tail = new LiveTail(app, 'browse', table, text => setText(status, text));

  /** @type {import('./view.js').View | null} */
  let view = null;
  let shown = '';
  let asking = new AbortController();
  let next = '';

  // The places of the pages in front of this one, as far as they were seen here.
  let pagesBefore = [];
  const opened = new OpenedDialog();

  /** Shows a view; the same one is looked for again. */
  function go(wanted) {
    const address = addressOfView(wanted);
    if (address === location.hash) {
      shown = '';
      replaceAddress(address);
    } else {
      visit(address);
    }
  }

  function open(address) {
    const wanted = viewOf(address);
    if (wanted.topic === '') {
      openUsual();
      return;
    }

    const place = addressOfView({ ...wanted, open: '' });
    const turned = view !== null && addressOfView({ ...view, page: '', open: '' }) === addressOfView({ ...wanted, page: '', open: '' });
    if (place !== shown) {
      const seen = pagesBefore.indexOf(wanted.page);
      pagesBefore = !turned || wanted.page === '' ? [] : seen >= 0 ? pagesBefore.slice(0, seen)
        : wanted.page === view.page ? pagesBefore : [...pagesBefore, view.page];
      if (wanted.topic !== view?.topic) {
        table.show([]);
      }

      view = wanted;
      shown = place;
      form.show(view);
      form.showTopics(app.topics);
      load();
    }

    view = wanted;
    showOpen();
  }

  /** Without a topic in the address: what was shown last, or the topic with the most messages that no queue owns. */
  function openUsual() {
    const [topic] = app.topics.filter(each => !each.queue).toSorted((a, b) => b.messageCount - a.messageCount);
    if (view === null && form.view().topic !== '') {
      say('empty', 'Press Find to see the messages of this topic.');
    } else if (view !== null || topic) {
      replaceAddress(addressOfView(view ?? { ...form.view(), topic: topic.topic }));
    } else {
      sayWhyNoTopic();
    }
  }

  function showOpen() {
    const position = parsePlace(view.topic, view.open);

    // Goes to the message above or below the one that is open; null where there is none.
    const beside = step => {
      const message = table.find(position, step);
      return message ? () => replaceAddress(addressOfView({ ...view, open: placeOf(message) })) : null;
    };
    opened.follow(
      position ? `${view.topic}/${view.open}` : '',
      closed => openMessage(table.find(position) ?? position, { changed: load, closed, sendAgain, find, beside }),
      () => visit(addressOfView({ ...view, open: '' })));
  }

  /** Finds the messages that have something in common with one. */
  function find(topic, conditions) {
    go({ ...viewOfTopic(topic), limit: view.limit, ...conditions });
  }

  async function load() {
    halt();
    setHidden(hiddenLine, true);
    const ours = new AbortController();
    const { topic } = view;
    asking = ours;
    say('loading', 'Loading …');
    watch.loading(topic);
    let found = { messages: [], next: '' };
    try {
      found = await search(view, ours.signal, (part, answer) => {
        found = part;
        watch.loaded(answer);
        showPart(part, answer);
      });
    } catch (error) {
      if (asking !== ours || !isShown()) {
        return;
      }

      if (error.name !== 'AbortError') {
        showFailure(error);
        return;
      }
    }

    if (asking === ours) {
      setHidden(stop, true);
      show(found, ours.signal.aborted, topic);
    }
  }

  function isShown() {
    return shown !== '';
  }

  function halt() {
    tail.stop();
    asking.abort();
  }

  function showPart({ messages }, answer) {
    const endOffset = app.topics.find(each => each.topic === view.topic)?.endOffset;
    const commitIndex = Math.max(0, ...(app.state?.nodes ?? []).map(node => node.status?.commitIndex ?? 0));
    const part = partLookedThrough(answer, endOffset, commitIndex);
    if (messages.length > 0) {
      ready();
      table.show(messages);
    }

    setText(status, `${messages.length === 0 ? 'Nothing found yet' : `${plural(messages.length, 'message')} found`}; searched ${part} …`);
    setHidden(stop, false);
  }

  function show(found, isStopped, topic) {
    const isNewest = view.from === 'latest';
    next = found.next;
    setText(on, isNewest ? 'Older' : 'Next page');
    setText(back, pagesBefore.length === 0 && view.page !== '' ? 'First page' : isNewest ? 'Newer' : 'Previous page');
    back.disabled = view.page === '';
    on.disabled = next === '';
    table.show(found.messages);
    opened.refresh();
    if (view.live && view.page === '' && isNewest) {
      ready();
      tail.start(view, cursorBehind(found.end, found.messages));
      return;
    }

    const hasPages = view.page !== '' || next !== '';
    if (found.messages.length === 0) {
      say('empty', isStopped ? 'The search was stopped before it found a message.' : view.page !== '' ? 'There are no more messages.' : 'No message matches.');
      setHidden(pages, !hasPages);
      return;
    }

    ready();
    setHidden(pages, !hasPages);
    setText(status, `${plural(found.messages.length, 'message')} in ${topic}, ${isNewest ? 'newest first' : 'oldest first'}`
      + `${isStopped ? '; the search was stopped' : ''}`);
  }

  function showFailure(error) {
    watch.failed(error);
    if (error.code === 'unknown_topic' && view.live) {
      // What is not there yet can be waited for.
      ready();
      table.show([]);
      tail.start(view, '');
      return;
    }

    say('error', outage.isOn && error.isTransient ? outage.text : error.message);
  }

  function sayWhyNoTopic() {
    if (app.topicsState === 'known') {
      say('empty', `There are no topics yet${app.ownedTopicCount > 0 ? ', except those of queues' : ''}. Publish a message to create one.`);
    } else if (app.topicsState === 'failed') {
      say('error', app.topicsFailure);
    } else {
      say('loading', 'Loading …');
    }
  }

  function say(kind, text) {
    setHidden(state, false);
    state.className = `state ${kind}`;
    setText(state, text);
    setText(status, '');
    setHidden(stop, true);
    setHidden(table.element, kind !== 'loading' || table.isEmpty);
    setHidden(pages, true);
  }

  function ready() {
    setHidden(state, true);
    setHidden(table.element, false);
    setHidden(pages, true);
  }

  frame.ready();
  say('loading', 'Loading …');
  return {
    element: frame.element,
    open,

    /**
     * A message was stored from this page: the newest of its topic are shown, and where the filter hides it, that is said.
     * @param {{ topic: string, partition: number, offset: number | null }} stored
     */
    async showStored(stored) {
      // The user may have left the section while the request was open.
      if (parseAddress(location.hash).section !== 'messages') {
        return;
      }

      const wanted = stored.topic === view?.topic ? { ...view, from: 'latest', page: '', open: '' } : viewOfTopic(stored.topic);

      // Reload the list even if only the open message changes.
      shown = '';
      go(wanted);
      const conditions = describeConditions(wanted);
      if (conditions === '' || stored.offset === null || !await isHidden(wanted, stored) || view.topic !== stored.topic) {
        return;
      }

      hiddenLine.replaceChildren(`Your message was stored, but the filter hides it: ${conditions}. `,
        h('button', { type: 'button', class: 'plain', text: 'Show it', on: {
          click: () => go({ ...view, open: placeOf(stored) }),
        } }));
      setHidden(hiddenLine, false);
    },

    /** What is shown; null before there is a topic. */
    get view() {
      return view;
    },

    hide() {
      halt();
      watch.stop();
      shown = '';
      opened.close();
    },

    update() {
      form.showTopics(app.topics);
      table.partitions = app.topics.find(each => each.topic === view?.topic)?.partitions ?? 1;
      if (view === null) {
        openUsual();
      }
    },
  };
}
