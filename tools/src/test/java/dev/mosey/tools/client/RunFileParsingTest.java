package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.RunNote;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RunFileParsingTest {
  /** Setting the wall clock shifts the start time that Java computes for a running process. */
  @ParameterizedTest
  @CsvSource({
    "started_at_millis, 40000, true",
    "started_at_millis, -40000, true",
    "start_ticks, 1, false"
  })
  void recognizesDaemonAfterClockStepButNotReusedPid(String field, long shift, boolean isAlive) {
    ObjectNode file = Json.MAPPER.valueToTree(RunNote.ofThisProcess("alpha", "url", null));
    file.put(field, file.path(field).asLong() + shift);

    assertThat(CallerKeys.parseRunNote(file.toString()).alive()).isEqualTo(isAlive);
  }
}
