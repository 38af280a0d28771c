package dev.mosey.node.boot;

import dev.mosey.node.cluster.address.HostResolver;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.ConfigProblems.Problem;
import dev.mosey.node.config.ConfigSection;
import dev.mosey.node.config.LocalShare;
import dev.mosey.node.config.MachineSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.load.GpuProbe;
import dev.mosey.node.store.disk.FormerName;
import dev.mosey.node.store.disk.MachineIdentity;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.protocol.id.NodeName;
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
  static final int HELP_WIDTH = 80;

  private MosdMain() {}

  /** Runs the daemon until it is stopped, then halts the JVM or executes the successor. */
  public static void main(String[] args) {
    ServiceEnvironment.remember();
    HostResolver.limitCaching();
    List<Daemon> daemonHolder = new ArrayList<>(1);
    int exitStatus = run(args, System.getenv(), System.out, System.err, daemonHolder::add);
    Optional<Daemon.Successor> successor =
        daemonHolder.stream().findFirst().flatMap(Daemon::successor);
    if (exitStatus == 0 && successor.isPresent()) {
      try {
        ServiceEnvironment.exportForSuccessor();
        DaemonHandover.exec(
            DaemonHandover.successorCommand(List.of(args), successor.get().host()),
            successor.get().handoverState());
      } catch (DaemonException | IllegalStateException e) {
        printError(
            System.err, e.getMessage(), "start the node again; its running tasks were terminated");
        exitStatus = DaemonException.REFUSED;
      }
    }
    // Halt rather than exit: the libraries' shutdown hooks have nothing left to do and could hang.
    Runtime.getRuntime().halt(exitStatus);
  }

  static int run(
      String[] args,
      Map<String, String> environment,
      PrintStream out,
      PrintStream err,
      Consumer<Daemon> onCreated) {
    try {
      Parsed<?> parsed = Parser.parse(MosdOptions.command(), ArgumentFiles.expand(args));
      String helpText = Help.asked(parsed, HELP_WIDTH);
      if (helpText != null) {
        out.print(helpText);
        return 0;
      }
      MosdOptions options = new MosdOptions(parsed);
      NodeSettings settings = loadOrThrow(options, environment, err);
      if (options.convertStore() != null) {
        return StoreConverter.run(settings, options.convertStore(), out);
      }
      Daemon daemon =
          new Daemon(
              withDetectedCapabilities(
                  NodeCapacity.withLocalShare(settings, options.resourceNames())),
              options.restoreFrom(),
              options.deputyBy(),
              host ->
                  validateRestart(
                      options, ServiceEnvironment.forSuccessor(environment), settings.name(), host),
              out,
              err);
      onCreated.accept(daemon);
      return Logging.withBackgroundWriter(daemon::run);
    } catch (Failure e) {
      String hint = Objects.requireNonNullElse(e.hint(), "see 'mosd --help'");
      printError(err, e.getMessage(), hint);
      return e.exit();
    } catch (DaemonException e) {
      printError(err, e.getMessage(), e.hint());
      return e.exitStatus();
    } catch (IllegalArgumentException e) {
      printError(err, e.getMessage(), /* hint= */ null);
      return DaemonException.USAGE;
    } catch (RuntimeException e) {
      LoggerFactory.getLogger(MosdMain.class).error("event=fault", e);
      printError(
          err, "internal error: " + e, "please report this bug, and include the lines above");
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
  private static Optional<ConfigProblems> validateRestart(
      MosdOptions options, Map<String, String> environment, NodeName name, String host) {
    if (!DaemonHandover.isSuccessorSameVersion()) {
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
              name,
              problems)
          .users()
          .check(problems);
    } catch (IllegalArgumentException e) {
      problems.addError(e.getMessage(), /* hint= */ null);
    }
    return Optional.of(problems);
  }

  private static NodeSettings loadOrThrow(
      MosdOptions options, Map<String, String> environment, PrintStream err) {
    ConfigProblems problems = new ConfigProblems();
    Path file = SettingsLoader.fileToRead(options.config(), options.keyDirectory(), environment);
    NodeSettings settings = load(options.flags(), file, environment, problems);
    NodeName defaultName = settings.name();
    Optional<NodeName> formerName = formerName(settings).filter(name -> !name.equals(defaultName));
    if (formerName.isPresent()) {
      LoggerFactory.getLogger(MosdMain.class)
          .warn(
              "event=name-kept name={}: the machine was renamed, but its node keeps its name and"
                  + " jobs",
              formerName.get());
      problems = new ConfigProblems();
      settings = load(options.flags(), file, environment, formerName.get(), problems);
    }
    settings.users().check(problems);
    for (Problem warning : problems.warnings()) {
      printError(err, "warning: " + warning.message(), warning.hint());
    }
    List<Problem> errors = problems.errors();
    for (Problem error : errors.subList(0, Math.max(0, errors.size() - 1))) {
      printError(err, error.message(), error.hint());
    }
    if (!errors.isEmpty()) {
      Problem lastError = errors.getLast();
      throw new DaemonException(DaemonException.USAGE, lastError.message(), lastError.hint());
    }
    return settings;
  }

  private static Optional<NodeName> formerName(NodeSettings settings) {
    if (!settings.isAuto("name")) {
      return Optional.empty();
    }
    return settings.isAuto("data")
        ? FormerName.beside(settings.data(), MachineIdentity.current())
        : FormerName.inDirectory(settings.data(), MachineIdentity.current());
  }

  /**
   * Adds the detected GPUs and live migration support to a host's resources and labels, so that
   * jobs can request them.
   */
  private static NodeSettings withDetectedCapabilities(NodeSettings settings) {
    if (!settings.roles().contains(NodeSettings.HOST)) {
      return settings.withMachine(NodeCapacity.advertise(settings));
    }
    GpuProbe gpus = GpuProbe.of(Path.of("/"));
    MachineSettings machine =
        NodeCapacity.advertise(settings)
            .withGpus(gpus.names(), gpus.labels())
            .withGpuTypes(gpus.types());
    HostSettings host = HostSettings.from(settings.effectiveConfig());
    LiveProbe probe = LiveProbe.of(host.live());
    if (host.direct().isEnabled() && probe.receivesMemory()) {
      machine = machine.withResources(Map.of(Resources.RECEIVES_MEMORY, Resources.PLENTY));
    }
    if (probe.isSupported()) {
      return settings.withMachine(
          machine.withLabel(Resources.MOVES_ANY, probe.compatibility().toResources()));
    }
    LoggerFactory.getLogger(MosdMain.class)
        .debug("event=no-live-moves why=\"{}\" cure=\"{}\"", probe.failure(), probe.fix());
    return settings.withMachine(machine);
  }

  /** Loads and validates all settings, including the sections that other components parse. */
  static NodeSettings load(
      Map<String, Object> flags,
      Path file,
      Map<String, String> environment,
      ConfigProblems problems) {
    return load(flags, file, environment, /* keptName= */ null, problems);
  }

  private static NodeSettings load(
      Map<String, Object> flags,
      Path file,
      Map<String, String> environment,
      NodeName keptName,
      ConfigProblems problems) {
    NodeSettings settings = SettingsLoader.load(flags, file, environment, keptName, problems);
    ConfigSection mosd = ConfigSection.of(settings.effectiveConfig(), problems);
    HostSettings.from(mosd);
    StreamSettings.from(mosd);
    StoreSettings.from(mosd);
    LocalShare.from(mosd);
    return settings;
  }

  static void printError(PrintStream err, String message, String hint) {
    err.println("mosd: " + message);
    if (hint != null) {
      err.println("hint: " + hint);
    }
  }
}
