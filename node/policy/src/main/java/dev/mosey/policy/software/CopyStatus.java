package dev.mosey.policy.software;

import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.stream.Stream;

/**
 * The state of a node's copy of a snapshot. Nodes gossip it among the free resources of their load
 * reports, which older nodes pass on unchanged.
 *
 * @param percent the progress of a copy that is under way
 */
public record CopyStatus(String home, String snapshot, State state, int percent) {
  private static final String PREFIX = "snapshot:";

  /** Nodes exchange these names. */
  public enum State {
    COPYING,
    READY,
    FAILED
  }

  /** Returns the states in a load report's free resources. */
  public static List<CopyStatus> listIn(Resources free) {
    List<CopyStatus> copies = new ArrayList<>();
    entriesIn(free)
        .forEach((name, amount) -> {
          String[] fields = name.split(":");
          Stream.of(State.values())
              .filter(state -> state.name().equals(fields[3]))
              .forEach(state ->
                  copies.add(new CopyStatus(fields[1], fields[2], state, amount.intValue() - 1)));
        });
    return copies;
  }

  /** Returns only the entries that describe copies. */
  public static SortedMap<String, Double> entriesIn(Resources free) {
    return free.amounts().subMap(PREFIX, PREFIX + Character.MAX_VALUE);
  }

  /** Encodes states for a load report, which cannot carry an amount of 0. */
  public static Resources toResources(Collection<CopyStatus> copies) {
    Map<String, Double> amounts = new HashMap<>();
    copies.forEach(copy ->
        amounts.put(
            PREFIX + copy.home + ":" + copy.snapshot + ":" + copy.state, copy.percent + 1.0));
    return Resources.of(amounts);
  }

  /** Describes the state next to the node's name. */
  public String describe() {
    return switch (state) {
      case COPYING -> "copying the software of " + home + " (" + percent + "%)";
      case READY -> "has the software of " + home;
      case FAILED -> "cannot copy the software of " + home + "; 'mosctl systems' shows why";
    };
  }
}
