// node kafkajs-unsent-record.js BROKER: a send to a partition that the cached metadata lacks succeeds
// without a request. As a control, a new producer then sends to the same partition.
const { Kafka, Partitioners, logLevel } = require('kafkajs')
const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: logLevel.NOTHING, retry: { retries: 10 } })
const topic = `unsent-${Date.now()}`
const admin = kafka.admin()
const pause = () => new Promise(resolve => setTimeout(resolve, 2000))
async function connect() {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  return producer
}
async function send(name, producer, partition) {
  await producer.send({ topic, acks: -1, messages: [{ partition, value: name }] })
  const { high } = (await admin.fetchTopicOffsets(topic)).find(it => it.partition === partition)
  console.log(`${name}: the send succeeded, and partition ${partition} has ${high} records`)
}
;(async () => {
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false })
  await pause()
  const producer = await connect()
  await send('old producer', producer, 0)
  await admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] })
  await pause()
  await send('old producer', producer, 1)
  await send('new producer', await connect(), 1)
  process.exit(0)
})()
