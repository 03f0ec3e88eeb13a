import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.BrokerIdNotRegisteredException;
import org.apache.kafka.common.errors.RetriableException;

/**
 * Performs one maintenance command, and waits until the cluster's metadata shows its result.
 *
 * <p>Usage: BOOTSTRAP COMMAND ARGUMENT... The last line of output is the evidence, or the reason for
 * a failure. Retries are unlimited, because the harness enforces the timeout.
 */
public class Maintenance {
    private static final String METADATA_VERSION = "metadata.version";
    static Admin admin;
    private static String lastStatus = "";

    interface Commands {
        String run(String command, List<String> args) throws Exception;
    }

    public static void main(String[] args) {
        execute(args, Maintenance::run);
    }

    static void execute(String[] args, Commands commands) {
        // Short timeouts make the client try another broker when a fault hits the one it uses.
        admin = Admin.create(Map.of(
            "bootstrap.servers", args[0],
            "request.timeout.ms", "5000",
            "default.api.timeout.ms", "15000",
            "socket.connection.setup.timeout.ms", "2000"));
        try {
            System.out.println(commands.run(args[1], List.of(args).subList(2, args.length)));
            System.exit(0);
        } catch (Exception e) {
            Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
            System.out.println(cause.getClass().getSimpleName() + ": " + cause.getMessage());
            System.exit(1);
        }
    }

    static String run(String command, List<String> args) throws Exception {
        return switch (command) {
            case "reassign" -> reassign(args.get(0), args.get(1), args.subList(2, args.size()));
            case "move" -> moveReplicas(args.get(0), Integer.parseInt(args.get(1)));
            case "elect" -> elect(args.get(0));
            case "await" -> awaitBroker(Integer.parseInt(args.get(0)));
            case "drain" -> drain(Integer.parseInt(args.get(0)));
            case "unregister" -> unregister(Integer.parseInt(args.get(0)));
            case "finalize" -> finalizeUpgrade();
            default -> throw new IllegalArgumentException("unknown command " + command);
        };
    }

    /** Assigns the given replicas or, without any, moves each replica to the next broker. */
    private static String reassign(String topic, String partition, List<String> given) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> partitions = partitions(Set.of(topic));
        TreeSet<Integer> ids = new TreeSet<>(brokers().keySet());
        partitions.values().forEach(info -> ids.addAll(replicas(info)));
        Map<TopicPartition, List<Integer>> plan = new HashMap<>();
        partitions.forEach((key, info) -> {
            if (partition.equals("all") || partition.equals("" + key.partition())) {
                plan.put(key, given.isEmpty()
                    ? replicas(info).stream().map(id -> Objects.requireNonNullElse(ids.higher(id), ids.first())).toList()
                    : given.stream().map(Integer::valueOf).toList());
            }
        });
        return apply(plan);
    }

    /** Moves each replica of a broker to the least loaded broker, in an unused rack if there is one. */
    private static String drain(int id) throws Exception {
        Map<Integer, Node> brokers = brokers();
        Set<String> topics = retry(() -> admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get());
        Map<TopicPartition, TopicPartitionInfo> partitions = partitions(topics);
        Map<Integer, Integer> load = new HashMap<>();
        partitions.values().forEach(info -> replicas(info).forEach(replica -> load.merge(replica, 1, Integer::sum)));
        Map<TopicPartition, List<Integer>> plan = new HashMap<>();
        partitions.forEach((key, info) -> {
            List<Integer> replicas = new ArrayList<>(replicas(info));
            if (!replicas.contains(id)) {
                return;
            }
            Set<String> racks = info.replicas().stream().filter(node -> node.id() != id).map(Node::rack).collect(Collectors.toSet());
            Node next = brokers.values().stream()
                .filter(node -> !replicas.contains(node.id()))
                .min(Comparator.comparing((Node node) -> racks.contains(node.rack()))
                    .thenComparing(node -> load.getOrDefault(node.id(), 0)))
                .orElseThrow(() -> new IllegalStateException("no other broker can take " + key + "; add a broker first"));
            replicas.set(replicas.indexOf(id), next.id());
            load.merge(next.id(), 1, Integer::sum);
            plan.put(key, replicas);
        });
        return apply(plan);
    }

    private static String apply(Map<TopicPartition, List<Integer>> plan) throws Exception {
        Set<String> topics = plan.keySet().stream().map(TopicPartition::topic).collect(Collectors.toSet());
        Map<TopicPartition, TopicPartitionInfo> before = partitions(topics);
        Map<TopicPartition, Optional<NewPartitionReassignment>> request = new HashMap<>();
        plan.forEach((key, replicas) -> request.put(key, Optional.of(new NewPartitionReassignment(replicas))));
        retry(() -> admin.alterPartitionReassignments(request).all().get());
        await("the new replicas to catch up", () -> {
            Map<TopicPartition, TopicPartitionInfo> now = partitions(topics);
            return admin.listPartitionReassignments(plan.keySet()).reassignments().get().isEmpty()
                && plan.keySet().stream().allMatch(key -> replicas(now.get(key)).equals(plan.get(key)));
        });
        long moved = plan.keySet().stream()
            .flatMap(key -> plan.get(key).stream().filter(id -> !replicas(before.get(key)).contains(id)))
            .count();
        String partitions = plan.size() == 1 ? plan.keySet().iterator().next().toString() : plan.size() + " partitions";
        String copies = moved == 0 ? "changed only the replica order" : "moved " + moved + (moved == 1 ? " replica" : " replicas");
        return "reassigned " + partitions + ", which " + copies;
    }

    /** Moves each replica of a topic on a broker to the next of its log directories that work. */
    private static String moveReplicas(String topic, int id) throws Exception {
        Map<String, LogDirDescription> dirs = logDirs(id);
        TreeSet<String> paths = new TreeSet<>(dirs.keySet());
        Map<TopicPartitionReplica, String> plan = new HashMap<>();
        dirs.forEach((path, dir) -> dir.replicaInfos().forEach((key, replica) -> {
            if (key.topic().equals(topic) && !replica.isFuture()) {
                String next = Objects.requireNonNullElse(paths.higher(path), paths.first());
                plan.put(new TopicPartitionReplica(topic, key.partition(), id), next);
            }
        }));
        if (paths.size() < 2 || plan.isEmpty()) {
            throw new IllegalStateException("broker " + id + " has no replica that another working disk can take");
        }
        retry(() -> admin.alterReplicaLogDirs(plan).all().get());
        await("the replicas to move", () -> {
            Map<String, LogDirDescription> now = logDirs(id);
            return plan.entrySet().stream().allMatch(move -> isIn(now.get(move.getValue()), move.getKey()));
        });
        return "moved " + plan.size() + (plan.size() == 1 ? " replica" : " replicas") + " to another log directory";
    }

    private static boolean isIn(LogDirDescription dir, TopicPartitionReplica replica) {
        ReplicaInfo info = dir == null ? null : dir.replicaInfos().get(new TopicPartition(replica.topic(), replica.partition()));
        return info != null && !info.isFuture();
    }

    /** Returns the log directories of a broker that have not failed, by path. */
    private static Map<String, LogDirDescription> logDirs(int id) throws Exception {
        Map<String, LogDirDescription> dirs = new HashMap<>(retry(() -> admin.describeLogDirs(List.of(id)).descriptions().get(id).get()));
        dirs.values().removeIf(dir -> dir.error() != null);
        return dirs;
    }

    private static String elect(String topic) throws Exception {
        Set<TopicPartition> misplaced = withOtherLeader(topic);
        await("the preferred replicas to lead", () -> {
            admin.electLeaders(ElectionType.PREFERRED, misplaced).partitions().get();
            return Collections.disjoint(withOtherLeader(topic), misplaced);
        });
        return misplaced.size() == 1 ? "moved the leader of 1 partition" : "moved the leaders of " + misplaced.size() + " partitions";
    }

    private static Set<TopicPartition> withOtherLeader(String topic) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> partitions = partitions(Set.of(topic));
        partitions.values().removeIf(info -> info.leader() != null && info.leader().id() == replicas(info).get(0));
        return partitions.keySet();
    }

    private static String awaitBroker(int id) throws Exception {
        await("broker " + id + " to register", () -> brokers().containsKey(id));
        return "registered as broker " + id;
    }

    private static String unregister(int id) throws Exception {
        try {
            retry(() -> admin.unregisterBroker(id).all().get());
        } catch (ExecutionException e) {
            // An attempt that timed out may have succeeded.
            if (!(e.getCause() instanceof BrokerIdNotRegisteredException)) {
                throw e;
            }
        }
        await("broker " + id + " to leave", () -> !brokers().containsKey(id));
        return "unregistered";
    }

    /** The controller accepts a new level only if every node supports it, which proves their versions. */
    private static String finalizeUpgrade() throws Exception {
        FeatureMetadata features = retry(() -> admin.describeFeatures().featureMetadata().get());
        short from = features.finalizedFeatures().get(METADATA_VERSION).maxVersionLevel();
        short to = features.supportedFeatures().get(METADATA_VERSION).maxVersion();
        if (to <= from) {
            return METADATA_VERSION + " stays at level " + from + ", the newest that the broker supports";
        }
        Map<String, FeatureUpdate> update = Map.of(METADATA_VERSION, new FeatureUpdate(to, FeatureUpdate.UpgradeType.UPGRADE));
        retry(() -> admin.updateFeatures(update, new UpdateFeaturesOptions()).all().get());
        await("the new " + METADATA_VERSION, () ->
            admin.describeFeatures().featureMetadata().get().finalizedFeatures().get(METADATA_VERSION).maxVersionLevel() == to);
        return "raised " + METADATA_VERSION + " from level " + from + " to " + to;
    }

    private static Map<Integer, Node> brokers() throws Exception {
        Map<Integer, Node> brokers = new TreeMap<>();
        retry(() -> admin.describeCluster().nodes().get()).forEach(node -> brokers.put(node.id(), node));
        return brokers;
    }

    private static Map<TopicPartition, TopicPartitionInfo> partitions(Set<String> topics) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> partitions = new HashMap<>();
        retry(() -> admin.describeTopics(topics).allTopicNames().get()).forEach((name, topic) ->
            topic.partitions().forEach(info -> partitions.put(new TopicPartition(name, info.partition()), info)));
        return partitions;
    }

    private static List<Integer> replicas(TopicPartitionInfo info) {
        return info.replicas().stream().map(Node::id).toList();
    }

    static void await(String goal, Callable<Boolean> isReached) throws Exception {
        while (!retry(isReached)) {
            pause("waiting for " + goal);
        }
    }

    static <T> T retry(Callable<T> request) throws Exception {
        while (true) {
            try {
                return request.call();
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof RetriableException)) {
                    throw e;
                }
                pause("retrying after " + e.getCause());
            }
        }
    }

    private static void pause(String status) throws InterruptedException {
        if (!status.equals(lastStatus)) {
            System.out.println(status);
        }
        lastStatus = status;
        Thread.sleep(200);
    }
}
