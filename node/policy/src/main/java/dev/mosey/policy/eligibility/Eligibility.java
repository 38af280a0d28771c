package dev.mosey.policy.eligibility;

import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.platform.Architectures;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The checks that a node must pass to run one task, now or after waiting for capacity. Placement,
 * migration, the warning at submission and {@code mosq why} all use them. Immutable.
 */
public final class Eligibility {
  /** The checks, in order. The first one that fails gives the reason. */
  public enum Check {
    /** The node shares or can mount the job's working directory. */
    DIRECTORY,
    /** The node can work on the job's copy, and is not the machine that may be turned off. */
    COPY,
    /** The node is among those of {@code --on}. */
    NAMED_NODES,
    /** The node is not among those of {@code --not}. */
    EXCLUDED_NODES,
    /** The node runs tasks. */
    HOST_ROLE,
    /** The node's CPU has an architecture that the job allows. */
    ARCHITECTURE,
    /** The node has the job's labels and named resources, such as GPUs. */
    FEATURES,
    /** The node has enough cores and memory in total. */
    SIZE,
    /** Neither isolation nor a rule between partner clusters separates the node from the home. */
    PARTNER_RULES,
    /** The node has the software of the job's home, if the job uses that. */
    SYSTEM,
    /** The node's CPU and libraries can restore the task's checkpoint. */
    CHECKPOINT,
    /** The node has not recently refused the job, and its circuit breaker is closed. */
    REFUSALS
  }

  /** The first check that a node fails. */
  public record Obstacle(Check check, Reason reason) {
    /** Returns the reason with the node's name, for use outside a list of nodes. */
    public String describe(NodeName node) {
      boolean namesNode = check == Check.PARTNER_RULES || check == Check.CHECKPOINT;
      return (namesNode ? reason : NodeReasons.named(node, reason)).text();
    }
  }

  private interface Rule {
    /** Returns null if the node passes. */
    @Nullable Reason apply(NodeProfile node);
  }

  /** Allows every node. */
  public static final Eligibility ANY_NODE = new Eligibility(new EnumMap<>(Check.class));

  private static final Set<String> NEWER_FEATURES =
      Set.of(Resources.EXCLUSIVE, Resources.PLACEHOLDER_SUPPORT, Resources.VERSION_0_3);

  private final EnumMap<Check, Rule> rules;

  private Eligibility(EnumMap<Check, Rule> rules) {
    this.rules = rules;
  }

  /** Returns the checks that follow from the job's options. */
  public static Eligibility of(JobSpec spec) {
    if (spec.options().isMultiNode()) {
      JobSpec share = NodeRequest.smallestShare(spec);
      return of(
          share.toBuilder().resources(share.resources().with(Resources.VERSION_0_3, 1)).build());
    }
    EnumMap<Check, Rule> rules = new EnumMap<>(Check.class);
    rules.put(
        Check.DIRECTORY,
        node ->
            reasonFor(
                DirectoryRules.exclusion(spec.origin(), node.name()), NodeReasons::noDirectory));
    spec.options()
        .get(OptionKey.COPIED_FROM)
        .ifPresent(origin -> rules.put(Check.COPY, node -> findCopyObstacle(spec, origin, node)));
    rules.put(
        Check.NAMED_NODES,
        node ->
            spec.on().isEmpty() || spec.on().contains(node.name())
                ? null
                : NodeReasons.restrictedTo(spec.on()));
    rules.put(
        Check.EXCLUDED_NODES,
        node -> spec.not().contains(node.name()) ? NodeReasons.EXCLUDED : null);
    rules.put(Check.HOST_ROLE, node -> node.isSubmitOnly() ? NodeReasons.NOT_A_HOST : null);
    spec.options()
        .get(OptionKey.ARCHITECTURES)
        .ifPresent(allowed ->
            rules.put(
                Check.ARCHITECTURE,
                node ->
                    Architectures.findForeign(allowed, node.totalResources())
                        .map(NodeReasons::otherArchitecture)
                        .orElse(null)));
    rules.put(Check.FEATURES, node -> findShortage(spec, node, resource -> !isSize(resource)));
    rules.put(Check.SIZE, node -> findShortage(spec, node, Eligibility::isSize));
    if (spec.options().systemOf() != null) {
      rules.put(Check.SYSTEM, node -> findMissingSystem(spec.options(), node));
    }
    return new Eligibility(rules);
  }

  private static @Nullable Reason findCopyObstacle(
      JobSpec spec, NodeName origin, NodeProfile node) {
    if (node.name().equals(origin)) {
      return NodeReasons.HANDED_OVER;
    }
    String version =
        spec.options().has(OptionKey.COPY_FETCHES) ? Resources.VERSION_0_5 : Resources.VERSION_0_4;
    return node.totalAmount(version) == 0 ? NodeReasons.NO_COPIES : null;
  }

  private static @Nullable Reason findMissingSystem(JobOptions options, NodeProfile node) {
    String home = options.systemOf();
    if (node.name().value().equals(home)) {
      return null;
    }
    if (options.snapshot() == null) {
      return NodeReasons.keptHome(home, options.keptHomeReason());
    }
    if (node.totalAmount(Resources.VERSION_0_3) == 0) {
      return NodeReasons.NO_SNAPSHOTS;
    }
    List<CopyStatus> copies = node.copies();
    if (copies == null) {
      return null;
    }
    for (CopyStatus copy : copies) {
      if (copy.snapshot().equals(options.snapshot())) {
        return copy.state() == CopyStatus.State.READY ? null : NodeReasons.copyNotReady(copy);
      }
    }
    return NodeReasons.noCopy(home);
  }

  /** Adds the rules between the task's home and each host, which return null to allow a host. */
  public Eligibility withPartnerRules(Function<NodeName, @Nullable String> denial) {
    return with(
        Check.PARTNER_RULES, node -> reasonFor(denial.apply(node.name()), NodeReasons::forbidden));
  }

  /** Adds the requirements of the task's checkpoint, if it has any. */
  public Eligibility withCheckpoint(@Nullable MachineCompatibility requirements) {
    return requirements == null
        ? this
        : with(
            Check.CHECKPOINT,
            node -> reasonFor(requirements.findIncompatibility(node), NodeReasons::incompatible));
  }

  /** Extends the checkpoint's requirements by recent failures to restore it, or null per node. */
  public Eligibility withRestoreFailures(Function<NodeName, @Nullable String> failure) {
    Rule requirements = rules.getOrDefault(Check.CHECKPOINT, _ -> null);
    return with(
        Check.CHECKPOINT,
        node -> {
          Reason reason = reasonFor(failure.apply(node.name()), NodeReasons::incompatible);
          return reason == null ? requirements.apply(node) : reason;
        });
  }

  /** Adds the refusals that the home has recorded, or null for each node without one. */
  public Eligibility withRefusals(Function<NodeName, @Nullable Reason> refusal) {
    return with(Check.REFUSALS, node -> refusal.apply(node.name()));
  }

  private Eligibility with(Check check, Rule rule) {
    Eligibility copy = new Eligibility(rules.clone());
    copy.rules.put(check, rule);
    return copy;
  }

  /** Waives one check. */
  public Eligibility without(Check check) {
    Eligibility copy = new Eligibility(rules.clone());
    copy.rules.remove(check);
    return copy;
  }

  /** Returns the first check that the node fails. */
  public Optional<Obstacle> findObstacle(NodeProfile node) {
    for (Map.Entry<Check, Rule> rule : rules.entrySet()) {
      Reason reason = rule.getValue().apply(node);
      if (reason != null) {
        return Optional.of(new Obstacle(rule.getKey(), reason));
      }
    }
    return Optional.empty();
  }

  /** True if the node passes all checks. */
  public boolean allows(NodeProfile node) {
    return findObstacle(node).isEmpty();
  }

  /** True unless the node's name alone rules it out. */
  public boolean allowsName(NodeName node) {
    return allows(NodeProfile.named(node));
  }

  /** True for cores and memory, which tasks can oversubscribe. */
  static boolean isSize(String resource) {
    return resource.equals(Resources.CORES) || resource.equals(Resources.MEMORY_MB);
  }

  private static @Nullable Reason findShortage(
      JobSpec spec, NodeProfile node, Predicate<String> isChecked) {
    Resources request = spec.resources().sizedFor(node.totalResources());
    for (Map.Entry<String, Double> amount : request.amounts().entrySet()) {
      String resource = amount.getKey();
      if (isChecked.test(resource) && amount.getValue() > node.totalAmount(resource)) {
        if (resource.equals(Resources.RUNS_SLOTS)) {
          return NodeReasons.NO_SLOTS;
        }
        String label = Resources.labelIn(resource);
        if (label != null) {
          return NodeReasons.missingLabel(label);
        }
        return NEWER_FEATURES.contains(resource)
            ? NodeReasons.TOO_OLD
            : NodeReasons.tooSmall(resource, amount.getValue(), node.totalAmount(resource));
      }
    }
    return null;
  }

  private static @Nullable Reason reasonFor(
      @Nullable String text, Function<String, Reason> factory) {
    return text == null ? null : factory.apply(text);
  }
}
