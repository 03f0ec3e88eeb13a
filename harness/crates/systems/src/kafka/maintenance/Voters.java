import java.io.Reader;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.DuplicateVoterException;
import org.apache.kafka.common.errors.VoterNotFoundException;

/** Adds the commands that change a dynamic quorum (KIP-853) to {@link Maintenance}. It needs Kafka 3.9. */
public class Voters {
    public static void main(String[] args) {
        Maintenance.execute(args, Voters::run);
    }

    private static String run(String command, List<String> args) throws Exception {
        return switch (command) {
            case "add-voter" -> add(new Controller(Path.of(args.get(0))));
            case "replace-voter" -> replace(new Controller(Path.of(args.get(0))));
            case "remove-voter" -> remove(Integer.parseInt(args.get(0)));
            default -> Maintenance.run(command, args);
        };
    }

    /** What a controller's settings and storage say about it, as Kafka's own tool reads them. */
    private static class Controller {
        final int id;
        final Uuid directory;
        final RaftVoterEndpoint endpoint;

        Controller(Path settingsFile) throws Exception {
            Properties settings = load(settingsFile);
            id = Integer.parseInt(settings.getProperty("node.id"));
            String dir = settings.getProperty("metadata.log.dir", settings.getProperty("log.dirs"));
            directory = Uuid.fromString(load(Path.of(dir, "meta.properties")).getProperty("directory.id"));
            String name = settings.getProperty("controller.listener.names");
            String[] address = Arrays.stream(settings.getProperty("listeners").split(","))
                .filter(listener -> listener.startsWith(name + "://"))
                .findFirst().orElseThrow().substring(name.length() + 3).split(":");
            endpoint = new RaftVoterEndpoint(name, address[0], Integer.parseInt(address[1]));
        }

        boolean isAmong(List<QuorumInfo.ReplicaState> replicas) {
            return replicas.stream().anyMatch(replica -> replica.replicaId() == id && replica.replicaDirectoryId().equals(directory));
        }
    }

    private static String add(Controller controller) throws Exception {
        Maintenance.await("controller " + controller.id + " to become a voter", () -> {
            QuorumInfo quorum = quorum();
            if (controller.isAmong(quorum.observers())) {
                change(() -> Maintenance.admin.addRaftVoter(controller.id, controller.directory, Set.of(controller.endpoint)).all().get());
            }
            return controller.isAmong(quorum.voters());
        });
        return "became a voter; the voters are " + voterIds();
    }

    private static String remove(int id) throws Exception {
        Uuid directory = directoryOf(id).orElseThrow(() -> new IllegalStateException("controller " + id + " is not a voter"));
        Maintenance.await("controller " + id + " to leave the quorum", () -> {
            change(() -> Maintenance.admin.removeRaftVoter(id, directory).all().get());
            return directoryOf(id).isEmpty();
        });
        return "left the quorum; the voters are " + voterIds();
    }

    /** Does nothing unless the quorum lists the controller with a disk that it no longer has. */
    private static String replace(Controller controller) throws Exception {
        Optional<Uuid> listed = directoryOf(controller.id);
        if (listed.isEmpty() || listed.get().equals(controller.directory)) {
            return "the voters stay " + voterIds();
        }
        Maintenance.await("controller " + controller.id + " to follow the quorum", () -> controller.isAmong(quorum().observers()));
        remove(controller.id);
        return add(controller);
    }

    /** An attempt that timed out may have succeeded, so the next one can find nothing to do. */
    private static void change(Callable<Void> request) throws Exception {
        try {
            request.call();
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof DuplicateVoterException || e.getCause() instanceof VoterNotFoundException)) {
                throw e;
            }
        }
    }

    private static Optional<Uuid> directoryOf(int id) throws Exception {
        return quorum().voters().stream().filter(voter -> voter.replicaId() == id).map(QuorumInfo.ReplicaState::replicaDirectoryId).findFirst();
    }

    private static List<Integer> voterIds() throws Exception {
        return quorum().voters().stream().map(QuorumInfo.ReplicaState::replicaId).sorted().toList();
    }

    private static QuorumInfo quorum() throws Exception {
        return Maintenance.retry(() -> Maintenance.admin.describeMetadataQuorum().quorumInfo().get());
    }

    private static Properties load(Path file) throws Exception {
        Properties properties = new Properties();
        try (Reader reader = Files.newBufferedReader(file)) {
            properties.load(reader);
        }
        return properties;
    }
}
