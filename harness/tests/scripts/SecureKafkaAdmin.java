// Administers the cluster of secure_kafka.sh. The first argument is the bootstrap servers. Several commands
// can be joined with `then`, which saves starting a JVM for each.
//
//   allow USER:OPERATION:RESOURCE_TYPE:NAME...   NAME is a prefix, `*` or `kafka-cluster`
//   deny USER:OPERATION:RESOURCE_TYPE:NAME...
//   create TOPIC PARTITIONS REPLICATION_FACTOR [SETTING=VALUE...]
//   alter TOPIC SETTING=VALUE...
//   recreate TOPIC PARTITIONS REPLICATION_FACTOR deletes the topic, and creates another with its name
//   delete TOPIC
//   reassign TOPIC BROKER...                     moves partition 0 to these brokers, and waits
//   add-partitions TOPIC TOTAL
//   delete-records TOPIC OFFSET                  removes the records of partition 0 before this offset
//   fill TOPIC RECORDS [PARTITION]               writes records with different keys, by default to partition 0
//   read GROUP TOPIC RECORDS                     joins the group, commits this many records, and leaves
//   consume GROUP TOPIC [SETTING=VALUE...]       stays in the group, and commits, until the topic is deleted
//   reset GROUP TOPIC OFFSET                     sets the offset of a stopped group in partition 0
//   delete-group GROUP
//   traffic TOPIC [RECORDS]                      writes records and commits them as the group TOPIC. Without a
//                                                number, it also deletes them, until the topic is deleted
//   elect-unclean TOPIC                          forces an election until every partition has a leader
//   elect-preferred                              gives every partition back to its preferred leader
//   snapshot                                     prints all topics, end offsets, settings, groups and ACLs

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class SecureKafkaAdmin {
    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            for (String command : String.join(" ", Arrays.asList(args).subList(1, args.length)).split(" then ")) {
                List<String> words = Arrays.asList(command.split(" "));
                run(admin, args[0], words.get(0), words.subList(1, words.size()));
            }
        }
    }

    static void run(Admin admin, String servers, String command, List<String> args) throws Exception {
        switch (command) {
            case "allow" -> addAcls(admin, args, AclPermissionType.ALLOW);
            case "deny" -> addAcls(admin, args, AclPermissionType.DENY);
            case "create" -> create(admin, args);
            case "alter" -> alter(admin, args);
            case "recreate" -> {
                admin.deleteTopics(args.subList(0, 1)).all().get();
                create(admin, args);
            }
            case "delete" -> admin.deleteTopics(args).all().get();
            case "reassign" -> reassign(admin, new TopicPartition(args.get(0), 0), args.subList(1, args.size()));
            case "add-partitions" -> admin.createPartitions(Map.of(args.get(0), NewPartitions.increaseTo(Integer.parseInt(args.get(1))))).all().get();
            case "delete-records" -> admin.deleteRecords(Map.of(new TopicPartition(args.get(0), 0), RecordsToDelete.beforeOffset(Long.parseLong(args.get(1))))).all().get();
            case "fill" -> fill(servers, args);
            case "read" -> read(servers, args);
            case "consume" -> consume(admin, servers, args);
            case "reset" -> admin.alterConsumerGroupOffsets(args.get(0), Map.of(new TopicPartition(args.get(1), 0), new OffsetAndMetadata(Long.parseLong(args.get(2))))).all().get();
            case "delete-group" -> admin.deleteConsumerGroups(args).all().get();
            case "traffic" -> traffic(admin, servers, args);
            case "elect-unclean" -> electUnclean(admin, args.get(0));
            case "elect-preferred" -> admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
            case "snapshot" -> snapshot(admin).forEach(System.out::println);
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
    }

    static void addAcls(Admin admin, List<String> rules, AclPermissionType permission) throws Exception {
        List<AclBinding> acls = new ArrayList<>();
        for (String rule : rules) {
            String[] part = rule.split(":");
            boolean isLiteral = part[3].equals("*") || part[2].equals("CLUSTER");
            acls.add(new AclBinding(
                new ResourcePattern(ResourceType.valueOf(part[2]), part[3], isLiteral ? PatternType.LITERAL : PatternType.PREFIXED),
                new AccessControlEntry("User:" + part[0], "*", AclOperation.valueOf(part[1]), permission)));
        }
        admin.createAcls(acls).all().get();
        while (!admin.describeAcls(AclBindingFilter.ANY).values().get().containsAll(acls)) Thread.sleep(50);
    }

    static void create(Admin admin, List<String> args) throws Exception {
        Map<String, String> settings = new HashMap<>();
        for (String setting : args.subList(3, args.size())) settings.put(setting.split("=")[0], setting.split("=")[1]);
        NewTopic topic = new NewTopic(args.get(0), Integer.parseInt(args.get(1)), Short.parseShort(args.get(2)));
        admin.createTopics(List.of(topic.configs(settings))).all().get();
        while (!admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get().contains(topic.name())) Thread.sleep(50);
    }

    static void alter(Admin admin, List<String> args) throws Exception {
        List<AlterConfigOp> changes = new ArrayList<>();
        for (String setting : args.subList(1, args.size())) {
            changes.add(new AlterConfigOp(new ConfigEntry(setting.split("=")[0], setting.split("=")[1]), AlterConfigOp.OpType.SET));
        }
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, args.get(0)), changes)).all().get();
    }

    static void reassign(Admin admin, TopicPartition partition, List<String> ids) throws Exception {
        List<Integer> brokers = ids.stream().map(Integer::valueOf).toList();
        admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(brokers)))).all().get();
        while (!admin.listPartitionReassignments().reassignments().get().isEmpty()) Thread.sleep(100);
    }

    static void fill(String servers, List<String> args) throws Exception {
        int partition = args.size() > 2 ? Integer.parseInt(args.get(2)) : 0;
        // A new partition's leader may reject the first batch, and must not accept a later one before it.
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "max.in.flight.requests.per.connection", 1);
        try (Producer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            List<Future<RecordMetadata>> sends = new ArrayList<>();
            for (int key = 0; key < Integer.parseInt(args.get(1)); key++) {
                sends.add(producer.send(new ProducerRecord<>(args.get(0), partition, "key" + key, "value")));
            }
            for (Future<RecordMetadata> send : sends) send.get();
        }
    }

    static KafkaConsumer<String, String> subscribe(String servers, String group, String topic, List<String> overrides) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "group.id", group));
        for (String setting : overrides) settings.put(setting.split("=")[0], setting.split("=")[1]);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    static void read(String servers, List<String> args) {
        long end = Long.parseLong(args.get(2));
        try (var consumer = subscribe(servers, args.get(0), args.get(1), List.of("auto.offset.reset=earliest", "enable.auto.commit=false"))) {
            while (true) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    if (record.offset() + 1 < end) continue;
                    consumer.commitSync(Map.of(new TopicPartition(record.topic(), 0), new OffsetAndMetadata(end, record.leaderEpoch(), "")));
                    return;
                }
            }
        }
    }

    static void consume(Admin admin, String servers, List<String> args) throws Exception {
        try (var consumer = subscribe(servers, args.get(0), args.get(1), args.subList(2, args.size()))) {
            // One broker may not know the topic just after its restart.
            for (int misses = 0; misses < 3; Thread.sleep(200)) {
                consumer.poll(Duration.ofMillis(300));
                misses = admin.listTopics().names().get().contains(args.get(1)) ? 0 : misses + 1;
            }
        }
    }

    static void traffic(Admin admin, String servers, List<String> args) throws Exception {
        String topic = args.get(0);
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "max.block.ms", 5000, "request.timeout.ms", 5000, "delivery.timeout.ms", 6000);
        try (Producer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (args.size() > 1) {
                writeAndCommit(admin, producer, topic, Integer.parseInt(args.get(1)));
                return;
            }
            // One broker may not know the topic just after its restart.
            for (int misses = 0; misses < 3; Thread.sleep(500)) {
                try {
                    misses = admin.listTopics().names().get().contains(topic) ? 0 : misses + 1;
                    if (misses == 0) admin.deleteRecords(writeAndCommit(admin, producer, topic, 20)).all().get(5, TimeUnit.SECONDS);
                } catch (ExecutionException | TimeoutException error) {
                    System.err.println(error);
                }
            }
        }
    }

    /** Returns the records that the group has committed. */
    static Map<TopicPartition, RecordsToDelete> writeAndCommit(Admin admin, Producer<String, String> producer, String topic, int count) throws Exception {
        List<Future<RecordMetadata>> sends = new ArrayList<>();
        for (int key = 0; key < count; key++) sends.add(producer.send(new ProducerRecord<>(topic, "key" + key, "value")));
        Map<TopicPartition, OffsetAndMetadata> commits = new HashMap<>();
        Map<TopicPartition, RecordsToDelete> committed = new HashMap<>();
        for (Future<RecordMetadata> send : sends) {
            TopicPartition partition = new TopicPartition(topic, send.get().partition());
            commits.put(partition, new OffsetAndMetadata(send.get().offset() + 1));
            committed.put(partition, RecordsToDelete.beforeOffset(send.get().offset() + 1));
        }
        admin.alterConsumerGroupOffsets(topic, commits).all().get();
        return committed;
    }

    static void electUnclean(Admin admin, String topic) throws Exception {
        while (true) {
            Set<TopicPartition> offline = new HashSet<>();
            for (var p : admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions()) {
                if (p.leader() == null || p.leader().isEmpty()) offline.add(new TopicPartition(topic, p.partition()));
            }
            if (offline.isEmpty()) return;
            admin.electLeaders(ElectionType.UNCLEAN, offline).partitions().get();
            Thread.sleep(200);
        }
    }

    static SortedSet<String> snapshot(Admin admin) throws Exception {
        SortedSet<String> lines = new TreeSet<>();
        List<ConfigResource> resources = new ArrayList<>();
        Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
        Set<String> names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        for (TopicDescription topic : admin.describeTopics(names).allTopicNames().get().values()) {
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic.name()));
            topic.partitions().forEach(p -> ends.put(new TopicPartition(topic.name(), p.partition()), OffsetSpec.latest()));
        }
        admin.describeCluster().nodes().get().forEach(node -> resources.add(new ConfigResource(ConfigResource.Type.BROKER, node.idString())));
        admin.describeConfigs(resources).all().get().forEach((resource, config) ->
            config.entries().forEach(entry -> lines.add("setting " + resource.name() + " " + entry.name() + "=" + entry.value())));
        admin.listOffsets(ends).all().get().forEach((partition, end) -> lines.add("end " + partition + " " + end.offset()));
        admin.listGroups().all().get().forEach(group -> lines.add("group " + group.groupId()));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> lines.add("acl " + acl));
        return lines;
    }
}
