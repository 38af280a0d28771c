package dev.mosey.policy.place;

import dev.mosey.protocol.id.NodeName;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.UUID;

/** Selects the home for a job that was submitted to a node that stores no job records. */
public final class HomeSelector {
  private HomeSelector() {}

  /**
   * Returns the home for a submission key, or empty if there are no homes. Rendezvous hashing
   * spreads keys evenly, and removing a home does not affect the keys of the others.
   */
  public static Optional<NodeName> select(Collection<NodeName> homes, String key) {
    return homes.stream().max(Comparator.comparing(home -> hash(home + " " + key)));
  }

  private static UUID hash(String text) {
    return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
  }
}
