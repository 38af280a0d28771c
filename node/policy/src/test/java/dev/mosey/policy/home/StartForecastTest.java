package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.StartForecast.Running;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartForecastTest {
  @Test
  void eachEndLetsTheNextOneInAndATimeLimitEndsSooner() {
    StartForecast forecast =
        new StartForecast(List.of(new Running(60, 0), new Running(100, 110), new Running(40, 0)));
    // The running tasks are expected to finish after 60, 10 and 40. The typical runtime is 110.
    assertThat(forecast.next(1, 0)).isEqualTo(10);
    assertThat(forecast.next(2, 5)).isEqualTo(40);
    assertThat(forecast.next(1, 0)).isEqualTo(50);
    assertThat(forecast.next(1, 0)).isEqualTo(60);
    assertThat(forecast.next(1, 0)).isEqualTo(120);
  }

  @Test
  void whatHasRunBeyondItsLimitIsAboutToEnd() {
    assertThat(new StartForecast(List.of(new Running(100, 90))).next(1, 0)).isZero();
    assertThat(new StartForecast(List.of()).isBlind()).isTrue();
  }
}
