// Numbers and times as people read them.

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });

export function count(value) {
  return value === null || value === undefined ? '–' : whole.format(value);
}

/** A number for the axis of a chart, which has little room. */
export function shortCount(value) {
  return value < 100_000 ? whole.format(value) : short.format(value);
}

export function plural(value, one, many = `${one}s`) {
  return `${count(value)} ${value === 1 ? one : many}`;
}

export function ms(value) {
  if (value === null || value === undefined) {
    return '–';
  }

  const size = Math.abs(value);
  return size < 0.005 ? '0.00 ms'
    : size >= 1000 ? `${(value / 1000).toFixed(size >= 10000 ? 0 : 1)} s`
    : size >= 100 ? `${value.toFixed(0)} ms`
    : size >= 10 ? `${value.toFixed(1)} ms`
    : `${value.toFixed(2)} ms`;
}

export function us(value) {
  return value === null || value === undefined ? '–' : ms(value / 1000);
}

/** A time with its sign, for offsets. */
export function signedUs(value) {
  const size = us(value === null || value === undefined ? value : Math.abs(value));
  return /[1-9]/.test(size) ? `${value < 0 ? '−' : '+'}${size}` : size;
}

export function rate(value) {
  return value === null || value === undefined ? '–'
    : value >= 100 || value === 0 ? `${whole.format(value)}/s` : `${value.toFixed(1)}/s`;
}

export function duration(value) {
  const seconds = Math.floor((value ?? 0) / 1000);
  return seconds < 60 ? `${seconds} s`
    : seconds < 3600 ? `${Math.floor(seconds / 60)} min`
    : seconds < 86400 ? `${Math.floor(seconds / 3600)} h ${Math.floor(seconds / 60) % 60} min`
    : `${Math.floor(seconds / 86400)} d ${Math.floor(seconds / 3600) % 24} h`;
}

/**
 * A time of the API as its distance from now, such as "in 5 min".
 * @param {string} text
 */
export function relative(text) {
  const aheadMs = Date.parse(text) - Date.now();
  return Math.abs(aheadMs) < 1000 ? 'now' : aheadMs > 0 ? `in ${duration(aheadMs)}` : `${duration(-aheadMs)} ago`;
}

/**
 * @param {number | null | undefined} value
 */
export function bytes(value) {
  if (value === null || value === undefined) {
    return '–';
  }

  const power = value < 1024 ? 0 : Math.min(Math.floor(Math.log2(value) / 10), 4);
  const size = value / 1024 ** power;
  return `${power > 0 && size < 10 ? size.toFixed(1) : whole.format(size)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** The zone of all times that are shown: this machine's, with its distance from UTC now. */
export function zoneName() {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  const minutes = -new Date().getTimezoneOffset();
  const distance = `${minutes < 0 ? '−' : '+'}${two(Math.floor(Math.abs(minutes) / 60))}:${two(Math.abs(minutes) % 60)}`;
  return minutes === 0 ? 'UTC' : `UTC${distance}${timeZone ? `, ${timeZone}` : ''}`;
}

function two(value) {
  return String(value).padStart(2, '0');
}

export function clock(at) {
  const time = new Date(at);
  return `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}`;
}

export function clockMs(at) {
  return `${clock(at)}.${String(new Date(at).getMilliseconds()).padStart(3, '0')}`;
}

/** A time of the API in this machine's zone; with the day where it is not today. */
export function moment(text) {
  if (!text) {
    return '–';
  }

  const time = new Date(text);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? clockMs(time) : `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())} ${clock(time)}`;
}

/** @param {string | null | undefined} time of the API */
export function toSecond(time) {
  return moment(time).replace(/\.\d+$/, '');
}

/**
 * Bytes as people write them.
 * @param {string} base64 or its beginning
 */
export function hex(base64) {
  const bytes = atob(base64.slice(0, base64.length - base64.length % 4));
  return `0x${Array.from(bytes, byte => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('')}`;
}

/**
 * The beginning of what a message holds.
 * @param {{ payload: string, payloadIsNull?: boolean, isCut?: boolean, encoding?: string }} message
 * @param {number} charsMax
 */
export function beginning({ payload, payloadIsNull, isCut, encoding }, charsMax) {
  const begin = payload.slice(0, charsMax);
  return payloadIsNull ? '(null)'
    : `${encoding === 'base64' ? hex(begin) : begin}${isCut || payload.length > charsMax ? ' …' : ''}`;
}
