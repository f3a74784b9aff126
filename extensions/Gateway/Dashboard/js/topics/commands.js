// What is done to topics as commands.

import { path } from '../core/api.js';
import { curl, withOptions } from '../core/commands.js';
import { sizeText, timeText } from '../core/quantity.js';
import { powerShell, sh } from '../core/shell.js';

/** @typedef {import('../core/commands.js').Commands} Commands */

/**
 * @param {string} topic
 * @returns {Record<string, Commands>}
 */
export function topicCommands(topic) {
  return {
    'Describe the topic': {
      curl: curl('GET', path`/v1/topics/${topic}`),
      console: `wiber topics describe ${sh(topic)}`,
      powerShell: `Get-WiberTopic ${powerShell(topic)}`,
    },
    'Delete all its messages': { curl: curl('DELETE', path`/v1/topics/${topic}/messages`) },
    'Delete the topic': {
      curl: curl('DELETE', path`/v1/topics/${topic}`),
      console: `wiber topics delete ${sh(topic)}`,
      powerShell: `Remove-WiberTopic ${powerShell(topic)}`,
    },
  };
}

/**
 * @param {string} topic
 * @param {object} settings as the API takes them
 * @returns {Commands}
 */
export function makeCommands(topic, settings) {
  return {
    curl: curl('POST', '/v1/topics', { topic, ...settings }),
    ...settingCommands(`wiber topics create ${sh(topic)}`, `New-WiberTopic ${powerShell(topic)}`, settings),
  };
}

/** @inheritdoc makeCommands */
export function changeCommands(topic, settings) {
  return {
    curl: curl('PATCH', path`/v1/topics/${topic}`, settings),
    ...settingCommands(`wiber topics alter ${sh(topic)}`, `Set-WiberTopic ${powerShell(topic)}`, settings),
  };
}

function settingCommands(console, module, settings) {
  const { partitions, retentionMs, retentionBytes, retentionMessages, messageBytesMax, acks, cleanupPolicy, deleteFinished } = settings;
  const compact = cleanupPolicy?.startsWith('compact');
  const flag = (name, value, off) => value === undefined ? '' : ` ${name}${value ? '' : off}`;
  const write = (value, text) => value === undefined ? '' : value === 0 ? '0' : text(value);
  return {
    console: withOptions(console + flag('--compact', compact, ' false') + flag('--delete-finished', deleteFinished, ' false'), sh, [
      ['--partitions', write(partitions, String)], ['--retention-age', write(retentionMs, timeText)],
      ['--retention-bytes', write(retentionBytes, sizeText)], ['--retention-messages', write(retentionMessages, String)],
      ['--max-message-bytes', write(messageBytesMax, sizeText)], ['--acks', acks]]),
    powerShell: withOptions(module + flag('-Compact', compact, ':$false') + flag('-DeleteFinished', deleteFinished, ':$false'), String, [
      ['-Partitions', partitions], ['-Retention', write(retentionMs, timeText)], ['-RetentionBytes', retentionBytes],
      ['-RetentionMessages', retentionMessages], ['-MessageBytesMax', messageBytesMax], ['-Acks', acks]]),
  };
}
