package plimsoll.junit;

/** A fault that is in effect. It is healed at the end of a {@code try} block, or else of the test. */
public interface Fault extends AutoCloseable {
    /**
     * Heals the fault. If it was the last one, waits until every ISR is full.
     *
     * @throws PlimsollException if a request fault has hit no request
     */
    @Override
    void close();
}
