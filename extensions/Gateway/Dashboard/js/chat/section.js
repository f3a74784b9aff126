// Direct messages of a conversation: what was said last, and what is said now.

import { addressOf, replaceAddress, visit } from '../core/address.js';
import { get, localRead, outage, path } from '../core/api.js';
import { h, setText } from '../core/dom.js';
import { schedule } from '../core/frame.js';
import { beginning, moment } from '../core/format.js';
import { field, panel } from '../core/panel.js';
import { permit } from '../core/rights.js';
import { fieldLine } from '../messages/fields.js';
import { topicWatch } from '../messages/identity.js';
import { showMessage } from '../messages/opened.js';
import { cursorBehind, placeParameters } from '../messages/query.js';
import { headsOf } from '../messages/search.js';
import { chatOutbox } from './outbox.js';

const historyCount = 50;
const shownMax = 300;

/** More than people write; the rest of what a program wrote is shown when somebody asks for it. */
const payloadCharsMax = 10_000;
const nameKey = 'wiber-chat-name';
const convoKey = 'wiber-chat-conversation';
const usualConvo = 'lobby';

export function chatSection(app) {
  const convo = h('input', { name: 'conversation', required: true, autocomplete: 'off', spellcheck: 'false',
    value: localStorage.getItem(convoKey) ?? usualConvo, maxlength: '249' });
  const name = h('input', { name: 'name', autocomplete: 'nickname', value: localStorage.getItem(nameKey) ?? '', maxlength: '200' });
  const join = h('button', { type: 'submit', class: 'plain', text: 'Open' });
  const status = h('p', { class: 'chat-status', role: 'status' });
  const log = h('div', { class: 'chat-log', role: 'log', 'aria-label': 'Conversation', tabindex: '0' });
  const text = h('input', { name: 'message', autocomplete: 'off', 'aria-label': 'Message', placeholder: 'Write a message', required: true });
  const send = h('button', { type: 'submit', class: 'primary', text: 'Send' });
  const who = h('form', { class: 'filter', 'aria-label': 'Conversation and name' },
    field('Conversation', convo, 'grow'), field('Your name', name, 'grow'), h('div', { class: 'filter-buttons' }, join));
  const say = h('form', { class: 'chat-say', 'aria-label': 'Send a chat entry' }, text, send);
  const outbox = chatOutbox();
  const watch = topicWatch(() => load(opened), error => setText(status, error));
  const frame = panel({ title: 'Chat', hint: 'Each conversation is stored in the topic with the same name', className: 'chat' },
    who, status, watch.element, log, outbox.element, say);
  let asking = null;
  let end = null;

  // The conversation that is followed, or soon will be.
  let opened = null;
  let waiting = [];

  who.addEventListener('submit', event => {
    event.preventDefault();
    localStorage.setItem(nameKey, name.value.trim());
    if (opened === convo.value.trim()) {
      load(opened);
    } else {
      visit(addressOf('chat', [convo.value.trim()]));
    }
  });
  say.addEventListener('submit', event => {
    event.preventDefault();
    const topic = convo.value.trim() || opened;
    outbox.send(topic, { message: text.value, sender: name.value.trim() });
    text.value = '';
    replaceAddress(addressOf('chat', [topic]));
  });

  async function load(topic) {
    close();
    const ours = new AbortController();
    asking = ours;
    opened = topic;
    localStorage.setItem(convoKey, topic);
    permit(say, `Write:Topic:${topic}`);
    waiting = [];
    log.replaceChildren();
    setText(status, 'Loading …');
    watch.loading(topic);
    let place = '';
    try {
      const answer = await get(
        path`/v1/topics/${topic}/messages` + `?last=${historyCount}`, ours.signal, undefined, { ...localRead, ...headsOf(payloadCharsMax) });
      ours.signal.throwIfAborted();
      watch.loaded(answer);
      place = cursorBehind(answer.cursor ?? '', answer.messages);
      take(answer.messages);
    } catch (error) {
      if (ours.signal.aborted) {
        return;
      }

      watch.failed(error);
      if (error.code !== 'unknown_topic') {
        setText(status, outage.isOn && error.isTransient ? outage.text : error.message);
        return;
      }
    }

    const command = () => {
      setText(status, log.childElementCount + waiting.length === 0 ? 'No messages yet.' : '');
      return { topic, payloadCharsMax, ...placeParameters(place) };
    };

    // Other notices are of an outage, which the page reports itself, and would outlast it.
    end = app.live.follow('chat', command, received => {
      if (received.hasEnded) {
        setText(status, `${received.detail}; retrying …`);
      } else if (received.type === 'messages') {
        setText(status, '');
        place = cursorBehind(place, received.messages);
        take(received.messages);
      }
    });
  }

  function close() {
    asking?.abort();
    asking = null;
    end?.();
    end = null;
    opened = null;
  }

  function take(messages) {
    waiting = [...waiting, ...messages].slice(-shownMax);
    schedule(show);
  }

  function show() {
    const isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
    log.append(...waiting.map(message => line(message, name.value.trim())));
    waiting = [];
    while (log.childElementCount > shownMax) {
      log.firstElementChild.remove();
    }

    if (isAtEnd) {
      log.scrollTop = log.scrollHeight;
    }
  }

  frame.ready();
  return {
    elements: [frame.element],
    open({ parts: [topic] }) {
      if (topic === undefined) {
        replaceAddress(addressOf('chat', [convo.value.trim() || usualConvo]));
      } else if (opened !== topic) {
        convo.value = topic;
        load(topic);
      }
    },
    hide() {
      watch.stop();
      close();
    },
  };
}

function line(message, own) {
  const { sender, text } = split(message);
  return h('div', { class: sender !== '' && sender === own ? 'said own' : 'said' },
    h('div', { class: 'said-head' },
      h('strong', { text: sender === '' ? 'anonymous' : sender }),
      h('time', { datetime: message.timestamp, text: moment(message.timestamp) })),
    h('p', { text }),
    message.isCut ? h('button', { type: 'button', class: 'quiet', text: 'Show all', on: { click: () => showMessage(message) } }) : null,
    fieldLine(message));
}

/** What is said has its sender in front, for readers that know nothing of senders. */
function split(message) {
  const text = beginning(message, payloadCharsMax);
  const sender = message.sender ?? '';
  return sender !== '' && text.startsWith(`${sender}: `) ? { sender, text: text.slice(sender.length + 2) } : { sender, text };
}
