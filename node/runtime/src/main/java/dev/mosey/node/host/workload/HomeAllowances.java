package dev.mosey.node.host.workload;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.CheckpointAllowance;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers the space that each home has announced for checkpoints. Thread-safe. */
public final class HomeAllowances {
  private final Map<NodeName, CheckpointAllowance> byHome = new ConcurrentHashMap<>();

  /** Records the allowance in a home's orders, which is null from older versions. */
  public void update(NodeName home, CheckpointAllowance allowance) {
    byHome.compute(home, (_, _) -> allowance);
  }

  /** Returns empty for a home of an older version, which cannot store a chain of images. */
  public Optional<CheckpointAllowance> of(NodeName home) {
    return Optional.ofNullable(byHome.get(home));
  }
}
