// What each token uses, against its quotas.

import { bytes, count } from '../core/format.js';
import { polledList } from '../core/polledlist.js';

/** @typedef {{ owner: string, resource: string, used: number, max?: number | null }} Usage */

/** @param {Usage} usage */
const percentOf = ({ used, max }) => max ? Math.floor(100 * used / max) : null;

/** @type {import('../core/table.js').Column<Usage>[]} */
const columns = [
  { title: 'Token', value: each => each.owner, className: 'name' },
  { title: 'Resource', value: each => each.resource },
  { title: 'Used', value: each => each.used, text: each => amountText(each, each.used), className: 'number' },
  { title: 'Quota', value: each => each.max ?? null, text: each => amountText(each, each.max ?? null), className: 'number' },
  { title: 'Share', value: percentOf, text: each => each.max ? `${percentOf(each)}%` : '–', className: 'number' },
];

export function quotasSection() {
  return polledList({
    title: 'Quotas',
    hint: 'Change a quota with wiber quotas set or Set-WiberQuota',
    empty: 'No token uses a limited resource.',
    route: '/v1/quotas',
    commands: { console: 'wiber quotas', powerShell: 'Get-WiberQuota' },
    itemsOf: response => response.usage,
    keyOf: each => `${each.owner} ${each.resource}`,
    columns,
  });
}

/**
 * @param {Usage} usage
 * @param {number | null} amount
 */
function amountText({ resource }, amount) {
  return amount === null ? 'none' : resource === 'publish_rate' ? `${bytes(amount)}/s` : resource.endsWith('_bytes') ? bytes(amount) : count(amount);
}
