package plimsoll.junit;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Implements {@link PlimsollTest}. */
final class PlimsollExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {
    private static final String PROPERTY_PREFIX = "plimsoll.";
    private static final Namespace NAMESPACE = Namespace.create(PlimsollExtension.class);
    // The clusters stop by themselves after the JVM, so Spring's shutdown hook can still close its clients.
    private static final Map<Map<String, String>, KafkaCluster> CLUSTERS = new HashMap<>();

    static synchronized KafkaCluster cluster(Class<?> testClass) {
        CLUSTERS.values().removeIf(cluster -> !cluster.process.isRunning());
        return CLUSTERS.computeIfAbsent(options(annotation(testClass)), KafkaCluster::new);
    }

    private static PlimsollTest annotation(Class<?> testClass) {
        for (Class<?> type = testClass; type != null; type = type.getEnclosingClass()) {
            var found = AnnotationSupport.findAnnotation(type, PlimsollTest.class);
            if (found.isPresent()) {
                return found.get();
            }
        }
        throw new PlimsollException(testClass.getName() + " has no cluster; annotate it with @PlimsollTest");
    }

    private static Map<String, String> options(PlimsollTest test) {
        Map<String, String> options = new TreeMap<>();
        options.put("out", Files.exists(Path.of("pom.xml")) ? "target/plimsoll" : "build/plimsoll");
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.startsWith(PROPERTY_PREFIX)) {
                options.put(name.substring(PROPERTY_PREFIX.length()), System.getProperty(name));
            }
        }
        if (!test.system().isEmpty()) {
            options.put("system", test.system());
        }
        if (test.nodes() != 0) {
            options.put("nodes", String.valueOf(test.nodes()));
        }
        for (String setting : test.settings()) {
            String[] pair = setting.split("=", 2);
            options.put(pair[0], pair.length == 2 ? pair[1] : "true");
        }
        return options;
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == KafkaCluster.class;
    }

    @Override
    public KafkaCluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster(context.getRequiredTestClass());
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        context.getStore(NAMESPACE).put(KafkaCluster.class, cluster(context.getRequiredTestClass()));
    }

    @Override
    public void afterEach(ExtensionContext context) {
        KafkaCluster cluster = context.getStore(NAMESPACE).remove(KafkaCluster.class, KafkaCluster.class);
        if (cluster == null) {
            return;
        }
        try {
            // A test proves nothing if the built-in broker lacked something that a client asked for.
            cluster.process.request(Map.of("supported", true));
            cluster.heal();
        } finally {
            cluster.reset(annotation(context.getRequiredTestClass()).deleteTopics(), report -> {
                if (context.getExecutionException().isPresent()) {
                    print(context.getDisplayName(), report);
                }
            });
        }
    }

    private static void print(String test, Report report) {
        String faults = report.timeline().isEmpty() ? "none" : String.join("\n", report.timeline());
        System.err.printf("Faults during %s:%n%s%nReport: %s%n", test, faults, report.path());
    }
}
