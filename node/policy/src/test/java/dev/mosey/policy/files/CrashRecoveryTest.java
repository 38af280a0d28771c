package dev.mosey.policy.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class CrashRecoveryTest {
  private static ByteBuffer bytes(String text) {
    return StandardCharsets.US_ASCII.encode(text);
  }

  @Test
  void findsWholeTornAndZeroFilledAppendsAmongOtherLines() {
    assertThat(AppendRecovery.mayContain(bytes("a\nmine\nb\n"), bytes("mine\n"))).isTrue();
    assertThat(AppendRecovery.mayContain(bytes("a\nmi"), bytes("mine\n"))).isTrue();
    assertThat(AppendRecovery.mayContain(bytes("m\0\0\0\0b\n"), bytes("mine\n"))).isTrue();
    assertThat(AppendRecovery.mayContain(bytes("a\nmint\n"), bytes("mine\n"))).isFalse();
  }

  @Test
  void onlyEntirelyLostAppendMayMove() {
    assertThat(AppendRecovery.canAppendRest(true, 10, 0, 30)).isTrue();
    assertThat(AppendRecovery.canAppendRest(true, 10, 2, 30)).isFalse();
    assertThat(AppendRecovery.canAppendRest(false, 10, 0, 5)).isFalse();
    assertThat(AppendRecovery.canAppendRest(false, 10, 2, 12)).isTrue();
  }

  @Test
  void commitsWritesByAgeOrSize() {
    CommitSchedule schedule = new CommitSchedule();

    assertThat(schedule.isDue(false, 100, 1_000, 0)).isFalse();
    assertThat(schedule.isDue(false, 100, 5_000, 0)).isTrue();
    assertThat(schedule.isDue(false, 8 << 20, 0, 0)).isTrue();
  }

  @Test
  void urgentCommitsUseQuarterOfTime() {
    CommitSchedule schedule = new CommitSchedule();
    long busyMillis = 0;
    for (long now = 0; now < 100_000; now += 10) {
      if (schedule.isDue(true, 0, 0, now)) {
        schedule.onCommitted(now, now + 10);
        busyMillis += 10;
      }
    }

    assertThat(busyMillis).isBetween(25_000L, 25_500L);
  }
}
