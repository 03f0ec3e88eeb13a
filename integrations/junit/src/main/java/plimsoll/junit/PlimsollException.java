package plimsoll.junit;

/** The cluster could not do what the test asked. This says nothing about the code under test. */
public final class PlimsollException extends RuntimeException {
    private static final long serialVersionUID = 1;

    PlimsollException(String message) {
        super(message);
    }

    PlimsollException(String message, Throwable cause) {
        super(message, cause);
    }
}
