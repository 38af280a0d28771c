package dev.mosey.node.admission;

import dev.mosey.node.admission.Draft.Occasion;
import dev.mosey.node.host.step.MpiSettings;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Completes and checks a job before its home stores it. Submissions, forwarded jobs, updates and
 * retries all pass the same two lists. For a stored job, an entry acts if its inputs have changed.
 * The home then checks the rules that depend on its other jobs, such as quotas.
 */
public final class Admission {
  /**
   * How an entry depends on the submitter's files. This machine's files say nothing about a job
   * that works on a copy.
   */
  private enum FileUse {
    UNUSED,
    /** The entry reads the files, and has another way for a job that works on a copy. */
    OPTIONAL,
    /** The entry is skipped for a job that works on a copy. */
    REQUIRED
  }

  /** The steps that complete a job, in order. */
  private enum Step {
    /** Fixes the properties of the slots of {@code mosrun --spread}. */
    SLOTS(FileUse.UNUSED),
    /** Gives the job the fewest nodes that it accepts. */
    FEWEST_NODES(FileUse.UNUSED),
    /** Chooses the CPU architectures on which the job may run. */
    ARCHITECTURE(FileUse.UNUSED),
    /** Applies the tune {@code system}. */
    SYSTEM(FileUse.UNUSED),
    /** Plans the copy of the job's files for another home, or attaches the job to one here. */
    COPY(FileUse.OPTIONAL),
    /** Finds the nodes that share or can mount the working directory. */
    DIRECTORY(FileUse.REQUIRED),
    /** Adds nodes until the job fits. */
    NODE_COUNT(FileUse.UNUSED),
    /** Sets the amounts with which an exclusive job counts toward limits. */
    CHARGE(FileUse.UNUSED),
    /** Applies the tune {@code gpu-names}. */
    GPU_NAMES(FileUse.UNUSED),
    /** Chooses a snapshot, or records the facts to compare each host's software. */
    SOFTWARE(FileUse.REQUIRED),
    /** Resolves the stable trees. */
    STABLE_TREES(FileUse.OPTIONAL),
    /** Decides whether tasks get a thread count. */
    THREADS(FileUse.OPTIONAL),
    /** Records the MPI settings for which hosts must set no default. */
    MPI(FileUse.OPTIONAL),
    /** Records the paths that other nodes do not see. */
    OUTSIDE_PATHS(FileUse.REQUIRED),
    /** Keeps the user's options apart from the results of the steps above. */
    REQUEST(FileUse.UNUSED);

    final FileUse files;

    Step(FileUse files) {
      this.files = files;
    }
  }

  /** The checks of the complete job, in order. The first four refuse it, and the others warn. */
  private enum Check {
    /** The job fits into records and messages. */
    SIZE(FileUse.UNUSED),
    /** The homes of the job's dependencies are known. */
    DEPENDENCIES(FileUse.UNUSED),
    /** The home is new enough for the job's options. */
    HOME_VERSION(FileUse.UNUSED),
    /** The job's copy exists, and is kept for it. */
    COPY(FileUse.UNUSED),
    /** The job works on the same files as its dependencies. */
    DEPENDENCY_FILES(FileUse.UNUSED),
    /** The nodes that the job names exist. */
    NODE_NAMES(FileUse.UNUSED),
    /** The job's hosts accept its user. */
    ACCOUNT(FileUse.UNUSED),
    /** A job that gains hosts has had its directory checked. */
    DIRECTORY(FileUse.UNUSED),
    /** The job's commands exist. */
    COMMANDS(FileUse.REQUIRED),
    /** The job needs no ssh keys, groups or write access that it would lose. */
    IDENTITY(FileUse.REQUIRED),
    /** The directories of the output files exist. */
    OUTPUT_DIRECTORY(FileUse.REQUIRED),
    /** The job uses the values that it was given. */
    PLACEHOLDERS(FileUse.UNUSED),
    /** A retried job's snapshot is still the installed software. */
    SNAPSHOT(FileUse.REQUIRED);

    final FileUse files;

    Check(FileUse files) {
      this.files = files;
    }
  }

  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final boolean isHome;
  private final Supplier<CompletableFuture<Tunes>> currentTunes;
  private final NodeBlobs blobs;
  private final SubmitDirectoryCheck directories;
  private final SoftwareChoice software;
  private final CopyAdmission copies;
  private final Executor blockingExecutor;
  private final AccountCheck accounts;
  private final IdentityCheck identity;
  private final OutsidePathCheck outsidePaths;

  public Admission(
      ActorQueries queries,
      ClusterQueries cluster,
      boolean isHome,
      Supplier<CompletableFuture<Tunes>> currentTunes,
      NodeBlobs blobs,
      SubmitDirectoryCheck directories,
      SoftwareChoice software,
      CopyAdmission copies,
      Executor blockingExecutor) {
    this.queries = queries;
    this.cluster = cluster;
    this.isHome = isHome;
    this.currentTunes = currentTunes;
    this.blobs = blobs;
    this.directories = directories;
    this.software = software;
    this.copies = copies;
    this.blockingExecutor = blockingExecutor;
    this.accounts = new AccountCheck(cluster, directories.users(), blockingExecutor);
    this.identity = new IdentityCheck(directories, blockingExecutor);
    this.outsidePaths = new OutsidePathCheck(directories, blobs, blockingExecutor);
  }

  void register(Api api) {
    accounts.register(api);
  }

  /**
   * Builds a draft, which may block, and admits it. Fails with an {@link ApiException} to refuse.
   */
  CompletableFuture<Draft> admit(Function<Tunes, Draft> builder) {
    return currentTunes
        .get()
        .thenApplyAsync(tunes -> new Pass(builder.apply(tunes), tunes).run(), blockingExecutor);
  }

  /** The admission of one job. */
  private final class Pass {
    private final Draft draft;
    private final Tunes tunes;
    private final JobInputs inputs;
    private final NodeCounts nodeCounts;
    private boolean hasDirectoryWarning;

    Pass(Draft draft, Tunes tunes) {
      this.draft = draft;
      this.tunes = tunes;
      this.inputs = new JobInputs(draft, directories.users(), blobs, blockingExecutor);
      this.nodeCounts =
          draft.isNew() ? new NodeCounts(draft.request()) : NodeCounts.ofStoredJob(draft.spec());
    }

    Draft run() {
      for (Step step : Step.values()) {
        if (canRun(step.files) && applies(step)) {
          draft.setSpec(complete(step, draft.spec()));
        }
      }
      for (Check check : Check.values()) {
        if (canRun(check.files) && applies(check)) {
          draft.warn(verify(check, draft.spec()));
        }
      }
      return draft;
    }

    private boolean canRun(FileUse files) {
      return files != FileUse.REQUIRED || !isInCopy();
    }

    private boolean applies(Step step) {
      return switch (step) {
        case FEWEST_NODES, ARCHITECTURE, SYSTEM, STABLE_TREES, MPI -> draft.isNew();
        case SLOTS -> draft.spec().options().isSpread();
        case COPY -> CopyAdmission.concerns(draft);
        case DIRECTORY -> draft.isNew() && draft.handover() == null;
        case NODE_COUNT, CHARGE -> draft.setsPlacement();
        case GPU_NAMES -> draft.sets(JobSpec::resources);
        case SOFTWARE ->
            draft.renewsSoftware()
                || (draft.spec().options().usesHomeSystem() ? reachesHome() : draft.isNew());
        case THREADS -> draft.isNew() || ThreadDefault.setsCores(draft.request());
        case OUTSIDE_PATHS -> !hasDirectoryWarning && (draft.isNew() || exportsToOtherHosts());
        case REQUEST -> draft.isNew() || draft.spec().options().has(OptionKey.REQUESTED);
      };
    }

    private boolean applies(Check check) {
      // A slot runs no command of the user.
      if (check.files == FileUse.REQUIRED && draft.spec().options().isSpread()) {
        return false;
      }
      return switch (check) {
        case SIZE -> true;
        case COPY -> isInCopy() && !draft.is(Occasion.DRY_RUN, Occasion.UPDATE);
        case DEPENDENCY_FILES -> draft.sets(JobSpec::after) && !draft.spec().after().isEmpty();
        case DEPENDENCIES -> draft.sets(JobSpec::after);
        case HOME_VERSION -> draft.is(Occasion.SUBMISSION) && !cluster.isSelf(draft.home());
        case NODE_NAMES, ACCOUNT, DIRECTORY -> draft.setsNodeNames();
        case COMMANDS ->
            draft.isRetry()
                || (draft.spec().options().usesHomeSystem() ? reachesHome() : draft.isNew());
        case IDENTITY -> (draft.isNew() && isOnHome()) || exportsToOtherHosts();
        case OUTPUT_DIRECTORY -> reachesHome() || draft.isRetry();
        case PLACEHOLDERS -> draft.isNew();
        case SNAPSHOT -> draft.isRetry() && !draft.renewsSoftware();
      };
    }

    /** True once for each job: on its home, before it is stored. */
    private boolean reachesHome() {
      return isOnHome() && draft.base() == null;
    }

    /** A node that hands a job over has its files and software, so it stands in for the home. */
    private boolean isOnHome() {
      return (isHome && cluster.isSelf(draft.home())) || draft.handover() != null;
    }

    private boolean isInCopy() {
      return draft.spec().options().has(OptionKey.COPY_VIEW);
    }

    private boolean exportsToOtherHosts() {
      return draft.base() != null && draft.setsNodeNames() && draft.spec().exports() != null;
    }

    private JobSpec complete(Step step, JobSpec spec) {
      return switch (step) {
        case SLOTS -> SlotAdmission.complete(spec);
        case FEWEST_NODES -> nodeCounts.withFewestNodes(spec);
        case ARCHITECTURE ->
            ArchitectureChoice.apply(spec, System.getProperty("os.arch"), cluster.nodes());
        case SYSTEM -> SoftwareChoice.withDefault(spec, inputs.environment(), tunes);
        case COPY -> copies.complete(draft, inputs, tunes.partners());
        case DIRECTORY -> withDirectory(spec);
        case NODE_COUNT -> withEnoughNodes(spec);
        case CHARGE -> NodeRequirements.withChargedCores(spec, cluster.nodes());
        case GPU_NAMES -> SubmitRules.withGpuNames(spec, tunes);
        case SOFTWARE -> withSoftware(spec);
        case STABLE_TREES ->
            warned(StableChoice.apply(spec, inputs.environment(), tunes, directories.users()));
        case THREADS -> ThreadDefault.apply(draft.request(), spec, inputs);
        case MPI ->
            withOptions(
                spec.options().with(OptionKey.MPI_CHOICES, MpiSettings.chosenIn(inputs.scan())));
        case OUTSIDE_PATHS -> withOutsidePaths(spec);
        case REQUEST -> withOptions(spec.options().withRequested(draft.requestedOptions()));
      };
    }

    /** Returns a warning or null, or throws to refuse the job. */
    private @Nullable String verify(Check check, JobSpec spec) {
      return switch (check) {
        case SIZE -> {
          JobChecks.requireSize(spec, draft.base());
          yield null;
        }
        case DEPENDENCIES -> {
          JobChecks.requireKnownHomes(spec, draft.base(), cluster.nodes());
          yield null;
        }
        case HOME_VERSION -> {
          NodeRequirements.requireCapableHome(spec, cluster.node(draft.home()));
          yield null;
        }
        case COPY -> {
          copies.reserve(draft);
          yield null;
        }
        case DEPENDENCY_FILES -> copies.dependencyWarning(draft);
        case NODE_NAMES -> NodeRequirements.unknownNodeWarning(spec, cluster.nodeNames());
        case ACCOUNT -> accounts.warning(spec);
        case DIRECTORY -> JobChecks.uncheckedDirectoryWarning(spec, draft.base());
        case COMMANDS -> JobChecks.missingCommandWarning(spec, inputs.scan(), cluster.self());
        case IDENTITY -> identity.warning(draft.request(), spec, inputs.scan());
        case OUTPUT_DIRECTORY ->
            OutputDirectoryCheck.warning(spec, directories.users(), cluster.self());
        case PLACEHOLDERS -> PlaceholderRules.warning(spec);
        case SNAPSHOT -> software.outdatedWarning(spec);
      };
    }

    private JobSpec withOptions(JobOptions options) {
      return draft.spec().toBuilder().options(options).build();
    }

    private JobSpec warned(SubmitDirectoryCheck.Result result) {
      draft.warn(result.warning());
      return result.spec();
    }

    private JobSpec withDirectory(JobSpec spec) {
      SubmitDirectoryCheck.Result result =
          directories.apply(draft.request(), spec, tunes.partners());
      hasDirectoryWarning = result.warning() != null;
      return warned(result);
    }

    private JobSpec withEnoughNodes(JobSpec spec) {
      if (!nodeCounts.hasChoice(spec) || nodeCounts.awaitsLargeNode(spec, cluster.nodes())) {
        return spec;
      }
      JobSpec widened =
          queries
              .queryScheduler(view -> nodeCounts.widen(spec, cluster.nodes(), view::suitableNodes))
              .join();
      draft.warn(nodeCounts.notice(widened));
      return widened;
    }

    private JobSpec withSoftware(JobSpec spec) {
      SoftwareChoice.Result result =
          draft.renewsSoftware()
              ? software.renew(spec, inputs.environment(), inputs.scan())
              : software.apply(
                  spec,
                  inputs.environment(),
                  inputs.scan(),
                  /* announces= */ !draft.is(Occasion.DRY_RUN) && draft.handover() == null);
      if (draft.handover() != null && result.spec().options().keptHomeReason() != null) {
        throw ApiException.refused(
            "cannot hand the job over: " + result.warning(), "omit --home, or use --system host");
      }
      draft.warn(result.warning());
      return result.spec();
    }

    private JobSpec withOutsidePaths(JobSpec spec) {
      String warning =
          outsidePaths.warning(
              draft.request(), spec, inputs, path -> software.isInSnapshot(spec, path));
      draft.warn(warning);
      return withOptions(spec.options().withUnexportedHint(warning));
    }
  }
}
