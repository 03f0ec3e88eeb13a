// After one retriable error of EndTxn, a transactional producer can neither commit, abort nor begin a transaction.
//
// commit() enters the state COMMITTING and sends EndTxn once, without a retry. Only a successful response leaves that
// state, and every later call is illegal in it. The socket answers the first EndTxn with COORDINATOR_LOAD_IN_PROGRESS
// instead of sending it. The control has no fault.
// Issue #1275 has the same exception, without a way to reproduce it. The fix for #1355 removed one other cause of it.
//
// Seen with KafkaJS 2.2.4.
// Usage: node kafkajs-stuck-committing.js BROKER. It exits with 1 if the bug shows.
const net = require('net')
const { Kafka, logLevel } = require('kafkajs')

const END_TXN = 26
const COORDINATOR_LOAD_IN_PROGRESS = 14
let rejectsNext = false
let endTxnRequests = 0

// The response has a size, the request's correlation ID, a throttle time and an error code.
function rejection(request) {
  const response = Buffer.alloc(14)
  response.writeInt32BE(10, 0)
  response.writeInt32BE(request.readInt32BE(8), 4)
  response.writeInt16BE(COORDINATOR_LOAD_IN_PROGRESS, 12)
  return response
}

function socketFactory({ host, port, onConnect }) {
  const socket = net.connect({ host, port }, onConnect)
  const write = socket.write.bind(socket)
  socket.write = (request, ...rest) => {
    if (request.readInt16BE(4) !== END_TXN) return write(request, ...rest)
    endTxnRequests++
    if (!rejectsNext) return write(request, ...rest)
    rejectsNext = false
    setImmediate(() => socket.emit('data', rejection(request)))
    return true
  }
  return socket
}

async function succeeds(name, call) {
  try {
    await call()
    console.log(`  ${name} succeeded`)
    return true
  } catch (error) {
    console.log(`  ${name} failed (retriable=${error.retriable}): ${error.message}`)
    return false
  }
}

async function getsStuck(hasFault) {
  console.log(hasFault ? 'The first EndTxn is rejected' : 'Control: no fault')
  const kafka = new Kafka({ brokers: [process.argv[2]], socketFactory, logLevel: logLevel.NOTHING })
  const topic = `committing-${Date.now()}`
  const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: topic, idempotent: true })]
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic, messages: [{ value: 'x' }] })

  rejectsNext = hasFault
  endTxnRequests = 0
  const recovers =
    (await succeeds('commit()', () => transaction.commit())) ||
    (await succeeds('a second commit()', () => transaction.commit())) ||
    (await succeeds('abort()', () => transaction.abort())) ||
    (await succeeds('a new transaction()', () => producer.transaction()))
  console.log(`  EndTxn requests: ${endTxnRequests}`)
  return !recovers
}

;(async () => {
  if (await getsStuck(false)) process.exit(2)
  process.exit((await getsStuck(true)) ? 1 : 0)
})().catch(error => {
  console.error(error)
  process.exit(2)
})
