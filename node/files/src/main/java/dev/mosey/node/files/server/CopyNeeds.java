package dev.mosey.node.files.server;

import dev.mosey.node.files.copy.CopyView;
import dev.mosey.node.files.copy.Coverage;
import dev.mosey.node.files.copy.HomeOnlyFiles;
import dev.mosey.node.files.wire.NeedAnswer;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Answers {@link Op#NEED} for the sessions of one view, and passes the misses on to the daemon. The
 * helper that fetches a path replaces the view's file afterwards. Thread-safe.
 */
@NullMarked
final class CopyNeeds {
  /** The daemon answers sooner, unless it is restarting. */
  private static final long ANSWER_MILLIS = 2_000;

  /** Asks the daemon for a path, and learns whether the task goes without it. */
  interface Daemon {
    CompletableFuture<Boolean> onMiss(String task, Need need, String lacking, boolean isExcluded);
  }

  /** The fields of the reply. */
  record Answer(NeedAnswer kind, boolean isComplete, String skipped) {
    static final Answer NOT_YET = new Answer(NeedAnswer.NOT_YET, /* isComplete= */ false, "");
  }

  private final Path viewFile;
  private final HomeOnlyFiles homeOnly;
  private final Daemon daemon;
  private final Executor background;
  private List<Object> version = List.of();
  private @Nullable Coverage coverage;

  CopyNeeds(Path viewFile, Daemon daemon, Executor background) {
    this.viewFile = viewFile;
    this.homeOnly = new HomeOnlyFiles(viewFile.resolve("../..").normalize());
    this.daemon = daemon;
    this.background = background;
  }

  private synchronized Coverage current() throws IOException {
    BasicFileAttributes file = Files.readAttributes(viewFile, BasicFileAttributes.class);
    List<Object> newVersion = List.of(file.fileKey(), file.lastModifiedTime(), file.size());
    if (coverage == null || !newVersion.equals(version)) {
      coverage = new Coverage(CopyView.load(viewFile));
      version = newVersion;
    }
    return coverage;
  }

  /** Never fails. */
  CompletableFuture<Answer> answer(String task, Need need) {
    return CompletableFuture.supplyAsync(() -> tryToAnswer(task, need), background)
        .thenCompose(answer -> answer)
        .completeOnTimeout(Answer.NOT_YET, ANSWER_MILLIS, TimeUnit.MILLISECONDS);
  }

  private CompletableFuture<Answer> tryToAnswer(String task, Need need) {
    try {
      return decide(task, need, current());
    } catch (IOException e) {
      System.err.println("mosey: cannot check a path in the copy of a job's files: " + e);
      return new CompletableFuture<>();
    }
  }

  private CompletableFuture<Answer> decide(String task, Need need, Coverage view)
      throws IOException {
    String path = need.path();
    Coverage.State state = view.stateOf(path);
    boolean isLacking = state.isLacking();
    if (state == Coverage.State.EXCLUDED && isRebuilt(view.outermostLacking(path))) {
      return CompletableFuture.completedFuture(
          new Answer(NeedAnswer.READY, /* isComplete= */ false, ""));
    }
    // Only hidden files stay on the home.
    boolean mayBeHomeOnly = (isLacking || state == Coverage.State.NEW) && path.contains("/.");
    long job = ProcessId.parse(task).job();
    List<String> stale = Objects.requireNonNull(view.view().cache()).stale();
    for (String entry : stale) {
      String file = HomeOnlyFiles.pathOf(entry);
      boolean isSeen = isLacking || need.kind() != Need.Kind.NAME;
      if (isSeen && file.startsWith(path + "/")) {
        homeOnly.use(file, job, stale);
      }
    }
    if (mayBeHomeOnly) {
      homeOnly.use(path, job, stale);
    }
    if (isLacking || view.lacks(need)) {
      String lacking = isLacking ? view.outermostLacking(path) : path + "/";
      return ask(task, need, lacking, state == Coverage.State.EXCLUDED);
    }
    // After a rename, nothing would report a miss of the excluded files.
    Optional<String> leftBehind =
        need.kind() == Need.Kind.TREE
            ? view.excludedBelow(path).filter(entry -> !isRebuilt(entry)).findFirst()
            : Optional.empty();
    if (leftBehind.isPresent()) {
      return ask(task, need, leftBehind.get(), /* isExcluded= */ true);
    }
    NeedAnswer kind = mayBeHomeOnly ? NeedAnswer.READY_FOR_TASK : NeedAnswer.READY;
    return CompletableFuture.completedFuture(new Answer(kind, view.isComplete(path), ""));
  }

  /** Ignore files often name Python's caches, which it rebuilds without changing a result. */
  private static boolean isRebuilt(String path) {
    return path.endsWith("/__pycache__");
  }

  private CompletableFuture<Answer> ask(
      String task, Need need, String lacking, boolean isExcluded) {
    return daemon
        .onMiss(task, need, lacking, isExcluded)
        .thenApply(isSkipped ->
            isSkipped
                ? new Answer(NeedAnswer.SKIPPED, /* isComplete= */ false, lacking)
                : Answer.NOT_YET);
  }
}
