// node kafkajs_bug.js ADAPTER: runs the adapter with a fake library, whose calls and timers have a bug.
const Module = require('node:module')

class Kafka {
  producer = () => ({ async connect() {}, transaction: () => this.missing(), send: () => this.crashLater() })
  crashLater = () => new Promise(() => setTimeout(() => this.missing()))
}
const fakes = {
  kafkajs: { Kafka, CompressionCodecs: [() => ({})], CompressionTypes: { GZIP: 0 }, Partitioners: {}, logLevel: {} },
  'kafkajs/package.json': {},
}
const load = Module._load
Module._load = (name, ...rest) => fakes[name] ?? load(name, ...rest)
require(process.argv[2])
