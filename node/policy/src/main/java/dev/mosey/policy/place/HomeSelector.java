package dev.mosey.policy.place;

import dev.mosey.protocol.id.NodeName;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.UUID;

/** Chooses who keeps a job that was submitted to a node without books. */
public final class HomeSelector {
  private HomeSelector() {}

  /**
   * The home for a submission with this key; empty where there is none. Keys are spread evenly, and
   * each stays with its home for as long as that is there: another one that goes changes nothing.
   */
  public static Optional<NodeName> of(Collection<NodeName> homes, String key) {
    return homes.stream().max(Comparator.comparing(home -> mixed(home + " " + key)));
  }

  private static UUID mixed(String text) {
    return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
  }
}
