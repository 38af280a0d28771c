package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Implements the {@code start}, {@code status} and {@code stop} subcommands of {@code mosixd}. */
final class ServiceCommands {
  private static final List<String> LOCAL_NAMES =
      List.of(
          "alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta", "theta", "iota", "kappa",
          "lambda", "mu", "nu", "xi", "omicron", "pi", "rho", "sigma", "tau", "upsilon", "phi",
          "chi", "psi", "omega");
  private static final String LOCAL_ONLY = "this command manages your nodes on this machine";
  private static final String LOOPBACK = "127.0.0.1";
  private static final int DEFAULT_HTTP_PORT = 7_626;
  private static final int START_ATTEMPTS_MAX = 4;
  static final double START_TIMEOUT_SECONDS = TimeFactor.scale(60);

  /** mosd takes up to 60 s to drain and 10 s to leave the cluster. */
  static final double STOP_TIMEOUT_SECONDS = TimeFactor.scale(90);

  private final CommandContext context;
  private final LocalNodeSettings nodes;
  private final Daemons daemons;
  private final Map<String, LocalNodeSettings.StartOptions> launchOptions = new HashMap<>();
  private ConfiguredDefaults defaults;

  /** Arguments for mosd that the command's name implies, such as the role for {@code qmd}. */
  private final List<String> impliedArguments;

  ServiceCommands(CommandContext context) {
    this(context, List.of());
  }

  ServiceCommands(CommandContext context, List<String> impliedArguments) {
    this.context = context;
    this.impliedArguments = impliedArguments;
    this.nodes = LocalNodeSettings.load(context.caller());
    this.daemons = new Daemons(context, nodes);
  }

  static int start(CommandContext context) {
    ServiceCommands service = new ServiceCommands(context);
    int status = service.start();
    if (context.arguments().has(Mosixd.AUTOSTART)) {
      Path commands = service.daemons.findMosd().toAbsolutePath().getParent();
      Autostart.enable(context, commands, service.nodes.stateDirectory());
    }
    return status;
  }

  /** Starts a node that has this role only. */
  static int startWithRole(CommandContext context, String role) {
    return new ServiceCommands(context, List.of("--role", role)).start();
  }

  static int status(CommandContext context) {
    return new ServiceCommands(context).status();
  }

  static int stop(CommandContext context) {
    boolean endsAutostart = context.arguments().has(Mosixd.NO_AUTOSTART);
    if (endsAutostart
        && (!context.arguments().operands().isEmpty() || context.arguments().has(Common.NODE))) {
      throw Failure.usage(
          "--no-autostart applies to all your nodes on this machine", "do not name a node");
    }
    ServiceCommands service = new ServiceCommands(context);
    int status = service.stop(service.selectRunningNodes());
    if (endsAutostart) {
      Autostart.disable(context);
    }
    return status;
  }

  private int start() {
    context.reportIgnored(LOCAL_ONLY, Common.NODE);
    for (String operand : nodeOperands()) {
      if (nodes.get(operand) == null) {
        String suggestion = suggestNodeName(operand, /* fallback= */ null);
        throw Failure.usage(
            "you have no node named '" + operand + "' on this machine",
            suggestion == null
                ? "run 'mosixd start --name NAME' to create a node; put options for mosd after --"
                : suggestion);
      }
    }
    List<String> names = nodesToStart();
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds(STOP_TIMEOUT_SECONDS) * 1e9);
    names.forEach(name -> daemons.awaitPredecessor(name, deadlineNanos));
    boolean isFresh = context.arguments().has(Mosixd.FRESH);
    boolean namesDirectory = context.arguments().has(Mosixd.DATA);
    if (isFresh && (namesDirectory || defaults().dataDirectory() != null)) {
      throw Failure.refused(
          "--fresh does not delete the configured data directory "
              + (namesDirectory
                  ? context.arguments().text(Mosixd.DATA)
                  : defaults().dataDirectory()),
          "delete the directory manually, then start without --fresh");
    }
    for (String name : isFresh ? names : List.<String>of()) {
      if (findDaemon(name) != null) {
        throw Failure.refused(
            "cannot use --fresh while " + name + " is running", "run 'mosixd stop' first");
      }
      nodes.deleteNode(name);
    }
    Map<String, LocalNodeSettings.StartOptions> previousOptions = new HashMap<>();
    for (String name : names) {
      if (findDaemon(name) == null) {
        previousOptions.put(name, nodes.get(name));
        updateOptions(name);
      } else if (hasNewOptions(name)) {
        context.printNote(name + " is already running; the new options were ignored");
      }
    }
    if (context.keys().runningNodes().isEmpty() && context.keys().hasMultiUserNode()) {
      context.printNote(
          "this machine belongs to a multi-user cluster; until you run 'mosixd stop', your commands"
              + " use your personal node and do not show your jobs in that cluster");
    }
    if (context.arguments().has(Mosixd.LOCAL) && nodeOperands().isEmpty()) {
      addTrialNodes(names);
    }
    nodes.write();
    try {
      return startAll(names, START_TIMEOUT_SECONDS);
    } catch (Failure failure) {
      revertOptions(previousOptions);
      throw failure;
    }
  }

  /**
   * Reverts the saved options of nodes that failed to start, so that bad options do not break later
   * starts.
   */
  private void revertOptions(Map<String, LocalNodeSettings.StartOptions> previousOptions) {
    previousOptions.forEach((name, options) -> {
      if (findDaemon(name) == null) {
        nodes.restore(name, options);
      }
    });
    nodes.write();
  }

  private void addTrialNodes(List<String> names) {
    if (!nodes.trialNodes().containsAll(names)
        && names.stream().anyMatch(name -> findDaemon(name) != null)) {
      context.printNote(
          "running nodes keep their share of the machine's memory and GPUs until you stop and start"
              + " them");
    }
    nodes.addTrialNodes(names);
    nodes.all().stream()
        .map(LocalNodeSettings.StartOptions::name)
        .filter(name -> !nodes.trialNodes().contains(name))
        .findFirst()
        .ifPresent(name ->
            context.printNote(
                "warning: the trial nodes join the cluster of your node "
                    + name
                    + "; 'tune' affects all of it, and they may become the home of your new jobs"));
  }

  private boolean hasNewOptions(String name) {
    LocalNodeSettings.StartOptions savedOptions = nodes.get(name);
    return context.arguments().has(Mosixd.HOST)
        || context.arguments().has(Mosixd.SEED)
        || (savedOptions == null
            ? !daemonArguments().isEmpty()
            : savedOptions.isChangedBy(daemonArguments()));
  }

  /** Returns the arguments that are passed through to mosd. */
  private List<String> daemonArguments() {
    List<String> operands = context.arguments().operands();
    List<String> arguments =
        new ArrayList<>(operands.subList(nodeOperands().size(), operands.size()));
    arguments.addAll(impliedArguments);
    if (context.arguments().has(Mosixd.SLOTS)) {
      arguments.addAll(List.of("--slots", context.arguments().text(Mosixd.SLOTS)));
    }
    if (context.arguments().has(Mosixd.DATA)) {
      Path directory = context.caller().resolveFile(context.arguments().text(Mosixd.DATA));
      arguments.addAll(List.of("--data", directory.toString()));
    }
    return arguments;
  }

  /**
   * Returns the node names among the operands. They end at the first option, because later operands
   * may be option values.
   */
  private List<String> nodeOperands() {
    return context.arguments().operands().stream()
        .takeWhile(operand -> !operand.startsWith("-"))
        .toList();
  }

  LocalNodeSettings nodes() {
    return nodes;
  }

  Daemons daemons() {
    return daemons;
  }

  ConfiguredDefaults defaults() {
    if (defaults == null) {
      defaults = ConfiguredDefaults.of(context);
    }
    return defaults;
  }

  private List<String> nodesToStart() {
    Long localCount = context.arguments().number(Mosixd.LOCAL, 1, LOCAL_NAMES.size());
    String name = context.arguments().text(Mosixd.NAME);
    if (localCount != null && name != null) {
      throw Failure.usage(
          "cannot combine --name with --local, which names the nodes automatically", null);
    }
    if (!nodeOperands().isEmpty()) {
      context.reportIgnored("the nodes to start are given by name", Mosixd.LOCAL, Mosixd.NAME);
      return nodeOperands();
    }
    if (localCount != null) {
      return LOCAL_NAMES.subList(0, Math.toIntExact(localCount));
    }
    if (name != null) {
      try {
        return List.of(NodeName.of(name).value());
      } catch (IllegalArgumentException e) {
        throw Failure.usage(e.getMessage(), null);
      }
    }
    List<String> savedNames =
        nodes.all().stream().map(LocalNodeSettings.StartOptions::name).toList();
    checkRolesUnchanged();
    return savedNames.isEmpty() ? List.of(defaults().name()) : savedNames;
  }

  /**
   * Changing the role of all nodes at once could leave no node that queues jobs, or none that runs
   * them.
   */
  private void checkRolesUnchanged() {
    List<String> affectedNodes =
        nodes.all().stream()
            .filter(savedOptions -> savedOptions.isChangedBy(impliedArguments))
            .map(LocalNodeSettings.StartOptions::name)
            .toList();
    if (!affectedNodes.isEmpty()) {
      throw Failure.refused(
          "refusing to change the role of " + String.join(", ", affectedNodes),
          "run '"
              + context.arguments().tool().name()
              + " start --name NAME' to change one node's role or to create a new node");
    }
  }

  /** Merges the command line's options into a node's saved options. */
  private void updateOptions(String name) {
    LocalNodeSettings.StartOptions savedOptions = nodes.get(name);
    String host = context.arguments().text(Mosixd.HOST);
    List<String> seeds =
        context.arguments().all(Mosixd.SEED).stream().map(LocalNodeSettings::parseSeed).toList();
    if (savedOptions != null) {
      LocalNodeSettings.StartOptions newOptions =
          resolveEndpoint(savedOptions, host).withSeeds(seeds).withArguments(daemonArguments());
      nodes.put(newOptions);
      updateSeedReferences(savedOptions, newOptions);
      return;
    }
    if (seeds.isEmpty() && !nodes.all().isEmpty()) {
      seeds = List.of(nodes.all().getFirst().address());
    }
    String address = host == null ? defaults().host(nodes.siblingHost()) : host;
    nodes.put(
        createOptions(name, address, host != null, seeds, List.of())
            .withArguments(daemonArguments()));
  }

  /**
   * Determines a node's address and ports. An explicit address, given now or earlier, overrides the
   * current configuration.
   */
  private LocalNodeSettings.StartOptions resolveEndpoint(
      LocalNodeSettings.StartOptions savedOptions, String requestedHost) {
    if (findDaemon(savedOptions.name()) != null) {
      return savedOptions.withHost(
          requestedHost == null ? savedOptions.host() : requestedHost,
          savedOptions.isHostExplicit() || requestedHost != null);
    }
    boolean isHostExplicit = savedOptions.isHostExplicit() || requestedHost != null;
    String host =
        requestedHost != null
            ? requestedHost
            : isHostExplicit ? savedOptions.host() : defaults().host(nodes.siblingHost());
    LocalNodeSettings.StartOptions options = savedOptions.withHost(host, isHostExplicit);
    return nodes.all().size() > 1
        ? options
        : options.withPorts(
            defaults().port("port", savedOptions.port()),
            defaults().port("http-port", savedOptions.httpPort()));
  }

  private void updateSeedReferences(
      LocalNodeSettings.StartOptions previousOptions, LocalNodeSettings.StartOptions newOptions) {
    for (LocalNodeSettings.StartOptions peer : nodes.all()) {
      nodes.put(peer.withSeedReplaced(previousOptions.address(), newOptions.address()));
    }
  }

  LocalNodeSettings.StartOptions createOptions(
      String name,
      String host,
      boolean isHostExplicit,
      List<String> seeds,
      List<String> extraArguments) {
    Set<Integer> reservedPorts = new TreeSet<>();
    nodes.all().stream()
        .filter(node -> !node.name().equals(name))
        .forEach(node -> reservedPorts.addAll(List.of(node.port(), node.httpPort())));
    int port = Ports.findFree(defaults().port("port", NodeAddress.PORT_USUAL), host, reservedPorts);
    reservedPorts.add(port);
    int httpPort =
        Ports.findFree(defaults().port("http-port", DEFAULT_HTTP_PORT), host, reservedPorts);
    return new LocalNodeSettings.StartOptions(
        name, host, isHostExplicit, port, httpPort, seeds, extraArguments);
  }

  /** Assigns new ports if one of the node's ports cannot be bound. Returns whether it did. */
  private boolean reassignPortsIfBusy(String name) {
    LocalNodeSettings.StartOptions node = nodes.get(name);
    if (Ports.isFree(node.port(), node.host()) && Ports.isFree(node.httpPort(), node.host())) {
      return false;
    }
    LocalNodeSettings.StartOptions newOptions =
        createOptions(
            name, node.host(), node.isHostExplicit(), node.seeds(), node.extraArguments());
    nodes.put(newOptions);
    updateSeedReferences(node, newOptions);
    nodes.write();
    return true;
  }

  int startAll(List<String> names, double defaultTimeoutSeconds) {
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds(defaultTimeoutSeconds) * 1e9);
    List<Daemons.StartedDaemon> startedDaemons = new ArrayList<>();
    Set<String> alreadyRunning = new LinkedHashSet<>();
    for (String name : names) {
      RunNote startingDaemon = daemons.findStarted(name);
      if (daemons.findRunning(name) != null) {
        alreadyRunning.add(name);
      } else if (startingDaemon != null) {
        ProcessHandle.of(startingDaemon.pid())
            .ifPresent(process -> startedDaemons.add(new Daemons.StartedDaemon(name, process)));
      } else {
        reassignPortsIfBusy(name);
        startedDaemons.add(launch(name));
      }
    }
    List<RunNote> readyNodes = new ArrayList<>();
    for (Daemons.StartedDaemon daemon : startedDaemons) {
      readyNodes.add(awaitReady(relaunchIfSeedsChanged(daemon), deadlineNanos, START_ATTEMPTS_MAX));
    }
    alreadyRunning.forEach(name -> readyNodes.add(daemons.findRunning(name)));
    readyNodes.sort(java.util.Comparator.comparing(RunNote::name));
    print(readyNodes, alreadyRunning, " is up: ");
    return 0;
  }

  Daemons.StartedDaemon launch(String name) {
    launchOptions.put(name, nodes.get(name));
    return daemons.start(nodes.get(name));
  }

  /** Restarts a daemon if a seed's port was reassigned after the daemon was launched. */
  private Daemons.StartedDaemon relaunchIfSeedsChanged(Daemons.StartedDaemon daemon) {
    LocalNodeSettings.StartOptions optionsAtLaunch = launchOptions.get(daemon.name());
    if (optionsAtLaunch == null || optionsAtLaunch.equals(nodes.get(daemon.name()))) {
      return daemon;
    }
    daemon.process().destroy();
    daemon.process().onExit().join();
    return launch(daemon.name());
  }

  /**
   * Retries with new ports if another process took a port between the check and the daemon's bind.
   */
  RunNote awaitReady(Daemons.StartedDaemon daemon, long deadlineNanos, int attemptsLeft) {
    try {
      return daemons.awaitReady(daemon, deadlineNanos);
    } catch (Failure failure) {
      boolean canRetry = attemptsLeft > 1 && !daemon.process().isAlive();
      if (canRetry && reassignPortsIfBusy(daemon.name())) {
        return awaitReady(launch(daemon.name()), deadlineNanos, attemptsLeft - 1);
      }
      throw failure;
    }
  }

  void print(List<RunNote> readyNodes, Set<String> alreadyRunning, String successText) {
    switch (context.format()) {
      case JSON -> {
        List<JsonValue> items = new ArrayList<>();
        readyNodes.forEach(daemonInfo -> items.add(toJson(daemonInfo.name(), daemonInfo)));
        context.printJson(new JsonValue.Members().put("items", items));
      }
      case QUIET -> readyNodes.forEach(daemonInfo -> context.out().println(daemonInfo.name()));
      case TABLE, WIDE -> {
        for (RunNote daemonInfo : readyNodes) {
          String statusText =
              alreadyRunning.contains(daemonInfo.name()) ? " is already up: " : successText;
          context
              .out()
              .println(
                  daemonInfo.name()
                      + statusText
                      + (daemonInfo.url().isEmpty()
                          ? "waiting for its cluster"
                          : daemonInfo.url()));
        }
      }
    }
  }

  /** Returns the running node with this name, whether ready or not, or null. */
  RunNote findDaemon(String name) {
    RunNote runningDaemon = daemons.findRunning(name);
    return runningDaemon != null ? runningDaemon : daemons.findStarted(name);
  }

  private static String state(RunNote daemonInfo) {
    return daemonInfo == null ? "down" : daemonInfo.url().isEmpty() ? "starting" : "up";
  }

  private static JsonValue toJson(String name, RunNote daemonInfo) {
    JsonValue.Members node =
        new JsonValue.Members().put("name", name).put("state", state(daemonInfo));
    return daemonInfo == null
        ? node
        : node.put("pid", daemonInfo.pid()).put("url", daemonInfo.url());
  }

  private int status() {
    context.reportIgnored(LOCAL_ONLY, Common.NODE);
    Set<String> names = new LinkedHashSet<>();
    if (context.arguments().operands().isEmpty()) {
      nodes.all().forEach(node -> names.add(node.name()));
      context.keys().runningNodes().stream()
          .filter(RunNote::alive)
          .forEach(runningNode -> names.add(runningNode.name()));
    } else {
      names.addAll(context.arguments().operands());
    }
    for (String name : context.arguments().operands()) {
      if (nodes.get(name) == null && findDaemon(name) == null) {
        throw notRunningFailure(name);
      }
    }
    boolean allUp = !names.isEmpty();
    List<JsonValue> items = new ArrayList<>();
    Table table =
        new Table().column("NODE").column("STATE").numericColumn("PID").numericColumn("UP");
    table.column("URL");
    for (String name : names) {
      RunNote daemonInfo = findDaemon(name);
      allUp &= state(daemonInfo).equals("up");
      items.add(toJson(name, daemonInfo));
      double uptimeSeconds =
          daemonInfo == null
              ? Double.NaN
              : (System.currentTimeMillis() - daemonInfo.startedAtMillis()) / 1000.0;
      table.row(
          List.of(
              name,
              state(daemonInfo),
              daemonInfo == null ? "-" : Long.toString(daemonInfo.pid()),
              Units.formatDuration(uptimeSeconds),
              daemonInfo == null || daemonInfo.url().isEmpty() ? "-" : daemonInfo.url()));
    }
    switch (context.format()) {
      case JSON -> context.printJson(new JsonValue.Members().put("items", items));
      case QUIET -> names.forEach(context.out()::println);
      case TABLE, WIDE -> {
        if (table.isEmpty()) {
          context.printNote("you have not started any nodes on this machine");
        } else {
          context.printTable(table);
        }
      }
    }
    return allUp ? 0 : Failure.REFUSED;
  }

  List<RunNote> selectRunningNodes() {
    List<String> requestedNames = context.arguments().operands();
    List<RunNote> runningNodes = new ArrayList<>();
    for (String name : requestedNames) {
      RunNote daemonInfo = findDaemon(name);
      if (daemonInfo == null) {
        throw notRunningFailure(name);
      }
      runningNodes.add(daemonInfo);
    }
    if (requestedNames.isEmpty()) {
      Set<String> names = new LinkedHashSet<>();
      nodes.all().forEach(node -> names.add(node.name()));
      context.keys().runningNodes().forEach(daemonInfo -> names.add(daemonInfo.name()));
      names.stream()
          .map(this::findDaemon)
          .filter(java.util.Objects::nonNull)
          .forEach(runningNodes::add);
      return context.arguments().has(Common.NODE) ? selectByUrl(runningNodes) : runningNodes;
    }
    context.reportIgnored("the nodes are given by name", Common.NODE);
    return runningNodes;
  }

  /** Ignoring {@code --node} would stop all local nodes instead of the one that the user meant. */
  private List<RunNote> selectByUrl(List<RunNote> runningNodes) {
    String urls = context.arguments().text(Common.NODE);
    List<String> addresses = Stream.of(urls.split(",")).map(ServiceCommands::addressOf).toList();
    List<RunNote> matches =
        runningNodes.stream().filter(node -> addresses.contains(addressOf(node.url()))).toList();
    if (matches.isEmpty() && !runningNodes.isEmpty()) {
      throw Failure.refused(
          "none of your nodes on this machine has the URL " + urls,
          "name the node; for another machine, use 'mosctl shutdown' or 'mosctl restart'");
    }
    return matches;
  }

  private static String addressOf(String url) {
    return url.strip().replaceAll("^https?://|/$", "").replace("localhost", LOOPBACK);
  }

  private Failure notRunningFailure(String name) {
    String hint =
        nodes.get(name) == null
            ? suggestNodeName(name, "run 'mosixd status' to list your nodes")
            : "run 'mosixd start " + name + "' to start the node";
    String message = "you have no running node named '" + name + "' on this machine";
    return new Failure(Failure.REFUSED, "not_found", message, hint);
  }

  private String suggestNodeName(String operand, String fallback) {
    String suggestion =
        Nearest.to(
            operand, nodes.all().stream().map(LocalNodeSettings.StartOptions::name).toList());
    return suggestion == null ? fallback : "did you mean " + suggestion + "?";
  }

  private int stop(List<RunNote> runningNodes) {
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds(STOP_TIMEOUT_SECONDS) * 1e9);
    runningNodes.forEach(daemons::stop);
    List<String> stillRunning = new ArrayList<>();
    List<JsonValue> items = new ArrayList<>();
    for (RunNote daemonInfo : runningNodes) {
      boolean hasExited = daemons.awaitExit(daemonInfo, deadlineNanos);
      if (!hasExited) {
        stillRunning.add(daemonInfo.name());
      }
      items.add(toJson(daemonInfo.name(), hasExited ? null : daemonInfo));
      if (hasExited
          && context.format().isHumanReadable()
          && context.arguments().command().name().equals("stop")) {
        context.out().println(daemonInfo.name() + " has stopped");
      }
    }
    if (!stillRunning.isEmpty()) {
      throw Failure.refused(
          "timed out waiting for " + String.join(", ", stillRunning) + " to drain and stop",
          "check again with 'mosixd status'; a node stops once its tasks have migrated,"
              + " checkpointed or exited");
    }
    if (context.arguments().command().name().equals("stop")) {
      switch (context.format()) {
        case JSON -> context.printJson(new JsonValue.Members().put("items", items));
        case QUIET -> runningNodes.forEach(daemonInfo -> context.out().println(daemonInfo.name()));
        case TABLE, WIDE -> {}
      }
      if (runningNodes.isEmpty() && context.format() != OutputFormat.JSON) {
        printNoRunningNodes();
      }
    }
    return 0;
  }

  void printNoRunningNodes() {
    boolean needsSudo = SystemService.isInstalled() && !SystemService.isRoot();
    context.printNote(
        "you have no running nodes on this machine"
            + (needsSudo ? "; use sudo to control the mosd service" : ""));
  }

  double timeoutSeconds(double defaultSeconds) {
    String text = context.arguments().text(Mosixd.TIMEOUT);
    return text == null ? defaultSeconds : Units.parseSeconds("--timeout", text);
  }
}
