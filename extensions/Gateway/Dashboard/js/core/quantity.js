// Times and sizes as people write them, and as the console takes them: 7d, 90s, 512K, 10G.

import { get, query } from './api.js';

const times = [['ms', 1], ['s', 1_000], ['m', 60_000], ['h', 3_600_000], ['d', 86_400_000]];
const sizes = [['', 1], ['K', 2 ** 10], ['M', 2 ** 20], ['G', 2 ** 30], ['T', 2 ** 40]];

/** @param {number} ms */
export function timeText(ms) {
  return write(ms, times);
}

/** @param {number} bytes */
export function sizeText(bytes) {
  return write(bytes, sizes);
}

/**
 * Milliseconds, as the gateway parses the text; 0 for an empty text.
 * @param {string} text
 * @returns {Promise<number>}
 */
export async function parseTime(text) {
  return text.trim() === '' ? 0 : get(`/live/duration${query({ text: text.trim() })}`);
}

/**
 * Bytes; 0 for an empty text.
 * @param {string} text
 */
export function parseSize(text) {
  return parse(text, sizes, 'enter a number of bytes, optionally followed by K, M, G or T, such as 10G');
}

/**
 * A number; 0 for an empty text.
 * @param {string} text
 */
export function parseCount(text) {
  return parse(text, [['', 1]], 'enter a whole number');
}

function write(value, units) {
  const [unit, size] = units.findLast(([, each]) => each === 1 || (value >= each && value % each === 0));
  return `${value / size}${unit}`;
}

function parse(text, units, rule) {
  const trimmed = text.trim();
  if (trimmed === '' || trimmed === '0') {
    return 0;
  }

  const [, digits, unit] = /^(\d+)\s*([a-z]*)$/i.exec(trimmed) ?? [];
  const found = units.find(([name]) => name.toLowerCase() === unit?.toLowerCase());
  const value = found ? Number(digits) * found[1] : NaN;
  if (!Number.isSafeInteger(value)) {
    throw new Error(`“${trimmed}” is not valid: ${rule}`);
  }

  return value;
}
