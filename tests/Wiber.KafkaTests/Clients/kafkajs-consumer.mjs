// A group consumer with default settings that prints its messages, commits and crashes: kafkajs-consumer.mjs BOOTSTRAP TOPIC
import { createRequire } from 'node:module'

const { Kafka, logLevel } = createRequire(`${process.env.WIBER_KAFKA_CLIENTS}/`)('kafkajs')
const [bootstrap, topic] = process.argv.slice(2)
const consumer = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING }).consumer({ groupId: `of-${topic}` })
consumer.on(consumer.events.CRASH, ({ payload }) => console.log(`CRASH ${payload.error.message}`))
consumer.on(consumer.events.COMMIT_OFFSETS, () => console.log('COMMITTED'))
await consumer.connect()
await consumer.subscribe({ topic, fromBeginning: true })
await consumer.run({ eachMessage: async ({ message }) => console.log(`MSG ${message.value}`) })
