package dev.mosey.node.files;

import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.policy.files.ExportRules.MountCapability;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out which nodes share a directory. The gateway surveys the cluster when a job is submitted,
 * and a host calls {@link #verdict(JobSpec)} before it starts or accepts a task.
 */
public final class DirectoryVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(DirectoryVerifier.class);

  /** A burst of submits shares one survey, and a new mount is still noticed soon. */
  private static final Duration SURVEY_LIFETIME = Duration.ofSeconds(10);

  /** A slower node does not delay the submit further. It is checked when a task arrives there. */
  private static final Duration PEER_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(2));

  /** Bounds the wait for a file system that hangs. */
  private static final Duration HOST_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(30));

  private static final Finding UNDETERMINED = new Finding(Verdict.UNKNOWN, /* id= */ null);

  private record Survey(String user, String path, String id, List<NodeName> nodes) {}

  private final NodeName self;
  private final DirectoryInspector inspector;
  private final DirectoryPeers peers;
  private final Executor blockingExecutor;
  private final ExpiringCache<Survey, CompletableFuture<Map<NodeName, Finding>>> surveys;

  /** Creates the verifier of a node. The clock is monotonic and counts milliseconds. */
  public DirectoryVerifier(
      NodeName self,
      DirectoryInspector inspector,
      DirectoryPeers peers,
      Executor blockingExecutor,
      LongSupplier clock) {
    this.self = self;
    this.inspector = inspector;
    this.peers = peers;
    this.blockingExecutor = blockingExecutor;
    this.surveys = new ExpiringCache<>(SURVEY_LIFETIME, clock);
  }

  /** Returns the directory's id on this node, or null if the user cannot reach it; blocks. */
  public String idOf(String user, String path) {
    try {
      return inspector.idOf(user, path);
    } catch (IOException unreachable) {
      return null;
    }
  }

  /** True if this node's account cannot write in the directory; blocks. */
  public boolean isReadOnly(String path) {
    return inspector.isReadOnlyForJobs(path);
  }

  /** True if a job could write in its shared directory only through a mount; blocks. */
  boolean needsMountToWrite(DirectoryOrigin origin) {
    try {
      return origin.isExported()
          && inspector.wouldLoseWriteAccess(origin.path(), origin.exports().uid());
    } catch (IOException unreachable) {
      return false;
    }
  }

  /** Compares this node's directory with the evidence; blocks. */
  public Finding compare(Evidence evidence) {
    try {
      return inspector.compare(evidence);
    } catch (IOException e) {
      return UNDETERMINED;
    }
  }

  /**
   * Checks which of the nodes see this node's directory with the given id. The result is cached.
   */
  public CompletableFuture<Map<NodeName, Finding>> survey(
      String user, String path, String id, List<NodeName> nodes) {
    return surveys.getOrAdd(
        new Survey(user, path, id, nodes),
        () -> CompletableFuture.supplyAsync(() -> check(user, path, id, nodes), blockingExecutor));
  }

  /**
   * Like {@link #survey}, but uncached and blocking. A marker is created only if a node needs one.
   */
  public Map<NodeName, Finding> check(String user, String path, String id, List<NodeName> nodes) {
    Map<NodeName, Finding> findings = collectFindings(nodes, Evidence.idOnly(user, path, id));
    List<NodeName> undecidedNodes =
        nodes.stream()
            .filter(node -> findings.get(node).verdict() == Verdict.UNKNOWN)
            .filter(node -> findings.get(node).id() != null)
            .toList();
    if (undecidedNodes.isEmpty()) {
      return findings;
    }
    try {
      Evidence evidence = inspector.createEvidence(user, path, id);
      try {
        findings.putAll(collectFindings(undecidedNodes, evidence));
      } finally {
        inspector.deleteMarker(evidence);
      }
    } catch (IOException e) {
      LOG.warn("event=directory-check-failed path=\"{}\" reason=\"{}\"", path, e.getMessage());
    }
    return findings;
  }

  /** Sends the evidence to all of the nodes at once and collects their findings; blocks. */
  public Map<NodeName, Finding> collectFindings(Collection<NodeName> nodes, Evidence evidence) {
    Map<NodeName, CompletableFuture<Finding>> calls = new HashMap<>();
    for (NodeName node : nodes) {
      CompletableFuture<Finding> call =
          node.equals(self)
              ? CompletableFuture.supplyAsync(() -> compare(evidence), blockingExecutor)
              : peers.compare(node, evidence);
      calls.put(
          node,
          call.exceptionally(failure -> UNDETERMINED)
              .completeOnTimeout(UNDETERMINED, PEER_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
    }
    Map<NodeName, Finding> findings = new HashMap<>();
    calls.forEach((node, call) -> findings.put(node, call.join()));
    return findings;
  }

  /** Asks the nodes whether they can mount files, and omits those that do not say; blocks. */
  public Map<NodeName, MountCapability> mountAbilities(
      String user, String path, List<NodeName> nodes) {
    Map<NodeName, MountCapability> abilities = new TreeMap<>();
    collectFindings(nodes, Evidence.idOnly(user, path, idOf(user, path)))
        .forEach((node, finding) -> abilities.compute(node, (_, _) -> finding.ability()));
    return abilities;
  }

  /** Returns whether this node shares the directory of another node's job. Never fails. */
  public CompletableFuture<Verdict> verdict(JobSpec spec) {
    return CompletableFuture.supplyAsync(() -> verdict(spec, spec.origin()), blockingExecutor)
        .completeOnTimeout(Verdict.UNKNOWN, HOST_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .exceptionally(failure -> Verdict.UNKNOWN);
  }

  private Verdict verdict(JobSpec spec, DirectoryOrigin origin) {
    Finding localFinding = compare(Evidence.idOnly(spec.user(), origin.path(), origin.id()));
    if (localFinding.verdict() != Verdict.UNKNOWN) {
      return localFinding.verdict();
    }
    Finding originFinding =
        peers
            .requestCheck(origin.node(), spec.user(), origin.path())
            .exceptionally(failure -> UNDETERMINED)
            .join();
    inspector.cacheFinding(origin.id(), originFinding);
    // While the origin is unreachable, the verification made at submit time still applies.
    boolean wasVerified = localFinding.id() != null && origin.sharedWith().contains(self);
    return originFinding.verdict() == Verdict.UNKNOWN && wasVerified
        ? Verdict.SAME
        : originFinding.verdict();
  }
}
