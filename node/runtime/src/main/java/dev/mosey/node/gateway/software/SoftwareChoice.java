package dev.mosey.node.gateway.software;

import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.query.NodeBlobs;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.home.Home;
import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.software.CopyQueue;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.software.MachineZone;
import dev.mosey.node.software.ProgramChecksums;
import dev.mosey.node.software.ProgramFinder;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.LocalSystem;
import dev.mosey.node.software.store.PublicAccess;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.node.software.store.SnapshotStore;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records in a new job which software it gets: a snapshot, or each host's with the facts to compare
 * it.
 */
public final class SoftwareChoice {

  /** A program on a stalled mount does not delay the submission further. */
  private static final long SEARCH_SECONDS = 1;

  /** The job, and a warning for its submitter. */
  public record Result(JobSpec spec, @Nullable String warning) {}

  private final NodeName self;
  private final @Nullable SoftwareService service;
  private final Consumer<String> onSubmitted;
  private final Users users;
  private final NodeBlobs blobs;
  private final Supplier<Boolean> hasDiskSpace;
  private final Executor blockingExecutor;
  private final MachineZone zone = new MachineZone(Path.of("/"));
  private final ProgramChecksums checksums = new ProgramChecksums();

  /** Creates the step. The service is null if this node cannot take snapshots. */
  public SoftwareChoice(
      NodeName self,
      @Nullable SoftwareService service,
      Consumer<String> onSubmitted,
      Users users,
      NodeBlobs blobs,
      Supplier<Boolean> hasDiskSpace,
      Executor blockingExecutor) {
    this.self = self;
    this.service = service;
    this.onSubmitted = onSubmitted;
    this.users = users;
    this.blobs = blobs;
    this.hasDiskSpace = hasDiskSpace;
    this.blockingExecutor = blockingExecutor;
  }

  /** Applies the tune. A job that is submitted from inside a snapshot stays in it by default. */
  public static JobSpec withDefault(
      JobSpec spec, @Nullable Map<String, String> environment, Tunes tunes) {
    if (spec.kind() != Kind.COMMAND || isBeside(spec)) {
      if (spec.options().usesHomeSystem()) {
        throw ApiException.refused(
            "--system home does not apply to Java programs or to commands beside a task",
            "omit --system");
      }
      return spec;
    }
    boolean isHome =
        tunes.text(Tune.SYSTEM).equals("home")
            || (environment != null && environment.containsKey(JobSoftware.SNAPSHOT_VARIABLE));
    return isHome && !spec.options().has(OptionKey.SYSTEM)
        ? spec.toBuilder().options(spec.options().withHomeSystem()).build()
        : spec;
  }

  private static boolean isBeside(JobSpec spec) {
    return spec.attached() != null && spec.attached().beside() != null;
  }

  /** Completes a job. With {@code --system home}, this must run on its home; blocks. */
  public Result apply(JobSpec spec, Map<String, String> environment, boolean isDryRun) {
    if (isBeside(spec)) {
      return new Result(spec, null);
    }
    List<String> programs =
        CompletableFuture.supplyAsync(() -> findPrograms(spec, environment), blockingExecutor)
            .completeOnTimeout(List.of(), SEARCH_SECONDS, TimeUnit.SECONDS)
            .join();
    if (!spec.options().usesHomeSystem()) {
      return result(
          spec,
          spec.options().withSubmitterSoftware(zone.current(), checksums.describe(programs)),
          /* warning= */ null);
    }
    String alternative =
        "submit with " + (spec.slurm() == null ? "--system host" : "MOSEY_SYSTEM=host");
    if (service == null) {
      throw ApiException.refused(
          "another machine stands in for " + self + ", and lacks its software", alternative);
    }
    try {
      String obstacle = findObstacle(programs, service.settings().exclude(), spec.slurm() != null);
      if (obstacle != null) {
        // A live job's user namespace would disable setuid on the home too.
        JobSpec plain =
            spec.options().liveIfPossible() ? LiveDefault.notLive(spec, obstacle) : spec;
        return result(
            plain,
            plain.options().keptHome(self, obstacle),
            NodeReasons.keptHome(self.value(), obstacle).text());
      }
      Result result = withSnapshot(spec, environment, service);
      if (!isDryRun) {
        onSubmitted.accept(result.spec().options().snapshot());
      }
      return result;
    } catch (IOException e) {
      if (!hasDiskSpace.get()) {
        throw JobsApi.toApiException(Home.diskFullRefusal(self));
      }
      if (e instanceof SnapshotStore.FullException) {
        throw ApiException.refused(
            e.getMessage(),
            "add directories to mosd.system.exclude on "
                + self
                + ", make more room, or "
                + alternative);
      }
      throw ApiException.refused(
          "cannot take a snapshot of " + self + ": " + CopyQueue.describe(e),
          "correct this, or " + alternative);
    }
  }

  private Result withSnapshot(
      JobSpec spec, Map<String, String> environment, SoftwareService snapshots) throws IOException {
    Snapshot inherited =
        snapshots.store().use(environment.getOrDefault(JobSoftware.SNAPSHOT_VARIABLE, ""));
    Snapshot snapshot = inherited != null ? inherited : snapshots.beforeInstallation();
    String warning =
        snapshot == null || inherited != null
            ? null
            : "a package manager is running on " + self + ", so the job uses the previous snapshot";
    if (snapshot == null) {
      snapshot = snapshots.current();
    }
    if (snapshots.store().use(snapshot.id()) == null) {
      snapshots.store().checkSize(snapshot);
      String failure = snapshots.queue().failureOf(snapshot.id());
      warning = failure == null ? null : "only " + self + " has the job's software: " + failure;
    }
    String omitted =
        inherited != null
            ? null
            : omittedProgramWarning(spec, environment, snapshots.system(), snapshot);
    if (omitted != null) {
      warning = warning == null ? omitted : warning + "; " + omitted;
    }
    return result(spec, spec.options().withSnapshot(self, snapshot.id()), warning);
  }

  /** A program that the job starts would silently run another version, later on {@code PATH}. */
  private @Nullable String omittedProgramWarning(
      JobSpec spec, Map<String, String> environment, LocalSystem system, Snapshot snapshot) {
    List<String> exports = ExportRules.toMount(spec.exports(), /* sharesDirectory= */ false);
    SortedSet<Path> omitted = new TreeSet<>();
    for (String directory : environment.getOrDefault("PATH", CommandLine.PATH_DEFAULT).split(":")) {
      try {
        for (Path file :
            system.restrictedPrograms(Path.of(directory).normalize(), snapshot, ownsCopies())) {
          if (!ExportRules.isWithinAny(file.toRealPath().toString(), exports)
              && users.callAs(
                  spec.user(),
                  () ->
                      Files.isExecutable(UserPath.of(file))
                          && Files.isReadable(UserPath.of(file.getParent())))) {
            omitted.add(file);
          }
        }
      } catch (IOException | InvalidPathException unusable) {
        // The submitter's shell skips such a directory too.
      }
    }
    return omitted.isEmpty()
        ? null
        : ("the job cannot run %s%s on your PATH, because a snapshot has only programs"
                + " that all users can run; use 'chmod a+rx', or mosd.system.exclude")
            .formatted(
                omitted.first(),
                omitted.size() == 1 ? "" : " and " + (omitted.size() - 1) + " more")
            .replaceAll("\\p{Cntrl}", "?");
  }

  /** True if the job's snapshot has the file; blocks. */
  public boolean isCopied(JobSpec spec, String path) {
    try {
      return spec.options().snapshot() != null
          && service != null
          && ExportRules.isWithinAny(path, service.settings().paths())
          && !ExportRules.isWithinAny(path, service.settings().exclude())
          && PublicAccess.isWorldReadable(Path.of(path));
    } catch (IOException removedMeanwhile) {
      return false;
    }
  }

  private static Result result(JobSpec spec, JobOptions options, @Nullable String warning) {
    return new Result(spec.toBuilder().options(options).build(), warning);
  }

  private boolean ownsCopies() {
    return users == Users.SINGLE_USER;
  }

  private @Nullable String findObstacle(
      List<String> programs, List<String> excluded, boolean isSlurm) throws IOException {
    for (String program : programs) {
      Path file = Path.of(program).toRealPath();
      int mode = (int) Files.getAttribute(file, "unix:mode");
      String obstacle =
          SnapshotRules.programObstacle(
              program,
              file.toString(),
              mode,
              PublicAccess.isRunnableInCopy(file, ownsCopies())
                  || ExportRules.isWithinAny(file.toString(), excluded));
      if (obstacle != null) {
        String directory =
            OutsidePaths.directoryFor(file.toString(), /* isDirectory= */ false, List.of());
        boolean wouldExportHelp =
            directory != null
                && SnapshotRules.programObstacle(
                        program, file.toString(), mode, /* isPublic= */ true)
                    == null;
        return wouldExportHelp
            ? obstacle + "; " + OutsidePaths.exportHint(List.of(directory), isSlurm)
            : obstacle;
      }
    }
    return null;
  }

  private List<String> findPrograms(JobSpec spec, Map<String, String> environment) {
    if (spec.kind() != Kind.COMMAND) {
      return List.of();
    }
    try {
      String script =
          spec.script() == null
              ? null
              : blobs.readStart(spec.script(), ProgramFinder.SCRIPT_BYTES_MAX);
      List<String> exports = ExportRules.toMount(spec.exports(), /* sharesDirectory= */ false);
      return users
          .callAs(
              spec.user(),
              () ->
                  ProgramFinder.find(
                      spec.command(),
                      script,
                      Path.of(spec.cwd()),
                      environment.getOrDefault("PATH", CommandLine.PATH_DEFAULT)))
          .stream()
          .filter(path -> !ExportRules.isWithinAny(path, exports))
          .toList();
    } catch (IOException | InvalidPathException unusable) {
      return List.of(); // The job reports an unknown user or an invalid path when it starts.
    }
  }
}
