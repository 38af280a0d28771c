package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.wire.Report.RefusalCode;
import org.junit.jupiter.api.Test;

class HelperStatusTest {
  @Test
  void eachLineHasItsMeaning() {
    assertThat(HelperStatus.of("up")).isEqualTo(new HelperStatus.Up());
    assertThat(HelperStatus.of("saved")).isEqualTo(new HelperStatus.Saved());
    assertThat(HelperStatus.of("kept")).isEqualTo(new HelperStatus.Kept());
    assertThat(HelperStatus.of("input")).isEqualTo(new HelperStatus.Input());
    assertThat(HelperStatus.of("unable the job uses io_uring"))
        .isEqualTo(new HelperStatus.Unable("the job uses io_uring"));
    assertThat(HelperStatus.of("plain no namespaces"))
        .isEqualTo(new HelperStatus.Plain("no namespaces"));
  }

  @Test
  void anImageThatIsOfNoUseHereMayBeGoodElsewhereButAStaleOneNowhere() {
    assertThat(HelperStatus.of("lost its processor is of another kind"))
        .isEqualTo(
            new HelperStatus.NotStarted(
                RefusalCode.RESTORE_FAILED, "its processor is of another kind"));
    assertThat(HelperStatus.of("stale /f was changed"))
        .isEqualTo(new HelperStatus.NotStarted(RefusalCode.IMAGE_STALE, "/f was changed"));
  }

  @Test
  void aMissingProgramIsRefusedAsThatOfAnyCommand() {
    assertThat(((HelperStatus.NotStarted) HelperStatus.of("refused 2")).code())
        .isEqualTo(RefusalCode.NO_COMMAND);
    assertThat(((HelperStatus.NotStarted) HelperStatus.of("refused 13")).code())
        .isEqualTo(RefusalCode.NOT_EXECUTABLE);
  }
}
