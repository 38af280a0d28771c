package dev.mosey.node.admission;

import dev.mosey.node.home.Home;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.software.CopyQueue;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.software.MachineZone;
import dev.mosey.node.software.ProgramChecksums;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.LocalSystem;
import dev.mosey.node.software.store.PublicAccess;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.node.software.store.SnapshotStore;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.eligibility.Steps;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.SearchPath;
import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.NullUnmarked;
import org.jspecify.annotations.Nullable;

/**
 * Records in a new job which software it gets: a snapshot, or each host's with the facts to compare
 * it.
 */
@NullUnmarked
public final class SoftwareChoice {

  /** Each host computes the checksums of this many programs per job. */
  private static final int COMPARED_PROGRAMS_MAX = 40;

  /** The job, and a warning for its submitter. */
  public record Result(JobSpec spec, @Nullable String warning) {}

  private final NodeName self;
  private final @Nullable SoftwareService service;
  private final Consumer<String> onSubmitted;
  private final Users users;

  private final Supplier<Boolean> hasDiskSpace;

  private final MachineZone zone = new MachineZone(Path.of("/"));
  private final ProgramChecksums checksums = new ProgramChecksums();

  /** Creates the step. The service is null if this node cannot take snapshots. */
  public SoftwareChoice(
      NodeName self,
      @Nullable SoftwareService service,
      Consumer<String> onSubmitted,
      Users users,
      Supplier<Boolean> hasDiskSpace) {
    this.self = self;
    this.service = service;
    this.onSubmitted = onSubmitted;
    this.users = users;

    this.hasDiskSpace = hasDiskSpace;
  }

  /** Applies the tune. A job that is submitted from inside a snapshot stays in it by default. */
  public static JobSpec withDefault(JobSpec spec, Map<String, String> environment, Tunes tunes) {
    if (spec.kind() != Kind.COMMAND || Steps.isStep(spec)) {
      if (spec.options().usesHomeSystem()) {
        throw ApiException.refused(
            "--system home does not apply to Java programs or to commands beside a task",
            "omit --system");
      }
      return spec;
    }
    boolean isHome =
        tunes.text(Tune.SYSTEM).equals("home")
            || environment.containsKey(JobSoftware.SNAPSHOT_VARIABLE);
    return isHome && !spec.options().has(OptionKey.SYSTEM)
        ? spec.toBuilder().options(spec.options().withHomeSystem()).build()
        : spec;
  }

  /**
   * Completes a job. With {@code --system home}, this must run on its home; blocks.
   *
   * @param announces whether the hosts should start to fetch the snapshot from this node
   */
  public Result apply(
      JobSpec spec, Map<String, String> environment, JobScan scan, boolean announces) {
    if (Steps.isStep(spec)) {
      return new Result(spec, null);
    }

    if (!spec.options().usesHomeSystem()) {
      return result(
          spec,
          spec.options()
              .withSubmitterSoftware(
                  zone.current(),
                  checksums.describe(
                      installedPrograms(spec, scan, _ -> true).stream()
                          .limit(COMPARED_PROGRAMS_MAX)
                          .toList())),
          /* warning= */ null);
    }
    String alternative =
        "submit with " + (spec.slurm() == null ? "--system host" : "MOSEY_SYSTEM=host");
    if (service == null) {
      throw ApiException.refused(
          "another machine stands in for " + self + ", and lacks its software", alternative);
    }
    try {
      String obstacle =
          findObstacle(
              installedPrograms(spec, scan, JobScan.Program::isCertain),
              service.settings().exclude(),
              spec.slurm() != null);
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
      if (announces) {
        onSubmitted.accept(result.spec().options().snapshot());
      }
      String warning = uncertainMatchWarning(spec, scan, service.settings().exclude());
      return warning == null
          ? result
          : new Result(
              result.spec(),
              result.warning() == null ? warning : result.warning() + "; " + warning);
    } catch (IOException e) {
      if (!hasDiskSpace.get()) {
        throw ApiException.of(Home.diskFullRefusal(self));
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
    for (String directory : environment.getOrDefault("PATH", SearchPath.DEFAULT).split(":")) {
      try {
        for (Path file :
            system.restrictedPrograms(Path.of(directory).normalize(), snapshot, ownsSnapshots())) {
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
  public boolean isInSnapshot(JobSpec spec, String path) {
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

  private boolean ownsSnapshots() {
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
              PublicAccess.isRunnableInCopy(file, ownsSnapshots())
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

  private static List<String> installedPrograms(
      JobSpec spec, JobScan scan, Predicate<JobScan.Program> filter) {
    List<String> exports = ExportRules.toMount(spec.exports(), /* sharesDirectory= */ false);
    return scan.programs().stream()
        .filter(filter.and(JobScan.Program::isInstalled))
        .map(JobScan.Program::path)
        .filter(path -> !ExportRules.isWithinAny(path, exports))
        .distinct()
        .toList();
  }

  /** Warns of a program that would keep the job at home if it were certain to run. */
  private @Nullable String uncertainMatchWarning(JobSpec spec, JobScan scan, List<String> excluded)
      throws IOException {
    // A live job cannot run setuid programs either.
    String fix =
        spec.slurm() == null
            ? "submit with --system host --move never"
            : "submit with MOSEY_SYSTEM=host MOSEY_MOVE=never";
    String obstacle =
        findObstacle(
            installedPrograms(spec, scan, program -> !program.isCertain()),
            excluded,
            spec.slurm() != null);
    if (obstacle != null) {
      return obstacle + "; if the job runs it, " + fix;
    }
    return scan.isComplete()
        ? null
        : "the job's scripts were not fully checked; if they run snaps or setuid programs, " + fix;
  }

  /** Gives a stored job the software that is installed now; blocks. */
  public Result renew(JobSpec spec, Map<String, String> environment, JobScan scan) {
    JobOptions options =
        spec.options().with(OptionKey.SNAPSHOT, null).with(OptionKey.KEPT_HOME, null);
    JobSpecBuilder builder = spec.toBuilder().options(options);
    if (spec.options().keptHomeReason() != null && options.liveIfPossible()) {
      builder.move(MoveMode.LIVE).options(options.withLiveObstacle(null));
    }
    Map<String, String> outsideSnapshot = new HashMap<>(environment);
    outsideSnapshot.remove(JobSoftware.SNAPSHOT_VARIABLE);
    return apply(builder.build(), outsideSnapshot, scan, /* announces= */ true);
  }

  /** Returns a warning if the software has changed since the job's snapshot, or null; blocks. */
  public @Nullable String outdatedWarning(JobSpec spec) {
    String snapshot = spec.options().snapshot();
    try {
      return snapshot == null
              || service == null
              || (service.beforeInstallation() == null && service.current().id().equals(snapshot))
          ? null
          : "the software on "
              + self
              + " has changed, but the job keeps its earlier snapshot; use 'mosq retry"
              + " --current-software' for the software installed now";
    } catch (IOException e) {
      return "cannot check whether the job's software is outdated: " + CopyQueue.describe(e);
    }
  }
}
