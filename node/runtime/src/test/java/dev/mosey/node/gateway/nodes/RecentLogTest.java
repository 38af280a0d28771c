package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.layout.EchoLayout;
import dev.mosey.protocol.json.Json;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecentLogTest {
  @ParameterizedTest
  @ValueSource(strings = {"a", "\"", "\033", "語", "😀"})
  void keepsNewestEntriesThatFitIntoOneResponse(String character) {
    RecentLog log = new RecentLog(new EchoLayout<>());
    for (int i = 1; i <= 100; i++) {
      LoggingEvent event = new LoggingEvent();
      event.setLevel(Level.INFO);
      event.setMessage("entry " + i + " " + character.repeat(500 * i));
      log.doAppend(event);
    }
    assertThat(log.entries().getLast()).contains("entry 100 ").endsWith("...");
    assertThat(Json.bytes(log.entries()).length).isLessThanOrEqualTo(RecentLog.BYTES_MAX + 1);
  }
}
