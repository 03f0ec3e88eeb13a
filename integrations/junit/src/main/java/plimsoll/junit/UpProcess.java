package plimsoll.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs {@code plimsoll up}, and exchanges JSON lines with it. It ends with the JVM at the latest. */
final class UpProcess {
    static final Gson GSON = new Gson();
    private static final int STOP_TIMEOUT_SECONDS = 120;

    final JsonObject greeting;
    private final Process child;
    private final Path log;
    private long logStart;

    UpProcess(Map<String, String> options) {
        try {
            List<String> command = new ArrayList<>(List.of(Binary.find(), "up", "--config=none"));
            options.forEach((name, value) -> command.add("--set=" + name + "=" + value));
            log = Files.createTempFile("plimsoll", ".log");
            log.toFile().deleteOnExit();
            child = new ProcessBuilder(command).redirectError(log.toFile()).start();
        } catch (IOException e) {
            throw new PlimsollException(
                    "cannot start plimsoll; put it on the PATH, or set PLIMSOLL_BINARY to its path: " + e.getMessage(), e);
        }
        greeting = exchange("");
    }

    boolean isRunning() {
        return child.isAlive();
    }

    JsonObject request(Map<String, ?> fields) {
        JsonObject response = exchange(GSON.toJson(fields) + "\n");
        if (!response.remove("ok").getAsBoolean()) {
            throw new PlimsollException(response.get("error").getAsString());
        }
        return response;
    }

    private synchronized JsonObject exchange(String request) {
        try {
            child.outputWriter(UTF_8).append(request).flush();
            String line = child.inputReader(UTF_8).readLine();
            if (line == null) {
                throw exited();
            }
            logStart = Files.size(log);
            return GSON.fromJson(line, JsonObject.class);
        } catch (IOException e) {
            throw exited();
        }
    }

    private PlimsollException exited() {
        close();
        try (var output = Files.newInputStream(log)) {
            output.skipNBytes(logStart);
            return new PlimsollException("plimsoll exited:\n" + new String(output.readAllBytes(), UTF_8).strip());
        } catch (IOException e) {
            return new PlimsollException("plimsoll exited", e);
        }
    }

    void close() {
        child.destroy();
        try {
            child.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        child.destroyForcibly();
    }
}
