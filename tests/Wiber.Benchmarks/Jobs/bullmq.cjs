// node bullmq.cjs PORT JOBS PARALLEL: the load of JobLoad.cs on BullMQ. Prints its measurements as JSON.
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, QueueEvents, Worker } = require('bullmq');
const Redis = require('ioredis');

const [port, jobs, parallel] = process.argv.slice(2).map(Number);
const jobsPerSample = 40;
const samplePauseMs = 5;

/**
 * @param {number} count
 * @param {() => Promise<unknown>} work
 * @returns {Promise<number>} Jobs per second.
 */
async function time(count, work) {
  const start = performance.now();
  await work();
  return (1000 * count) / (performance.now() - start);
}

/**
 * @param {number} count
 * @param {(number: number) => Promise<unknown>} call
 * @returns {Promise<unknown>}
 */
function repeat(count, call) {
  let next = 0;
  return Promise.all(Array.from({ length: parallel }, async () => {
    while (next < count) {
      next += 1;
      await call(next);
    }
  }));
}

/**
 * @param {string} name The name of a new queue.
 * @returns {Promise<Record<string, number>>}
 */
async function measure(name) {
  const connection = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null });
  const queue = new Queue(name, { connection });
  const figures = {};
  await queue.waitUntilReady();
  figures['starts/s'] = await time(jobs, () => repeat(jobs, () => queue.add('count', {})));

  const handled = Promise.withResolvers();
  let left = jobs;
  let lastEntered = 0;
  let worker;
  const handle = async (job) => {
    if (job.name === 'twice') {
      lastEntered = performance.now();
      return 2 * job.data.number;
    }

    left -= 1;
    return left === 0 ? handled.resolve() : undefined;
  };
  figures['drained jobs/s'] = await time(jobs, async () => {
    worker = new Worker(name, handle, { connection, concurrency: parallel });
    await handled.promise;
    while (await queue.getCompletedCount() < jobs) {
      await sleep(samplePauseMs);
    }
  });

  // Listening earlier would slow the drain, which needs no events.
  const events = new QueueEvents(name, { connection });
  events.setMaxListeners(0);
  queue.setMaxListeners(0);
  await events.waitUntilReady();
  const call = async (number) => {
    const result = await (await queue.add('twice', { number })).waitUntilFinished(events);
    if (result !== 2 * number) {
      throw new Error(`the job ${number} returned ${result}`);
    }
  };

  const samples = Math.max(Math.floor(jobs / jobsPerSample), 1);
  const times = { handler: [], result: [] };
  for (let i = 0; i < samples; i += 1) {
    await sleep(samplePauseMs);
    const start = performance.now();
    await call(i);
    times.result.push(performance.now() - start);
    times.handler.push(lastEntered - start);
  }

  for (const [end, values] of Object.entries(times)) {
    values.sort((a, b) => a - b);
    figures[`to the ${end}, p50 ms`] = values[Math.floor(samples / 2)];
    figures[`to the ${end}, p99 ms`] = values[Math.floor((samples * 99) / 100)];
  }

  const count = Math.max(Math.floor(jobs / 4), 1);
  figures['awaited results/s'] = await time(count, () => repeat(count, call));
  await Promise.all([worker.close(), events.close(), queue.close()]);
  connection.disconnect();
  return figures;
}

measure('warm').then(() => measure('timed')).then((figures) => console.log(JSON.stringify(figures)));
