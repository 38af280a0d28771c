package dev.mosey.node.files.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.files.Need;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The user and a job edit, rename, link and delete files at random, between transfers that break at
 * random. Every write has its own content, so that each one can be followed.
 */
class RandomHandoverTest {
  private static final List<String> TOPS =
      List.of("project", "project", "data", "data/deep", "out");
  private static final List<String> NAMES =
      List.of("a", "b", "a-wal", "d", "d/a", "d/e/a", "r.git/a", "r.git/b");
  private static final String ABSENT = "absent";

  @TempDir Path directory;
  private TestCopy copy;
  private SplittableRandom random;
  private final List<String> steps = new ArrayList<>();
  private final Set<String> written = new HashSet<>();
  private final Set<String> destroyedByUser = new HashSet<>();
  private final Set<String> destroyedByJob = new HashSet<>();
  private final Set<String> seenOnLaptop = new HashSet<>();

  /** Each state of the laptop since the last submission. */
  private final List<Map<String, String>> history = new ArrayList<>();

  /** The paths that jobs have changed since the last submission to a copy without results. */
  private final Set<String> changedByJob = new HashSet<>();

  private boolean hasResults;

  static IntStream seeds() {
    return IntStream.range(0, Integer.getInteger("mosey.seeds", 25));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void laptopLosesNothingAndJobMissesNothing(int seed) throws IOException {
    random = new SplittableRandom(seed);
    copy = new TestCopy(directory);
    for (int i = 0; i < 12; i++) {
      change(/* isJob= */ false);
    }
    submit();
    for (int i = 0; i < 50; i++) {
      copy.bytesMax = random.nextInt(3) == 0 ? random.nextInt(3_000) : Long.MAX_VALUE;
      switch (random.nextInt(10)) {
        case 0, 1 -> change(/* isJob= */ false);
        case 2, 3, 4 -> change(/* isJob= */ true);
        case 5, 6, 7 -> read();
        case 8 -> submit();
        default -> collect();
      }
      recordLaptop();
    }
    copy.bytesMax = Long.MAX_VALUE;
    collect();

    Set<String> expected = new HashSet<>(written);
    expected.removeAll(destroyedByUser);
    Set<String> kept = new HashSet<>(filesIn(copy.home).values());
    assertThat(kept)
        .as("%s", steps)
        .containsAll(expected.stream().filter(text -> !destroyedByJob.contains(text)).toList());
    kept.addAll(filesIn(copy.trash).values());
    expected.retainAll(seenOnLaptop);
    assertThat(kept).as("with the trash, after %s", steps).containsAll(expected);
  }

  private void recordLaptop() throws IOException {
    history.add(filesIn(copy.home));
    seenOnLaptop.addAll(history.getLast().values());
  }

  /** A job exists only once its upload is complete. */
  private void submit() throws IOException {
    steps.add("submit " + copy.bytesMax);
    copy.isIdle = !hasResults;
    copy.hasJobs = hasResults;
    while (!copy.upload().isDone()) {
      assertThat(steps.getLast()).as("%s", steps).isNotEqualTo("again");
      steps.add("again");
    }
    history.clear();
    recordLaptop();
    if (!hasResults) {
      changedByJob.clear();
    }
  }

  private void collect() throws IOException {
    steps.add("collect " + copy.bytesMax);
    TestCopy.Outcome outcome = copy.collect();
    assertThat(outcome.texts(CopyEvent.Kind.PROBLEM)).as("%s", steps).isEmpty();
    hasResults &= !outcome.isDone();
  }

  private String randomName() {
    String top = TOPS.get(random.nextInt(TOPS.size()));
    return top.equals("project") || random.nextInt(8) > 0
        ? top + "/" + NAMES.get(random.nextInt(NAMES.size()))
        : top;
  }

  private void read() throws IOException {
    String name = randomName();
    steps.add("read " + name);
    copy.lookUp(copy.home.resolve(name));
    // A conflict in a database or repository renames its other files too.
    String unit = name.replaceFirst("-wal$|(?<=\\.git)/.*", "");
    if (changedByJob.stream()
        .noneMatch(path -> path.startsWith(unit) || name.startsWith(path + "/"))) {
      assertThat(history.stream().map(files -> files.getOrDefault(name, ABSENT)))
          .as("%s", steps)
          .contains(filesIn(copy.inCopy(copy.home)).getOrDefault(name, ABSENT));
    }
  }

  private void change(boolean isJob) throws IOException {
    String name = randomName();
    String other = randomName();
    int action = random.nextInt(8);
    steps.add("%s %d %s %s".formatted(isJob ? "job" : "user", action, name, other));
    Path root = isJob ? copy.inCopy(copy.home) : copy.home;
    if (isJob) {
      hasResults = true;
      changedByJob.addAll(List.of(name, other));
      copy.access(copy.view, Need.Kind.TREE, copy.home.resolve(name));
      copy.access(copy.view, Need.Kind.TREE, copy.home.resolve(other));
    }
    if (!hasRealParents(root, name) || !hasRealParents(root, other)) {
      return;
    }
    Map<String, String> before = filesIn(root);
    try {
      apply(action, root.resolve(name), root.resolve(other));
    } catch (FileSystemException refused) {
      // Such a call would fail in a local run too.
    }
    Map<String, String> after = filesIn(root);
    written.addAll(after.values());
    // A content that has lost one of two names, even by a rename, may have been destroyed.
    before.forEach((path, text) -> {
      if (!text.equals(after.get(path)) && (action != 5 || !after.containsValue(text))) {
        (isJob ? destroyedByJob : destroyedByUser).add(text);
      }
    });
  }

  private static boolean hasRealParents(Path root, String name) {
    return Stream.iterate(
            root.resolve(name).getParent(), path -> !path.equals(root), Path::getParent)
        .noneMatch(Files::isSymbolicLink);
  }

  private void apply(int action, Path path, Path other) throws IOException {
    Files.createDirectories(path.getParent());
    switch (action) {
      case 4 -> Trees.delete(path);
      case 5 -> Files.move(other, path, StandardCopyOption.ATOMIC_MOVE);
      case 6 -> Files.createSymbolicLink(path, Path.of("link " + steps.size()));
      case 7 -> Files.createLink(path, other);
      default -> {
        if (!Files.isSymbolicLink(path)) {
          Files.writeString(path, "version " + steps.size());
        }
      }
    }
  }

  /** Maps each file to its content, and each link to its target. */
  private static Map<String, String> filesIn(Path root) throws IOException {
    Map<String, String> files = new TreeMap<>();
    TestCopy.contentOf(root)
        .forEach((path, text) -> {
          if (!text.endsWith(" ")) {
            files.put(path, text.substring(text.indexOf(' ') + 1));
          }
        });
    return files;
  }
}
