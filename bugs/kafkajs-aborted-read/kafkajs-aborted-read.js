// node kafkajs-aborted-read.js BROKER: a read_committed KafkaJS consumer must print only "committed".
// The filter expects the aborted transactions in the order of their first offsets, which nested ones are
// not in. It also enters only one per record, which is too few if a fetch begins inside two.
const { Kafka, logLevel } = require('kafkajs')
const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: logLevel.NOTHING, retry: { retries: 10 } })
const admin = kafka.admin()
async function write(topic, value) {
  const producer = kafka.producer({ transactionalId: `${topic}-${value}`, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic, messages: [{ value }] })
  return transaction
}
async function test(topic, abortOrder, offset) {
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false })
  const transactions = [await write(topic, 'aborted-0'), await write(topic, 'aborted-1')]
  for (const index of abortOrder) {
    await transactions[index].abort()
    await new Promise(resolve => setTimeout(resolve, 2000))
  }
  await (await write(topic, 'committed')).commit()
  await admin.setOffsets({ groupId: topic, topic, partitions: [{ partition: 0, offset }] })
  const consumer = kafka.consumer({ groupId: topic, readUncommitted: false })
  await consumer.connect()
  await consumer.subscribe({ topic })
  await new Promise(resolve => consumer.run({ eachMessage: async ({ message }) => {
    console.log(`${topic}: ${message.value}`)
    if (`${message.value}` === 'committed') resolve()
  } }))
}
;(async () => {
  await admin.connect()
  await test('nested', [1, 0], '0')
  await test('fetch-inside-two', [0, 1], '1')
  await test('control', [0, 1], '0')
  process.exit(0)
})()
