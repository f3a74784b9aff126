// Reading, publishing and deleting messages as commands.

import { path, query } from '../core/api.js';
import { curl, withOptions } from '../core/commands.js';
import { powerShell, powerShellText, sh } from '../core/shell.js';
import { headersOf } from './fields.js';
import { placesAt } from './query.js';
import { filterParameters, startParameters } from './view.js';

/** @typedef {import('../core/commands.js').Commands} Commands */

/**
 * The read that a view shows.
 * @param {import('./view.js').View} view
 * @param {number} [partitions] how many the topic has
 * @returns {Commands}
 */
export function readCommands(view, partitions = 1) {
  const isNewest = view.from === 'latest';
  const from = view.from === 'offset' ? view.offset || '0' : '';
  const [name, ...value] = view.header.split(':');
  const request = start => curl('GET', path`/v1/topics/${view.topic}/messages` + query({ ...startParameters(start), ...filterParameters(view) }));
  if (from !== '' && view.partition === '' && partitions > 1) {
    // The others begin at an offset of one partition.
    return { curl: request({ ...view, page: placesAt(view.offset, partitions) }) };
  }

  return {
    curl: request(view),
    console: withOptions(`wiber receive ${sh(view.topic)}`, sh, [
      ['--partition', view.partition], ['--from', from], ['--key', view.key], ['--key-base64', view.keyBase64], ['--id', view.id],
      ['--header', view.header && `${name}=${value.join(':')}`], ['--sender', view.sender], ['--recipient', view.recipient],
      ['--text', view.text], ['--since', view.since], ['--until', view.until]]),
    powerShell: withOptions(withOptions(`Get-WiberMessage ${powerShell(view.topic)}`, powerShell, [
      ['-Sender', view.sender], ['-Recipient', view.recipient], ['-Key', view.key], ['-Id', view.id], ['-Text', view.text],
      ['-Since', view.since], ['-Until', view.until]]), String, [
      ['-Partition', view.partition], ['-Offset', from], ['-Last', isNewest ? view.limit : ''],
      ['-Key', view.keyBase64 && bytes(view.keyBase64)],
      ['-Headers', view.header && table([{ name, value: value.join(':') }])]]),
  };
}

/**
 * Publishing a message.
 * @param {string} topic
 * @param {object} message as the API takes it, with its payload as text
 * @param {string} body the request as the page sends it
 * @param {{ partition?: string, acks?: string }} parameters
 * @returns {Commands}
 */
export function publishCommands(topic, message, body, parameters) {
  const { payload, payloadIsNull, encoding, contentType, key, keyBase64, id, sender, recipient } = message;
  const headers = headersOf(message);
  const isText = !payloadIsNull && encoding !== 'base64';

  // What a command has no words for is left to curl.
  const areTexts = headers.every(header => typeof header.value === 'string');
  const areUnique = new Set(headers.map(header => header.name.toLowerCase())).size === headers.length;
  return {
    curl: curl('POST', path`/v1/topics/${topic}/messages` + query(parameters), body),
    console: areTexts && (isText || payloadIsNull) ? [withOptions('wiber send', sh, [
      ['--key', key], ['--key-base64', keyBase64], ['--id', id], ['--sender', sender], ['--recipient', recipient],
      ['--content-type', contentType], ...headers.map(({ name, value }) => ['--header', `${name}=${value}`]),
      ['--partition', parameters.partition], ['--acks', parameters.acks]]),
    ...payloadIsNull ? ['--null', sh(topic)] : ['--', sh(topic), sh(payload)]].join(' ') : undefined,
    powerShell: areTexts && areUnique ? withOptions(withOptions(
      `Send-WiberMessage ${powerShell(topic)} ${payloadIsNull ? '([DBNull]::Value)' : isText ? powerShell(payload) : bytes(payload)}`, powerShell, [
        ['-Id', id], ['-Sender', sender], ['-Recipient', recipient], ['-ContentType', contentType], ['-Key', key]]), String, [
      ['-Key', keyBase64 && bytes(keyBase64)], ['-Headers', headers.length > 0 && table(headers)],
      ['-Partition', parameters.partition], ['-Acks', parameters.acks]]) : undefined,
  };
}

/** @returns {Commands} */
export function deleteCommands({ topic, partition, offset }) {
  return {
    curl: curl('DELETE', `${path`/v1/topics/${topic}/messages/${offset}`}?partition=${partition}`),
    powerShell: `Remove-WiberMessage ${powerShell(topic)} ${offset} -Partition ${partition}`,
  };
}

function bytes(base64) {
  return `([Convert]::FromBase64String('${base64}'))`;
}

function table(headers) {
  return `@{ ${headers.map(({ name, value }) => `${powerShellText(name)} = ${powerShellText(value)}`).join('; ')} }`;
}
