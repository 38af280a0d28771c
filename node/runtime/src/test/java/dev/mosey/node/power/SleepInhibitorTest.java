package dev.mosey.node.power;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.owner.PowerEvent;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class SleepInhibitorTest {
  private final List<String> calls = new ArrayList<>();
  private final SleepInhibitor inhibitor = new SleepInhibitor(new FakeLogind(), new Recorder());
  private PowerEvent pending;
  private boolean isDown;
  private boolean isDenied;

  private List<String> step(PowerEvent event) {
    pending = event;
    calls.clear();
    inhibitor.step();
    return calls;
  }

  @ParameterizedTest
  @EnumSource(PowerEvent.class)
  void savesOnceBeforeUnlockingAndLocksAgainBeforeReopening(PowerEvent event) {
    assertThat(step(null)).containsExactly("lock", "HELD");
    assertThat(step(event)).containsExactly(event + " within 4700", "unlock");
    assertThat(step(event)).isEmpty();
    assertThat(step(null)).containsExactly("lock", "resume");
  }

  @Test
  void reportsDeniedLockAndStillClosesAndReopens() {
    isDenied = true;
    assertThat(step(null)).containsExactly("DENIED");
    assertThat(step(PowerEvent.SLEEP)).contains("SLEEP within 4700");
    assertThat(step(null)).containsExactly("resume");
  }

  @Test
  void staysClosedWhenLogindStopsDuringShutdownButNotForever() {
    step(PowerEvent.SHUTDOWN);
    isDown = true;
    for (int i = 1; i < SleepInhibitor.FAILURES_BEFORE_RESUME; i++) {
      assertThat(step(null)).doesNotContain("resume");
    }
    assertThat(step(null)).containsExactly("resume");
    isDown = false;
    assertThat(step(null)).containsExactly("lock", "HELD");
  }

  private final class FakeLogind implements Logind {
    @Override
    public PowerEvent pendingEvent() throws IOException {
      if (isDown) {
        throw new IOException("down");
      }
      return pending;
    }

    @Override
    public Duration delayMax() {
      return Duration.ofSeconds(5);
    }

    @Override
    public void lock() throws IOException {
      if (isDenied) {
        throw new AccessDeniedException("denied");
      }
      calls.add("lock");
    }

    @Override
    public void unlock() {
      calls.add("unlock");
    }

    @Override
    public void awaitChange(Duration timeout) {}
  }

  private final class Recorder implements SleepInhibitor.Listener {
    @Override
    public CompletableFuture<Void> prepare(PowerEvent event, Duration timeout) {
      return CompletableFuture.runAsync(() -> calls.add(event + " within " + timeout.toMillis()));
    }

    @Override
    public void resume() {
      calls.add("resume");
    }

    @Override
    public void onStatus(InhibitorStatus status) {
      calls.add(status.state().name());
    }
  }
}
