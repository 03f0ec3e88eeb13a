// node kafkajs_rejoin.js ADAPTER: runs the adapter with a fake library, whose consumer rejoins at each seek.
const assert = require('node:assert')
const { EventEmitter } = require('node:events')
const Module = require('node:module')

const committed = []
const consumer = Object.assign(new EventEmitter(), {
  events: { GROUP_JOIN: 'join' },
  connect() {},
  subscribe() {},
  async run() {},
  seek: () => consumer.emit('join', { payload: { memberAssignment: { input: [0] } } }),
  commitOffsets: ([{ offset }]) => committed.push(offset),
})
class Kafka {
  admin() {}
  consumer = () => consumer
}
const input = new EventEmitter()
const fakes = {
  kafkajs: { Kafka, CompressionCodecs: [() => ({})], CompressionTypes: { GZIP: 0 }, logLevel: {} },
  'kafkajs/package.json': {},
  'node:readline': { createInterface: () => input },
}
const load = Module._load
Module._load = (name, ...rest) => fakes[name] ?? load(name, ...rest)
require(process.argv[2])

const at = (op, offset) => ({ op, offsets: [{ topic: 'input', partition: 0, offset }] })
const [poll, rejoin] = [{ op: 'poll', timeout_ms: 0 }, at('seek', 0)]
const requests = [
  { config: {}, consumer: { 'bootstrap.servers': 'unused:1' } },
  { op: 'subscribe', topics: ['input'] },
  ...[rejoin, poll, at('commit', 1)],
  ...[poll, rejoin, at('commit', 2)],
  ...[poll, at('commit', 3)],
]
for (const request of requests) input.emit('line', JSON.stringify(request))
process.once('beforeExit', () => assert.deepStrictEqual(committed, ['1', '3']))
