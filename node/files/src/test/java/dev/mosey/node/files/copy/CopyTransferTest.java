package dev.mosey.node.files.copy;

import static dev.mosey.node.files.copy.TestCopy.contentOf;
import static dev.mosey.node.files.copy.TestCopy.write;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.copy.TestCopy.Outcome;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.image.Trees;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CopyTransferTest {
  private static final FileTime OLD = FileTime.fromMillis(1_600_000_000_123L);

  @TempDir Path directory;
  private TestCopy copy;

  @BeforeEach
  void createProject() throws IOException {
    copy = new TestCopy(directory);
    for (String name : List.of("input", "notes", "sub/deep/file")) {
      Files.setLastModifiedTime(write(copy.user(name), name), OLD);
    }
  }

  private void assertEqualTrees() throws IOException {
    assertThat(contentOf(copy.inCopy(copy.project))).isEqualTo(contentOf(copy.project));
  }

  private static void changeEverything(Path project) throws IOException {
    // Names are given as bytes (UTF-8, then Latin-1), so that the locale does not matter.
    write(project.resolve(RawPaths.toPath("new dir/r\u00c3\u00a9sultat")), "1");
    write(project.resolve("input"), "INPUT");
    write(project.resolve(RawPaths.toPath("latin\u00e9\n")), "");
    Tree.setMode(project.resolve("notes"), 0700);
    Trees.delete(project.resolve("sub"));
    write(project.resolve("sub"), "now a file");
    new Tree(project).createLink("/link", "new dir//");
    Tree.setMode(Files.createDirectory(project.resolve("empty")), 0555);
  }

  @Test
  void changesOfEveryKindTravelInBothDirections() throws IOException {
    assertThat(copy.upload().isDone()).isTrue();
    assertEqualTrees();
    assertThat(Files.getLastModifiedTime(copy.job("input"))).isEqualTo(OLD);

    changeEverything(copy.inCopy(copy.project));
    Map<String, String> results = contentOf(copy.inCopy(copy.project));
    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(contentOf(copy.project)).isEqualTo(results);
    assertThat(copy.collect().texts(Kind.CHANGED)).containsExactly("0");

    Trees.empty(copy.project);
    createProject();
    assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
    assertThat(contentOf(copy.project))
        .containsOnlyKeys("input", "notes", "sub", "sub/deep", "sub/deep/file");
    assertEqualTrees();
  }

  @Test
  void unchangedFilesAreNotSentAgain() throws IOException {
    Files.setLastModifiedTime(write(copy.user("large"), "x".repeat(1 << 20)), OLD);
    assertThat(copy.upload().bytes()).isGreaterThan(1 << 20);
    Files.createLink(directory.resolve("changes the ctime"), copy.user("large"));
    write(copy.user("input"), "edited");

    assertThat(copy.upload().bytes()).isLessThan(10_000);
    assertThat(copy.collect().bytes()).isLessThan(10_000);
    assertEqualTrees();
  }

  @Test
  void editThatKeepsSizeAndTimeIsNeitherMissedNorOverwritten() throws IOException {
    copy.upload();
    write(copy.job("input"), "job's");
    Files.setLastModifiedTime(write(copy.user("input"), "user!"), OLD);
    Files.setLastModifiedTime(write(copy.job("notes"), "NOTES"), OLD);

    assertThat(copy.collect().texts(Kind.NOTE))
        .containsExactly(
            "your %s differs from the job's, which was saved as input.from-server"
                .formatted(copy.user("input")));
    assertThat(copy.user("input")).hasContent("user!");
    assertThat(copy.user("input.from-server")).hasContent("job's");
    assertThat(copy.user("notes")).hasContent("NOTES");

    copy.upload();
    assertEqualTrees();
  }

  @Test
  void resultThatAJobWritesAgainReturnsEvenWithTheSameContent() throws IOException {
    write(copy.user("recent"), "not written by the job");
    copy.upload();
    for (String name : List.of("input", "notes", "sub/deep/file")) {
      write(copy.job(name), name);
    }
    write(copy.user("input"), "damaged");
    write(copy.user("recent"), "edited");
    Trees.delete(copy.user("sub"));

    assertThat(copy.fetch(directory.resolve("fetched")).texts(Kind.CHANGED)).containsExactly("3");
    assertThat(copy.collect().texts(Kind.NOTE)).singleElement().asString().contains("input.from");
    assertThat(copy.user("input")).hasContent("damaged");
    assertThat(copy.user("input.from-server")).hasContent("input");
    assertThat(copy.user("sub/deep/file")).hasContent("sub/deep/file");
  }

  /** Writes the same content again, like {@code cp -p} and {@code ln -sfn}. */
  private void rewriteKeepingTimes() throws IOException {
    awaitNextTick();
    for (String name : List.of("input", "notes")) {
      Files.setLastModifiedTime(write(copy.job(name), name), OLD);
    }
    Files.delete(copy.job("latest"));
    Files.createSymbolicLink(copy.job("latest"), Path.of("input"));
  }

  /** Before Linux 6.13, change times advance only every few milliseconds. */
  private void awaitNextTick() throws IOException {
    Path clock = directory.resolve("clock");
    FileTime start = Files.getLastModifiedTime(write(clock, "1"));
    while (Files.getLastModifiedTime(write(clock, "1")).equals(start)) {
      Thread.onSpinWait();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void rewriteThatKeepsContentAndTimeIsAResult(boolean isSubmittedAgain) throws IOException {
    Files.createSymbolicLink(copy.user("latest"), Path.of("input"));
    copy.upload();
    rewriteKeepingTimes();
    write(copy.user("input"), "mine");
    Files.delete(copy.user("notes"));
    Files.delete(copy.user("latest"));
    Trees.delete(copy.user("sub"));
    List<String> notes = new ArrayList<>();
    if (isSubmittedAgain) {
      notes.addAll(copy.upload().texts(Kind.NOTE));
    }

    notes.addAll(copy.collect().texts(Kind.NOTE));
    assertThat(notes).hasSize(3).anyMatch(note -> note.contains("/notes, which was kept"));
    assertThat(contentOf(copy.project))
        .containsOnlyKeys("input", "input.from-server", "notes", "latest");
    assertThat(copy.user("input")).hasContent("mine");
    assertThat(copy.user("input.from-server")).hasContent("input");
    assertThat(copy.user("notes")).hasContent("notes");
    assertThat(copy.user("latest")).isSymbolicLink();
  }

  @Test
  void rewriteStaysAResultIfTheUserOnlyTouchesTheFile() throws IOException {
    copy.upload();
    write(copy.job("input"), "input");
    write(copy.user("input"), "input");
    assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
    Files.delete(copy.user("input"));

    copy.collect();
    assertThat(copy.user("input")).hasContent("input");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void userCanDeleteResultsThatHaveReturned(boolean isSubmittedAgain) throws IOException {
    Files.createSymbolicLink(copy.user("latest"), Path.of("input"));
    copy.upload();
    rewriteKeepingTimes();
    Files.createLink(copy.job("second name"), write(copy.job("fresh"), "1"));
    copy.collect();
    awaitNextTick();
    Tree.setMode(copy.job("sub/deep/file"), 0755);
    Trees.empty(copy.project);
    if (isSubmittedAgain) {
      assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
    }

    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(copy.project).isEmptyDirectory();
  }

  @Test
  void growingResultKeepsOneConflictingVersion() throws IOException {
    copy.upload();
    write(copy.user("log"), "mine");
    for (String content : List.of("1", "12", "123")) {
      write(copy.job("log"), content);
      copy.collect();
    }
    write(copy.user("log.from-server"), "edited");
    write(copy.job("log"), "1234");
    copy.collect();

    assertThat(copy.user("log")).hasContent("mine");
    assertThat(copy.user("log.from-server")).hasContent("edited");
    assertThat(copy.user("log.from-server-2")).hasContent("1234");
    assertThat(copy.user("log.from-server-3")).doesNotExist();
  }

  @Test
  void deletionNeverRemovesTheOtherSidesWork() throws IOException {
    copy.upload();
    Files.delete(copy.job("input"));
    write(copy.user("input"), "edited");
    Trees.delete(copy.job("sub"));
    write(copy.user("sub/mine"), "new");
    Files.delete(copy.user("notes"));
    write(copy.job("notes"), "result");

    assertThat(copy.collect().texts(Kind.NOTE)).singleElement().asString().contains("was kept");
    assertThat(contentOf(copy.project)).containsOnlyKeys("input", "notes", "sub", "sub/mine");
    assertThat(copy.user("input")).hasContent("edited");
    assertThat(copy.user("notes")).hasContent("result");
  }

  @Test
  void uploadKeepsResultsThatHaveNotReturned() throws IOException {
    copy.upload();
    write(copy.job("result"), "1");
    write(copy.job("input"), "job's");
    write(copy.job("notes"), "only the job's");
    write(copy.user("input"), "user's");

    assertThat(copy.upload().texts(Kind.NOTE)).singleElement().asString().contains("input.from");
    assertThat(copy.job("input")).hasContent("user's");
    copy.collect();
    assertEqualTrees();
    assertThat(copy.user("input.from-server")).hasContent("job's");
    assertThat(copy.user("notes")).hasContent("only the job's");
    assertThat(copy.user("result")).hasContent("1");
  }

  @Test
  void nextJobDoesNotSeeUnreturnedResultsInADeletedDirectory() throws IOException {
    copy.upload();
    write(copy.job("sub/deep/result"), "1");
    write(copy.job("sub/deep/file"), "changed");
    Trees.delete(copy.user("sub"));
    copy.hasNewResults = true;

    assertThat(copy.upload().texts(Kind.NOTE))
        .containsExactly(
            "you deleted %s before all of its results had returned; those were saved in %s"
                .formatted(copy.user("sub"), "sub.from-server"));
    assertThat(copy.job("sub")).doesNotExist();
    copy.collect();
    assertEqualTrees();
    assertThat(contentOf(copy.user("sub.from-server")))
        .containsOnlyKeys("deep", "deep/file", "deep/result");
  }

  @Test
  void idleCopyLeavesStrayFilesWhereTheyAre() throws IOException {
    copy.canFetch = false;
    copy.roots.set(0, copy.user("sub").toString());
    copy.upload();
    write(copy.job("stray"), "1");
    copy.roots.set(0, Files.createDirectory(copy.home.resolve("other")).toString());
    copy.isIdle = true;

    assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
    assertThat(contentOf(copy.inCopy(copy.project))).containsOnlyKeys("stray");
  }

  @Test
  void uploadWarnsOfResultsThatTheUserCannotHaveCleanedUp() throws IOException {
    copy.upload();
    write(copy.job("sub/deep/result"), "1");
    write(copy.job("input"), "changed");
    write(copy.inCopy(copy.home.resolve(".stray")), "");
    write(copy.user("script"), "just written");
    copy.hasJobs = true;
    assertThat(copy.upload().texts(Kind.NOTE)).as("before a task has finished").isEmpty();

    copy.hasNewResults = true;
    assertThat(copy.upload().texts(Kind.NOTE))
        .singleElement()
        .asString()
        .contains("you do not have yet (" + copy.user("input") + " and 1 more)");
    copy.collect();
    assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {".archive", ".ssh"})
  void fileThatAJobMovesOutOfTheRootsIsNotDeleted(String target) throws IOException {
    copy.upload();
    Path outside = Files.createDirectory(copy.inCopy(copy.home.resolve(target)));
    Files.move(copy.job("sub"), outside.resolve("sub"));
    write(outside.resolve("renamed"), "input");
    Files.delete(copy.job("input"));
    Files.delete(copy.job("notes"));

    assertThat(copy.collect().texts(Kind.NOTE))
        .contains(
            "the job moved %s, %s out of the copied directories, so yours was kept"
                .formatted(copy.user("input"), copy.user("sub/deep/file")));
    assertThat(contentOf(copy.project))
        .containsOnlyKeys("input", "sub", "sub/deep", "sub/deep/file");
    assertThat(copy.collect().texts(Kind.NOTE)).noneMatch(note -> note.contains("moved"));
    copy.upload();
    assertEqualTrees();
  }

  @Test
  void deletionReturnsDespiteAnEqualFileOfAnEarlierJob() throws IOException {
    copy.upload();
    Path cached = write(copy.inCopy(copy.home.resolve(".tool/status")), "input");
    copy.returnedMillis = ((FileTime) Files.getAttribute(cached, "unix:ctime")).toMillis() + 1;
    Files.delete(copy.job("input"));

    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(copy.user("input")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void hiddenFileIsReportedIfItMayHoldALostVersion(boolean isDeleted) throws IOException {
    copy.upload();
    write(copy.inCopy(copy.home.resolve(".archive/input.gz")), "compressed");
    write(copy.inCopy(copy.home.resolve(".cache/tool")), "cached");
    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    Files.delete(copy.job("input"));
    if (!isDeleted) {
      write(copy.job("input"), "rotated");
    }

    assertThat(copy.collect().texts(Kind.NOTE))
        .singleElement()
        .asString()
        .startsWith(copy.home + "/.archive/input.gz stayed on server");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void uploadKeepsAFileThatATaskIsWriting(boolean isDeleted) throws IOException {
    copy.upload();
    try (OutputStream log = Files.newOutputStream(copy.job("log"))) {
      log.write('1');
      copy.collect();
      Files.delete(copy.user("log"));
      if (!isDeleted) {
        write(copy.user("log"), "mine");
      }
      assertThat(copy.upload().texts(Kind.NOTE)).singleElement().asString().contains("/log");
      log.write('2');
    }
    copy.collect();
    assertThat(copy.user(isDeleted ? "log" : "log.from-server")).hasContent("12");
  }

  @Test
  void conflictAtAnUploadNamesTheJobsLatestVersion() throws IOException {
    copy.upload();
    write(copy.user("log"), "mine");
    write(copy.job("log"), "1");
    copy.collect();
    write(copy.job("log"), "12");

    assertThat(copy.upload().texts(Kind.NOTE)).singleElement().asString().endsWith("server-2");
    assertThat(copy.job("log.from-server-2")).hasContent("12");
  }

  @Test
  void uploadThatFitsOnlyAloneBlamesTheEarlierJobs() throws IOException {
    write(copy.user("large"), "x".repeat(1 << 20));
    copy.upload();
    copy.roots.set(0, Files.createDirectory(copy.home.resolve("other")).toString());
    copy.quotaBytes = 1 << 20;

    assertThat(copy.upload().texts(Kind.FAILED)).singleElement().asString().contains("earlier");
  }

  @Test
  void resultsDoNotFollowALinkThatTheUserHasMade() throws IOException {
    Path outside = Files.createDirectories(directory.resolve("outside/deep"));
    copy.upload();
    write(outside.resolve("file"), "sub/deep/file");
    Trees.delete(copy.user("sub"));
    Files.createSymbolicLink(copy.user("sub"), outside.getParent());
    Files.delete(copy.job("sub/deep/file"));
    write(copy.job("sub/deep/result"), "1");

    assertThat(copy.collect().texts(Kind.NOTE)).singleElement().asString().contains("sub.from");
    assertThat(contentOf(outside)).containsOnlyKeys("file");
    assertThat(copy.user("sub.from-server/deep/result")).hasContent("1");
  }

  @Test
  void originRejectsChangesOutsideItsRoots() throws IOException {
    Path outside = Files.createDirectory(directory.resolve("outside"));
    copy.roots.set(0, copy.home.toString());
    String link = copy.user("link").toString();
    List<String> files =
        List.of(
            link + "/through-link",
            outside + "/direct",
            copy.home + "/../outside/dots",
            copy.home + "/.ssh/key");
    List<Change> changes = new ArrayList<>();
    changes.add(
        new Change(
            Entry.absent(link), new Entry(link, Entry.Type.LINK, 0, 0, 0, 1, outside.toString())));
    files.forEach(path ->
        changes.add(
            new Change(Entry.absent(path), new Entry(path, Entry.Type.FILE, 0644, 0, 0, 1, ""))));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream home = new DataOutputStream(bytes);
    Wire.writeSuccess(home);
    Wire.writeList(home, changes, Change::write);
    home.writeInt(0);
    Wire.writeText(home, Sha256.hex(new byte[0]));
    Wire.writeSuccess(home);

    assertThat(copy.collectFrom(bytes.toByteArray()).isDone()).isTrue();
    assertThat(outside).isEmptyDirectory();
    assertThat(copy.home.resolve(".ssh")).doesNotExist();
    assertThat(copy.user("link.from-server/through-link")).exists();
  }

  @Test
  void resultsWaitWhileTheProjectIsMissing() throws IOException {
    copy.upload();
    write(copy.job("result"), "1");
    Path moved = Files.move(copy.project, directory.resolve("moved"));
    Files.createSymbolicLink(copy.project, moved);

    assertThat(copy.collect().texts(Kind.PROBLEM))
        .singleElement()
        .asString()
        .contains("no longer a directory");
    assertThat(moved.resolve("result")).doesNotExist();
    Files.delete(copy.project);
    Files.move(moved, copy.project);
    assertThat(copy.collect().texts(Kind.PROBLEM)).isEmpty();
    assertThat(copy.user("result")).hasContent("1");
  }

  @Test
  void problemsAndConflictsNameOnlyTheirOwnViews() throws IOException {
    Path blockedView = Path.of(copy.upload().texts(Kind.STORED).getFirst());
    Path other = Files.createDirectory(copy.home.resolve("other"));
    copy.roots.set(0, other.toString());
    copy.upload();
    copy.roots.add(copy.project.toString());
    write(copy.job("result"), "1");
    write(copy.inCopy(other.resolve("result")), "2");
    Trees.delete(copy.project);

    assertThat(copy.collect().atHome())
        .filteredOn(event -> event.kind() == Kind.PROBLEM)
        .flatMap(CopyEvent::views)
        .containsExactly(blockedView.getFileName().toString());
    assertThat(other.resolve("result")).hasContent("2");

    write(copy.user("result"), "mine");
    assertThat(copy.collect().atHome())
        .filteredOn(event -> event.kind() == Kind.NOTE)
        .flatMap(CopyEvent::views)
        .containsExactly(blockedView.getFileName().toString());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lostRootIsReportedOnceAndUploadedAgain(boolean isFile) throws IOException {
    Path root = isFile ? copy.user("input") : copy.project;
    copy.roots.set(0, root.toString());
    copy.upload();
    Map<String, String> before = contentOf(copy.project);
    Map<String, String> uploaded = contentOf(copy.inCopy(copy.home));
    Trees.delete(copy.inCopy(root));

    assertThat(copy.collect().texts(Kind.NOTE))
        .singleElement()
        .asString()
        .startsWith("the job deleted or replaced " + root + ";");
    assertThat(contentOf(copy.project)).isEqualTo(before);
    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(copy.upload().texts(Kind.NOTE)).isEmpty();
    assertThat(contentOf(copy.inCopy(copy.home))).isEqualTo(uploaded);
  }

  @Test
  void viewConcealsWhatTheUserHasDeletedSinceAnotherUpload() throws IOException {
    Path profile = write(copy.home.resolve(".Rprofile"), "old");
    Path data = write(copy.home.resolve("data/set"), "old").getParent();
    copy.roots.addAll(List.of(profile.toString(), data.toString()));
    copy.upload();
    Files.delete(profile);
    Trees.delete(data);
    copy.roots.retainAll(List.of(copy.project.toString()));

    CopyView view = CopyView.load(Path.of(copy.upload().texts(Kind.STORED).getFirst()));
    assertThat(view.concealed()).containsExactly(profile.toString(), data.toString());
    assertThat(view.omitted()).containsExactly(copy.home + "/");
    assertThat(copy.inCopy(profile)).as("the version of the earlier job").hasContent("old");
  }

  @Test
  void viewNamesWhatStayedBehind() throws IOException {
    write(copy.home.resolve("data/x"), "");
    Files.createLink(copy.user("key"), write(copy.home.resolve(".ssh/key"), "secret"));
    write(copy.user("sub/deep/wanted"), "");
    copy.excluded.add(copy.user("sub").toString());
    copy.roots.add(copy.user("sub/deep/wanted").toString());

    CopyView view = CopyView.load(Path.of(copy.upload().texts(Kind.STORED).getFirst()));
    assertThat(contentOf(copy.inCopy(copy.home)))
        .containsOnlyKeys(
            "project",
            "project/input",
            "project/notes",
            "project/sub",
            "project/sub/deep",
            "project/sub/deep/wanted");
    assertThat(view.omitted())
        .map(path -> path.substring(copy.home.toString().length()))
        .containsExactlyInAnyOrder(
            "/",
            "/data",
            "/project/key",
            "/project/sub/",
            "/project/sub/deep/",
            "/project/sub/deep/file");
  }

  @Test
  void releasedOriginIsToldOfFilesOutsideItsRoots() throws IOException {
    copy.canFetch = false;
    copy.upload();
    write(copy.inCopy(copy.home.resolve("stray")), "1");
    write(copy.inCopy(copy.home.resolve(".cache/tool")), "");
    write(copy.job("out/result"), "2");
    Path destination = directory.resolve("fetched");

    assertThat(copy.fetch(destination).texts(Kind.CHANGED)).containsExactly("3");
    assertThat(Path.of(destination + "/outside-working-directory" + copy.home + "/.cache/tool"))
        .exists();
    assertThat(destination.resolve("out/result")).hasContent("2");
    assertThat(Path.of(destination + "/outside-working-directory" + copy.home + "/stray")).exists();
    assertThat(copy.collect().texts(Kind.NOTE))
        .singleElement()
        .asString()
        .startsWith(copy.home + "/stray stayed on server");
    assertThat(copy.user("out/result")).hasContent("2");
    assertThat(copy.home.resolve("stray")).doesNotExist();
  }

  @Test
  void releasedOriginKeepsAnotherProjectOnlyWhileTheCopyIsInUse() throws IOException {
    copy.canFetch = false;
    Path firstView = Path.of(copy.upload().texts(Kind.STORED).getFirst());
    Path other = write(copy.home.resolve("other/file"), "").getParent();
    copy.roots.set(0, other.toString());
    write(copy.user("input"), "edited");

    copy.upload();
    assertThat(copy.job("input")).hasContent("input");
    assertThat(firstView).exists();
    copy.isIdle = true;
    copy.upload();
    assertThat(contentOf(copy.inCopy(copy.home))).containsOnlyKeys("other", "other/file");
    assertThat(firstView).doesNotExist();
  }

  @Test
  void uploadThatCannotFitNamesItsLargestDirectories() throws IOException {
    write(copy.user("data/set/large"), "x".repeat(3 << 20));
    copy.quotaBytes = 1 << 20;

    Outcome outcome = copy.upload();
    assertThat(outcome.texts(Kind.FAILED))
        .singleElement()
        .asString()
        .contains("copy-quota is 1 MiB", "the largest are " + copy.user("data") + " (4 MiB), ");
    assertThat(outcome.bytes()).isLessThan(10_000);
    copy.excluded.add(copy.user("data").toString());
    assertThat(copy.upload().isDone()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void interruptedUploadResumesInsideAFile(boolean isDamaged) throws IOException {
    write(copy.user("large"), "x".repeat(1_000_000));
    copy.bytesMax = 800_000;
    assertThat(copy.upload().isDone()).isFalse();
    assertThat(copy.job("input")).doesNotExist();
    if (isDamaged) {
      Entry large = new Tree(Path.of("/")).describe(copy.user("large").toString());
      write(new Staging(copy.store.resolve("incoming")).fileOf(large), "\0".repeat(700_000));
    }

    Outcome resumed = copy.upload();
    assertThat(resumed.isDone()).isTrue();
    assertThat(resumed.bytes()).isBetween(200_000L, isDamaged ? 1_400_000L : 400_000L);
    assertEqualTrees();
  }

  /** The connection breaks ever later, until the transfer gets through. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void interruptionAtAnyPointLosesNothing(boolean isUpload) throws IOException {
    copy.upload();
    Path changed = isUpload ? copy.project : copy.inCopy(copy.project);
    changeEverything(changed);
    Map<String, String> expected = contentOf(changed);
    boolean isDone = false;
    for (long bytes = 0; !isDone; bytes += 211) {
      copy.bytesMax = bytes;
      Outcome outcome = isUpload ? copy.upload() : copy.collect();
      isDone = outcome.isDone();
      assertThat(outcome.texts(Kind.NOTE)).isEmpty();
      assertThat(contentOf(changed)).isEqualTo(expected);
    }
    assertEqualTrees();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void uploadThatWasKilledWhileMergingIsFinishedAndNotReturned(int mergedCount) throws IOException {
    copy.upload();
    Base base = new Base(copy.store.resolve("base"));
    Staging staging = new Staging(copy.store.resolve("incoming"));
    List<Change> changes = new ArrayList<>();
    for (String name : List.of("input", "script")) {
      Entry entry = new Tree(Path.of("/")).describe(write(copy.user(name), "new").toString());
      write(staging.fileOf(entry), "new");
      String sha256 = Sha256.hex("new".getBytes(StandardCharsets.UTF_8));
      changes.add(new Change(base.inCopy(entry.path()), entry.withContent(3, sha256)));
    }
    Tree.store(
        copy.store.resolve("intent"),
        changes,
        (all, out) -> Wire.writeList(out, all, Change::write));
    new Merge(
            new Tree(copy.store.resolve("root")),
            staging,
            Merge.Receiver.COPY,
            "server",
            UnaryOperator.identity(),
            Merge.Backup.NONE)
        .apply(changes.subList(0, mergedCount));
    write(copy.user("input"), "newer");

    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(copy.user("input")).hasContent("newer");
    assertThat(copy.job("input")).hasContent("new");
    assertThat(copy.job("script")).hasContent("new");
  }
}
