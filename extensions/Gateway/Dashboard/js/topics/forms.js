// Making, changing, emptying and deleting topics.

import { addressOf, visit } from '../core/address.js';
import { patch, path, post, remove } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h } from '../core/dom.js';
import { confirm, openForm, perform } from '../core/dialog.js';
import { count } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { removed, topicSaved } from '../core/results.js';
import { changeCommands, makeCommands } from './commands.js';
import { fieldsOf, largestMax, readSettings } from './settings.js';

const noSettings = { partitions: '', time: '', size: '', messages: '', largest: '', acks: '', cleanup: '' };

/** Asks for a name and settings, makes the topic and goes to it. */
export function askNewTopic() {
  const name = h('input', { name: 'topic', required: true, autocomplete: 'off', spellcheck: 'false' });
  const settings = settingsFields(noSettings, true);
  openForm({
    title: 'New topic',
    content: [field('Name', name), ...settings.elements],
    action: 'Create topic',
    tools: [commandButton(async () => ({ 'Create this topic': makeCommands(name.value.trim(), await settings.read()) }))],
    work: async () => post('/v1/topics', { topic: name.value.trim(), ...await settings.read() }),
    describe: topicSaved,
    done: made => visit(addressOf('topics', [made.topic])),
  });
}

/**
 * @param {object} topic as the API describes it
 * @param {() => void} changed
 */
export function askSettings(topic, changed) {
  const settings = settingsFields(fieldsOf(topic), false);
  openForm({
    title: `Settings of ${topic.topic}`,
    content: settings.elements,
    action: 'Save',
    tools: [commandButton(async () => ({ 'Change the topic': changeCommands(topic.topic, await settings.read()) }))],
    work: async () => patch(path`/v1/topics/${topic.topic}`, await settings.read()),
    describe: topicSaved,
    done: changed,
  });
}

/** @param {HTMLButtonElement} button */
export async function emptyTopic(button, topic, changed) {
  const isSure = await confirm({
    title: `Empty ${topic.topic}?`,
    text: `Its ${count(topic.messageCount)} messages are deleted permanently. The settings and consumer groups remain. Unfinished jobs expire.`,
    action: 'Delete all messages',
  });
  if (isSure) {
    await perform(button, () => remove(path`/v1/topics/${topic.topic}/messages`), removed(`emptied ${topic.topic}`));
    changed();
  }
}

/** @param {HTMLButtonElement} button */
export async function deleteTopic(button, topic) {
  const isSure = await confirm({
    title: `Delete ${topic.topic}?`,
    text: `This deletes the topic, its ${count(topic.messageCount)} messages and its consumer group offsets. A queue on it ends.`,
    action: 'Delete topic',
  });
  if (isSure && await perform(button, () => remove(path`/v1/topics/${topic.topic}`), removed(`deleted ${topic.topic}`))) {
    visit(addressOf('topics'));
  }
}

function settingsFields(values, isNew) {
  const text = (name, placeholder, props) => h('input', { name, value: values[name], placeholder, autocomplete: 'off', ...props });
  const partitions = text('partitions', isNew && 'default from cluster.toml', { inputmode: 'numeric', required: !isNew });
  const time = text('time', 'unlimited');
  const size = text('size', 'no limit');
  const messages = text('messages', 'no limit', { inputmode: 'numeric' });
  const largest = text('largest', largestMax);
  const acks = select([
    ...isNew ? [['', 'a majority of the nodes']] : [['quorum', 'a majority of the nodes']], ['leader', 'the leader'], ['none', 'no acknowledgement'],
  ], { name: 'acks' });
  acks.value = values.acks;
  const cleanup = select([
    ['', 'apply only the retention limits'], ['compact', 'compact: keep the latest message of each key'],
    ['finished', 'delete messages once all queues and groups have finished them'],
  ], { name: 'cleanup' });
  cleanup.value = values.cleanup;
  return {
    elements: [
      field(isNew ? 'Partitions' : 'Partitions (can only increase)', partitions),
      field('Retention time, such as 7d or 12h', time),
      field('Retention size per partition, such as 10G', size),
      field('Retained messages per partition', messages),
      field('Cleanup', cleanup),
      field('Maximum message size, up to 1M', largest),
      field('A publish waits for', acks),
    ],
    read: () => readSettings({
      partitions: partitions.value, time: time.value, size: size.value, messages: messages.value, largest: largest.value, acks: acks.value,
      cleanup: cleanup.value,
    }, values.cleanup),
  };
}
