import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.*;
import sun.misc.Signal;

/** The adapter for kafka-clients. docs/reference/clients.md describes the protocol. */
public final class Adapter implements ConsumerRebalanceListener {
    private static final List<String> FEATURES = List.of("key", "payload", "headers", "group", "async_commit", "seek",
            "cooperative", "static_membership", "transactions", "group_fencing", "pause", "full_seek", "early_seek",
            "strict_reset", "assign", "resubscribe", "pattern", "batch_poll", "position", "recreated_topics");
    private static final long BEGINNING = -2, END = -1;
    /** Shorter than max.poll.interval.ms, so that a missing leader does not cost the membership. */
    private static final Duration POSITION_TIMEOUT = Duration.ofSeconds(1);
    private static final List<String> REPORTED =
            List.of("acks", "enable.idempotence", "retries", "max.in.flight.requests.per.connection");
    private static final Map<String, String> ASSIGNORS = Map.of(
            "range", RangeAssignor.class.getName(),
            "roundrobin", RoundRobinAssignor.class.getName(),
            "cooperative-sticky", CooperativeStickyAssignor.class.getName());
    private static final String CLOSE = "{\"op\":\"close\"}";
    private static final ObjectMapper JSON = new ObjectMapper();
    /** The exit code after an error in the adapter itself. */
    static final int FAILURE = 70;

    /** The process of an adapter, or its session in a shared JVM. */
    interface Host {
        /** Returns the next line of input. SIGTERM and the end of the input are a request to close. */
        String take() throws InterruptedException;

        void print(String line);

        /** Ends the clients at once. In a session, this returns. */
        void exit(int code);
    }

    private static final class OwnProcess implements Host {
        private final BlockingQueue<String> input = new LinkedBlockingQueue<>();
        private final PrintStream output = new PrintStream(System.out, false, UTF_8);

        void read() {
            new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(input::add);
            input.add(CLOSE);
        }

        @Override
        public String take() throws InterruptedException {
            return input.take();
        }

        @Override
        public synchronized void print(String line) {
            output.print(line + "\n");
            output.flush();
        }

        @Override
        public void exit(int code) {
            System.exit(code);
        }
    }

    /** The ways to consume, which exclude each other. */
    private enum Interest { NOTHING, TOPICS, PATTERN, PARTITIONS }

    private final Host host;
    private Thread mainThread;
    private String topic;
    private boolean transactional;
    private boolean usesConsumerProtocol;
    private Interest interest = Interest.NOTHING;
    private KafkaProducer<byte[], byte[]> producer;
    private KafkaConsumer<byte[], byte[]> consumer;
    /** The membership under which the last records were polled. */
    private ConsumerGroupMetadata groupMetadata;

    Adapter(Host host) {
        this.host = host;
    }

    public static void main(String[] arguments) {
        OwnProcess process = new OwnProcess();
        // Keep library output out of the protocol stream.
        System.setOut(System.err);
        Signal.handle(new Signal("TERM"), signal -> process.input.add(CLOSE));
        Adapter adapter = new Adapter(process);
        new Thread(() -> adapter.guard(process::read)).start();
        adapter.run(List.of(arguments));
    }

    /** Handles the handshake and all requests, and exits. */
    void run(List<String> arguments) {
        mainThread = Thread.currentThread();
        try {
            JsonNode hello = JSON.readTree(host.take());
            if (!op(hello).equals("close") && handshake(hello, arguments.contains("--describe"))) {
                serve();
            }
            host.exit(0);
        } catch (Throwable error) {
            failIfOwn(error);
            error.printStackTrace();
            host.exit(1);
        }
    }

    /** Returns whether requests follow. */
    private boolean handshake(JsonNode hello, boolean describeOnly) {
        try {
            emit(configure(hello, describeOnly));
            return !describeOnly;
        } catch (KafkaException error) {
            failIfOwn(error);
            emit(object().put("error", rootCause(error).getMessage()).put("kind", "unsupported"));
            host.exit(1);
            return false;
        }
    }

    /** Runs a callback. The library would only log its exception, or report it as the result of a call. */
    private void guard(Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error error) {
            failIfOwn(error);
            throw error;
        }
    }

    private void failIfOwn(Throwable error) {
        if (isOwn(rootCause(error))) {
            StringWriter trace = new StringWriter();
            error.printStackTrace(new PrintWriter(trace));
            emit(object().put("adapter_error", trace.toString()));
            host.exit(FAILURE);
        }
    }

    /** Returns whether the adapter or its JVM is at fault. The innermost frame of the adapter or the library decides. */
    private static boolean isOwn(Throwable cause) {
        if (cause instanceof OutOfMemoryError || cause instanceof LinkageError) {
            return true;
        }
        for (StackTraceElement frame : cause.getStackTrace()) {
            if (frame.getClassName().startsWith("org.apache.kafka.")) {
                return false;
            }
            if (frame.getClassName().startsWith("Adapter")) {
                return true;
            }
        }
        // The library's ApiException has no stack trace.
        return false;
    }

    /** Frees the threads and memory of the clients, after their session has disconnected them. */
    void release() {
        if (producer != null) {
            ignoreFailure(() -> producer.close(Duration.ZERO));
        }
        if (consumer != null) {
            ignoreFailure(() -> consumer.close(Duration.ZERO));
        }
    }

    private static void ignoreFailure(Runnable close) {
        try {
            close.run();
        } catch (RuntimeException error) {
            // A client releases everything before it throws its first error.
        }
    }

    /** Creates the clients and returns the ready line. */
    private ObjectNode configure(JsonNode hello, boolean describeOnly) {
        topic = hello.get("topic").asText();
        transactional = hello.path("config").has("transactional.id");
        usesConsumerProtocol = hello.path("consumer").path("group.protocol").asText().equalsIgnoreCase("consumer");
        ObjectNode ready = object().put("ready", "kafka-clients " + System.getProperty("plimsoll.version"));
        ArrayNode supports = ready.putArray("supports");
        FEATURES.forEach(supports::add);
        if (ConsumerConfig.configNames().contains("group.protocol")) {
            supports.add("consumer_protocol");
        }
        if (hello.path("config").size() > 0) {
            Properties properties = producerProperties(hello.get("config"));
            Map<String, ?> effective = new ProducerConfig(properties).values();
            ObjectNode settings = ready.putObject("settings");
            REPORTED.forEach(name -> settings.put(name, effective.get(name).toString()));
            producer = describeOnly ? null : new KafkaProducer<>(properties);
        }
        if (hello.path("consumer").size() > 0) {
            Properties properties = consumerProperties(hello.get("consumer"));
            if (hello.path("topics_change").asBoolean()) {
                // A subscription would otherwise create the topics that are meant to be missing.
                properties.putIfAbsent("allow.auto.create.topics", "false");
            }
            consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        }
        return ready;
    }

    private static Properties producerProperties(JsonNode given) {
        Properties properties = properties(given);
        properties.put("key.serializer", ByteArraySerializer.class);
        properties.put("value.serializer", ByteArraySerializer.class);
        return properties;
    }

    private static Properties consumerProperties(JsonNode given) {
        Properties properties = properties(given);
        properties.computeIfPresent(
                "partition.assignment.strategy", (key, name) -> ASSIGNORS.getOrDefault(name, (String) name));
        return properties;
    }

    private void serve() throws IOException, InterruptedException {
        JsonNode request;
        do {
            request = JSON.readTree(host.take());
            try {
                switch (op(request)) {
                    case "send" -> send(request);
                    case "commit_async" -> commitAsync(request);
                    default -> respond(request, call(request), null);
                }
            } catch (RuntimeException error) {
                failIfOwn(error);
                respond(request, null, error);
            }
        } while (!op(request).equals("close"));
    }

    /** Executes a blocking request and returns the body of its response. */
    private ObjectNode call(JsonNode request) {
        ObjectNode ok = object();
        switch (op(request)) {
            case "subscribe" -> subscribe(request);
            case "unsubscribe" -> switchTo(Interest.NOTHING);
            case "assign" -> assign(request.get("offsets"));
            case "pause" -> consumer.pause(partitions(request.get("partitions")));
            case "resume" -> consumer.resume(partitions(request.get("partitions")));
            case "position" -> position(request.get("partitions"), ok.putArray("offsets"));
            case "poll" -> poll(request.get("timeout_ms").asLong(), ok.putArray("records"));
            case "commit" -> consumer.commitSync(offsets(request));
            case "committed" -> committed(request.get("partitions"), ok.putArray("offsets"));
            case "seek" -> request.get("offsets").forEach(this::seek);
            case "rewind" -> rewind();
            case "init_transactions" -> producer.initTransactions();
            case "begin_transaction" -> producer.beginTransaction();
            case "send_offsets" -> producer.sendOffsetsToTransaction(offsets(request), groupMetadata);
            case "commit_transaction" -> producer.commitTransaction();
            case "abort_transaction" -> producer.abortTransaction();
            case "close" -> close();
            default -> throw new UnsupportedOperationException(op(request));
        }
        return ok;
    }

    private void send(JsonNode request) {
        ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(
                request.path("topic").asText(topic),
                request.get("partition").asInt(),
                request.has("key") ? bytes(request.get("key")) : null,
                request.has("tombstone") ? null : bytes(request.get(request.has("payload") ? "payload" : "value")));
        request.path("headers").forEach(header -> record.headers().add(header.get(0).asText(), bytes(header.get(1))));
        producer.send(record, (metadata, error) -> guard(() ->
                respond(request, error == null ? object().put("offset", metadata.offset()) : null, error)));
    }

    private void commitAsync(JsonNode request) {
        consumer.commitAsync(offsets(request), (offsets, error) -> guard(() -> respond(request, object(), error)));
    }

    private void switchTo(Interest next) {
        if (interest != next && interest != Interest.NOTHING) {
            consumer.unsubscribe();
        }
        interest = next;
    }

    private void subscribe(JsonNode request) {
        String pattern = request.path("pattern").textValue();
        switchTo(pattern == null ? Interest.TOPICS : Interest.PATTERN);
        if (pattern == null) {
            List<String> names = new ArrayList<>();
            request.get("topics").forEach(name -> names.add(name.asText()));
            consumer.subscribe(names, this);
        } else if (!usesConsumerProtocol || !subscribeOnBroker(pattern)) {
            consumer.subscribe(Pattern.compile(pattern), this);
        }
    }

    /** Lets the coordinator match the pattern (KIP-848). Returns false before version 4.0. */
    private boolean subscribeOnBroker(String pattern) {
        try {
            Class<?> type = Class.forName("org.apache.kafka.clients.consumer.SubscriptionPattern");
            KafkaConsumer.class.getMethod("subscribe", type, ConsumerRebalanceListener.class)
                    .invoke(consumer, type.getConstructor(String.class).newInstance(pattern), this);
            return true;
        } catch (ClassNotFoundException | NoSuchMethodException error) {
            return false;
        } catch (ReflectiveOperationException error) {
            throw new KafkaException(error);
        }
    }

    private void assign(JsonNode offsets) {
        Set<TopicPartition> kept = interest == Interest.PARTITIONS ? Set.copyOf(consumer.assignment()) : Set.of();
        switchTo(Interest.PARTITIONS);
        consumer.assign(partitions(offsets));
        for (JsonNode item : offsets) {
            if (!kept.contains(partition(item))) {
                seek(item);
            }
        }
    }

    private void seek(JsonNode item) {
        long offset = item.get("offset").asLong();
        if (offset == BEGINNING) {
            consumer.seekToBeginning(List.of(partition(item)));
        } else if (offset == END) {
            consumer.seekToEnd(List.of(partition(item)));
        } else {
            consumer.seek(partition(item), offset);
        }
    }

    private void position(JsonNode partitions, ArrayNode offsets) {
        for (TopicPartition partition : partitions(partitions)) {
            add(offsets, partition).put("offset", consumer.position(partition, POSITION_TIMEOUT));
        }
    }

    /** Every poll is a batch, whose size only max.poll.records limits. */
    private void poll(long timeoutMs, ArrayNode records) {
        if (interest == Interest.NOTHING) {
            // The library would throw.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(timeoutMs));
            return;
        }
        for (ConsumerRecord<byte[], byte[]> record : pollOrReset(Duration.ofMillis(timeoutMs))) {
            ArrayNode headers = add(records, new TopicPartition(record.topic(), record.partition()))
                    .put("offset", record.offset()).put("key", text(record.key())).put("payload", text(record.value()))
                    .putArray("headers");
            record.headers().forEach(header ->
                    headers.addArray().add(header.key()).add(Objects.toString(text(header.value()), "")));
        }
        groupMetadata = consumer.groupMetadata();
    }

    /** With auto.offset.reset=none, the application chooses where a partition without a valid offset starts. */
    private ConsumerRecords<byte[], byte[]> pollOrReset(Duration timeout) {
        try {
            return consumer.poll(timeout);
        } catch (org.apache.kafka.clients.consumer.InvalidOffsetException error) {
            System.err.println("WARN The adapter seeks to the beginning, because poll threw " + error);
            if (error instanceof NoOffsetForPartitionException) {
                emit(event("no_offset", error.partitions()));
            }
            // An empty list would stand for all partitions.
            error.partitions().stream().filter(consumer.assignment()::contains)
                    .forEach(partition -> consumer.seekToBeginning(List.of(partition)));
            return ConsumerRecords.empty();
        }
    }

    private void committed(JsonNode partitions, ArrayNode offsets) {
        consumer.committed(partitions(partitions)).forEach((partition, committed) ->
                add(offsets, partition).put("offset", committed == null ? -1 : committed.offset()));
    }

    private void rewind() {
        Set<TopicPartition> assigned = consumer.assignment();
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(assigned);
        for (TopicPartition partition : assigned) {
            if (committed.get(partition) == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, committed.get(partition));
            }
        }
    }

    private void close() {
        if (consumer != null) {
            consumer.close();
        }
        if (producer != null) {
            producer.close();
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        guard(() -> {
            ConsumerGroupMetadata member = consumer.groupMetadata();
            ObjectNode event = event("assigned", partitions);
            emit(event.put("generation", member.generationId()).put("member_id", member.memberId()));
        });
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        guard(() -> {
            ObjectNode event = event("revoked", partitions);
            emit(usesConsumerProtocol ? event : event.put("generation", consumer.groupMetadata().generationId()));
        });
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        guard(() -> emit(event("lost", partitions)));
    }

    private void respond(JsonNode request, ObjectNode ok, Exception error) {
        // A transactional send can both throw and call its callback. Only the first is reported.
        JsonNode id;
        synchronized (request) {
            id = ((ObjectNode) request).remove("id");
        }
        if (id != null) {
            ObjectNode line = error == null ? object().set("ok", ok) : failure(op(request), error);
            emit(line.put("id", id.asLong()));
        }
    }

    private ObjectNode failure(String op, Exception error) {
        Throwable cause = rootCause(error);
        Errors code = Errors.forException(cause);
        boolean isNamed = code != Errors.UNKNOWN_SERVER_ERROR;
        ObjectNode line = object().put("kind", kind(op, error, cause));
        line.put("error", isNamed ? code.name() : cause.getClass().getSimpleName() + ": " + cause.getMessage());
        if (error instanceof ApiException) {
            line.put("code", Errors.forException(error).code());
        }
        // Outside a transaction, an error on the sending thread means the record was never queued.
        return line.put("certain", op.equals("send") && !transactional && Thread.currentThread() == mainThread);
    }

    private static String kind(String op, Exception error, Throwable cause) {
        if (cause instanceof ProducerFencedException || cause instanceof FencedInstanceIdException) {
            return "fenced";
        }
        // With KIP-848, the newer of two static members is the one that ends. Older versions lack the class.
        if (Errors.forException(cause).name().equals("UNRELEASED_INSTANCE_ID")) {
            return "fenced";
        }
        if (cause instanceof UnsupportedVersionException || cause instanceof UnsupportedOperationException) {
            return "unsupported";
        }
        if (op.contains("transaction") && error instanceof TimeoutException) {
            return "retriable";
        }
        // A failed commit can be followed by an abort. Nothing can follow the other calls.
        return op.contains("transaction") && !op.equals("commit_transaction") ? "fatal" : "other";
    }

    private static byte[] bytes(JsonNode text) {
        return text.asText().getBytes(ISO_8859_1);
    }

    private static String text(byte[] bytes) {
        return bytes == null ? null : new String(bytes, ISO_8859_1);
    }

    private static Throwable rootCause(Throwable error) {
        return error.getCause() == null ? error : rootCause(error.getCause());
    }

    private static String op(JsonNode request) {
        return request.path("op").asText("send");
    }

    private static Properties properties(JsonNode given) {
        Properties properties = new Properties();
        given.fieldNames().forEachRemaining(name -> properties.put(name, given.get(name).asText()));
        return properties;
    }

    private static Map<TopicPartition, OffsetAndMetadata> offsets(JsonNode request) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (JsonNode item : request.get("offsets")) {
            offsets.put(partition(item), new OffsetAndMetadata(item.get("offset").asLong()));
        }
        return offsets;
    }

    private static Set<TopicPartition> partitions(JsonNode items) {
        Set<TopicPartition> partitions = new HashSet<>();
        items.forEach(item -> partitions.add(partition(item)));
        return partitions;
    }

    private static TopicPartition partition(JsonNode item) {
        return new TopicPartition(item.get("topic").asText(), item.get("partition").asInt());
    }

    private static ObjectNode event(String name, Collection<TopicPartition> partitions) {
        ObjectNode event = object().put("event", name);
        ArrayNode list = event.putArray("partitions");
        partitions.forEach(partition -> add(list, partition));
        return event;
    }

    private static ObjectNode add(ArrayNode list, TopicPartition partition) {
        return list.addObject().put("topic", partition.topic()).put("partition", partition.partition());
    }

    private static ObjectNode object() {
        return JSON.createObjectNode();
    }

    private void emit(ObjectNode line) {
        host.print(line.toString());
    }
}
