package dev.mosey.node.handover.service;

import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.protocol.id.ProcessId;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;

/** Remembers the users whose newest job from this node has another home. Thread-safe. */
@NullMarked
public final class LastHandovers {
  private record Stored(Map<String, ProcessId> jobsByUser) {}

  private final JsonFile<Stored> file;
  private volatile Map<String, ProcessId> jobsByUser;

  public LastHandovers(Path path) {
    file = new JsonFile<>(path, Stored.class);
    jobsByUser = file.read().map(Stored::jobsByUser).orElse(Map.of());
  }

  public Optional<ProcessId> of(String user) {
    return Optional.ofNullable(jobsByUser.get(user));
  }

  /** Records a job, or with an empty value that the user's newest job is this node's; blocks. */
  public synchronized void set(String user, Optional<ProcessId> job) {
    Map<String, ProcessId> changed = new HashMap<>(jobsByUser);
    changed.compute(user, (_, _) -> job.orElse(null));
    jobsByUser = Map.copyOf(changed);
    file.write(new Stored(changed));
  }
}
