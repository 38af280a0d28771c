package dev.mosey.node.admission;

import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.PathWords;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Warns at submission about paths that are neither exported nor shared with the job's hosts. */
@NullUnmarked
final class OutsidePathCheck {

  private static final int TASK_LIST_BYTES_MAX = 4 << 10;

  /** A path on a stalled mount does not delay the submission further. */
  private static final long TIMEOUT_SECONDS = 3;

  private final SubmitDirectoryCheck directories;
  private final NodeBlobs blobs;
  private final Executor blockingExecutor;

  OutsidePathCheck(SubmitDirectoryCheck directories, NodeBlobs blobs, Executor blockingExecutor) {
    this.directories = directories;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  /** Returns the warning, or null; blocks. */
  String warning(
      SubmitRequest request, JobSpec spec, JobInputs inputs, Predicate<String> isCopied) {
    List<NodeName> hosts = directories.hostsThatNeedExports(request, spec);
    if (hosts.isEmpty()) {
      return null;
    }
    JobScan scan = inputs.scan();
    Map<String, String> environment = inputs.environment();
    // The tools send no ID for a --cwd that stands for each node's own directory.
    boolean isSubmittersDirectory = request.cwdId() != null;
    return CompletableFuture.supplyAsync(
            () -> check(spec, isSubmittersDirectory, scan, environment, hosts, isCopied),
            blockingExecutor)
        .completeOnTimeout(null, TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  private String check(
      JobSpec spec,
      boolean isSubmittersDirectory,
      JobScan scan,
      Map<String, String> environment,
      List<NodeName> hosts,
      Predicate<String> isCopied) {
    try {
      List<String> texts = new ArrayList<>();
      // Each host provides its own Slurm commands.
      scan.programs().stream()
          .map(JobScan.Program::path)
          .filter(path -> !path.contains("share/slurm/bin/"))
          .forEach(texts::add);
      texts.addAll(scan.ownWords());
      texts.add(readStart(spec.entries(), TASK_LIST_BYTES_MAX));

      SequencedMap<String, String> paths =
          directories.users().callAs(spec.user(), () -> find(spec, texts, environment));
      // A job that requires shared directories has its working directory as its origin.
      if (isSubmittersDirectory
          && OutsidePaths.isTemporaryDirectory(spec.cwd())
          && (spec.origin() == null || !spec.origin().path().equals(spec.cwd()))) {
        paths.putFirst(spec.cwd(), spec.cwd());
      }
      paths.values().removeIf(isCopied);
      paths.keySet().removeIf(directory -> directories.isShared(spec.user(), directory, hosts));
      return paths.isEmpty() ? null : OutsidePaths.advice(paths, spec.slurm() != null);
    } catch (IOException | InvalidPathException unusable) {
      return null; // The job reports an unknown user or an invalid path when it starts.
    }
  }

  private static SequencedMap<String, String> find(
      JobSpec spec, List<String> texts, Map<String, String> environment) {
    List<String> provided =
        new ArrayList<>(ExportRules.toMount(spec.exports(), /* sharesDirectory= */ false));
    if (spec.exports() != null) {
      provided.addAll(spec.exports().aliases().keySet());
      Stream.ofNullable(spec.exports().homeAlias()).forEach(provided::add);
    }
    // Every node has Mosey's own commands.
    provided.add(NativePrograms.directory().resolve("../../..").normalize().toString());
    if (spec.origin() != null) {
      provided.add(spec.origin().path());
    }
    UsedPaths used = new UsedPaths(Path.of(spec.cwd()), provided);
    used.add(Path.of(spec.cwd()));

    PathWords.candidates(texts, environment).forEach(word -> used.add(Path.of(word)));
    if (!ExportRules.isSystemDirectory(spec.cwd())) {
      used.addLinksOfWorkingDirectory();
    }
    return used.pathsByDirectory();
  }

  private String readStart(Blob blob, int bytesMax) throws IOException {
    return blob == null ? "" : blobs.readStart(blob, bytesMax);
  }
}
