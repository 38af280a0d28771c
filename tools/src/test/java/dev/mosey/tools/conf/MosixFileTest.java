package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Failure;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MosixFileTest {
  private static MosixFile parseQueueConf(String text) {
    return new MosixFile("q", 4).parseQueueConf(text.lines().toList());
  }

  private static MosixFile parseFreezeConf(String text) {
    return new MosixFile("f", 4).parseFreezeConf(text.lines().toList());
  }

  @Test
  void convertsJobsPerCpuToSlots() {
    MosixFile file = parseQueueConf("# ours\nX 2\n");
    assertThat(file.values()).isEqualTo(Map.of("mosd.slots", "8"));
    assertThat(file.importedNotes())
        .containsExactly("q:2: imported X 2 as mosd.slots = 8 (this machine has 4 CPUs)");
    assertThat(file.ignoredNotes()).isEmpty();
  }

  @Test
  void listsUnsupportedQueueSettingsWithLineAndReason() {
    MosixFile file = parseQueueConf("C mos1\n\nP 40\nU a 3\nV 1\nQ 7\n");
    assertThat(file.values()).isEmpty();
    assertThat(file.errors()).isEmpty();
    assertThat(file.ignoredNotes()).hasSize(5);
    assertThat(file.ignoredNotes().get(0)).startsWith("q:1: C ").contains("every home node");
    assertThat(file.ignoredNotes().get(1)).startsWith("q:3: P ");
    assertThat(file.ignoredNotes().get(4)).isEqualTo("q:6: unknown queue.conf keyword 'Q'");
  }

  @Test
  void importsImmediateStartLimits() {
    MosixFile file = parseQueueConf("Z 10\nN 3 200\n");
    assertThat(file.errors()).isEmpty();
    assertThat(file.values())
        .isEqualTo(
            Map.of(
                "mosd.books.start-now.urgent", "10",
                "mosd.books.start-now.each-user", "3"));
    assertThat(file.importedNotes())
        .containsExactly(
            "q:1: imported Z 10 as mosd.books.start-now.urgent = 10 (per home node)",
            "q:2: imported N 3 as mosd.books.start-now.each-user = 3 (per home node)");
    assertThat(file.ignoredNotes())
        .containsExactly(
            "q:2: N's memory limit of 200 MB: a user's first jobs start regardless of their memory"
                + " use");
    assertThat(parseQueueConf("N 3\n").ignoredNotes()).isEmpty();
    assertThat(parseQueueConf("Z\nZ 1 2\nN -1\n").errors())
        .extracting(Failure::getMessage)
        .containsExactly(
            "q:1: invalid Z line: expected a number from 0 to 10000",
            "q:2: invalid Z line: expected a number from 0 to 10000",
            "q:3: invalid N line: expected a number from 0 to 10000");
  }

  @Test
  void reportsEmptyFile() {
    assertThat(parseQueueConf("# nothing\n").ignoredNotes())
        .singleElement()
        .asString()
        .startsWith("q: the file has no entries");
    assertThat(parseFreezeConf("").ignoredNotes())
        .containsExactly("f: no class has red and blue marks, so nothing is set");
  }

  @Test
  void explainsHowToFixInvalidLine() {
    assertThat(parseQueueConf("X 9\n").errors().getFirst().hint())
        .isEqualTo("fix the line, or comment it out with #");
    assertThat(parseFreezeConf("0 1 10\n").errors())
        .extracting(Failure::getMessage)
        .containsExactly(
            "f:1: invalid class line: expected 4 to 9 integers, CLASS UNITS RED BLUE ..., e.g. '0 1"
                + " 10 3'");
  }

  @Test
  void rejectsNumberOutOfRange() {
    assertThat(parseQueueConf("X 9\nX\n").errors())
        .extracting(Failure::getMessage)
        .containsExactly(
            "q:1: invalid X line: expected one number from 1 to 8",
            "q:2: invalid X line: expected one number from 1 to 8");
  }

  @Test
  void convertsProcessCountThresholdsToLoad() {
    MosixFile file = parseFreezeConf("/frozen 0.5\n1 0 6 4 0 4 0 -1 10\n");
    assertThat(file.errors()).isEmpty();
    assertThat(file.values())
        .isEqualTo(
            Map.of(
                "mosd.schedule.freeze.above-load", "1.5",
                "mosd.schedule.freeze.below-load", "1",
                "mosd.schedule.freeze.keep-running", "0"));
    assertThat(file.ignoredNotes()).hasSize(3);
    assertThat(file.ignoredNotes().get(0)).startsWith("f:1: /frozen: ");
    assertThat(file.ignoredNotes().get(1)).startsWith("f:2: marks for evacuated processes");
    assertThat(file.ignoredNotes().get(2)).startsWith("f:2: time slice of 10 min");
  }

  @Test
  void importsLoadThresholdsUnchanged() {
    assertThat(parseFreezeConf("0 1 10 3").values())
        .isEqualTo(
            Map.of(
                "mosd.schedule.freeze.above-load", "10",
                "mosd.schedule.freeze.below-load", "3"));
  }

  @Test
  void importsThresholdsOfOnlyOneClass() {
    MosixFile file = parseFreezeConf("0 1 -1 0\n1 1 8 5\n2 1 4 2 0 0 0 6\n");
    assertThat(file.values()).containsEntry("mosd.schedule.freeze.above-load", "8");
    assertThat(file.ignoredNotes()).hasSize(2);
    assertThat(file.ignoredNotes().getFirst()).startsWith("f:1: class 0 has freezing turned off");
    assertThat(file.ignoredNotes().getLast()).startsWith("f:3: class 2: ");
  }

  @Test
  void rejectsInvalidThresholds() {
    MosixFile file = parseFreezeConf("0 2 6 4\n0 1 4 4\n0 1 4\n0 1 a b\n");
    assertThat(file.values()).isEmpty();
    assertThat(file.errors()).hasSize(4);
    assertThat(file.errors().get(1)).hasMessageStartingWith("f:2: invalid blue mark 4: must be");
    assertThat(parseFreezeConf("# none\n").ignoredNotes())
        .containsExactly("f: no class has red and blue marks, so nothing is set");
  }
}
