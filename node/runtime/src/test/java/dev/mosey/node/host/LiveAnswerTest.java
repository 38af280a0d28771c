package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.wire.Report.RefusalCode;
import org.junit.jupiter.api.Test;

class LiveAnswerTest {
  @Test
  void eachLineHasItsMeaning() {
    assertThat(LiveAnswer.of("up")).isEqualTo(new LiveAnswer.Up());
    assertThat(LiveAnswer.of("saved")).isEqualTo(new LiveAnswer.Saved());
    assertThat(LiveAnswer.of("kept")).isEqualTo(new LiveAnswer.Kept());
    assertThat(LiveAnswer.of("input")).isEqualTo(new LiveAnswer.Input());
    assertThat(LiveAnswer.of("unable the job uses io_uring"))
        .isEqualTo(new LiveAnswer.Unable("the job uses io_uring"));
    assertThat(LiveAnswer.of("plain no namespaces"))
        .isEqualTo(new LiveAnswer.Plain("no namespaces"));
  }

  @Test
  void anImageThatIsOfNoUseHereMayBeGoodElsewhereButAStaleOneNowhere() {
    assertThat(LiveAnswer.of("lost its processor is of another kind"))
        .isEqualTo(
            new LiveAnswer.NotStarted(
                RefusalCode.RESTORE_FAILED, "its processor is of another kind"));
    assertThat(LiveAnswer.of("stale /f was changed"))
        .isEqualTo(new LiveAnswer.NotStarted(RefusalCode.IMAGE_STALE, "/f was changed"));
  }

  @Test
  void aMissingProgramIsRefusedAsThatOfAnyCommand() {
    assertThat(((LiveAnswer.NotStarted) LiveAnswer.of("refused 2")).code())
        .isEqualTo(RefusalCode.NO_COMMAND);
    assertThat(((LiveAnswer.NotStarted) LiveAnswer.of("refused 13")).code())
        .isEqualTo(RefusalCode.NOT_EXECUTABLE);
  }
}
