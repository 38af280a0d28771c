package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.spi.FilterReply;
import java.time.Instant;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class LoggingTest {
  private final LoggerContext context = new LoggerContext();

  private String format(Level level, String message, Throwable cause, Object... arguments) {
    Logging.LineLayout layout = new Logging.LineLayout();
    layout.setContext(context);
    layout.start();
    Logger logger = context.getLogger("dev.mosey.node.home.Home");
    LoggingEvent event = new LoggingEvent("", logger, level, message, cause, arguments);
    event.setInstant(Instant.parse("2030-01-31T08:00:00.070Z"));
    return layout.doLayout(event);
  }

  @Test
  void formatsTimeLevelLoggerAndMessage() {
    assertThat(format(Level.INFO, "event=books-open jobs={}", null, 7))
        .isEqualTo("2030-01-31T08:00:00.070Z INFO  Home event=books-open jobs=7\n");
  }

  @Test
  void appendsStackTraceOfException() {
    String text = format(Level.ERROR, "event=fault", new IllegalStateException("broken"));
    assertThat(text.lines())
        .hasSizeBetween(3, 11)
        .startsWith(
            "2030-01-31T08:00:00.070Z ERROR Home event=fault",
            "java.lang.IllegalStateException: broken");
  }

  @Test
  void libraryLoggersAreLessVerbose() {
    new Logging().configure(context);
    assertThat(context.getLogger("dev.mosey.node.Any").getEffectiveLevel()).isEqualTo(Level.INFO);
    assertThat(context.getLogger("org.apache.pekko.remote.artery.Any").getEffectiveLevel())
        .isEqualTo(Level.ERROR);
    assertThat(context.getLogger("org.example").getEffectiveLevel()).isEqualTo(Level.WARN);
  }

  @Test
  void dropsEarlyResponseWarningOnlyForInputStreams() {
    new Logging().configure(context);
    Appender<ILoggingEvent> recentLog = context.getLogger("ROOT").getAppender("recent");
    Function<String, FilterReply> decision =
        route -> {
          String text =
              "Sending an 2xx 'early' response before end of request for"
                  + " http://127.0.0.1:7626/mosey/v1/%s received... Note that".formatted(route);
          return recentLog.getFilterChainDecision(
              new LoggingEvent("", context.getLogger("ROOT"), Level.WARN, text, null, null));
        };
    assertThat(decision.apply("jobs/alpha.16/input")).isEqualTo(FilterReply.DENY);
    assertThat(decision.apply("blobs")).isEqualTo(FilterReply.NEUTRAL);
  }

  @Test
  void logbackDiscoversConfigurator() {
    LoggerContext defaultContext = (LoggerContext) LoggerFactory.getILoggerFactory();
    assertThat(defaultContext.getLogger("com.zaxxer.hikari").getLevel()).isEqualTo(Level.ERROR);
  }
}
