// What is done to consumer groups as commands.

import { path, query } from '../core/api.js';
import { curl, withOptions } from '../core/commands.js';
import { powerShell, sh } from '../core/shell.js';

/**
 * @param {string} name
 * @param {'group' | 'queue'} noun
 * @returns {Record<string, import('../core/commands.js').Commands>}
 */
export function groupCommands(name, noun) {
  const [command, cmdlet] = noun === 'queue' ? ['queue', 'WiberQueue'] : ['groups', 'WiberConsumerGroup'];
  const commands = (method, route, line, verb) => ({
    curl: curl(method, path`/v1/groups/${name}` + route),
    console: `wiber ${line} ${sh(name)}`,
    powerShell: `${verb}-${cmdlet} ${powerShell(name)}`,
  });
  return {
    [`Describe the ${noun}`]: commands('GET', '', noun === 'queue' ? 'queue show' : 'groups describe', 'Get'),
    [`Pause the ${noun}`]: commands('POST', '/pause', `${command} pause`, 'Suspend'),
    [`Resume the ${noun}`]: commands('POST', '/resume', `${command} resume`, 'Resume'),
    [`Delete the ${noun}`]: commands('DELETE', '', `${command} delete`, 'Remove'),
  };
}

/**
 * @param {string} group
 * @param {{ topic: string, partition?: number, to?: string, offset?: number, time?: string }} reset as the API takes it
 * @returns {import('../core/commands.js').Commands}
 */
export function resetCommands(group, reset) {
  const { topic, partition, to, offset, time } = reset;
  return {
    curl: curl('POST', path`/v1/groups/${group}/reset`, reset),
    console: withOptions(`wiber groups reset ${sh(group)}`, sh, [
      ['--topic', topic], ['--partition', partition?.toString()], ['--to', to ?? offset?.toString()], ['--since', time]]),
    powerShell: withOptions(
      `Reset-WiberConsumerGroup ${powerShell(group)} ${powerShell(topic)}`, powerShell,
      [['-Partition', partition?.toString()], ['-To', to ?? offset?.toString()], ['-Since', time]]),
  };
}

/**
 * @param {string} queue empty for the jobs of a run
 * @param {Record<string, string>} view
 * @returns {Record<string, import('../core/commands.js').Commands>}
 */
export function jobCommands(queue, view) {
  const { state, key, id, run, since, until, error, cause, text } = view;
  return {
    'List these jobs': text ? {
      curl: curl('GET', `/v1/jobs/search${query({ text })}`),
      console: `wiber jobs --search ${sh(text)}`,
      powerShell: `Get-WiberJob -Search ${powerShell(text)}`,
    } : {
      // Only the route of a queue selects by error.
      curl: curl('GET', (queue || error ? path`/v1/groups/${queue || 'QUEUE'}/jobs` : '/v1/jobs')
        + query({ state, key, id, run, since, until, error, cause })),
      ...listCommands(queue, view),
    },
  };
}

/**
 * @param {Record<string, string>} filter
 * @returns {Record<string, import('../core/commands.js').Commands>}
 */
export function causeCommands(filter) {
  const list = listCommands(filter.queue, filter);
  return {
    'Count these jobs by cause': {
      curl: curl('GET', `/v1/jobs/causes${query(filter)}`),
      console: `${list.console} --by-error`,
      powerShell: `${list.powerShell} -ByError`,
    },
  };
}

/**
 * @param {string} queue
 * @param {Record<string, string>} view
 */
function listCommands(queue, { state, key, id, run, since, until, error, cause }) {
  return {
    console: withOptions(queue ? `wiber jobs ${sh(queue)}` : 'wiber jobs', sh, [
      ['--state', state], ['--key', key], ['--id', id], ['--run', run], ['--since', since], ['--until', until],
      ['--error', error], ['--cause', cause],
    ]),
    powerShell: withOptions(queue ? `Get-WiberJob ${powerShell(queue)}` : 'Get-WiberJob', powerShell, [
      ['-State', state], ['-Key', key], ['-Id', id], ['-Run', run], ['-After', since], ['-Before', until],
      ['-ErrorText', error], ['-Cause', cause],
    ]),
  };
}
