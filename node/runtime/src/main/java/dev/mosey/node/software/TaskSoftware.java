package dev.mosey.node.software;

import dev.mosey.node.files.daemon.GroupNamespaces;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs this host's tasks in their snapshots, or reports how its own programs differ from the
 * home's.
 */
public final class TaskSoftware implements JobSoftware {
  private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(1);
  private static final int REMEMBERED_JOBS_MAX = 1_000;

  /** Sends a difference to a job's home. */
  public interface Reporter {
    CompletableFuture<?> report(NodeName home, DifferenceLog.Difference difference);
  }

  private final NodeName self;
  private final SoftwareService service;
  private final Reporter reporter;
  private final MachineZone zone = new MachineZone(Path.of("/"));
  private final ProgramChecksums checksums = new ProgramChecksums();
  private final Map<JobId, List<String>> reportedPrograms = new ConcurrentHashMap<>();

  public TaskSoftware(NodeName self, SoftwareService service, Reporter reporter) {
    this.self = self;
    this.service = service;
    this.reporter = reporter;
  }

  @Override
  public @Nullable String prepare(JobId job, JobSpec spec) {
    String id = spec.options().snapshot();
    if (id == null) {
      if (spec.options().programs() != null && !job.home().equals(self)) {
        reportDifferences(job, spec.options().programs());
      }
      return null;
    }
    try {
      String obstacle = service.taskObstacle();
      if (obstacle == null && service.store().use(id) != null) {
        return null;
      }
      if (!isOwnSystem(spec)) {
        service.queue().report();
        return Objects.requireNonNullElse(
            obstacle, NodeReasons.noCopy(spec.options().systemOf()).text());
      }
      if (service.current().id().equals(id)) {
        return null;
      }
      return obstacle != null
          ? "the software has changed since the submission, and " + obstacle
          : service.capture(id).join().orElse(null);
    } catch (IOException e) {
      return CopyQueue.describe(e);
    }
  }

  private boolean isOwnSystem(JobSpec spec) {
    return self.value().equals(spec.options().systemOf());
  }

  /** Waits for the home, so that it has the note before a short task ends. */
  private void reportDifferences(JobId job, String description) {
    List<String> programs = checksums.differences(description);
    if (programs.isEmpty() || programs.equals(reportedPrograms.get(job))) {
      return;
    }
    if (reportedPrograms.size() >= REMEMBERED_JOBS_MAX) {
      reportedPrograms.clear();
    }
    reporter
        .report(
            job.home(), new DifferenceLog.Difference(job.number(), programs, List.of(self.value())))
        .thenRun(() -> reportedPrograms.put(job, programs))
        .orTimeout(REPORT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .exceptionally(_ -> null)
        .join();
  }

  @Override
  public @Nullable View viewOf(@Nullable String id, JobSpec spec) throws IOException {
    if (id == null) {
      return null;
    }
    Snapshot snapshot = service.store().use(id);
    if (spec.options().snapshot() == null || isOwnSystem(spec)) {
      if (snapshot == null || service.taskObstacle() != null) {
        return null;
      }
    } else if (snapshot == null) {
      throw new IOException("its snapshot has just been deleted");
    }
    service.hostParts().updateDriver(snapshot);
    service.hostParts().updateHosts(snapshot);
    List<String> kept = new ArrayList<>(service.hostParts().keptPaths(snapshot));
    userDirectories(spec)
        .filter(path ->
            ExportRules.isWithinAny(path, snapshot.roots()) && !ExportRules.isSystemDirectory(path))
        .distinct()
        .forEach(kept::add);
    String homes = snapshot.installation();
    String own = SoftwareService.ownDirectory();
    return new View(
        service.store().rootOf(id),
        snapshot.roots(),
        kept,
        homes == null || own == null || homes.equals(own) ? Map.of() : Map.of(homes, own));
  }

  private static Stream<String> userDirectories(JobSpec spec) {
    Exports exports = spec.exports();
    List<String> paths = new ArrayList<>();
    if (exports != null) {
      paths.addAll(exports.directories());
      paths.addAll(exports.aliases().keySet());
      Stream.ofNullable(exports.homeAlias()).forEach(paths::add);
    }
    if (spec.origin() != null && !ExportRules.isWithinAny(spec.origin().path(), paths)) {
      paths.add(spec.origin().path());
    }
    return paths.stream();
  }

  @Override
  public Map<String, String> environmentOf(JobSpec spec, Map<String, String> submitted) {
    Map<String, String> environment =
        zone.applyTo(submitted, spec.options().timeZone(), spec.movesAsItIs());

    Map<String, String> changed = new HashMap<>(environment);
    changed.compute(SNAPSHOT_VARIABLE, (_, _) -> spec.options().snapshot());
    changed.compute(HOST_KEYS_VARIABLE, (_, _) -> service.keysOfTasks());
    // mosd-live creates a further user namespace, with one group.
    boolean canKeepGroups = spec.options().snapshot() != null && !spec.movesAsItIs();
    changed.compute(
        GroupNamespaces.VARIABLE,
        (_, _) -> canKeepGroups ? service.groups().holderOf(spec.user()) : null);
    return changed;
  }
}
