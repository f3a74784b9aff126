// What is done to dead letters as commands.

import { path } from '../core/api.js';
import { curl } from '../core/commands.js';
import { powerShell, sh } from '../core/shell.js';

/**
 * @param {string} topic where they are
 * @param {{ partition: number, offset: number }[]} letters
 * @returns {Record<string, import('../core/commands.js').Commands>}
 */
export function letterCommands(topic, letters) {
  const byPartition = [...Map.groupBy(letters, letter => letter.partition)]
    .map(([partition, some]) => ({ partition, offsets: some.map(letter => letter.offset) }));
  const these = byPartition
    .map(({ partition, offsets }) => `($_.Partition -eq ${partition} -and $_.Offset -in ${offsets.join(', ')})`).join(' -or ');
  const piped = `Get-WiberDeadLetter ${powerShell(topic)} | Where-Object { ${these} }`;
  return {
    'Send them back': {
      curl: curl('POST', path`/cluster/dead-letters/${topic}/send-back`, { letters }),
      console: byPartition.map(({ partition, offsets }) =>
        `wiber dead send-back ${sh(topic)} ${offsets.join(' ')} --partition ${partition}`).join('\n'),
      powerShell: `${piped} | Restore-WiberDeadLetter`,
    },
    'Remove them': {
      curl: curl('POST', path`/cluster/dead-letters/${topic}/remove`, { letters }),
      powerShell: `${piped} | Remove-WiberMessage`,
    },
  };
}
