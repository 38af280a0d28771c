package dev.mosey.policy.home.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.queue.StartForecast.RunningTask;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartForecastTest {
  @Test
  void forecastsStartsFromExpectedExitsAndTimeLimits() {
    StartForecast forecast =
        new StartForecast(
            List.of(
                new RunningTask(60, 0, 1),
                new RunningTask(100, 110, 1),
                new RunningTask(40, 0, 1)));
    // The running tasks are expected to finish after 60, 10 and 40. The typical runtime is 110.
    assertThat(forecast.schedule(1, 0, 1)).isEqualTo(10);
    assertThat(forecast.schedule(2, 5, 1)).isEqualTo(40);
    assertThat(forecast.schedule(1, 0, 1)).isEqualTo(50);
    assertThat(forecast.schedule(1, 0, 1)).isEqualTo(60);
    assertThat(forecast.schedule(1, 0, 1)).isEqualTo(120);
  }

  @Test
  void expectsOverdueTaskToExitImmediately() {
    assertThat(new StartForecast(List.of(new RunningTask(100, 90, 1))).schedule(1, 0, 1)).isZero();
    assertThat(new StartForecast(List.of()).isEmpty()).isTrue();
  }

  @Test
  void largeRequestWaitsUntilEnoughIsFree() {
    StartForecast forecast =
        new StartForecast(List.of(new RunningTask(5, 0, 1), new RunningTask(900, 0, 2)));
    assertThat(forecast.schedule(1, 0, 2)).isEqualTo(900);
    assertThat(forecast.schedule(1, 0, 1)).isEqualTo(900);
  }
}
