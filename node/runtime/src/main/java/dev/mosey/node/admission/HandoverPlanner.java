package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.DirectoryVerifier;
import dev.mosey.node.files.daemon.ExportPlanner;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.handover.Handover;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.files.PathPatterns;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.PathWords;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Exclusion;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The step of {@link Admission} that decides what a job takes along to another home; blocks. */
public final class HandoverPlanner {

  private final ExportPlanner planner;
  private final DirectoryVerifier verifier;
  private final Users users;
  private final ClusterQueries cluster;

  public HandoverPlanner(
      ExportPlanner planner, DirectoryVerifier verifier, Users users, ClusterQueries cluster) {
    this.planner = planner;
    this.verifier = verifier;
    this.users = users;
    this.cluster = cluster;
  }

  /** Returns the job with this machine's exports, and records the handover in the draft. */
  JobSpec plan(Draft draft, NodeName home, JobInputs inputs, Partners partners) {
    requireCapableHome(home, partners);
    boolean canFetch = cluster.node(home).resources().get(Resources.VERSION_0_5) > 0;
    JobSpec spec =
        draft.spec().toBuilder()
            .options(draft.spec().options().with(OptionKey.COPY_FETCHES, canFetch))
            .build();
    if (!canFetch) {
      draft.warn(
          home
              + " runs an older Mosey, so the job will not find files that are not copied now;"
              + " upgrade it, or name them with --files");
    }
    requireSuitableJob(draft.request(), spec);
    Map<String, String> environment = inputs.environment();
    JobScan scan = inputs.scan();
    Path userHome = SubmitDirectoryCheck.homeDirectoryOf(draft.request(), spec.user(), users);
    List<String> named = Objects.requireNonNullElse(draft.request().exports(), List.of());
    List<String> paths = Stream.concat(programsOf(scan).stream(), named.stream()).toList();
    try {
      UserSoftware software =
          users.callAs(
              spec.user(),
              () -> new UserSoftware(userHome, Path.of(spec.cwd()), environment, paths, scan));
      List<String> exported = new ArrayList<>(named);
      exported.addAll(users.callAs(spec.user(), () -> outsideHome(spec, software, userHome)));
      Exports planned = planner.plan(spec.user(), userHome, Path.of(spec.cwd()), exported);
      if (planned == null || planned.workingDirectory() == null) {
        throw new IllegalArgumentException(
            Objects.requireNonNullElse(
                planner.obstacle(), spec.cwd() + " holds credentials, and is not among --files"));
      }
      Exports exports = ExportRules.forJob(planned, spec.options());
      List<String> hidden = planner.hiddenPaths(spec.user(), exports);
      users.runAs(
          spec.user(),
          () -> {
            CopyPlan plan = new CopyPlan(exports, hidden, SoftwareService.ownDirectory());
            select(plan, spec, named, software, environment, scan);
            requireOutputInCopy(plan, spec);

            draft.setHandover(new Handover(home, plan.selection(), plan.needs(), canFetch));
          });
      if (draft.request().notice() != null) {
        draft.warn("--notify runs on " + home + ", where it does not see the job's files");
      }
      JobSpec placed = withOrigin(spec, exports, exclusions(spec, exports, partners));
      draft.warn(noHostWarning(spec, placed.origin()));
      return placed;
    } catch (IllegalArgumentException | IOException e) {
      throw ApiException.refused(
          "cannot copy the job's files: " + e.getMessage(),
          "submit from a directory with your data, such as ~/project or /tmp/inputs");
    }
  }

  /** Returns the nodes that cannot mount the copy. One that does not answer is checked later. */
  private List<Exclusion> exclusions(JobSpec spec, Exports exports, Partners partners) {
    List<Exclusion> exclusions = new ArrayList<>();
    verifier
        .mountAbilities(
            spec.user(), spec.cwd(), otherNodes().map(MembershipView.Node::name).toList())
        .forEach((node, ability) -> {
          boolean isPartner = !partners.clusterOf(node).equals(partners.clusterOf(cluster.self()));
          String obstacle = ExportRules.obstacle(exports, ability, Op.PROTOCOL_VERSION, isPartner);
          if (obstacle != null && exclusions.size() < DirectoryRules.RECORDED_NODES_MAX) {
            exclusions.add(new Exclusion(node, Verdict.DIFFERENT, obstacle));
          }
        });
    return exclusions;
  }

  private Stream<MembershipView.Node> otherNodes() {
    return cluster.nodes().stream()
        .filter(node -> node.reachable() && !cluster.isSelf(node.name()));
  }

  /** The user would otherwise leave, and find the job still pending. */
  private @Nullable String noHostWarning(JobSpec spec, DirectoryOrigin origin) {
    List<NodeName> hosts =
        otherNodes()
            .filter(node -> node.resources().get(Resources.NODE_CORES) > 0)
            .map(MembershipView.Node::name)
            .filter(Eligibility.of(spec)::allowsName)
            .toList();
    return hosts.isEmpty() || hosts.stream().anyMatch(host -> origin.exclusionOf(host) == null)
        ? null
        : "the job will wait, because none of its reachable hosts can mount the copy (%s: %s)"
            .formatted(hosts.getFirst(), origin.exclusionOf(hosts.getFirst()).cannotMount());
  }

  private JobSpec withOrigin(JobSpec spec, Exports exports, List<Exclusion> exclusions) {
    String installation =
        Optional.ofNullable(SoftwareService.ownDirectory())
            .map(CopyPlan::realPath)
            .filter(path -> ExportRules.isWithinAny(path, exports.directories()))
            .orElse(null);
    return spec.toBuilder()
        .options(
            spec.options()
                .with(OptionKey.COPIED_FROM, cluster.self())
                .with(OptionKey.INSTALLATION, installation))
        .origin(
            new DirectoryOrigin(
                cluster.self(),
                spec.cwd(),
                /* id= */ "",
                /* sharedWith= */ null,
                exclusions,
                exports,
                /* mountingNodes= */ 1))
        .build();
  }

  private void requireCapableHome(NodeName home, Partners partners) {
    MembershipView.Node node = cluster.node(home);
    if (!node.reachable()) {
      throw ApiException.unavailable(
          cluster.unreachableNote(node),
          "try again when the node is back, or choose another --home");
    }
    String obstacle = null;
    if (!node.isHome()) {
      obstacle = "it stores no jobs";
    } else if (node.resources().get(Resources.VERSION_0_4) == 0) {
      obstacle = "it runs an older Mosey";
    } else if (!partners.clusterOf(home).equals(partners.clusterOf(cluster.self()))) {
      obstacle = "it is in a partner cluster";
    }
    if (obstacle != null) {
      throw ApiException.refused(
          home + " cannot take the job, because " + obstacle, "choose another --home");
    }
  }

  private void requireSuitableJob(SubmitRequest request, JobSpec spec) {
    String conflict = null;
    if (spec.kind() != Kind.COMMAND) {
      conflict = "--jar";
    } else if (spec.attached() != null) {
      conflict = "an attached program";
    } else if (spec.staging() != null) {
      conflict = "--in or --out";
    } else if (request.files() != null && !request.files().equals("export")) {
      conflict = "--files " + request.files();
    } else if (spec.on().equals(List.of(cluster.self()))) {
      conflict = "--on " + cluster.self();
    }
    if (conflict != null) {
      throw ApiException.refused(
          "a job with another home works on a copy of your directory on other machines, so it"
              + " cannot use "
              + conflict,
          "omit that, or keep the job here with --home " + cluster.self());
    }
    String id = verifier.idOf(spec.user(), spec.cwd());
    if (id == null || (request.cwdId() != null && !request.cwdId().equals(id))) {
      throw ApiException.refused(
          cluster.self()
              + " cannot copy "
              + spec.cwd()
              + ", because it does not see that directory",
          "submit to the node on the machine that has your files");
    }
  }

  private static List<String> programsOf(JobScan scan) {
    return scan.programs().stream().map(JobScan.Program::path).toList();
  }

  /** Returns the directories that must be exported too. A snapshot has the installed ones. */
  private static List<String> outsideHome(JobSpec spec, UserSoftware software, Path userHome) {
    List<String> installed = List.of("/usr", "/opt");
    Stream<Path> environments =
        software.environments().stream()
            .filter(path ->
                !ExportRules.isWithinAny(
                    path.toString(),
                    spec.options().usesHomeSystem() ? installed : List.of("/usr")));
    Stream<Path> libraries =
        software.libraries().stream()
            .filter(
                path -> !ExportRules.isWithinAny(CopyPlan.realPath(path.toString()), installed));
    List<String> home = List.of(CopyPlan.realPath(userHome.toString()));
    return Stream.concat(
            Stream.of(spec.cwd()),
            Stream.concat(environments, libraries)
                .map(Path::toString)
                .filter(path -> Files.isDirectory(UserPath.of(path)))
                .filter(path -> !ExportRules.isSystemDirectory(CopyPlan.realPath(path))))
        .filter(path -> !ExportRules.isWithinAny(CopyPlan.realPath(path), home))
        .distinct()
        .toList();
  }

  private static void select(
      CopyPlan plan,
      JobSpec spec,
      List<String> named,
      UserSoftware software,
      Map<String, String> environment,
      JobScan scan) {
    exclude(plan, spec, named);
    if (plan.isExcluded(CopyPlan.realPath(spec.cwd()))) {
      throw ApiException.refused(
          "--no-copy names the working directory", "name the directories inside it");
    }
    plan.add(spec.cwd());
    named.forEach(plan::add);
    software.environments().forEach(prefix -> plan.addEnvironment(prefix.toString()));
    software.libraries().forEach(path -> plan.addIfPresent(path.toString()));
    programsOf(scan).stream()
        .filter(program -> !plan.isExpectedToStay(CopyPlan.realPath(program)))
        .forEach(plan::addIfPresent);
    Stream.of("PATH", "LD_LIBRARY_PATH", "TMPDIR", "XDG_RUNTIME_DIR")
        .flatMap(name -> Stream.of(environment.getOrDefault(name, "").split(":")))
        .filter(directory -> directory.startsWith("/"))
        .forEach(plan::probe);
    PathWords.candidates(software.words(), environment).stream()
        .flatMap(word -> UserFiles.resolve(Path.of(spec.cwd()), word))
        .forEach(path -> plan.prefetch(path.toString()));
  }

  /** A pattern without a slash spares the user's libraries, which may have such files too. */
  private static void exclude(CopyPlan plan, JobSpec spec, List<String> named) {
    String cwd = CopyPlan.realPath(spec.cwd());
    IgnoreFile.linesIn(cwd).forEach(line -> plan.excludePattern(cwd, line));
    for (String value : spec.options().get(OptionKey.NO_COPY).orElse(List.of())) {
      Path path = Path.of(spec.cwd()).resolve(value);
      if (!PathPatterns.isPattern(value)
          || Files.exists(UserPath.of(path), LinkOption.NOFOLLOW_LINKS)) {
        plan.exclude(path.toString());
      } else if (value.matches("(?s)[^/]*/?")) {
        String pattern = value.replaceFirst("^[!#]", "\\\\$0");
        plan.excludePattern(cwd, pattern);
        named.forEach(directory -> plan.excludePattern(CopyPlan.realPath(directory), pattern));
      } else {
        plan.excludePattern(
            "", Path.of(cwd).resolve(value).normalize() + (value.endsWith("/") ? "/" : ""));
      }
    }
  }

  /** The home writes these files, and only those in the copy return. */
  private static void requireOutputInCopy(CopyPlan plan, JobSpec spec) {
    for (String file :
        Stream.of(spec.stdoutFile(), spec.stderrFile()).filter(Objects::nonNull).toList()) {
      String real = CopyPlan.realPath(file);
      String directory = real.substring(0, Math.max(1, real.lastIndexOf('/')));
      if (real.equals("/dev/null")) {
        continue;
      }
      if (plan.isExcluded(real)) {
        throw ApiException.refused(
            "--no-copy or .moseyignore excludes the output file " + file,
            "choose another name, or change the exclusion");
      }
      if (!plan.isCopied(real)) {
        throw ApiException.refused(
            "the output file " + file + " is outside the directories that are copied",
            "put it in the working directory"
                + (ExportRules.isSystemDirectory(directory)
                    ? ""
                    : ", or " + OutsidePaths.exportHint(List.of(directory), spec.slurm() != null)));
      }
      plan.addLinksTo(file);
    }
  }
}
