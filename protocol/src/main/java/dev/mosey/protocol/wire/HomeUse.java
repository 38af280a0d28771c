package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.HostId;
import java.util.List;
import java.util.Map;

/**
 * The users' recent usage at one home, spread by gossip for fair share and user limits.
 *
 * @param home the node and its current session
 * @param seq increases with every change in this session
 * @param users the decayed core-seconds per user, limited to the heaviest users
 * @param loads each user's running and pending work; empty if no limits are set or the node
 *     predates them
 * @param next the job that would start next; null if there is none or the node does not report it
 * @param guests the tasks that this node runs for other homes; older nodes report none
 */
public record HomeUse(
    HostId home,
    long seq,
    Map<String, Double> users,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, UserLoad> loads,
    @JsonInclude(JsonInclude.Include.NON_NULL) NextJob next,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<GuestLoad> guests) {
  /** Copies the maps. */
  public HomeUse {
    users = users == null ? Map.of() : Map.copyOf(users);
    loads = loads == null ? Map.of() : Map.copyOf(loads);
    guests = guests == null ? List.of() : List.copyOf(guests);
  }

  /** Creates an entry for a node that runs no tasks of other homes. */
  public HomeUse(
      HostId home, long seq, Map<String, Double> users, Map<String, UserLoad> loads, NextJob next) {
    this(home, seq, users, loads, next, List.of());
  }

  /** Creates an entry for a home that has no job to start. */
  public HomeUse(HostId home, long seq, Map<String, Double> users, Map<String, UserLoad> loads) {
    this(home, seq, users, loads, /* next= */ null);
  }
}
