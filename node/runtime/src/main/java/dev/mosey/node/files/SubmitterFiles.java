package dev.mosey.node.files;

import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.partner.Partners;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.JobSpec;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Uses a job's directory where this node shares it, and otherwise mounts the job's exports. It also
 * mounts a shared directory that only the submitter's account can write.
 */
public final class SubmitterFiles implements JobFiles {
  private record Key(String user, DirectoryOrigin origin, String copyView) {}

  private final ExpiringCache<Key, Access> recentMounts =
      new ExpiringCache<>(Duration.ofSeconds(1), () -> System.nanoTime() / 1_000_000);
  private final NodeName self;
  private final DirectoryVerifier verifier;
  private final FileService service;
  private final Supplier<CompletableFuture<Partners>> partners;
  private final Executor blockingExecutor;

  /** Creates the file access service of one host. */
  public SubmitterFiles(
      NodeName self,
      DirectoryVerifier verifier,
      FileService service,
      Supplier<CompletableFuture<Partners>> partners,
      Executor blockingExecutor) {
    this.self = self;
    this.verifier = verifier;
    this.service = service;
    this.partners = partners;
    this.blockingExecutor = blockingExecutor;
  }

  @Override
  public CompletableFuture<Access> prepare(JobSpec spec) {
    DirectoryOrigin origin = spec.origin();
    if (origin == null || DirectoryRules.ownsFiles(self, spec)) {
      return LOCAL.prepare(spec);
    }
    // The tasks of an array share the check.
    Key key = new Key(spec.user(), origin, CopyLayout.viewOf(spec));
    Access recent = recentMounts.get(key);
    if (recent != null && recent.mount().reserve()) {
      return CompletableFuture.completedFuture(recent);
    }
    return check(spec, origin)
        .thenApply(access -> {
          if (access.mount() != null) {
            recentMounts.put(key, access);
          }
          return access;
        });
  }

  private CompletableFuture<Access> check(JobSpec spec, DirectoryOrigin origin) {
    // No node shares a copy, not even its home.
    return (CopyLayout.viewOf(spec) == null
            ? verifier.verdict(spec)
            : CompletableFuture.completedFuture(Verdict.DIFFERENT))
        .thenComposeAsync(
            verdict ->
                verdict == Verdict.SAME && verifier.needsMountToWrite(origin)
                    ? partners
                        .get()
                        .thenApplyAsync(
                            config ->
                                mountObstacle(origin, config) == null ? Verdict.DIFFERENT : verdict,
                            blockingExecutor)
                    : CompletableFuture.completedFuture(verdict),
            blockingExecutor)
        .thenCompose(verdict ->
            ExportRules.toMount(origin.exports(), verdict == Verdict.SAME).isEmpty()
                ? CompletableFuture.completedFuture(withoutMount(verdict, origin))
                : partners
                    .get()
                    .thenComposeAsync(
                        partnerConfig -> mount(spec, verdict, partnerConfig), blockingExecutor))
        .exceptionally(failure -> {
          Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
          return Access.refused(DirectoryRules.cannotMount(origin, cause.getMessage()));
        });
  }

  private String mountObstacle(DirectoryOrigin origin, Partners partnerConfig) {
    boolean isPartner =
        !partnerConfig.clusterOf(self).equals(partnerConfig.clusterOf(origin.node()));
    return ExportRules.obstacle(
        origin.exports(), service.mountCapability(), Op.PROTOCOL_VERSION, isPartner);
  }

  private CompletableFuture<Access> mount(JobSpec spec, Verdict verdict, Partners partnerConfig) {
    DirectoryOrigin origin = spec.origin();
    String failureReason =
        DirectoryRules.obstacle(verdict, origin, mountObstacle(origin, partnerConfig));
    return failureReason != null
        ? CompletableFuture.completedFuture(Access.refused(failureReason))
        : service.mounts().acquire(spec, verdict == Verdict.SAME).thenApply(Access::mounted);
  }

  private static Access withoutMount(Verdict verdict, DirectoryOrigin origin) {
    String failureReason = DirectoryRules.obstacle(verdict, origin, null);
    return failureReason == null ? Access.DIRECT : Access.refused(failureReason);
  }
}
