package dev.mosey.node.gateway.submit;

import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Warns at submission about paths that are neither exported nor shared with the job's hosts. */
final class OutsidePathCheck {
  private static final int SCRIPT_BYTES_MAX = 64 << 10;
  private static final int ENTRIES_MAX = 20;

  /** A path on a stalled mount does not delay the submission further. */
  private static final long TIMEOUT_SECONDS = 3;

  private final SubmitDirectoryCheck directories;
  private final BlobStore blobs;
  private final Executor blockingExecutor;

  OutsidePathCheck(SubmitDirectoryCheck directories, BlobStore blobs, Executor blockingExecutor) {
    this.directories = directories;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  /** Returns the warning, or null; blocks. */
  String warning(SubmitRequest request, JobSpec spec) {
    List<NodeName> hosts = directories.hostsThatNeedExports(request, spec);
    if (hosts.isEmpty()) {
      return null;
    }
    return CompletableFuture.supplyAsync(() -> check(request, spec, hosts), blockingExecutor)
        .completeOnTimeout(null, TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  private String check(SubmitRequest request, JobSpec spec, List<NodeName> hosts) {
    try {
      List<String> texts = new ArrayList<>(spec.command());
      texts.add(readScript(spec.script()));
      Stream.ofNullable(request.entries())
          .flatMap(List::stream)
          .limit(ENTRIES_MAX)
          .forEach(texts::add);
      Map<String, String> environment = Objects.requireNonNullElse(request.env(), Map.of());
      SequencedMap<String, String> paths =
          directories.users().callAs(spec.user(), () -> find(spec, texts, environment));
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
    // Every node has Mosey's own commands.
    provided.add(Keepers.nativeDirectory().resolve("../../..").normalize().toString());
    if (spec.origin() != null) {
      provided.add(spec.origin().path());
    }
    UsedPaths used = new UsedPaths(Path.of(spec.cwd()), provided);
    used.add(Path.of(spec.cwd()));
    for (String program : OutsidePaths.programs(spec.command().getFirst(), texts)) {
      used.addProgram(program, environment.getOrDefault("PATH", ""));
    }
    OutsidePaths.candidates(texts)
        .forEach(
            word ->
                used.add(
                    Path.of(
                        word.startsWith("~/")
                            ? environment.getOrDefault("HOME", "~") + word.substring(1)
                            : word)));
    if (!ExportRules.isSystemDirectory(spec.cwd())) {
      used.addLinksOfWorkingDirectory();
    }
    return used.pathsByDirectory();
  }

  private String readScript(Blob script) throws IOException {
    try (FileChannel file = script == null ? null : blobs.read(script.sha256())) {
      return file == null
          ? ""
          : new String(
                  Channels.newInputStream(file).readNBytes(SCRIPT_BYTES_MAX),
                  StandardCharsets.UTF_8)
              .replace('\0', ' ');
    }
  }
}
