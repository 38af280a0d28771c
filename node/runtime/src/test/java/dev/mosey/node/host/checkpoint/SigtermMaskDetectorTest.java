package dev.mosey.node.host.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;

class SigtermMaskDetectorTest {
  private static boolean isPermanentlyBlocked(char state, IntToLongFunction ticksAtSample) {
    SigtermMaskDetector detector = SigtermMaskDetector.NONE;
    for (int sample = 0; sample < 200; sample++) {
      detector = detector.withBlockedSample(state, ticksAtSample.applyAsLong(sample));
    }
    return detector.isPermanent();
  }

  @Test
  void treatsBlockAsTemporaryWhileProcessGetsNoCpu() {
    assertThat(isPermanentlyBlocked('R', _ -> 7)).isFalse();
    assertThat(isPermanentlyBlocked('D', _ -> 7)).as("while its child waits").isFalse();
  }

  @Test
  void treatsBlockAsPermanentWhileProcessComputesOrSleeps() {
    assertThat(isPermanentlyBlocked('R', sample -> sample / 2)).isTrue();
    assertThat(isPermanentlyBlocked('S', _ -> 7)).isTrue();
  }

  @Test
  void parsesProcessWithParenthesisInName() throws IOException {
    String script =
        "$0 = 'a) R b'; sigprocmask(SIG_BLOCK, POSIX::SigSet->new(SIGTERM));"
            + " syswrite STDOUT, 'x'; <STDIN>";
    Process perl = new ProcessBuilder("perl", "-MPOSIX", "-e", script).start();
    try {
      assertThat(perl.getInputStream().read()).isEqualTo('x');
      SigtermMaskDetector detector = SigtermMaskDetector.NONE;
      while (!detector.isPermanent()) {
        detector = detector.sample(perl.pid());
      }
      assertThat(detector.sample(ProcessHandle.current().pid()))
          .isEqualTo(SigtermMaskDetector.NONE);
    } finally {
      perl.destroyForcibly();
    }
  }
}
