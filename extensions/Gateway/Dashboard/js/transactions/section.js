// The open transactions of Kafka producers.

import { path, remove } from '../core/api.js';
import { commandButton, curl } from '../core/commands.js';
import { button } from '../core/controls.js';
import { confirm, perform } from '../core/dialog.js';
import { duration, relative } from '../core/format.js';
import { polledList } from '../core/polledlist.js';
import { removed } from '../core/results.js';
import { guard } from '../core/rights.js';
import { powerShell, sh } from '../core/shell.js';

/**
 * @typedef {{ transactionalId: string, number: number, started: string, timeoutMs: number,
 *   partitions: { topic: string, partition: number }[], groups: string[] }} Transaction
 */

export function transactionsSection() {
  /** @param {Transaction} each */
  const make = each => ({
    element: guard(
      button('Abort', 'danger', pressed => abort(pressed, each).then(list.refresh), each.transactionalId), `Write:TransactionalId:${each.transactionalId}`),
  });

  /** @type {import('../core/table.js').Column<Transaction>[]} */
  const columns = [
    { title: 'Transactional id', value: each => each.transactionalId, className: 'name' },
    { title: 'Started', value: each => each.started, text: each => relative(each.started) },
    { title: 'Timeout', value: each => each.timeoutMs, text: each => duration(each.timeoutMs) },
    { title: 'Partitions', value: each => each.partitions.map(({ topic, partition }) => `${topic}/${partition}`).join(', ') || '–' },
    { title: 'Groups', value: each => each.groups.join(', ') || '–' },
    { title: 'Actions', value: () => null, make, className: 'actions' },
  ];
  const list = polledList({
    title: 'Open transactions',
    hint: 'Readers of a partition stop at the first message of an open transaction',
    empty: 'No transaction is open.',
    route: '/v1/transactions',
    commands: { console: 'wiber transactions', powerShell: 'Get-WiberTransaction' },
    itemsOf: response => response.transactions,
    keyOf: each => `${each.transactionalId} ${each.number}`,
    columns,
  });
  return list;
}

/**
 * @param {HTMLElement} pressed
 * @param {Transaction} transaction
 */
async function abort(pressed, { transactionalId: id, number }) {
  const route = path`/v1/transactions/${number}`;
  const commands = { curl: curl('DELETE', route), console: `wiber transactions abort ${sh(id)}`, powerShell: `Stop-WiberTransaction ${powerShell(id)}` };
  const isSure = await confirm({
    title: `Abort the transaction of ${id}?`,
    text: 'Its messages and offsets are discarded, and its producer is fenced.',
    action: 'Abort',
    tools: [commandButton(() => ({ 'Abort the transaction': commands }))],
  });
  if (isSure) {
    await perform(pressed, () => remove(route), removed(`aborted the transaction of ${id}`));
  }
}
