package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.wire.Report.RefusalCode;
import org.junit.jupiter.api.Test;

class HelperStatusTest {
  @Test
  void parsesStatusLines() {
    assertThat(HelperStatus.parse("up")).isEqualTo(new HelperStatus.Running());
    assertThat(HelperStatus.parse("saved")).isEqualTo(new HelperStatus.Saved());
    assertThat(HelperStatus.parse("kept")).isEqualTo(new HelperStatus.Checkpointed());
    assertThat(HelperStatus.parse("input")).isEqualTo(new HelperStatus.AwaitingInput());
    assertThat(HelperStatus.parse("unable the job uses io_uring"))
        .isEqualTo(new HelperStatus.DumpFailed("the job uses io_uring"));
    assertThat(HelperStatus.parse("plain no namespaces"))
        .isEqualTo(new HelperStatus.NotMigratable("no namespaces"));
  }

  @Test
  void distinguishesRestoreFailureFromStaleImage() {
    assertThat(HelperStatus.parse("lost its processor is of another kind"))
        .isEqualTo(
            new HelperStatus.NotStarted(
                RefusalCode.RESTORE_FAILED, "its processor is of another kind"));
    assertThat(HelperStatus.parse("stale /f was changed"))
        .isEqualTo(new HelperStatus.NotStarted(RefusalCode.IMAGE_STALE, "/f was changed"));
  }

  @Test
  void mapsExecErrnoToRefusalCode() {
    assertThat(((HelperStatus.NotStarted) HelperStatus.parse("refused 2")).code())
        .isEqualTo(RefusalCode.NO_COMMAND);
    assertThat(((HelperStatus.NotStarted) HelperStatus.parse("refused 13")).code())
        .isEqualTo(RefusalCode.NOT_EXECUTABLE);
  }
}
