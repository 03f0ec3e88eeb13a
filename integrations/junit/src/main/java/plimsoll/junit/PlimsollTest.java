package plimsoll.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Gives the tests of a class a {@link KafkaCluster} parameter.
 *
 * <p>Classes with the same options share a cluster until the JVM exits, and their tests run one at a time. Each test
 * starts without faults, and is checked only for its own records. A system property such as
 * {@code -Dplimsoll.system=kafka} sets an option that the annotation does not.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@ExtendWith(PlimsollExtension.class)
@ResourceLock("plimsoll")
public @interface PlimsollTest {
    /** The system, such as {@code kafka} or {@code kafka:4.1.0}. The default is the built-in broker. */
    String system() default "";

    /** The number of brokers. The default is three. */
    int nodes() default 0;

    /** Other options of {@code plimsoll up}, such as {@code "min-insync=1"}. */
    String[] settings() default {};

    /** Whether topics are deleted after each test. Leave it off if clients outlive a test, as in Spring. */
    boolean deleteTopics() default false;
}
