package dev.mosey.policy.end;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.List;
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
    "0,   ,              GOOD, 0",
    "3,   ,              BAD,  3",
    "137, ,              BAD,  137",
    "0,   TIME_LIMIT,    BAD,  143",
    "3,   TIME_LIMIT,    BAD,  3",
    "143, TIME_LIMIT,    BAD,  143",
    "137, TIME_LIMIT,    BAD,  137",
    "0,   IDLE_LIMIT,    BAD,  143",
    "0,   CANCELLED,     BAD,  143",
    "0,   HOST_SHUTDOWN, BAD,  143",
    "137, PROCESS_LIMIT, BAD,  137",
  })
  void whoWasEndedHasNotEndedWell(int status, Cause cause, ExitClassifier verdict, int shown) {
    Reason asked = cause == null ? null : new Reason(cause, "any text");
    Exit exit = status > 128 ? Exit.signal(status - 128) : Exit.code(status);

    Exit said = ExitClassifier.said(exit, false, asked);

    assertThat(ExitClassifier.of(said)).isEqualTo(verdict);
    assertThat(said.shellStatus()).isEqualTo(shown);
    assertThat(said.reason()).isEqualTo(asked);
    assertThat(ExitClassifier.said(exit, true, asked))
        .as("the task exited before the termination request")
        .isEqualTo(exit);
  }

  @ParameterizedTest
  @ValueSource(strings = {"time limit", "idle limit", "its host is shut down"})
  void theStatusThatAnOlderHostPassesOnIsNotBelieved(String why) {
    Exit told = Exit.code(0).because(why);

    assertThat(ExitClassifier.of(told)).isEqualTo(ExitClassifier.BAD);
    assertThat(ExitClassifier.shown(told)).isEqualTo(Exit.signal(15).because(why));
  }

  @ParameterizedTest
  @CsvSource({"0,GOOD", "3,BAD"})
  void filesThatAreNotThereAreNoEndOfItsNode(int status, ExitClassifier verdict) {
    Exit exit = Exit.code(status).without(List.of("a*", "b"));

    assertThat(exit.why()).as("the text that older homes match").isEqualTo("it left no a*, no b");
    assertThat(ExitClassifier.of(exit)).isEqualTo(verdict);
    Exit shown = ExitClassifier.shown(exit);
    assertThat(shown)
        .isEqualTo(Exit.code(status).withReason(ExitReasons.outputMissing(List.of("a*", "b"))));
    assertThat(ExitClassifier.of(shown)).isEqualTo(verdict);
    assertThat(ExitClassifier.shown(shown)).isEqualTo(shown);
  }

  @ParameterizedTest
  @CsvSource({"OUT_OF_MEMORY, UNLUCKY", "NOT_SAVED, UNLUCKY", "OUTPUT_MISSING, GOOD", "OTHER, BAD"})
  void dependsOnTheCodeAndNotOnTheText(Cause cause, ExitClassifier verdict) {
    for (String text : List.of("reworded", Exit.OUT_OF_MEMORY, "it left no x")) {
      assertThat(ExitClassifier.of(Exit.code(0).withReason(new Reason(cause, text))))
          .isEqualTo(verdict);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {Exit.OUT_OF_MEMORY, Exit.NOT_SAVED})
  void whatMayBeNoFaultOfItsOwnIsToldApart(String why) {
    assertThat(ExitClassifier.of(Exit.signal(9).because(why))).isEqualTo(ExitClassifier.UNLUCKY);
    assertThat(ExitClassifier.shown(Exit.code(0).because(why)).shellStatus()).isEqualTo(143);
  }
}
