package dev.mosey.node.host.lane;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.lane.BatchRecords.State;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the records of a lane that may have died at any byte. */
class BatchRecordsTest {
  private static final String FIRST = "batch 7\nstart\ndone 3 1000 2400 900 5 4 2\nend\ne\n";
  private static final String ALL = FIRST + "start\npromote 1003 50 1 0\nx";

  private static BatchRecords parse(String text) {
    return BatchRecords.parse(text.getBytes(StandardCharsets.ISO_8859_1), 7, 2);
  }

  @Test
  void outputIsNeverTakenForARecord() {
    BatchRecords records = parse(ALL + "up\n");
    BatchRecords.Run run = records.finished().getFirst();

    assertThat(List.of(run.stdout(), run.stderr()))
        .map(String::new)
        .containsExactly("end\n", "e\n");
    assertThat(run)
        .extracting("code", "cpuMicros", "peakRssBytes")
        .containsExactly(3, 900L, 5_120L);
    assertThat(run.endedAtMillis()).isEqualTo(1_002);
    assertThat(records.state()).isEqualTo(State.PROMOTED);
    assertThat(records.size()).isEqualTo(ALL.length());
  }

  @Test
  void incompleteRecordLeavesItsTaskPossiblyRunning() {
    for (int size = 0; size < ALL.length(); size++) {
      BatchRecords records = parse(ALL.substring(0, size));
      boolean isInFirst = size >= "batch 7\nstart\n".length() && size < FIRST.length();
      boolean isInSecond = size >= FIRST.length() + "start\n".length();

      assertThat(records.finished()).hasSize(size < FIRST.length() ? 0 : 1);
      assertThat(records.state())
          .as("%d bytes", size)
          .isEqualTo(isInFirst || isInSecond ? State.IN_TASK : State.BETWEEN_TASKS);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "batch 6\nstart\ndone 0 1 1 1 1 0 0\nend\n",
        "refused 2\n",
        "batch 7\nstart\nunstarted\n",
        "batch 7\ndone 0 1 1 1 1 0 0\n"
      })
  void otherRecordsShowThatNoTaskHasRun(String text) {
    assertThat(parse(text).finished()).isEmpty();
    assertThat(parse(text).state()).isEqualTo(State.BETWEEN_TASKS);
  }

  @Test
  void thereAreNeverMoreResultsThanTasks() {
    assertThat(parse("batch 7\n" + "start\ndone 0 1 1 1 1 0 0\n".repeat(3)).finished()).hasSize(2);
  }
}
