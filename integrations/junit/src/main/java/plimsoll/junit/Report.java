package plimsoll.junit;

import com.google.gson.annotations.SerializedName;
import java.util.List;

/**
 * What became of the records that clients have sent during a test.
 *
 * @param result the result as every report names it, such as {@code passed} or {@code loss-permitted}
 * @param verdict whether the cluster kept its guarantees
 * @param acknowledged the number of records whose acknowledgment reached a client
 * @param duplicated the number of records that a client library's retries wrote more than once
 * @param lost the acknowledged records that no replica has
 * @param missing the number of records that were sent with {@code acks=0}, and that no replica has
 * @param summary the result, its cause and its fix as text
 * @param timeline one line for each fault since the previous check, with the numbers of requests that met it
 * @param path the HTML report
 */
public record Report(
        String result,
        Verdict verdict,
        long acknowledged,
        long duplicated,
        List<LostRecord> lost,
        long missing,
        String summary,
        List<String> timeline,
        @SerializedName("report") String path) {

    /** A loss that the settings permit, as with {@code acks=1}, is {@code VALID}. */
    public enum Verdict {
        @SerializedName("valid") VALID,
        @SerializedName("invalid") INVALID,
        @SerializedName("unknown") UNKNOWN
    }

    /** The position at which a broker acknowledged a record. */
    public record LostRecord(String topic, int partition, long offset) {}
}
