package dev.mosey.node.handover;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Sha256;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Remembers what each submission has copied, so that a retry of its job gets the user's
 * corrections. The methods block.
 */
public final class Resubmissions {
  private static final Duration LIFETIME = Duration.ofDays(30);

  /** A repeated request takes the result of the upload that it was too impatient for. */
  private static final long RESULT_SECONDS = 120;

  private record Submission(String user, Handover handover) {}

  private final Path directory;
  private final Handovers handovers;
  private final Map<Path, CompletableFuture<String>> uploads = new ConcurrentHashMap<>();

  public Resubmissions(Path directory, Handovers handovers) {
    this.directory = directory;
    this.handovers = handovers;
  }

  private Path fileOf(NodeName home, String view) {
    return directory.resolve(Sha256.hex((home + view).getBytes(StandardCharsets.UTF_8)));
  }

  /** Uploads a job's files, and remembers their selection. */
  public Handovers.Stored upload(String user, Handover handover, Transfer transfer)
      throws IOException {
    Handovers.Stored stored = handovers.upload(user, handover, transfer);
    Path file = fileOf(handover.home(), stored.view());
    if (!file.toFile().setLastModified(System.currentTimeMillis())) {
      Files.createDirectories(directory);
      new JsonFile<>(file, Submission.class).write(new Submission(user, handover));
    }
    return stored;
  }

  /**
   * Repeats the upload that has produced a view.
   *
   * @return the new view, or empty if this node does not know the old one
   * @throws CopyException also if the upload needs more time; it then continues
   */
  public Optional<String> repeat(NodeName home, String view, Duration timeout) throws IOException {
    Path file = fileOf(home, view);
    Submission earlier = new JsonFile<>(file, Submission.class).read().orElse(null);
    if (earlier == null) {
      return Optional.empty();
    }
    CompletableFuture<String> upload = uploads.computeIfAbsent(file, _ -> start(file, earlier));
    try {
      return Optional.of(upload.get(timeout.toMillis(), TimeUnit.MILLISECONDS));
    } catch (TimeoutException | InterruptedException e) {
      throw new CopyException(
          "your changes are still being copied to " + home, "repeat the command");
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    } finally {
      if (upload.isDone()) {
        uploads.remove(file, upload);
      }
    }
  }

  private CompletableFuture<String> start(Path file, Submission earlier) {
    CompletableFuture<String> view = new CompletableFuture<>();
    Thread.ofVirtual()
        .name("copy-retry")
        .start(() -> {
          try {
            view.complete(upload(earlier.user(), earlier.handover(), Transfer.unattended()).view());
          } catch (IOException e) {
            view.completeExceptionally(e);
          } finally {
            CompletableFuture.delayedExecutor(RESULT_SECONDS, TimeUnit.SECONDS)
                .execute(() -> uploads.remove(file, view));
          }
        });
    return view;
  }

  /** Forgets the submissions that are too old. */
  public void expire(Instant now) {
    for (File file : Objects.requireNonNullElse(directory.toFile().listFiles(), new File[0])) {
      if (Instant.ofEpochMilli(file.lastModified()).plus(LIFETIME).isBefore(now)) {
        file.delete();
      }
    }
  }
}
