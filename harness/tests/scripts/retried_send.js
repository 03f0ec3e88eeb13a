// node retried_send.js: KafkaJS retries one send with a new timestamp. Prints the check of `plimsoll up`.
const { spawn } = require('child_process')
const { createInterface } = require('readline')
const { Kafka, logLevel } = require('kafkajs')

async function main() {
  const up = spawn(process.env.PLIMSOLL_BINARY, ['up', ...process.argv.slice(2)], { stdio: ['pipe', 'pipe', 'ignore'] })
  const lines = createInterface({ input: up.stdout })[Symbol.asyncIterator]()
  const next = async () => JSON.parse((await lines.next()).value)
  const ask = request => {
    up.stdin.write(JSON.stringify(request) + '\n')
    return next()
  }
  const brokers = (await next()).bootstrap_servers.split(',')
  const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer()
  await ask({ topic: 'orders' })
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })
  await ask({ inject: 'drop-response', api: 'Produce', name: 'drop' })
  await producer.send({ topic: 'orders', messages: [{ key: 'order-2', value: 'milk' }] })
  await ask({ heal: 'drop' })
  const { verdict, acknowledged, duplicated } = await ask({ check: true })
  console.log(`${verdict}: ${acknowledged} acknowledged, ${duplicated} duplicated`)
  await producer.disconnect()
  up.stdin.end()
}

main()
