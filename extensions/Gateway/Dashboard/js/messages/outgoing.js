// Messages as the API takes them. Pure: values in, texts out.

import { holdsJson, memberOf } from './written.js';

/**
 * The body of a publish. A JSON payload goes as it was typed: numbers would come out of JSON.parse as others.
 * @param {object} message the fields of the API, the payload as text; what is empty is left out
 * @returns {string}
 */
export function bodyOf(message) {
  const given = Object.fromEntries(Object.entries(message).filter(([name, value]) => name === 'payload' || !isEmpty(value)));
  if (isWrittenAsJson(given)) {
    requireJson(given.payload);
  }

  return messageJson(given);
}

/**
 * A message as one line of JSON, its payload as it is stored.
 * @param {object} message
 */
export function messageJson({ payload, ...fields }) {
  const written = isWrittenAsJson({ payload, ...fields }) ? payload : JSON.stringify(payload);
  return `{${[...Object.entries(fields).map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`), `"payload":${written}`].join()}}`;
}

/** What a line of a file may say of a message; what only a stored message has is passed over. */
const lineFields = [
  'id', 'key', 'keyBase64', 'sender', 'recipient', 'headers', 'headerList', 'contentType', 'encoding', 'payloadIsNull', 'timestamp'];

/**
 * A line of JSON as the API takes it, its payload as it was written.
 * @param {string} line a message as somebody wrote it, or as `messageJson` did
 */
export function publishedLine(line) {
  const message = JSON.parse(line);
  const payload = memberOf(line, 'payload');
  if (payload === undefined) {
    throw new Error('the "payload" field is missing');
  }

  // What a stored message calls its timestamp is the leader's.
  const timestamp = message.offset === undefined ? message.timestamp : message.clientTimestamp;
  const fields = lineFields.map(name => [name, name === 'timestamp' ? timestamp : message[name]]).filter(([, value]) => !isEmpty(value));
  return `{${[...fields.map(([name, value]) => `"${name}":${JSON.stringify(value)}`), `"payload":${payload}`].join()}}`;
}

/**
 * Headers as a field has them, one a line; null if lines cannot say them.
 * @param {{ name: string, value?: string | null }[]} headers
 */
export function headerLines(headers) {
  const lines = headers.map(({ name, value }) => `${name}: ${value}`).join('\n');
  const isSame = headers.every(({ name, value }) =>
    typeof value === 'string' && !/[:\r\n]/.test(name) && name.trim() === name && !/[\r\n]/.test(value) && value.trim() === value)
    && new Set(headers.map(({ name }) => name)).size === headers.length;
  return isSame ? lines : null;
}

/**
 * What a field has, as the API takes it.
 * @param {string} lines
 * @returns {Record<string, string>}
 */
export function parseHeaderLines(lines) {
  const headers = new Map();
  for (const line of lines.split('\n').map(each => each.trim()).filter(Boolean)) {
    const colon = line.indexOf(':');
    const name = line.slice(0, colon).trim();
    if (colon < 1 || headers.has(name)) {
      throw new Error(colon < 1 ? `invalid header "${line}": use name: value` : `duplicate header ${name}`);
    }

    headers.set(name, line.slice(colon + 1).trim());
  }

  return Object.fromEntries(headers);
}

function isEmpty(value) {
  return value === undefined || value === null || value === '' || value === false
    || (typeof value === 'object' && Object.keys(value).length === 0);
}

function isWrittenAsJson(message) {
  return !message.payloadIsNull && !message.encoding && holdsJson(message);
}

function requireJson(payload) {
  try {
    JSON.parse(payload);
  } catch (error) {
    throw new Error(`the payload is not valid JSON: ${error.message}`);
  }
}
