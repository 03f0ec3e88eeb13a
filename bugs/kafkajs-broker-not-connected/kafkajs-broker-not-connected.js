// After an ApiVersions request times out, connect() succeeds, and every send fails with "Broker not connected".
//
// The timeout (requestTimeout, 30 s by default) leaves the socket open. The retry of Broker.connect takes that for a
// finished handshake, so it never learns the API versions. Calling connect() again does not help. disconnect() does.
// A proxy delays only the first request. In the control, the delay is shorter than the timeout.
// A comment on the closed issue #418 has the same error, without a cause.
//
// Seen with KafkaJS 2.2.3 and 2.2.4.
// Usage: node kafkajs-broker-not-connected.js BROKER. The broker must create topics. It exits with 1 if the bug shows.
const net = require('net')
const { once } = require('events')
const { setTimeout: sleep } = require('timers/promises')
const { Kafka, logLevel } = require('kafkajs')

const [host, port] = process.argv[2].split(':')
const SENDS = 5

async function startProxy(firstDelay) {
  const delays = [firstDelay]
  const proxy = net.createServer(async client => {
    await sleep(delays.pop() ?? 0)
    client.pipe(net.connect(port, host)).pipe(client)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${proxy.address().port}`
}

async function failedSends(delay) {
  const brokers = [await startProxy(delay)]
  // Short backoffs only make the sends fail sooner.
  const kafka = new Kafka({ brokers, requestTimeout: 1000, retry: { maxRetryTime: 50 }, logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  const errors = []
  for (let send = 0; send < SENDS; send++) {
    await producer.connect()
    await producer.send({ topic: 'not-connected', messages: [{ value: 'x' }] }).catch(e => errors.push(e.message))
    await sleep(1000)
  }
  console.log(`ApiVersions delayed by ${delay} ms: ${errors.length} of ${SENDS} sends failed`, ...new Set(errors))
  return errors.length
}

;(async () => {
  if (await failedSends(300)) process.exit(2)
  process.exit((await failedSends(1500)) === SENDS ? 1 : 0)
})()
