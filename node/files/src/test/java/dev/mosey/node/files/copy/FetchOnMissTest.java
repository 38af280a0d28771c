package dev.mosey.node.files.copy;

import static dev.mosey.node.files.copy.TestCopy.contentOf;
import static dev.mosey.node.files.copy.TestCopy.write;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.copy.Coverage.State;
import dev.mosey.policy.files.Need;
import dev.mosey.policy.files.PathPatterns;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A copy gets the paths that its tasks ask for, and keeps nothing that would mislead them. */
class FetchOnMissTest {
  @TempDir Path directory;
  private TestCopy copy;

  @BeforeEach
  void createProject() throws IOException {
    copy = new TestCopy(directory);
    write(copy.user("script"), "script");
  }

  private Path inHome(String name) {
    return copy.home.resolve(name);
  }

  /** Makes its directories too large to be sent whole. */
  private void addHugeFile(String name) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(write(inHome(name), "").toFile(), "rw")) {
      file.setLength(3L << 30);
    }
  }

  @Test
  void smallTreeArrivesInOneTransferAndStaysUpToDate() throws IOException {
    Path file = write(inHome("survey/2024/a"), "1");
    write(inHome("survey/b"), "2");
    write(inHome("private/diary"), "3");
    copy.upload();
    assertThat(copy.stateOf(file)).isEqualTo(State.MISSING);

    assertThat(copy.lookUp(file)).isEqualTo(1);

    assertThat(contentOf(copy.inCopy(inHome("survey")))).isEqualTo(contentOf(inHome("survey")));
    assertThat(copy.inCopy(inHome("private"))).doesNotExist();
    write(file, "edited");
    Files.delete(inHome("survey/b"));
    copy.upload();
    assertThat(copy.lookUp(file)).isZero();
    assertThat(contentOf(copy.inCopy(inHome("survey")))).isEqualTo(contentOf(inHome("survey")));
  }

  @Test
  void largeTreeArrivesInPartsButAnEnvironmentWhole() throws IOException {
    addHugeFile("envs/other/weights");
    write(inHome("envs/fit/pyvenv.cfg"), "");
    Path module = write(inHome("envs/fit/lib/late.py"), "");
    copy.upload();

    copy.lookUp(inHome("envs/fit/pyvenv.cfg"));

    assertThat(copy.stateOf(inHome("envs"))).isEqualTo(State.PARTIAL);
    assertThat(copy.stateOf(inHome("envs/other/weights"))).isEqualTo(State.MISSING);
    assertThat(copy.stateOf(inHome("envs/absent"))).isEqualTo(State.NEW);
    assertThat(copy.inCopy(module)).exists();
  }

  @Test
  void filesThatAreReadByNameArriveInBulk() throws IOException {
    addHugeFile("images/zz");
    List<Path> files = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      files.add(write(inHome("images/" + i), "image " + i));
    }
    copy.upload();

    int transfers = 0;
    for (Path file : files) {
      transfers += copy.lookUp(file);
      assertThat(copy.inCopy(file)).hasSameTextualContentAs(file);
    }

    assertThat(transfers).isLessThanOrEqualTo(10);
  }

  @Test
  void listingOfTheHomeDirectoryLeavesHiddenTreesAndCredentialsBehind() throws IOException {
    write(inHome(".browser/cookies"), "");
    write(inHome(".ssh/key"), "");
    write(inHome("notes"), "");
    addHugeFile("videos/talk");
    copy.upload();

    copy.access(copy.view, Need.Kind.LISTING, copy.home);

    assertThat(contentOf(copy.inCopy(copy.home)))
        .containsOnlyKeys(".browser", "notes", "project", "project/script", "videos");
    assertThat(copy.stateOf(inHome(".browser/cookies"))).isEqualTo(State.MISSING);
  }

  @Test
  void homeCannotAskForCredentialsOrForPathsOutsideTheExports() throws IOException {
    Path outside = write(directory.resolve("outside/file"), "secret");
    Path key = write(inHome(".ssh/key"), "secret");
    Files.createSymbolicLink(copy.user("link"), key);
    Files.createSymbolicLink(inHome("through"), outside.getParent());
    Selection limits =
        Selection.ofLimits(List.of(copy.home.toString()), List.of(copy.home + "/.ssh"), List.of());
    OriginScan scan =
        new OriginScan(
            limits, /* canFetch= */ true, new DataOutputStream(OutputStream.nullOutputStream()));

    new Prefetch(scan, limits.exported(), /* isEnabled= */ true)
        .run(
            Stream.of(
                    outside,
                    key,
                    inHome("../outside/file"),
                    inHome("through/file"),
                    copy.user("link"))
                .map(path -> new Need(Need.Kind.TREE, path.toString()))
                .toList());

    assertThat(scan.entries()).noneMatch(entry -> entry.is(Entry.Type.FILE));
  }

  @Test
  void submissionTakesTheInstallationThatALinkLeadsInto() throws IOException {
    write(inHome(".local/share/pythons/3.13.1/bin/python"), "");
    Path library = write(inHome(".local/share/pythons/3.13.1/lib/os.py"), "");
    Path other = write(inHome(".local/share/pythons/3.9/lib/os.py"), "");
    Files.createSymbolicLink(inHome(".local/share/pythons/3.13"), Path.of("3.13.1"));
    Path link = Files.createDirectories(copy.user(".venv/bin")).resolve("python");
    Files.createSymbolicLink(link, inHome(".local/share/pythons/3.13/bin/python"));

    copy.upload();

    assertThat(copy.inCopy(inHome(".local/share/pythons/3.13/lib/os.py"))).exists();
    assertThat(copy.stateOf(library)).isEqualTo(State.CURRENT);
    assertThat(copy.stateOf(other)).isEqualTo(State.MISSING);
  }

  @Test
  void fetchBringsNoLaterEditsOfCopiedFiles() throws IOException {
    Files.createSymbolicLink(Files.createDirectory(inHome("data")).resolve("back"), copy.project);
    copy.upload();
    write(copy.user("script"), "edited after the submission");

    copy.lookUp(inHome("data/back"));

    assertThat(copy.job("script")).hasContent("script");
  }

  @Test
  void exclusionsHoldForFetchedTrees() throws IOException {
    copy.patterns.add(PathPatterns.anchor("", "*.h5").orElseThrow());
    copy.excluded.add(inHome("data/raw").toString());
    List<Path> excluded =
        List.of(copy.user("a.h5"), inHome("b.h5"), inHome("data/c.h5"), inHome("data/raw/d"));
    for (Path file : excluded) {
      write(file, "");
    }
    copy.upload();

    copy.lookUp(inHome("data"));

    for (Path file : excluded) {
      assertThat(copy.stateOf(file)).as("%s", file).isEqualTo(State.EXCLUDED);
      assertThat(copy.inCopy(file)).doesNotExist();
    }
  }

  @Test
  void pathThatHasVanishedSinceTheSubmissionIsReportedAsLeftOut() throws IOException {
    Path file = write(inHome("data"), "");
    copy.upload();
    Files.delete(file);

    copy.lookUp(file);

    assertThat(copy.stateOf(file)).isEqualTo(State.EXCLUDED);
  }

  @Test
  void alternatingProjectsAreSentOnceButCheckedBeforeUse() throws IOException {
    write(copy.user("large"), "x".repeat(1 << 20));
    Path other = Files.createDirectory(inHome("other"));
    copy.isIdle = true;
    copy.upload();
    copy.roots.set(0, other.toString());
    write(copy.user("script"), "edited");
    copy.upload();
    assertThat(copy.stateOf(copy.user("script"))).isEqualTo(State.MISSING);

    assertThat(copy.supply(copy.view, new Need(Need.Kind.NAME, copy.project.toString())).bytes())
        .isLessThan(10_000);
    assertThat(copy.job("script")).hasContent("edited");
    copy.roots.set(0, copy.project.toString());
    assertThat(copy.upload().bytes()).isLessThan(10_000);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void idleCopyGivesUpAnotherProjectForSpaceOrAge(boolean isOld) throws IOException {
    write(copy.user("large"), "x".repeat(1 << 20));
    copy.isIdle = true;
    Path first = Path.of(copy.upload().texts(Kind.STORED).getFirst());
    if (isOld) {
      Files.setLastModifiedTime(first, FileTime.from(Instant.now().minus(Duration.ofDays(8))));
    } else {
      copy.quotaBytes = 2 << 20;
    }
    copy.roots.set(0, Files.createDirectory(inHome("other")).toString());

    copy.upload();

    assertThat(contentOf(copy.inCopy(copy.home))).containsOnlyKeys("other");
    assertThat(first).doesNotExist();
  }

  @Test
  void fetchThatDoesNotFitLeavesThePathMissing() throws IOException {
    Path file = write(inHome("large"), "x".repeat(2 << 20));
    copy.quotaBytes = 1 << 20;
    copy.upload();

    TestCopy.Outcome outcome = copy.supply(copy.view, new Need(Need.Kind.NAME, file.toString()));

    assertThat(outcome.texts(Kind.FAILED)).singleElement().asString().contains("do not fit");
    assertThat(copy.stateOf(file)).isEqualTo(State.MISSING);
  }

  @Test
  void newVisibleFilesReturnAndHiddenOnesOnlyIfFetched() throws IOException {
    write(inHome(".tool/settings"), "");
    copy.upload();
    copy.lookUp(inHome(".tool"));
    for (String name : List.of("old/data.gz", "clone/.git/HEAD", ".tool/state", ".cache/fit")) {
      write(copy.inCopy(inHome(name)), name);
    }

    assertThat(copy.collect().texts(Kind.PROBLEM)).isEmpty();

    assertThat(contentOf(copy.home))
        .containsKeys("old/data.gz", "clone/.git/HEAD", ".tool/state")
        .doesNotContainKey(".cache");
  }

  @ParameterizedTest
  @CsvSource({"1, true", "2, false"})
  void laterJobSeesAFileThatNeverReturnsOnlyWhileItsUserIsUnfinished(long writer, boolean isSeen)
      throws IOException {
    HomeOnlyFiles files = new HomeOnlyFiles(copy.store);
    Path cache = inHome(".cache");
    copy.upload();
    files.use(cache.toString(), writer, List.of());
    write(copy.inCopy(cache.resolve("fit")), "42");
    copy.hasJobs = true; // Job 1 is unfinished.
    copy.upload();
    List<String> stale = copy.coverage(copy.view).view().cache().stale();

    files.use(cache.toString(), 3, stale);

    assertThat(Files.exists(copy.inCopy(cache))).isEqualTo(isSeen);
    write(copy.inCopy(cache.resolve("fit")), "63");
    files.use(cache.toString(), 4, stale);
    assertThat(copy.inCopy(cache.resolve("fit"))).hasContent("63");
  }
}
