package dev.mosey.node.files.copy;

import static dev.mosey.node.files.copy.TestCopy.contentOf;
import static dev.mosey.node.files.copy.TestCopy.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.protocol.image.Trees;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Returning results destroys nothing on the origin, and mixes no versions that belong apart. */
class SafeReturnTest {
  @TempDir Path directory;
  private TestCopy copy;

  @BeforeEach
  void createProject() throws IOException {
    copy = new TestCopy(directory);
    write(copy.user("input"), "input");
    write(copy.user("sub/file"), "file");
  }

  @Test
  void trashRestoresWhatAReturnHasDeletedOrOverwritten() throws IOException {
    Files.createSymbolicLink(copy.user("sub/link"), Path.of("file"));
    Map<String, String> before = contentOf(copy.project);
    copy.upload();
    write(copy.job("input"), "result");
    Trees.delete(copy.job("sub"));
    copy.collect();
    assertThat(contentOf(copy.project)).containsOnlyKeys("input");

    new Trash(copy.trash, "restore").restore(copy.project.toString(), "");

    assertThat(contentOf(copy.project)).isEqualTo(before);
    new Trash(copy.trash, "restore").restore(copy.user("input").toString(), "");
    assertThat(copy.user("input")).as("what the restore has replaced").hasContent("result");
  }

  @Test
  void trashRestoresPathsWhoseTypeHasChanged() throws IOException {
    Map<String, String> before = contentOf(copy.project);
    copy.upload();
    Trees.delete(copy.job("sub"));
    write(copy.job("sub"), "archive");
    Files.delete(copy.job("input"));
    write(copy.job("input/part"), "part");
    copy.collect();
    Map<String, String> after = contentOf(copy.project);
    assertThat(after).containsOnlyKeys("sub", "input", "input/part");

    for (Map<String, String> expected : List.of(before, after)) {
      new Trash(copy.trash, "restore").restore(copy.project.toString(), "");
      assertThat(contentOf(copy.project)).isEqualTo(expected);
    }
  }

  @Test
  void keptVersionDoesNotChangeWithAHardLink() throws IOException {
    Path link = Files.createLink(copy.home.resolve("link"), copy.user("input"));
    copy.upload();
    write(copy.job("input"), "result");
    copy.collect();
    write(link, "edited");

    new Trash(copy.trash, "restore").restore(copy.user("input").toString(), "");

    assertThat(copy.user("input")).hasContent("input");
  }

  @Test
  void linkToAFileThatStaysOnTheHomeReplacesNothingAndIsReported() throws IOException {
    copy.upload();
    Files.move(copy.job("input"), copy.inCopy(copy.home.resolve(".stored")));
    Files.createSymbolicLink(copy.job("input"), copy.home.resolve(".stored"));
    write(copy.inCopy(copy.home.resolve(".out/result")), "result");
    Files.createSymbolicLink(copy.job("result"), Path.of("../.out/result"));

    assertThat(String.join("; ", copy.collect().texts(Kind.NOTE)))
        .contains("so yours was kept", "/.out/result stayed on server");

    assertThat(copy.user("input")).hasContent("input");
  }

  @Test
  void returnWaitsUntilTheTrashHasRoom() throws IOException {
    copy.upload();
    write(copy.job("input"), "result");
    write(copy.job("new"), "");
    copy.trashBytes = 1;

    assertThat(copy.collect().texts(Kind.PROBLEM))
        .singleElement()
        .asString()
        .contains("/input", "mosq trash --empty");

    assertThat(copy.user("input")).hasContent("input");
    assertThat(copy.user("new")).doesNotExist();
    copy.trashBytes = 1 << 20;
    assertThat(copy.collect().texts(Kind.PROBLEM)).isEmpty();
    assertThat(contentOf(copy.project)).isEqualTo(contentOf(copy.inCopy(copy.project)));
  }

  @Test
  void jobThatWentWithoutAPathReturnsNoDeletions() throws IOException {
    copy.upload();
    copy.doubtfulViews.add(copy.view);
    Trees.delete(copy.job("sub"));
    write(copy.job("result"), "");

    assertThat(copy.collect().texts(Kind.NOTE))
        .singleElement()
        .asString()
        .contains("did not return");

    copy.doubtfulViews.clear();
    copy.collect();
    assertThat(contentOf(copy.project)).containsOnlyKeys("input", "result", "sub", "sub/file");
    copy.upload();
    assertThat(copy.job("sub/file")).hasContent("file");
  }

  @Test
  void openFileReplacesOnlyItsOwnEarlierPart() throws IOException {
    copy.upload();
    copy.hasJobs = true;
    try (OutputStream old = Files.newOutputStream(copy.job("input"));
        OutputStream log = Files.newOutputStream(copy.job("log"))) {
      for (char digit : "12".toCharArray()) {
        old.write(digit);
        log.write(digit);
        assertThat(copy.collect().texts(Kind.HELD)).singleElement().asString().contains("/input");
      }
      assertThat(copy.user("input")).hasContent("input");
      assertThat(copy.user("log")).hasContent("12");
      assertThat(copy.trash).isEmptyDirectory();
    }
    copy.collect();
    assertThat(copy.user("input")).hasContent("12");
  }

  @ParameterizedTest
  @ValueSource(strings = {"input", "new"})
  void fileThatATaskTruncatesDuringAReturnArrivesLater(String name) throws IOException {
    write(copy.user("input-wal"), "log");
    copy.upload();
    copy.hasJobs = true;
    write(copy.job(name), "first");
    if (name.equals("input")) {
      write(copy.job("input-wal"), "later log");
    }
    copy.afterHomeMessage =
        () -> assertThatNoException().isThrownBy(() -> write(copy.job(name), ""));

    copy.collect();

    assertThat(copy.user("input")).hasContent("input");
    assertThat(copy.user("input-wal")).hasContent("log");
    write(copy.job(name), "second");
    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();
    assertThat(copy.user(name)).hasContent("second");
  }

  @Test
  void openDatabaseDoesNotReturn() throws IOException {
    copy.upload();
    copy.hasJobs = true;
    write(copy.job("study.db"), "");
    try (OutputStream log = Files.newOutputStream(copy.job("study.db-wal"))) {
      log.write(1);
      copy.collect();
    }
    assertThat(contentOf(copy.project)).containsOnlyKeys("input", "sub", "sub/file");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void databaseStaysWithItsSideFiles(boolean isSubmittedAgain) throws IOException {
    write(copy.user("study.db"), "base");
    copy.upload();
    write(copy.job("study.db"), "job");
    write(copy.job("study.db-shm"), "job's index");
    write(copy.user("study.db-wal"), "user's log");

    if (isSubmittedAgain) {
      copy.upload();
      assertThat(copy.job("study.db")).hasContent("base");
    }
    copy.collect();

    assertThat(copy.user("study.db")).hasContent("base");
    assertThat(copy.user("study.db-wal")).hasContent("user's log");
    assertThat(copy.user("study.db-shm")).doesNotExist();
    assertThat(copy.user("study.db.from-server")).hasContent("job");
    assertThat(copy.user("study.db.from-server-shm")).hasContent("job's index");
  }

  private static String git(Path repository, String script) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-ec", script)
            .directory(repository.toFile())
            .redirectErrorStream(true);
    builder.environment().put("HOME", repository.toString());
    for (String role : List.of("AUTHOR", "COMMITTER")) {
      builder.environment().put("GIT_" + role + "_NAME", "test");
      builder.environment().put("GIT_" + role + "_EMAIL", "test@example.org");
    }
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output.strip();
  }

  @ParameterizedTest
  @Tag("extended")
  @ValueSource(booleans = {false, true})
  void commitsOnBothSidesLeaveTwoIntactRepositories(boolean isSubmittedAgain) throws Exception {
    Prerequisites.assumeInstalled("git");
    git(copy.project, "git init -q; git add .; git commit -qm first");
    copy.upload();
    git(copy.project, "git commit -q --allow-empty -m fix; git gc -q");
    for (String message : isSubmittedAgain ? List.of("result") : List.of("early", "result")) {
      git(copy.inCopy(copy.project), "git commit -q --allow-empty -m " + message);
      if (isSubmittedAgain) {
        copy.upload();
      }
      copy.collect();
    }

    String check = "git --git-dir %1$s fsck --no-dangling; git --git-dir %1$s log -1 --format=%%s";
    assertThat(git(copy.project, check.formatted(".git"))).isEqualTo("fix");
    assertThat(git(copy.project, check.formatted(".git.from-server"))).isEqualTo("result");
    assertThat(copy.user(".git.from-server-2")).doesNotExist();
    copy.upload();
    assertThat(contentOf(copy.inCopy(copy.project))).isEqualTo(contentOf(copy.project));
  }

  @Test
  void repositoryThatOnlyTheJobHasChangedReturnsInPlace() throws IOException {
    write(copy.user(".git/refs/main"), "1");
    write(copy.user(".git/config"), "");
    copy.upload();
    Files.move(copy.job(".git/refs/main"), copy.job(".git/packed-refs"));

    assertThat(copy.collect().texts(Kind.NOTE)).isEmpty();

    assertThat(contentOf(copy.project)).isEqualTo(contentOf(copy.inCopy(copy.project)));
  }

  @Test
  void bytecodeDoesNotBringBackADeletedEnvironment() throws IOException {
    Path environment =
        write(copy.home.resolve("env/package/module.py"), "").resolve("../..").normalize();
    copy.roots.add(environment.toString());
    copy.upload();
    write(copy.inCopy(environment.resolve("package/__pycache__/module.cpython-313.pyc")), "");
    Trees.delete(environment);

    assertThat(copy.collect().texts(Kind.PROBLEM)).isEmpty();

    assertThat(environment).doesNotExist();
  }
}
