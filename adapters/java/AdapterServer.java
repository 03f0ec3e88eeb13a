import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.lang.reflect.Proxy;
import java.net.ProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.*;
import java.nio.channels.spi.AbstractSelector;
import java.nio.channels.spi.SelectorProvider;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.*;
import java.util.concurrent.*;
import javax.management.*;
import jdk.net.ExtendedSocketOptions;

/** Runs one adapter for each connection to the socket that is its stdin. shared/stand_in.rs has the format. */
public final class AdapterServer {
    /** The library's threads inherit the session of the thread that creates their client. */
    private static final InheritableThreadLocal<Session> CURRENT = new InheritableThreadLocal<>();

    public static void main(String[] arguments) throws IOException {
        UserPrincipal owner = Files.getOwner(Path.of("/proc/self"));
        // The owner waits for this line. Taking the socket may close stderr.
        System.err.println("serving");
        ServerSocketChannel server = (ServerSocketChannel) System.inheritedChannel();
        PrintStream log = new PrintStream(new SessionLog(), true, UTF_8);
        System.setOut(log);
        System.setErr(log);
        Thread.currentThread().setUncaughtExceptionHandler(AdapterServer::halt);
        while (true) {
            SocketChannel connection = server.accept();
            // An abstract socket has no permissions, and the settings of a client can load code.
            if (connection.getOption(ExtendedSocketOptions.SO_PEERCRED).user().equals(owner)) {
                start("requests", new Session(connection)::serve);
            } else {
                connection.close();
            }
        }
    }

    private static Thread start(String name, Task task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (Throwable error) {
                halt(Thread.currentThread(), error);
            }
        }, name);
        thread.start();
        return thread;
    }

    /** A session without one of its threads would look like a library that hangs. */
    private static void halt(Thread thread, Throwable error) {
        Runtime.getRuntime().halt(Adapter.FAILURE);
    }

    private interface Task {
        void run() throws InterruptedException;
    }

    /** Takes the place of an adapter's process. */
    private static final class Session implements Adapter.Host {
        private static final byte STDOUT = 1, STDERR = 2, EXIT = 3;
        /** The log is dropped while this many frames wait, because all sessions share the heap. */
        private static final int BACKLOG_MAX = 10_000;
        private static final long INTERRUPT_INTERVAL_MS = 100;

        private final SocketChannel connection;
        private final BlockingQueue<String> input = new LinkedBlockingQueue<>();
        /** A thread that logs holds a lock of the whole JVM, so it must not wait for the stand-in. */
        private final BlockingQueue<ByteBuffer> output = new LinkedBlockingQueue<>();
        private final List<SocketChannel> sockets = new ArrayList<>();
        private volatile boolean hasExited;

        Session(SocketChannel connection) {
            this.connection = connection;
        }

        /** Runs an adapter until the stand-in is gone, and then frees all that it holds. */
        void serve() throws InterruptedException {
            CURRENT.set(this);
            Adapter adapter = new Adapter(this);
            Thread main = start("main", () -> adapter.run(arguments()));
            start("responses", this::write);
            read();
            exit(Adapter.FAILURE);
            // The library may swallow an interrupt.
            while (main.isAlive()) {
                main.interrupt();
                main.join(INTERRUPT_INTERVAL_MS);
            }
            adapter.release();
            closeQuietly(connection);
        }

        private List<String> arguments() {
            try {
                return List.of(take().split(" "));
            } catch (InterruptedException exited) {
                return List.of();
            }
        }

        private void read() {
            // The streams of a channel share a lock with its writes, and this reader does not.
            BufferedReader lines = new BufferedReader(Channels.newReader(connection, UTF_8));
            try {
                lines.lines().forEach(input::add);
            } catch (UncheckedIOException reset) {
                // The stand-in died before it had read everything.
            }
        }

        private void write() throws InterruptedException {
            try {
                ByteBuffer frame;
                do {
                    frame = output.take();
                    while (frame.hasRemaining()) {
                        connection.write(frame);
                    }
                } while (frame.get(0) != EXIT);
            } catch (IOException closed) {
                // The reader also notices that the stand-in is gone.
            }
        }

        @Override
        public String take() throws InterruptedException {
            if (hasExited) {
                throw new InterruptedException();
            }
            return input.take();
        }

        @Override
        public void print(String line) {
            enqueue(STDOUT, (line + "\n").getBytes(UTF_8));
        }

        void log(byte[] bytes) {
            if (output.size() < BACKLOG_MAX) {
                enqueue(STDERR, bytes);
            }
        }

        /** Disconnects the clients for good, so that they can neither flush, commit nor leave. */
        @Override
        public synchronized void exit(int code) {
            sockets.forEach(Session::disconnect);
            sockets.clear();
            enqueue(EXIT, new byte[] {(byte) code});
            hasExited = true;
        }

        private synchronized void enqueue(byte kind, byte[] body) {
            if (!hasExited) {
                output.add(ByteBuffer.allocate(1 + Integer.BYTES + body.length)
                        .put(kind).putInt(body.length).put(body).flip());
            }
        }

        synchronized SocketChannel own(SocketChannel socket) throws IOException {
            if (hasExited) {
                socket.close();
                throw new IOException("the session has ended");
            }
            sockets.removeIf(other -> !other.isOpen());
            sockets.add(socket);
            return socket;
        }

        /** The library notices the end of a stream at once, but a closed socket only after a timeout. */
        private static void disconnect(SocketChannel socket) {
            try {
                socket.shutdownOutput().shutdownInput();
            } catch (IOException | NotYetConnectedException error) {
                closeQuietly(socket);
            }
        }

        private static void closeQuietly(Closeable socket) {
            try {
                socket.close();
            } catch (IOException error) {
                // The socket is unusable either way.
            }
        }
    }

    /** Sends what a thread prints to its session. */
    private static final class SessionLog extends OutputStream {
        @Override
        public void write(int value) {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int start, int length) {
            Session session = CURRENT.get();
            if (session != null) {
                session.log(Arrays.copyOfRange(bytes, start, start + length));
            }
        }
    }

    /** Tells each session which sockets its clients open. The library has no way to close without a goodbye. */
    public static final class Network extends SelectorProvider {
        private final SelectorProvider real;

        public Network() throws ReflectiveOperationException {
            real = (SelectorProvider) Class.forName("sun.nio.ch.DefaultSelectorProvider").getMethod("get").invoke(null);
        }

        @Override
        public SocketChannel openSocketChannel() throws IOException {
            return CURRENT.get().own(real.openSocketChannel());
        }

        @Override
        public Channel inheritedChannel() throws IOException {
            return real.inheritedChannel();
        }

        @Override
        public AbstractSelector openSelector() throws IOException {
            return real.openSelector();
        }

        @Override
        public ServerSocketChannel openServerSocketChannel() throws IOException {
            return real.openServerSocketChannel();
        }

        @Override
        public DatagramChannel openDatagramChannel() throws IOException {
            return real.openDatagramChannel();
        }

        @Override
        public DatagramChannel openDatagramChannel(ProtocolFamily family) throws IOException {
            return real.openDatagramChannel(family);
        }

        @Override
        public Pipe openPipe() throws IOException {
            return real.openPipe();
        }
    }

    /** Discards MBeans. Those of clients with the same id would collide, and any that is left keeps its client alive. */
    public static final class NoJmx extends MBeanServerBuilder {
        @Override
        public MBeanServer newMBeanServer(String domain, MBeanServer outer, MBeanServerDelegate delegate) {
            return (MBeanServer) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {MBeanServer.class},
                    (server, method, arguments) -> method.getReturnType() == boolean.class ? Boolean.FALSE : null);
        }
    }
}
