// The adapter for KafkaJS. docs/reference/clients.md describes the protocol.
const readline = require('node:readline')
const { unzipSync } = require('node:zlib')
const { CompressionCodecs, CompressionTypes, Kafka, Partitioners, logLevel } = require('kafkajs')
const { version } = require('kafkajs/package.json')

// Keep library output out of the protocol stream.
console.log = console.info = console.error

// The library sends no heartbeat while it decodes a fetch, and waits for another thread for each
// compressed batch. On a busy machine that outlasts a session, although every poll returns at once.
// Decoding on this thread is faster, and delays the polls, which shows that the process was slow.
const gzip = CompressionCodecs[CompressionTypes.GZIP]()
CompressionCodecs[CompressionTypes.GZIP] = () => ({ ...gzip, decompress: async bytes => unzipSync(bytes) })

const FEATURES = ['key', 'payload', 'headers', 'group', 'seek', 'transactions']
const DEFAULT_RETRIES = 5
const BATCH_BYTES = 16384
/** The exit code after an error in the adapter itself. */
const FAILURE = 70
/** The errors that only a bug causes. Any other is the result of a call. */
const BUGS = [TypeError, RangeError, ReferenceError, SyntaxError]
/**
 * The library's state machine allows neither a retry nor an abort after one of these has failed. An
 * application may repeat a call that failed to connect, to subscribe or to obtain a producer id.
 */
const FATAL_CALLS = ['begin_transaction', 'commit_transaction', 'abort_transaction']

const emit = message => process.stdout.write(JSON.stringify(message) + '\n')
const failure = (message, kind, certain = false) => Object.assign(new Error(message), { kind, certain })
const unsupported = what => failure(`${what} is not supported`, 'unsupported', true)
const defined = options => Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
const raw = characters => Buffer.from(characters, 'latin1')
const text = bytes => bytes?.toString('latin1')
const textOffset = position => ({ ...position, offset: String(position.offset) })

/** Ends the process if `error` is a bug of the adapter. The innermost frame outside of Node.js decides. */
function failIfOwn(error) {
  if (!BUGS.some(bug => error instanceof bug)) return
  const frame = error.stack.split('\n').find(line => /^ +at .*\.js:/.test(line))
  if (!frame?.includes(__filename)) return
  emit({ adapter_error: error.stack })
  process.exit(FAILURE)
}

/** Wraps a callback, whose exception the library would only log or retry. */
const guarded = callback => async argument => {
  try {
    await callback(argument)
  } catch (error) {
    failIfOwn(error)
    throw error
  }
}

/** Settings under their Java names. A missing one is `undefined`, which selects the library's default. */
class Settings {
  constructor(given) {
    this.unread = new Map(Object.entries(given))
    // The library limits calls by their number of retries.
    this.unread.delete('max.block.ms')
    this.unread.delete('default.api.timeout.ms')
    this.requestTimeout = this.number('request.timeout.ms')
    this.rackId = this.read('client.rack')
  }

  read(name, parse = text => text) {
    const text = this.unread.get(name)
    if (!this.unread.delete(name)) return undefined
    const value = parse(text)
    if (value === undefined) throw unsupported(`${name}=${text}`)
    return value
  }

  number(name) {
    return this.read(name, text => (/^\d+$/.test(text) ? Number(text) : undefined))
  }

  oneOf(name, choices) {
    return this.read(name, text => choices[text])
  }

  flag(name) {
    return this.oneOf(name, { true: true, false: false })
  }

  client() {
    return new Kafka({
      brokers: this.read('bootstrap.servers').split(','),
      clientId: this.read('client.id'),
      requestTimeout: this.requestTimeout,
      retry: defined({ initialRetryTime: this.number('retry.backoff.ms') }),
      logLevel: logLevel.INFO,
    })
  }

  refuseUnread() {
    for (const name of this.unread.keys()) throw unsupported(name)
  }
}

class Producer {
  /** The latest batch of each partition. */
  batches = new Map()

  constructor(settings, topic) {
    const transactionalId = settings.read('transactional.id')
    const idempotent = settings.flag('enable.idempotence') ?? transactionalId !== undefined
    const retries = settings.number('retries') ?? DEFAULT_RETRIES
    // The library's guide to transactions requires one request in flight.
    const inFlight = settings.number('max.in.flight.requests.per.connection') ?? (idempotent ? 1 : undefined)
    this.topic = topic
    this.sendOptions = {
      acks: settings.oneOf('acks', { 0: 0, 1: 1, '-1': -1, all: -1 }) ?? -1,
      compression: settings.oneOf('compression.type', { none: CompressionTypes.None, gzip: CompressionTypes.GZIP }),
      timeout: settings.requestTimeout,
    }
    this.producer = settings.client().producer({
      transactionalId,
      idempotent,
      retry: { retries },
      maxInFlightRequests: inFlight,
      transactionTimeout: settings.number('transaction.timeout.ms'),
      metadataMaxAge: settings.number('metadata.max.age.ms'),
      createPartitioner: Partitioners.DefaultPartitioner,
    })
    this.reported = { acks: `${this.sendOptions.acks}`, 'enable.idempotence': `${idempotent}`, retries: `${retries}` }
    settings.refuseUnread()
  }

  connect() {
    return (this.connected ??= this.producer.connect().catch(error => {
      this.connected = undefined
      throw failure(error.message, undefined, true)
    }))
  }

  async send({ topic = this.topic, partition, key, value, payload = String(value), tombstone, headers = [] }) {
    await this.connect()
    const batch = this.openBatch(topic, partition)
    batch.bytes += payload.length
    const message = { partition, key: key === undefined ? null : raw(key), value: raw(payload), headers: {} }
    if (tombstone) message.value = null
    for (const [name, characters] of headers) (message.headers[name] ??= []).push(raw(characters))
    const index = batch.messages.push(message) - 1
    const [metadata] = await batch.sent
    return metadata?.baseOffset >= 0 ? { offset: Number(metadata.baseOffset) + index } : {}
  }

  /** The library neither batches nor orders concurrent calls, so a partition has one call at a time. */
  openBatch(topic, partition) {
    const key = `${topic}-${partition}`
    const previous = this.batches.get(key)
    if (previous?.isOpen && previous.bytes < BATCH_BYTES) return previous
    const batch = { messages: [], bytes: 0, isOpen: true }
    batch.sent = Promise.allSettled([previous?.sent]).then(() => {
      batch.isOpen = false
      return (this.transaction ?? this.producer).send({ ...this.sendOptions, topic, messages: batch.messages })
    })
    this.batches.set(key, batch)
    return batch
  }

  /** The first transaction also obtains the producer epoch, so `init_transactions` begins it early. */
  async begin() {
    await this.connect()
    this.transaction ??= await this.producer.transaction()
  }

  async sendOffsets(consumerGroupId, offsets) {
    const topics = [...new Set(offsets.map(({ topic }) => topic))].map(topic => ({
      topic,
      partitions: offsets.filter(position => position.topic === topic).map(textOffset),
    }))
    await this.transaction.sendOffsets({ consumerGroupId, topics })
  }

  async end(commit) {
    await (commit ? this.transaction.commit() : this.transaction.abort())
    this.transaction = undefined
  }

  close() {
    return this.producer.disconnect()
  }
}

/**
 * Presents `eachBatch` as a consumer that is polled. The handler waits from the poll that returns
 * its records until the next one, as if it were processing them.
 */
class Member {
  assignment = []
  /** Records that wait for a poll. */
  offers = []

  constructor(settings) {
    const client = settings.client()
    settings.oneOf('group.protocol', { classic: true })
    settings.oneOf('partition.assignment.strategy', { roundrobin: true })
    this.groupId = settings.read('group.id')
    this.recordsMax = settings.number('max.poll.records') ?? 500
    this.fromBeginning = settings.oneOf('auto.offset.reset', { earliest: true, latest: false })
    this.autoCommit = settings.flag('enable.auto.commit') ?? true
    this.autoCommitInterval = settings.number('auto.commit.interval.ms')
    this.admin = client.admin()
    this.consumer = client.consumer({
      groupId: this.groupId,
      rackId: settings.rackId,
      readUncommitted: settings.oneOf('isolation.level', { read_committed: false, read_uncommitted: true }),
      sessionTimeout: settings.number('session.timeout.ms'),
      heartbeatInterval: settings.number('heartbeat.interval.ms'),
      rebalanceTimeout: settings.number('max.poll.interval.ms'),
      maxWaitTimeInMs: settings.number('fetch.max.wait.ms'),
      minBytes: settings.number('fetch.min.bytes'),
      maxBytesPerPartition: settings.number('max.partition.fetch.bytes'),
      metadataMaxAge: settings.number('metadata.max.age.ms'),
    })
    settings.refuseUnread()
  }

  async subscribe(topics) {
    const { consumer, fromBeginning, autoCommit, autoCommitInterval } = this
    consumer.on(consumer.events.GROUP_JOIN, guarded(({ payload }) => this.onJoin(payload)))
    consumer.on(consumer.events.REBALANCING, guarded(() => this.unassign('revoked')))
    consumer.on(consumer.events.CRASH, guarded(({ payload }) => {
      this.unassign('lost')
      if (!payload.restart) this.crash = payload.error
    }))
    await consumer.connect()
    await consumer.subscribe({ topics, fromBeginning })
    const eachBatch = guarded(payload => this.eachBatch(payload))
    consumer.run({ autoCommit, autoCommitInterval, eachBatch, eachBatchAutoResolve: false })
      .catch(error => (this.crash = error))
  }

  onJoin({ memberAssignment, memberId }) {
    // An evicted member rejoins without another event.
    this.unassign('lost')
    this.hasJoinedSincePoll = true
    this.assignment = Object.entries(memberAssignment)
      .flatMap(([topic, partitions]) => partitions.map(partition => ({ topic, partition })))
    emit({ event: 'assigned', partitions: this.assignment, member_id: memberId })
  }

  unassign(event) {
    if (this.assignment.length > 0) emit({ event, partitions: this.assignment })
    this.assignment = []
  }

  async eachBatch({ batch, resolveOffset, heartbeat, commitOffsetsIfNecessary, isRunning, isStale }) {
    const { topic, partition, messages } = batch
    for (let start = 0; start < messages.length && isRunning() && !isStale(); start += this.recordsMax) {
      const chunk = messages.slice(start, start + this.recordsMax)
      const processed = !this.closing && await new Promise(release => {
        this.offers.push({ topic, partition, chunk, release })
        this.wake?.()
      })
      if (!processed) return
      resolveOffset(chunk.at(-1).offset)
      if (this.autoCommit) await commitOffsetsIfNecessary()
      await heartbeat()
    }
  }

  async poll(timeoutMs) {
    this.held?.release(true)
    if (this.crash) throw failure(this.crash.message, 'fatal')
    if (this.offers.length === 0) await new Promise(resolve => setTimeout((this.wake = resolve), timeoutMs))
    this.held = this.offers.shift()
    this.hasJoinedSincePoll = false
    const { topic, partition, chunk = [] } = this.held ?? {}
    const records = chunk.map(({ offset, key, value, headers = {} }) => ({
      topic, partition, offset: Number(offset), key: text(key), payload: text(value),
      headers: Object.entries(headers).flatMap(([name, values]) => [values].flat().map(it => [name, text(it) ?? ''])),
    }))
    return { records }
  }

  async commit(offsets) {
    // The library rejoins between polls too, so this request may have crossed the event about the lost partitions.
    if (this.hasJoinedSincePoll) throw failure('the consumer has rejoined since its last poll', 'other', true)
    await this.consumer.commitOffsets(offsets.map(textOffset))
    // The call also resolves, without committing, if the consumer has stopped.
    if (this.assignment.length === 0) throw new Error('the consumer has no assignment')
  }

  async committed(wanted) {
    await this.admin.connect()
    const topics = [...new Set(wanted.map(({ topic }) => topic))]
    const found = await this.admin.fetchOffsets({ groupId: this.groupId, topics })
    return wanted.map(({ topic, partition }) => {
      const { offset } = found.find(item => item.topic === topic).partitions.find(item => item.partition === partition)
      return { topic, partition, offset: Number(offset) }
    })
  }

  seek(offsets) {
    for (const position of offsets) {
      this.consumer.seek(textOffset(position))
      this.withdraw(({ topic, partition }) => topic === position.topic && partition === position.partition)
    }
  }

  async rewind() {
    const offsets = await this.committed(this.assignment)
    this.seek(offsets.map(position => ({ ...position, offset: Math.max(position.offset, 0) })))
    this.held?.release(false)
  }

  /** Ends the matching handlers without resolving their offsets. */
  withdraw(matches) {
    for (const offer of [this.held, ...this.offers]) if (offer && matches(offer)) offer.release(false)
    this.offers = this.offers.filter(offer => !matches(offer))
  }

  async close() {
    this.closing = true
    this.held?.release(true)
    this.withdraw(() => true)
    await this.consumer.disconnect()
    this.unassign('revoked')
  }
}

function handshake({ topic, config, consumer = {} }) {
  const producer = Object.keys(config).length > 0 ? new Producer(new Settings(config), topic) : undefined
  const member = Object.keys(consumer).length > 0 ? new Member(new Settings(consumer)) : undefined
  emit({ ready: `kafkajs ${version}`, supports: FEATURES, settings: producer?.reported })
  return {
    send: request => producer.send(request),
    subscribe: ({ topics }) => member.subscribe(topics),
    poll: request => member.poll(request.timeout_ms),
    commit: ({ offsets }) => member.commit(offsets),
    committed: async ({ partitions }) => ({ offsets: await member.committed(partitions) }),
    seek: ({ offsets }) => member.seek(offsets),
    rewind: () => member.rewind(),
    init_transactions: () => producer.begin(),
    begin_transaction: () => producer.begin(),
    send_offsets: ({ offsets }) => producer.sendOffsets(member.groupId, offsets),
    commit_transaction: () => producer.end(true),
    abort_transaction: () => producer.end(false),
    close: async () => {
      await member?.close()
      await producer?.close()
    },
  }
}

function errorKind(op, error) {
  const { type } = error.cause ?? error
  if (['INVALID_PRODUCER_EPOCH', 'PRODUCER_FENCED'].includes(type)) return 'fenced'
  // The transactional id has expired, and a producer of this library initializes it only once.
  if (type === 'INVALID_PRODUCER_ID_MAPPING') return 'fatal'
  return error.kind ?? (FATAL_CALLS.includes(op) ? 'fatal' : 'other')
}

async function execute(handlers, { id, op = 'send', ...request }) {
  let response
  try {
    if (!handlers[op]) throw unsupported(op)
    response = { ok: (await handlers[op](request)) ?? {} }
  } catch (error) {
    failIfOwn(error)
    response = { error: error.type ?? error.message, kind: errorKind(op, error), certain: error.certain }
  }
  if (id !== undefined) emit({ id, ...response })
  if (op === 'close') process.stdout.write('', () => process.exit(0))
}

function serve(input, handlers) {
  let previous = Promise.resolve()
  const sends = new Set()
  const enqueue = request => {
    // The library has no flush, so an application awaits its sends before it disconnects.
    if (request.op === 'close') previous = Promise.all([previous, ...sends])
    const done = previous.then(() => execute(handlers, request))
    if (!request.op) {
      sends.add(done)
      done.then(() => sends.delete(done))
    }
    // Later requests do not wait for a send, and none follows a close.
    if (request.op) previous = request.op === 'close' ? new Promise(() => {}) : done
  }
  input.on('line', line => enqueue(JSON.parse(line)))
  input.on('close', () => enqueue({ op: 'close' }))
  process.on('SIGTERM', () => enqueue({ op: 'close' }))
}

// Node.js itself reports an uncaught exception of the library, and exits with 1.
process.on('uncaughtExceptionMonitor', failIfOwn)
const input = readline.createInterface({ input: process.stdin })
input.once('line', line => {
  try {
    serve(input, handshake(JSON.parse(line)))
  } catch (error) {
    failIfOwn(error)
    emit({ error: error.message, kind: 'unsupported' })
    process.exit(1)
  }
})
