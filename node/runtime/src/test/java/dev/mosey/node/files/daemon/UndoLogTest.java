package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A task's changes are rolled back entirely or not at all. */
class UndoLogTest {
  private static final String DESCRIBE =
      "find . -mindepth 1 -printf '%p %M %l' -type f -printf ' %T@ '"
          + " -exec cksum {} ';' -o -printf '\\n' | sort";

  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    mount = new TestMount(root, 1000);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  private static String runOnHome(String directory, String script) throws IOException {
    Process shell =
        new ProcessBuilder("bash", "-ec", script)
            .directory(Files.createDirectories(mount.file(directory)).toFile())
            .redirectErrorStream(true)
            .start();
    return new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  /** Returns a task that has run a script after its checkpoint {@code a}. */
  private static TestMount.Task afterCheckpoint(String directory, String script)
      throws IOException {
    TestMount.Task task =
        mount.start("beta", "cd " + directory + "; read; { " + script + "\n} 2>/dev/null");
    assertThat(task.resume("a", false)).isNull();
    task.proceed();
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    return task;
  }

  private static String randomChanges(SplittableRandom random) {
    List<String> names = List.of("a", "b", "c", "d/a", "d/b", "e/a");
    List<String> changes =
        List.of(
            "seq N >A",
            "seq N >>A",
            "seq N 1<>A",
            "truncate -s N A",
            "rm A",
            "mv -T A B",
            "mkdir e",
            "rmdir e",
            "rmdir d",
            "mv -T d e",
            "mv -T e d",
            "mkdir d",
            "ln -sT nowhere A",
            "chmod 600 A",
            "touch -c A",
            "fallocate -p -l N A");
    return Stream.generate(() ->
            changes
                .get(random.nextInt(changes.size()))
                .replace("A", names.get(random.nextInt(names.size())))
                .replace("B", names.get(random.nextInt(names.size())))
                .replace("N", Integer.toString(1 + random.nextInt(3000))))
        .limit(60)
        .collect(Collectors.joining("\n"));
  }

  @Test
  void undoesRandomChangesEvenAfterFileServerRestart() throws IOException {
    for (int seed = 0; seed < 5; seed++) {
      String directory = "random-" + seed;
      String before =
          runOnHome(directory, "mkdir d; seq 2000 | tee a d/a >b; ln -s a c; " + DESCRIBE);
      TestMount.Task task = afterCheckpoint(directory, randomChanges(new SplittableRandom(seed)));
      assertThat(runOnHome(directory, DESCRIBE)).isNotEqualTo(before);
      if (seed == 0) {
        mount.crashHome();
        mount.startHome();
      }
      assertThat(task.resume("a", true)).isNull();
      assertThat(runOnHome(directory, DESCRIBE)).as("seed %d", seed).isEqualTo(before);
    }
  }

  @Test
  @Tag("extended")
  void restoresExtendedAttributes() throws IOException {
    Prerequisites.assumeInstalled("python3");
    String python = "python3 -c 'from os import *\n%s'";
    String describe =
        python.formatted("print({(f, a): getxattr(f, a) for f in \"abcd\" for a in listxattr(f)})");
    String before =
        runOnHome(
            "xattrs",
            "touch a b c; mkdir d; "
                + python.formatted("for f in \"abcd\": setxattr(f, \"user.old\", f.encode())")
                + "; chmod 444 c; "
                + describe);
    TestMount.Task task =
        afterCheckpoint(
            "xattrs",
            python.formatted(
                """
                setxattr("a", "user.old", b"x"); removexattr("b", "user.old"); unlink("c")
                setxattr("b", "user.new", b""); setxattr("d", "user.new", b""); rmdir("d")
                """));
    assertThat(task.exitStatus()).isZero();

    assertThat(task.resume("a", true)).isNull();

    assertThat(runOnHome("xattrs", describe)).isEqualTo(before).contains("('d', 'user.old'): b'd'");
  }

  /** Git stores each object under a temporary name, links it, and removes the temporary name. */
  @Test
  void gitCommitsAndOtherNewHardLinksAreUndone() throws IOException {
    String commit = "git add a; git -c user.name=a -c user.email=a@example.org commit -qm a; ";
    String before = runOnHome("git", "git init -q; seq 9 | tee a >b; " + commit + DESCRIBE);
    TestMount.Task task =
        afterCheckpoint(
            "git", "seq 5 >>a; " + commit + "ln b c; ln c d; seq 3 >>d; rm b; echo 1 >c; rm d");
    assertThat(runOnHome("git", "git rev-list --count HEAD; cat c")).isEqualTo("2\n1\n");

    assertThat(task.resume("a", true)).isNull();

    assertThat(runOnHome("git", DESCRIBE)).isEqualTo(before);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "mkdir t; seq 3 >t/f; rm -r d; mv t d; seq 4 >>d/f",
        "seq 2 >>d/s/f; mv d/s e; mv d e/s/d; seq 3 >e/s/d/g; mkdir d; : >d/f",
        "seq 2 >>d/f; swap d e; seq 3 >>e/s/f; swap a d; : >a/g",
        "call 'os.link(str(os.open(A, os.O_TMPFILE | 1)), B, src_dir_fd=FDS)' . new"
      })
  void undoesMovedDirectoriesSwapsAndLinkedTemporaryFiles(String script) throws IOException {
    Prerequisites.assumeInstalled("python3");
    Prerequisites.assumeKernel(6, 1);
    String functions =
        """
        call() { python3 -c "import ctypes, os, sys; A, B = map(os.fsencode, sys.argv[1:])
        FDS = os.open('/proc/self/fd', 0); $1" $2 $3; }
        swap() { call 'exit(ctypes.CDLL(None).renameat2(-100, A, -100, B, 2))' $1 $2; }
        set -e
        """;
    String directory = "moves" + script.hashCode();
    String before = runOnHome(directory, "mkdir -p d/s e; seq 9 | tee d/f d/s/f >a; " + DESCRIBE);
    TestMount.Task task = afterCheckpoint(directory, functions + script + "; : >finished");
    assertThat(mount.file(directory + "/finished")).exists();

    assertThat(task.resume("a", true)).isNull();
    assertThat(runOnHome(directory, DESCRIBE)).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "foreign | echo 1 >>a                 | echo 2 >>a  | another program has also changed",
        "filled  | mkdir d                    | touch d/x   | another program has also changed",
        "revived | rm a                       | echo new >a | another program has also changed",
        "large   | seq 300000 >a; echo 1 >a   | :           | more data than"
            + " mosd.files.rollback-bytes",
        "renamed | mkdir d; mv d e            | touch e/x   | another program has also changed",
        "moved   | mv old e; sleep 0.1        | touch e/s/x | another program has also changed",
        "linked  | rm twin                    | :           | other hard links"
      })
  void rollbackIsAllOrNothing(String directory, String script, String homeScript, String reason)
      throws IOException {
    runOnHome(directory, "echo 0 >a; : >one; ln one twin; mkdir -p old/s");
    TestMount.Task task = afterCheckpoint(directory, "echo mine >own; " + script);
    String stateBeforeResume = runOnHome(directory, homeScript + "; " + DESCRIBE);

    assertThat(task.resume("a", true)).contains(reason);
    assertThat(runOnHome(directory, DESCRIBE)).isEqualTo(stateBeforeResume);
    assertThat(task.resume("b", true)).contains("the undo log is missing");
  }
}
