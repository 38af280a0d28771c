package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.load.TuneSet;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges the record that all nodes share. A node sends a request to each node that it meets, and
 * to a random member every second, so a lost message is soon replaced. It also sends its own row to
 * some members when that changes. Merging a row twice has no effect.
 *
 * @param known in a request, the fingerprints of the sender's rows; otherwise null
 * @param nodes rows to merge; in a reply, those whose fingerprints the request lacked
 * @param tunes in a reply, the sender's tunes; otherwise null
 */
@NullMarked
@JsonInclude(JsonInclude.Include.NON_NULL)
public record RecordSync(
    @Nullable List<Long> known, List<NodeRecord> nodes, @Nullable TuneSet tunes)
    implements WireMessage {
  /** The capability of nodes that understand this message, and write their own rows. */
  public static final String CAPABILITY = "cluster-record";

  /** Copies the lists. */
  public RecordSync {
    known = known == null ? null : List.copyOf(known);
    nodes = List.copyOf(nodes);
  }
}
