package dev.mosey.policy.end;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ExitClassifierTest {
  /**
   * Covers combinations of the kernel's exit status and the cause of a preceding termination
   * request.
   */
  @ParameterizedTest
  @CsvSource({
    "0,   ,              SUCCESS, 0",
    "3,   ,              FAILURE, 3",
    "137, ,              FAILURE, 137",
    "0,   TIME_LIMIT,    FAILURE, 143",
    "3,   TIME_LIMIT,    FAILURE, 3",
    "143, TIME_LIMIT,    FAILURE, 143",
    "137, TIME_LIMIT,    FAILURE, 137",
    "0,   IDLE_LIMIT,    FAILURE, 143",
    "0,   CANCELLED,     FAILURE, 143",
    "0,   HOST_SHUTDOWN, FAILURE, 143",
    "137, PROCESS_LIMIT, FAILURE, 137",
  })
  void terminatedTaskNeverCountsAsSucceeded(
      int status, Cause cause, ExitClassifier expectedClass, int expectedStatus) {
    Reason terminationReason = cause == null ? null : new Reason(cause, "any text");
    Exit exit = status > 128 ? Exit.signal(status - 128) : Exit.code(status);

    Exit reportedExit = ExitClassifier.forReport(exit, false, terminationReason);

    assertThat(ExitClassifier.of(reportedExit)).isEqualTo(expectedClass);
    assertThat(reportedExit.shellStatus()).isEqualTo(expectedStatus);
    assertThat(reportedExit.reason()).isEqualTo(terminationReason);
    assertThat(ExitClassifier.forReport(exit, true, terminationReason))
        .as("the task exited before the termination request")
        .isEqualTo(exit);
  }

  @ParameterizedTest
  @ValueSource(strings = {"time limit", "idle limit", "its host is shut down"})
  void overridesZeroStatusOfTaskTerminatedByOlderHost(String reason) {
    Exit reportedExit = Exit.code(0).because(reason);

    assertThat(ExitClassifier.of(reportedExit)).isEqualTo(ExitClassifier.FAILURE);
    assertThat(ExitClassifier.forDisplay(reportedExit)).isEqualTo(Exit.signal(15).because(reason));
  }

  @ParameterizedTest
  @CsvSource({"0,SUCCESS", "3,FAILURE"})
  void missingOutputFilesDoNotChangeClassification(int status, ExitClassifier expectedClass) {
    Exit exit = Exit.code(status).without(List.of("a*", "b"));

    assertThat(exit.why()).as("the text that older homes match").isEqualTo("it left no a*, no b");
    assertThat(ExitClassifier.of(exit)).isEqualTo(expectedClass);
    Exit displayedExit = ExitClassifier.forDisplay(exit);
    assertThat(displayedExit)
        .isEqualTo(Exit.code(status).withReason(ExitReasons.outputMissing(List.of("a*", "b"))));
    assertThat(ExitClassifier.of(displayedExit)).isEqualTo(expectedClass);
    assertThat(ExitClassifier.forDisplay(displayedExit)).isEqualTo(displayedExit);
  }

  @ParameterizedTest
  @CsvSource({
    "OUT_OF_MEMORY, TRANSIENT_FAILURE",
    "NOT_SAVED, TRANSIENT_FAILURE",
    "OUTPUT_MISSING, SUCCESS",
    "OTHER, FAILURE"
  })
  void classifiesByCauseCodeNotText(Cause cause, ExitClassifier expectedClass) {
    for (String text : List.of("reworded", Exit.OUT_OF_MEMORY, "it left no x")) {
      assertThat(ExitClassifier.of(Exit.code(0).withReason(new Reason(cause, text))))
          .isEqualTo(expectedClass);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {Exit.OUT_OF_MEMORY, Exit.NOT_SAVED})
  void distinguishesOomKillAndFailedCheckpointFromTaskFailure(String reason) {
    assertThat(ExitClassifier.of(Exit.signal(9).because(reason)))
        .isEqualTo(ExitClassifier.TRANSIENT_FAILURE);
    assertThat(ExitClassifier.forDisplay(Exit.code(0).because(reason)).shellStatus())
        .isEqualTo(143);
  }

  @Test
  void theEndOfAMultiNodeJobDoesNotHideARejectedWrite() {
    Exit rejected = Exit.code(125).withReason(new Reason(Cause.OUTPUT_FAILED, "disk full"));
    assertThat(ExitClassifier.forReport(rejected, false, InterruptionReasons.OTHER_NODE_ENDED))
        .isEqualTo(rejected);
  }
}
