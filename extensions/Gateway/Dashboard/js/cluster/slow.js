// The form that slows a node's links or disk.

import { path, post } from '../core/api.js';
import { commandButton, curl, withOptions } from '../core/commands.js';
import { openForm } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { field } from '../core/panel.js';
import { parseCount, parseTime, timeText } from '../core/quantity.js';
import { nodeChanged } from '../core/results.js';
import { powerShell, sh } from '../core/shell.js';

/**
 * @param {string} id of the node
 * @param {Element} effect what happens if the node fails
 */
export function askSlowdown(id, effect) {
  const [delay, rate, disk] = ['100ms', '10', '2s'].map(example => h('input', { placeholder: `such as ${example}`, autocomplete: 'off' }));
  const route = path`/cluster/node/${id}/slow`;
  const read = async () => ({
    linkDelayMs: await parseTime(delay.value), linkBitsPerSecond: parseCount(rate.value) * 1e6, diskDelayMs: await parseTime(disk.value),
  });

  async function commands() {
    const slowdown = await read();
    const { linkDelayMs, linkBitsPerSecond: bits, diskDelayMs } = slowdown;
    const [link, write] = [linkDelayMs, diskDelayMs].map(ms => ms > 0 && timeText(ms));
    const limit = bits > 0 && `${bits / 1e6}mbit`;
    return {
      curl: curl('POST', route, slowdown),
      console: withOptions(`wiber slow ${sh(id)}`, sh, [['--delay', link], ['--rate', limit], ['--disk-delay', write]]),
      powerShell: withOptions(`Limit-WiberNode ${powerShell(id)}`, powerShell, [['-Delay', link], ['-Rate', limit], ['-DiskDelay', write]]),
    };
  }

  openForm({
    title: `Slow ${id}?`,
    content: [
      field('Delay per round trip', delay), field('Link rate in Mbit/s', rate), field('Delay per disk write', disk),
      h('p', { text: 'The slowdown lasts until you heal or restart the node. If a long delay makes the node unusable:' }), effect,
    ],
    action: 'Slow',
    tools: [commandButton(async () => ({ [`Slow ${id}`]: await commands() }))],
    isDanger: true,
    work: async () => post(route, await read()),
    describe: nodeChanged,
  });
}
