package dev.mosey.node.boot;

import ch.qos.logback.classic.AsyncAppender;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ConfiguratorRank;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.ContextAwareBase;
import ch.qos.logback.core.spi.FilterReply;
import ch.qos.logback.core.status.NopStatusListener;
import dev.mosey.node.gateway.nodes.RecentLog;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/**
 * Configures the daemon's logging. Logs go to stderr, so that stdout has only the ready line.
 * {@code MOSD_LOG_LEVEL} selects WARN, INFO or DEBUG. Logback discovers this class as a service; an
 * equivalent configuration file would load an XML parser on every start.
 */
@ConfiguratorRank(ConfiguratorRank.CUSTOM_HIGH_PRIORITY)
public final class Logging extends ContextAwareBase implements Configurator {
  private static final String LEVEL_VARIABLE = "MOSD_LOG_LEVEL";
  private static final String STDERR = "stderr";
  private static final int QUEUED_LINES_MAX = 8_192;

  private static final Map<String, Level> LIBRARY_LEVELS =
      Map.of(
          "org.apache.pekko", Level.WARN,
          // Do not log every attempt to connect to an unreachable node.
          "org.apache.pekko.stream.Materializer", Level.ERROR,
          "org.apache.pekko.remote", Level.ERROR,
          // The store itself logs once when the database becomes unreachable and once when it
          // recovers.
          "com.zaxxer.hikari", Level.ERROR);

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    context.getStatusManager().add(new NopStatusListener());
    LineLayout layout = new LineLayout();
    layout.setContext(context);
    layout.start();
    LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
    encoder.setContext(context);
    encoder.setLayout(layout);
    encoder.start();
    ConsoleAppender<ILoggingEvent> stderr = new ConsoleAppender<>();
    stderr.setContext(context);
    stderr.setName(STDERR);
    stderr.setTarget("System.err");
    stderr.setEncoder(encoder);
    stderr.start();
    LIBRARY_LEVELS.forEach((name, level) -> context.getLogger(name).setLevel(level));
    String levelName = System.getProperty(LEVEL_VARIABLE, System.getenv(LEVEL_VARIABLE));
    context.getLogger("dev.mosey").setLevel(Level.toLevel(levelName, Level.INFO));
    context.getLogger("ROOT").setLevel(Level.WARN);
    for (Appender<ILoggingEvent> appender : List.of(stderr, new RecentLog(layout))) {
      appender.addFilter(new EarlyResponseFilter());
      context.getLogger("ROOT").addAppender(appender);
    }
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  /**
   * Runs the daemon with the log on its own thread, so that a stalled disk or terminal blocks no
   * actor. Lines are dropped if too many are waiting.
   */
  static int withBackgroundWriter(IntSupplier daemon) {
    Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
    Appender<ILoggingEvent> stderr = root.getAppender(STDERR);
    AsyncAppender background = new AsyncAppender();
    background.setContext(root.getLoggerContext());
    background.setQueueSize(QUEUED_LINES_MAX);
    background.setNeverBlock(true);
    background.addAppender(stderr);
    background.start();
    root.detachAppender(stderr);
    root.addAppender(background);
    try {
      return daemon.getAsInt();
    } finally {
      root.detachAppender(background);
      background.stop(); // This writes the waiting lines, and stops the wrapped appender too.
      stderr.start();
      root.addAppender(stderr);
    }
  }

  /**
   * Drops Pekko's warning about a response to an unfinished input stream, which is normal when an
   * attached program has exited. Pekko has neither a setting nor a separate logger for it.
   */
  private static final class EarlyResponseFilter extends Filter<ILoggingEvent> {
    private static final Pattern WARNING =
        Pattern.compile("Sending an 2xx 'early' response .*/jobs/[^/]+/input received");

    @Override
    public FilterReply decide(ILoggingEvent event) {
      return event.getLevel().equals(Level.WARN)
              && WARNING.matcher(String.valueOf(event.getFormattedMessage())).lookingAt()
          ? FilterReply.DENY
          : FilterReply.NEUTRAL;
    }
  }

  /** Formats events as {@code 2030-01-31T08:00:00.000Z INFO Node event=books-opening}. */
  static final class LineLayout extends LayoutBase<ILoggingEvent> {
    private static final DateTimeFormatter TIME_FORMAT =
        DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
            .withZone(ZoneOffset.UTC);

    private static final String STACK_FRAMES_MAX = "8";

    private final ThrowableProxyConverter stackTraceConverter = new ThrowableProxyConverter();

    @Override
    public void start() {
      stackTraceConverter.setContext(getContext());
      stackTraceConverter.setOptionList(List.of(STACK_FRAMES_MAX));
      stackTraceConverter.start();
      super.start();
    }

    @Override
    public String doLayout(ILoggingEvent event) {
      String logger = event.getLoggerName();
      return TIME_FORMAT.format(Instant.ofEpochMilli(event.getTimeStamp()))
          + " %-5s ".formatted(event.getLevel())
          + logger.substring(logger.lastIndexOf('.') + 1)
          + " "
          + event.getFormattedMessage()
          + System.lineSeparator()
          + stackTraceConverter.convert(event);
    }
  }
}
