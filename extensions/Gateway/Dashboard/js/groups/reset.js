// Where a consumer group goes on.

import { path, post } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h, setHidden } from '../core/dom.js';
import { openForm } from '../core/dialog.js';
import { field, select } from '../core/panel.js';
import { groupReset } from '../core/results.js';
import { timeText } from '../messages/query.js';
import { resetCommands } from './commands.js';

/**
 * @param {object} group as the API describes it
 * @param {() => void} changed
 */
export function askReset(group, changed) {
  const topics = [...new Set(group.partitions.map(each => each.topic))];
  const topic = select(topics.map(each => [each, each]));
  const partition = select([]);
  const showPartitions = () => partition.replaceChildren(h('option', { value: '', text: 'all' }),
    ...group.partitions.filter(each => each.topic === topic.value).map(each => h('option', { text: each.partition })));
  topic.addEventListener('change', showPartitions);
  showPartitions();
  const to = select([['earliest', 'the oldest message'], ['latest', 'the end'], ['offset', 'an offset'], ['time', 'a time']]);
  const place = h('input', { autocomplete: 'off', step: '1' });
  const placeField = field('Start at', place);
  const showPlace = () => {
    setHidden(placeField, !['offset', 'time'].includes(to.value));
    place.type = to.value === 'time' ? 'datetime-local' : 'text';
  };
  to.addEventListener('change', showPlace);
  showPlace();
  const read = () => ({ topic: topic.value, partition: partition.value === '' ? undefined : Number(partition.value), ...target(to.value, place.value.trim()) });
  openForm({
    title: `Reset ${group.group}`,
    content: [
      h('p', { text: group.members.length > 0 ? 'The group has active members. Stop them first, or the cluster rejects the reset.' : 'Choose where the next member starts reading.' }),
      field('Topic', topic), field('Partition', partition), field('Reset to', to), placeField,
    ],
    action: 'Reset',
    tools: [commandButton(() => ({ 'Reset the group': resetCommands(group.group, read()) }))],
    isDanger: true,
    work: async () => post(path`/v1/groups/${group.group}/reset`, read()),
    describe: groupReset,
    done: changed,
  });
}

function target(to, place) {
  if (to === 'time') {
    return { time: timeText(place) };
  }

  if (to !== 'offset') {
    return { to };
  }

  if (!/^\d+$/.test(place)) {
    throw new Error('enter an offset');
  }

  return { offset: Number(place) };
}
