import { commandButton } from '../core/commands.js';
import { h } from '../core/dom.js';
import { guard, permit } from '../core/rights.js';
import { browserPanel } from './browser.js';
import { readCommands } from './commands.js';
import { publishFile } from './file.js';
import { publishPanel } from './publish.js';
import { showSaved } from './saved.js';
import { takeOut } from './takeout.js';

/** Finding and writing messages. */
export function messagesSection(app) {
  const topics = h('datalist', { id: 'topics' });
  const button = (text, click, props = {}) => h('button', { type: 'button', class: 'plain', text, on: { click }, ...props });
  const browser = browserPanel(app, {
    tools: [
      button('Saved filters', () => showSaved(browser.view)),
      permit(button('Export', () => browser.view && takeOut(browser.view)), 'Read:Topic:'),
      commandButton(() => {
        if (!browser.view) {
          throw new Error('there is no topic to read yet');
        }

        const { partitions } = app.topics.find(each => each.topic === browser.view.topic) ?? {};
        return { 'Read these messages': readCommands(browser.view, partitions) };
      }),
      guard(button('Publish file', () => publishFile(browser.view?.topic ?? '', browser.showStored)), 'Write:Topic:'),
      permit(button('New message', () => publish.open(), { class: 'primary', 'data-key': 'write' }), 'Write:Topic:'),
    ],
    sendAgain: message => publish.sendAgain(message),
  });
  const publish = publishPanel(() => browser.view?.topic ?? '', browser.showStored);
  let shown = '';
  return {
    elements: [topics, h('div', { class: 'with-aside' }, browser.element, publish.element)],
    feeds: ['topics'],
    open(address) {
      browser.open(address);
      publish.follow();
    },
    hide: browser.hide,
    update() {
      const names = app.topics.filter(topic => !topic.queue).map(topic => topic.topic);
      if (names.join() !== shown) {
        shown = names.join();
        topics.replaceChildren(...names.map(value => h('option', { value })));
      }

      browser.update();
    },
  };
}
