// KafkaJS eachBatch with a 100 ms call per record (kafkajs #707).
// buggy: never heartbeats inside a batch. With more than 300 records waiting in a partition the session
// (30 s) ends, the commit is refused, and the same batch is fetched again forever.
const { Kafka, logLevel } = require('kafkajs');
const correct = process.argv[2] === 'correct';
const kafka = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','), logLevel: logLevel.WARN });
const consumer = kafka.consumer({ groupId: 'billing' }), producer = kafka.producer();
(async () => {
  await producer.connect(); await consumer.connect();
  await consumer.subscribe({ topic: 'input', fromBeginning: true });
  consumer.on(consumer.events.CRASH, e => e.payload.restart || process.exit(1));
  process.once('SIGTERM', async () => { await consumer.disconnect(); await producer.disconnect(); process.exit(0); });
  await consumer.run({
    eachBatch: async ({ batch, heartbeat, resolveOffset }) => {
      console.log(new Date().toISOString(), 'BATCH', batch.partition, batch.firstOffset(), batch.messages.length);
      for (const m of batch.messages) {
        await new Promise(done => setTimeout(done, 100));
        await producer.send({ topic: 'output', messages: [{ key: m.key, value: m.value }] });
        if (correct) { resolveOffset(m.offset); await heartbeat(); }
      }
    },
  });
})().catch(e => { console.error(e); process.exit(1); });
