package dev.mosey.node.boot;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.ConfigProblems.Problem;
import dev.mosey.node.config.ConfigSection;
import dev.mosey.node.config.MachineSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.host.HostSettings;
import dev.mosey.node.host.LiveProbe;
import dev.mosey.node.load.GpuProbe;
import dev.mosey.node.store.StoreSettings;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/**
 * Entry point of {@code mosd}. Exits with 0 after a clean shutdown, 1 on a failure and 2 on a usage
 * error. Each error is printed to stderr as one {@code mosd: ...} line, optionally followed by a
 * {@code hint: ...} line.
 */
public final class MosdMain {
  /** The terminal width, in columns, for help text. */
  static final int WIDTH = 80;

  private MosdMain() {}

  /** Runs the daemon until it is stopped, then halts the JVM or executes the successor. */
  public static void main(String[] args) {
    List<Daemon> last = new ArrayList<>(1);
    int exit = run(args, System.getenv(), System.out, System.err, last::add);
    if (exit == 0 && !last.isEmpty() && last.getFirst().isToBeFollowed()) {
      try {
        DaemonHandover.begin(
            DaemonHandover.command(List.of(args), last.getFirst().successorsHost()),
            last.getFirst().left());
      } catch (DaemonException | IllegalStateException failed) {
        say(
            System.err,
            failed.getMessage(),
            "start the node again; its running tasks were terminated");
        exit = DaemonException.REFUSED;
      }
    }
    // Halt rather than exit: the libraries' shutdown hooks have nothing left to do and could hang.
    Runtime.getRuntime().halt(exit);
  }

  static int run(
      String[] args,
      Map<String, String> environment,
      PrintStream out,
      PrintStream err,
      Consumer<Daemon> begun) {
    try {
      Parsed<?> typed = Parser.parse(MosdOptions.command(), ArgumentFiles.expanded(args));
      String asked = Help.asked(typed, WIDTH);
      if (asked != null) {
        out.print(asked);
        return 0;
      }
      MosdOptions options = new MosdOptions(typed);
      NodeSettings settings = settings(options, environment, err);
      if (options.convertStore() != null) {
        return StoreConverter.run(settings, options.convertStore(), out);
      }
      Daemon daemon =
          new Daemon(
              withAbilities(settings),
              options.restoreFrom(),
              options.deputyBy(),
              host -> foresee(options, environment, host),
              out,
              err);
      begun.accept(daemon);
      return daemon.run();
    } catch (Failure wrongUsage) {
      String hint = Objects.requireNonNullElse(wrongUsage.hint(), "see 'mosd --help'");
      say(err, wrongUsage.getMessage(), hint);
      return wrongUsage.exit();
    } catch (DaemonException refusal) {
      say(err, refusal.getMessage(), refusal.hint());
      return refusal.exit();
    } catch (IllegalArgumentException badSetting) {
      say(err, badSetting.getMessage(), null);
      return DaemonException.USAGE;
    } catch (RuntimeException fault) {
      LoggerFactory.getLogger(MosdMain.class).error("event=fault", fault);
      say(err, "internal error: " + fault, "please report this bug, and include the lines above");
      return DaemonException.REFUSED;
    } finally {
      out.flush();
      err.flush();
    }
  }

  /**
   * Loads the settings as a restarted daemon would and returns their problems. Empty if that daemon
   * would be another version.
   */
  private static Optional<ConfigProblems> foresee(
      MosdOptions options, Map<String, String> environment, String host) {
    if (!DaemonHandover.isOfThisVersion()) {
      return Optional.empty();
    }
    ConfigProblems problems = new ConfigProblems();
    Map<String, Object> flags = options.flags();
    if (host != null) {
      flags.put("host", host);
    }
    try {
      load(
              flags,
              SettingsLoader.fileToRead(options.config(), options.keyDirectory(), environment),
              environment,
              problems)
          .users()
          .check(problems);
    } catch (IllegalArgumentException badSetting) {
      problems.refuse(badSetting.getMessage(), null);
    }
    return Optional.of(problems);
  }

  private static NodeSettings settings(
      MosdOptions options, Map<String, String> environment, PrintStream err) {
    ConfigProblems problems = new ConfigProblems();
    Path file = SettingsLoader.fileToRead(options.config(), options.keyDirectory(), environment);
    NodeSettings settings = load(options.flags(), file, environment, problems);
    settings.users().check(problems);
    for (Problem warning : problems.warnings()) {
      say(err, "warning: " + warning.what(), warning.hint());
    }
    List<Problem> refusals = problems.refusals();
    for (Problem refused : refusals.subList(0, Math.max(0, refusals.size() - 1))) {
      say(err, refused.what(), refused.hint());
    }
    if (!refusals.isEmpty()) {
      Problem last = refusals.getLast();
      throw new DaemonException(DaemonException.USAGE, last.what(), last.hint());
    }
    return settings;
  }

  /**
   * Adds the detected GPUs and live migration support to a host's resources and labels, so that
   * jobs can request them.
   */
  private static NodeSettings withAbilities(NodeSettings settings) {
    if (!settings.roles().contains(NodeSettings.HOST)) {
      return settings;
    }
    GpuProbe gpus = GpuProbe.of(Path.of("/"));
    MachineSettings machine = settings.machine().withGpus(gpus.names(), gpus.labels());
    LiveProbe probe = LiveProbe.of(HostSettings.from(settings.all()).live());
    if (probe.isAble()) {
      return settings.on(machine.bearing(Resources.MOVES_ANY, probe.kind().published()));
    }
    LoggerFactory.getLogger(MosdMain.class)
        .debug("event=no-live-moves why=\"{}\" cure=\"{}\"", probe.why(), probe.cure());
    return settings.on(machine);
  }

  /** Loads and validates all settings, including the sections that other components parse. */
  static NodeSettings load(
      Map<String, Object> flags,
      Path file,
      Map<String, String> environment,
      ConfigProblems problems) {
    NodeSettings settings = SettingsLoader.load(flags, file, environment, problems);
    ConfigSection mosd = ConfigSection.of(settings.all(), problems);
    HostSettings.from(mosd);
    StreamSettings.from(mosd);
    StoreSettings.from(mosd);
    return settings;
  }

  static void say(PrintStream err, String what, String hint) {
    err.println("mosd: " + what);
    if (hint != null) {
      err.println("hint: " + hint);
    }
  }
}
