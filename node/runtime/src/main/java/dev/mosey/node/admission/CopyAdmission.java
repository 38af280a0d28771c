package dev.mosey.node.admission;

import dev.mosey.node.files.CopyFiles;
import dev.mosey.node.files.daemon.ExportPlanner;
import dev.mosey.node.handover.service.HandoverService;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.JobFinder;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.partner.Partners;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The step and the checks of {@link Admission} for jobs that work on a copy; blocks. */
public final class CopyAdmission {
  private static final int UPSTREAM_MAX = 200;

  private final HandoverService copies;
  private final HandoverPlanner handovers;
  private final ExportPlanner planner;
  private final Users users;
  private final ActorQueries queries;
  private final JobFinder jobs;
  private final NodeName self;

  public CopyAdmission(
      HandoverService copies,
      HandoverPlanner handovers,
      ExportPlanner planner,
      Users users,
      ActorQueries queries,
      JobFinder jobs,
      NodeName self) {
    this.copies = copies;
    this.planner = planner;
    this.users = users;
    this.queries = queries;
    this.jobs = jobs;
    this.self = self;
    this.handovers = handovers;
  }

  /** True if the job has an option that {@link #complete} must look at. */
  static boolean concerns(Draft draft) {
    JobOptions options = draft.spec().options();
    return draft.is(Draft.Occasion.FORWARDED, Draft.Occasion.RETRY)
        ? options.has(OptionKey.COPY_VIEW)
        : draft.isNew()
            && (options.has(OptionKey.SUBMIT_HOME)
                || options.has(OptionKey.NO_COPY)
                || options.has(OptionKey.MISSING)
                || parentIdOf(draft) != null);
  }

  /** Clients of the HTTP API may pass the variable on instead of setting the option. */
  private static @Nullable String parentIdOf(Draft draft) {
    SubmitRequest request = draft.request();
    String variable =
        request.filesHome() == null || request.env() == null
            ? null
            : request.env().get("MOSEY_COPY");
    return draft.spec().options().get(OptionKey.COPY_OF).orElse(variable);
  }

  JobSpec complete(Draft draft, JobInputs inputs, Partners partners) {
    JobSpec spec = draft.spec();
    if (draft.isRetry()) {
      return withCurrentFiles(draft, spec);
    }
    if (!draft.isNew()) {
      return withUpstream(adopt(spec));
    }
    NodeName home = spec.options().get(OptionKey.SUBMIT_HOME).orElse(self);
    String parentId = parentIdOf(draft);
    if (!home.equals(self)) {
      if (draft.request().filesHome() != null || parentId != null) {
        throw ApiException.refused(
            "inside a job, the home is " + self + ", which has the job's files", "omit --home");
      }
      return handovers.plan(draft, home, inputs, partners);
    }
    if (spec.options().has(OptionKey.NO_COPY)) {
      draft.warn("--no-copy is ignored, because the job stays on " + self);
    }
    JobOptions options =
        spec.options().with(OptionKey.SUBMIT_HOME, null).with(OptionKey.NO_COPY, null);
    JobSpec local = spec.toBuilder().options(options).build();
    if (parentId != null) {
      return withUpstream(inherit(draft, local, parentId));
    }
    if (options.has(OptionKey.MISSING)) {
      draft.warn("--missing is ignored, because the job stays on " + self);
    }
    return local.toBuilder().options(options.with(OptionKey.MISSING, null)).build();
  }

  /** The running tasks of an unfinished job keep their view, which has the changed files too. */
  private JobSpec withCurrentFiles(Draft draft, JobSpec spec) {
    NodeName origin = spec.options().get(OptionKey.COPIED_FROM).orElseThrow();
    String view =
        copies
            .retries()
            .refresh(origin, Objects.requireNonNull(CopyLayout.viewOf(spec)))
            .orElse(null);
    if (view == null) {
      draft.warn(
          "the job uses the files on %s, without the changes on %s since its last submission"
              .formatted(self, origin));
    }
    boolean isFinished =
        find(Objects.requireNonNull(draft.job())).filter(job -> job.ended() != null).isPresent();
    return view == null || !isFinished
        ? spec
        : spec.toBuilder().options(spec.options().with(OptionKey.COPY_VIEW, view)).build();
  }

  /** Records the jobs whose warnings about missing paths this one passes on. */
  private JobSpec withUpstream(JobSpec spec) {
    NavigableSet<Long> numbers = new TreeSet<>();
    for (JobId job : spec.after().stream().map(After::job).distinct().toList()) {
      if (job.home().equals(self)) {
        numbers.add(job.number());
        find(job)
            .flatMap(other -> other.options().get(OptionKey.UPSTREAM))
            .ifPresent(numbers::addAll);
      }
    }
    String view = Objects.requireNonNull(CopyLayout.viewOf(spec));
    List<Long> upstream =
        numbers.reversed().stream()
            .sorted(Comparator.comparing(job -> !copies.stored().hasOmission(view, job)))
            .limit(UPSTREAM_MAX)
            .toList();
    return spec.toBuilder().options(spec.options().with(OptionKey.UPSTREAM, upstream)).build();
  }

  private Optional<JobView> find(JobId job) {
    return jobs.find(job.process(ProcessId.SINGLE)).exceptionally(_ -> Optional.empty()).join();
  }

  /** Makes this node the source of the files that another one has handed over. */
  private JobSpec adopt(JobSpec spec) {
    String obstacle = planner.obstacle();
    if (obstacle != null) {
      throw ApiException.refused(
          self + " cannot export your files: " + obstacle, "choose another --home");
    }
    try {
      String copy = Objects.requireNonNull(CopyLayout.idOf(CopyLayout.viewOf(spec)));
      return withExports(
          spec,
          spec.origin().path(),
          planner.forCopy(spec.user(), spec.exports(), copy),
          spec.origin());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Keeps the nodes out that an earlier check has found unable to mount the files. */
  private JobSpec withExports(JobSpec spec, String path, Exports exports, DirectoryOrigin checked) {
    return spec.withOrigin(
        new DirectoryOrigin(
            self,
            path,
            /* id= */ "",
            /* sharedWith= */ null,
            checked.excluded(),
            exports,
            /* mountingNodes= */ 1));
  }

  /** Gives a job the copy, and by default the software, of the job that has submitted it. */
  private JobSpec inherit(Draft draft, JobSpec spec, String parentId) {
    SubmitRequest request = draft.request();
    JobSpec parent = parentOf(parentId, spec.user());
    JobOptions inherited = parent.options();
    JobOptions options =
        spec.options()
            .with(OptionKey.COPY_OF, null)
            .with(OptionKey.COPY_VIEW, CopyLayout.viewOf(parent))
            .with(OptionKey.COPIED_FROM, inherited.get(OptionKey.COPIED_FROM).orElseThrow())
            .with(OptionKey.COPY_FETCHES, inherited.has(OptionKey.COPY_FETCHES))
            .with(OptionKey.INSTALLATION, inherited.get(OptionKey.INSTALLATION).orElse(null))
            .with(
                OptionKey.MISSING,
                spec.options()
                    .get(OptionKey.MISSING)
                    .or(() -> inherited.get(OptionKey.MISSING))
                    .orElse(null))
            .with(OptionKey.TIME_ZONE, inherited.timeZone());
    if (inherited.snapshot() == null && draft.requestedOptions().usesHomeSystem()) {
      throw ApiException.refused(
          "%s does not have the software of %s, because %s was submitted without it"
              .formatted(self, inherited.get(OptionKey.COPIED_FROM).orElseThrow(), parentId),
          "use --system home for the first job too, or --system host for this one");
    }
    if (options.usesHomeSystem()) {
      options =
          inherited.snapshot() != null
              ? options.withSnapshot(NodeName.of(inherited.systemOf()), inherited.snapshot())
              : options.with(OptionKey.SYSTEM, OptionKey.Machine.HOST);
    }
    JobSpec child = spec.toBuilder().options(options).build();
    if (request.files() != null && !request.files().equals("export")) {
      throw ApiException.refused(
          "--files " + request.files() + " is not possible inside a job that works on a copy",
          "omit --files");
    }
    for (String path : request.exports() == null ? List.<String>of() : request.exports()) {
      boolean canFetch =
          inherited.has(OptionKey.COPY_FETCHES) && realPathInExports(parent, path) != null;
      if (!canFetch && !CopyFiles.isCopied(users, parent, path)) {
        throw ApiException.refused(
            path + " is not in the copy of your files", "add --files to the first job");
      }
    }
    String path = spec.staging() == null ? spec.cwd() : request.usesDirectory();
    String realPath = path == null ? null : realPathInExports(parent, path);
    return path == null || realPath == null
        ? child
        : withExports(
            child, path, parent.exports().withWorkingDirectory(realPath), parent.origin());
  }

  private JobSpec parentOf(String id, String user) {
    JobId job = ProcessId.parse(id).jobId();
    return queries
        .queryHome(view -> view.spec(job.number()))
        .join()
        .filter(parent -> job.home().equals(self) && CopyLayout.viewOf(parent) != null)
        .filter(parent -> users == Users.SINGLE_USER || parent.user().equals(user))
        .orElseThrow(() ->
            ApiException.refused(
                id + " is not a job of yours that works on a copy on " + self,
                "pass the job's MOSEY_COPY on unchanged"));
  }

  private @Nullable String realPathInExports(JobSpec parent, String path) {
    String real = CopyFiles.realPath(users, parent, path);
    return real != null
            && parent.exports() != null
            && ExportRules.isWithinAny(real, parent.exports().directories())
        ? real
        : null;
  }

  /** Keeps the copy for a job that is about to run, or throws. */
  void reserve(Draft draft) {
    JobSpec spec = draft.spec();
    String snapshot = spec.options().snapshot();
    NodeName origin = spec.options().get(OptionKey.COPIED_FROM).orElseThrow();
    String hint = "submit the job again on " + origin;
    if (draft.renewsSoftware()) {
      throw ApiException.refused(self + " cannot read the current software of " + origin, hint);
    }
    if ((snapshot != null && !copies.snapshots().isStored(snapshot))
        || !copies
            .stored()
            .use(
                Objects.requireNonNull(CopyLayout.viewOf(spec)),
                spec.user(),
                draft.job() == null ? Set.of() : Set.of(draft.job().number()))) {
      throw ApiException.refused(self + " no longer has the job's files or software", hint);
    }
  }

  /** Warns of a dependency whose results are in another place than the job's own files. */
  @Nullable String dependencyWarning(Draft draft) {
    JobSpec spec = draft.spec();
    NodeName origin = spec.options().get(OptionKey.COPIED_FROM).orElse(null);
    NodeName home = draft.handover() == null ? draft.home() : draft.handover().home();
    for (JobId job : spec.after().stream().map(After::job).distinct().toList()) {
      if (origin == null && !copies.handovers().hasUsed(job.home(), spec.user())) {
        continue;
      }
      JobView other = find(job).orElse(null);
      if (other == null) {
        continue;
      }
      NodeName otherOrigin = other.options().get(OptionKey.COPIED_FROM).orElse(null);
      boolean sharesFiles =
          Objects.equals(origin, otherOrigin) && (origin == null || job.home().equals(home));
      boolean hasDelivered =
          otherOrigin == null
              ? other.ended() != null
              : other.options().get(OptionKey.RESULTS).orElse(null) == OptionKey.Results.RETURNED;
      if (!sharesFiles && !hasDelivered) {
        return "the job may not see the files that %s writes; submit both with the same --home"
            .formatted(job);
      }
    }
    return null;
  }
}
