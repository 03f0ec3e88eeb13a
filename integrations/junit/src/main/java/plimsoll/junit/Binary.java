package plimsoll.junit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;

/** Finds the plimsoll program: {@code $PLIMSOLL_BINARY}, the one in this jar, or the one on the PATH. */
final class Binary {
    private static String found = System.getenv("PLIMSOLL_BINARY");

    private Binary() {}

    static synchronized String find() throws IOException {
        if (found == null || found.isEmpty()) {
            String platform = System.getProperty("os.name") + "-" + System.getProperty("os.arch");
            try (InputStream bundled = Binary.class.getResourceAsStream(platform.toLowerCase(Locale.ROOT))) {
                found = bundled == null ? "plimsoll" : extract(bundled).toString();
            }
        }
        return found;
    }

    private static Path extract(InputStream bundled) throws IOException {
        Path directory = Files.createTempDirectory("plimsoll");
        Path file = directory.resolve("plimsoll");
        directory.toFile().deleteOnExit();
        file.toFile().deleteOnExit();
        Files.copy(bundled, file);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
    }
}
