package dev.mosey.node.admission;

import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.software.JobScanner;
import dev.mosey.node.user.Users;
import dev.mosey.policy.script.JobScan;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads a job's environment and scans its scripts, each at most once and only on demand; blocks.
 */
final class JobInputs {
  /** A script on a stalled mount does not delay the request further. */
  private static final long SCAN_SECONDS = TimeFactor.scale(3);

  private final JobSpec spec;
  private final Users users;
  private final NodeBlobs blobs;
  private final Executor blockingExecutor;
  private @Nullable Map<String, String> environment;
  private @Nullable JobScan scan;

  JobInputs(Draft draft, Users users, NodeBlobs blobs, Executor blockingExecutor) {
    this.spec = draft.spec();
    this.environment = draft.request().env();
    this.users = users;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  Map<String, String> environment() {
    if (environment == null) {
      environment = spec.env() == null || !blobs.has(spec.env()) ? Map.of() : readEnvironment();
    }
    return environment;
  }

  private Map<String, String> readEnvironment() {
    try (InputStream in = blobs.store().open(spec.env().sha256())) {
      return Json.MAPPER.readerForMapOf(String.class).readValue(in);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  JobScan scan() {
    if (scan == null) {
      Map<String, String> variables = environment();
      scan =
          // This machine's own files say nothing about a job that works on a copy.
          spec.kind() != Kind.COMMAND || spec.options().has(OptionKey.COPY_VIEW)
              ? JobScan.UNKNOWN
              : CompletableFuture.supplyAsync(() -> scanAsUser(variables), blockingExecutor)
                  .completeOnTimeout(JobScan.UNKNOWN, SCAN_SECONDS, TimeUnit.SECONDS)
                  .join();
    }
    return scan;
  }

  private JobScan scanAsUser(Map<String, String> variables) {
    try {
      String script =
          spec.script() == null ? null : blobs.readStart(spec.script(), JobScanner.BYTES_MAX);
      return users.callAs(
          spec.user(),
          () -> JobScanner.scan(spec.command(), script, Path.of(spec.cwd()), variables));
    } catch (IOException | InvalidPathException unusable) {
      return JobScan.UNKNOWN; // The job reports an unknown user or an invalid path when it starts.
    }
  }
}
