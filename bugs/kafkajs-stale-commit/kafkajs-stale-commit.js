// The commit of an evicted member succeeds later, and moves the group's offset backward.
//
// After a retriable error, Runner.commitOffsets tries again with the member id and the generation that the consumer has
// by then. Here the first attempt is dropped, and times out after the consumer has rejoined. In the control, it
// reaches the coordinator, which rejects it.
//
// Seen with KafkaJS 2.2.4.
// Usage: node kafkajs-stale-commit.js BROKER. It exits with 1 if the bug shows.
const net = require('net')
const { Kafka, logLevel } = require('kafkajs')

const OFFSET_COMMIT = 8
const RECORDS = 10
let dropsCommits = false

function socketFactory({ host, port, onConnect }) {
  const socket = net.connect({ host, port }, onConnect)
  const write = socket.write.bind(socket)
  const isDropped = request => dropsCommits && request.readInt16BE(4) === OFFSET_COMMIT
  socket.write = (request, ...rest) => isDropped(request) || write(request, ...rest)
  return socket
}

const kafka = new Kafka({ brokers: [process.argv[2]], socketFactory, logLevel: logLevel.NOTHING })
const admin = kafka.admin()

// Resolves once a new member is inside its handler for the first batch, where it stays until `resume` is called.
async function join(topic) {
  const timers = { sessionTimeout: 6000, rebalanceTimeout: 7000, heartbeatInterval: 500, maxWaitTimeInMs: 100 }
  const consumer = kafka.consumer({ groupId: topic, ...timers })
  const commit = offset => consumer.commitOffsets([{ topic, partition: 0, offset: String(offset) }])
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  return new Promise(resolve => {
    const eachBatch = () => new Promise(resume => resolve({ consumer, commit, resume }))
    consumer.run({ autoCommit: false, eachBatch })
  })
}

async function finalOffset(isDisturbed) {
  const [topic, producer] = [`stale-commit-${Date.now()}`, kafka.producer()]
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false })
  await producer.connect()
  await producer.send({ topic, messages: Array(RECORDS).fill({ value: 'x' }) })

  const evicted = await join(topic)
  const successor = await join(topic)
  await successor.commit(RECORDS)
  successor.resume()
  await successor.consumer.disconnect()

  dropsCommits = isDisturbed
  evicted.consumer.on(evicted.consumer.events.GROUP_JOIN, () => (dropsCommits = false))
  const stale = evicted.commit(1).then(() => 'succeeded', e => `failed (${e.message})`)
  evicted.resume()
  const result = await stale
  const [{ partitions }] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
  console.log(`disturbed=${isDisturbed}: the stale commit ${result}, and the offset is ${partitions[0].offset}`)
  return Number(partitions[0].offset)
}

;(async () => {
  await admin.connect()
  if ((await finalOffset(false)) < RECORDS) process.exit(2)
  process.exit((await finalOffset(true)) < RECORDS ? 1 : 0)
})().catch(error => {
  console.error(error)
  process.exit(2)
})
