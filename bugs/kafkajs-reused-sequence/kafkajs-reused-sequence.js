// An idempotent producer loses an acknowledged record after a send has run out of retries.
//
// sendMessages takes back the sequence number of every failed request, even if the broker has appended it. The next
// record gets the same number, so the broker acknowledges it as a duplicate and does not append it.
// The socket closes in place of each response to the first send. The control is not idempotent.
//
// Seen with KafkaJS 2.2.4.
// Usage: node kafkajs-reused-sequence.js BROKER. It exits with 1 if the bug shows.
const net = require('net')
const { Kafka, logLevel } = require('kafkajs')

const PRODUCE = 0
let losesResponses = false

function socketFactory({ host, port, onConnect }) {
  const socket = net.connect({ host, port }, onConnect)
  const write = socket.write.bind(socket)
  socket.write = (request, ...rest) => {
    if (losesResponses && request.readInt16BE(4) === PRODUCE) {
      socket.removeAllListeners('data').once('data', () => socket.end())
    }
    return write(request, ...rest)
  }
  return socket
}

async function losesRecord(idempotent) {
  const kafka = new Kafka({ brokers: [process.argv[2]], socketFactory, logLevel: logLevel.NOTHING })
  const [topic, admin, producer] = [`sequence-${Date.now()}`, kafka.admin(), kafka.producer({ idempotent })]
  const send = value => producer.send({ topic, messages: [{ value }] })
  const endOffset = async () => (await admin.fetchTopicOffsets(topic))[0].high
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false })
  await producer.connect()
  await send('warm-up')

  losesResponses = true
  await send('first').catch(e => console.log(`the first send failed: ${e.message}`))
  losesResponses = false

  const before = await endOffset()
  await send('second')
  const after = await endOffset()
  console.log(`idempotent=${idempotent}: the second send succeeded, and the log grew by ${after - before}`)
  return after === before
}

;(async () => {
  if (await losesRecord(false)) process.exit(2)
  process.exit((await losesRecord(true)) ? 1 : 0)
})().catch(error => {
  console.error(error)
  process.exit(2)
})
