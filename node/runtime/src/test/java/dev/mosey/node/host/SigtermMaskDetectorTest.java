package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;

class SigtermMaskDetectorTest {
  private static boolean isForGood(char state, IntToLongFunction ticksAtLook) {
    SigtermMaskDetector block = SigtermMaskDetector.NONE;
    for (int look = 0; look < 200; look++) {
      block = block.stillBlocked(state, ticksAtLook.applyAsLong(look));
    }
    return block.isForGood();
  }

  @Test
  void aShellThatGetsNoProcessorWhileItForksIsNotTakenToFetchTheSignal() {
    assertThat(isForGood('R', _ -> 7)).isFalse();
    assertThat(isForGood('D', _ -> 7)).as("while its child waits").isFalse();
  }

  @Test
  void whoComputesOrSleepsWithItBlockedDoesSoForGood() {
    assertThat(isForGood('R', look -> look / 2)).isTrue();
    assertThat(isForGood('S', _ -> 7)).isTrue();
  }

  @Test
  void aRealProcessIsReadWhateverItsName() throws IOException {
    String blocks =
        "$0 = 'a) R b'; sigprocmask(SIG_BLOCK, POSIX::SigSet->new(SIGTERM));"
            + " syswrite STDOUT, 'x'; <STDIN>";
    Process perl = new ProcessBuilder("perl", "-MPOSIX", "-e", blocks).start();
    try {
      assertThat(perl.getInputStream().read()).isEqualTo('x');
      SigtermMaskDetector block = SigtermMaskDetector.NONE;
      while (!block.isForGood()) {
        block = block.lookingAt(perl.pid());
      }
      assertThat(block.lookingAt(ProcessHandle.current().pid()))
          .isEqualTo(SigtermMaskDetector.NONE);
    } finally {
      perl.destroyForcibly();
    }
  }
}
