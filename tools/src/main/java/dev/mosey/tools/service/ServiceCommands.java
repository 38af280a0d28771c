package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Implements the {@code start}, {@code status} and {@code stop} subcommands of {@code mosixd}. */
public final class ServiceCommands {
  private static final List<String> LOCAL_NAMES =
      List.of(
          "alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta", "theta", "iota", "kappa",
          "lambda", "mu", "nu", "xi", "omicron", "pi", "rho", "sigma", "tau", "upsilon", "phi",
          "chi", "psi", "omega");
  private static final String LOOPBACK = "127.0.0.1";
  private static final int PORT = 17_355;
  private static final int HTTP_PORT = 7_626;
  private static final int STARTS_MOST = 4;
  static final double PATIENCE_SECONDS = 60;

  /** mosd takes up to 60 s to drain and 10 s to leave the cluster. */
  static final double PATIENCE_TO_STOP_SECONDS = 90;

  private final CommandContext run;
  private final LocalNodeSettings nodes;
  private final Daemons daemons;
  private final Map<String, LocalNodeSettings.Recorded> begun = new HashMap<>();
  private ConfiguredDefaults preset;

  /** Arguments for mosd that the command's name implies, such as the role for {@code qmd}. */
  private final List<String> implied;

  ServiceCommands(CommandContext run) {
    this(run, List.of());
  }

  ServiceCommands(CommandContext run, List<String> implied) {
    this.run = run;
    this.implied = implied;
    this.nodes = LocalNodeSettings.of(run.caller());
    this.daemons = new Daemons(run, nodes);
  }

  static int start(CommandContext run) {
    return new ServiceCommands(run).start();
  }

  /** Starts a node that has this role only. */
  static int startAs(CommandContext run, String role) {
    return new ServiceCommands(run, List.of("--role", role)).start();
  }

  static int status(CommandContext run) {
    return new ServiceCommands(run).status();
  }

  static int stop(CommandContext run) {
    ServiceCommands service = new ServiceCommands(run);
    return service.stop(service.runningOnes());
  }

  private int start() {
    for (String word : named()) {
      if (nodes.get(word) == null) {
        String near = near(word, null);
        throw Failure.usage(
            "you have no node named '" + word + "' on this machine",
            near == null
                ? "run 'mosixd start --name NAME' to create a node; put options for mosd after --"
                : near);
      }
    }
    List<String> names = names();
    boolean fresh = run.in().has(Mosixd.FRESH);
    if (fresh && preset().data() != null) {
      throw Failure.refused(
          "--fresh does not delete the configured data directory " + preset().data(),
          "delete the directory manually, then start without --fresh");
    }
    for (String name : fresh ? names : List.<String>of()) {
      if (any(name) != null) {
        throw Failure.refused(
            "cannot use --fresh while " + name + " is running", "run 'mosixd stop' first");
      }
      nodes.forget(name);
    }
    Map<String, LocalNodeSettings.Recorded> before = new HashMap<>();
    for (String name : names) {
      if (any(name) == null) {
        before.put(name, nodes.get(name));
        record(name);
      } else if (givesMore(name)) {
        run.note(name + " is already running; the new options were ignored");
      }
    }
    nodes.write();
    try {
      return startAll(names, PATIENCE_SECONDS);
    } catch (Failure failed) {
      takeBack(before);
      throw failed;
    }
  }

  /**
   * Reverts the saved options of nodes that failed to start, so that bad options do not break later
   * starts.
   */
  private void takeBack(Map<String, LocalNodeSettings.Recorded> before) {
    before.forEach(
        (name, recorded) -> {
          if (any(name) == null) {
            nodes.restore(name, recorded);
          }
        });
    nodes.write();
  }

  private boolean givesMore(String name) {
    LocalNodeSettings.Recorded known = nodes.get(name);
    return run.in().has(Mosixd.HOST)
        || run.in().has(Mosixd.SEED)
        || (known == null ? !words().isEmpty() : known.isChangedBy(words()));
  }

  /** Returns the arguments that are passed through to mosd. */
  private List<String> words() {
    List<String> all = run.in().operands();
    List<String> words = new ArrayList<>(all.subList(named().size(), all.size()));
    words.addAll(implied);
    if (run.in().has(Mosixd.SLOTS)) {
      words.addAll(List.of("--slots", run.in().text(Mosixd.SLOTS)));
    }
    return words;
  }

  /**
   * Returns the node names among the operands. They end at the first option, because later operands
   * may be option values.
   */
  private List<String> named() {
    return run.in().operands().stream().takeWhile(word -> !word.startsWith("-")).toList();
  }

  LocalNodeSettings nodes() {
    return nodes;
  }

  Daemons daemons() {
    return daemons;
  }

  ConfiguredDefaults preset() {
    if (preset == null) {
      preset = ConfiguredDefaults.of(run);
    }
    return preset;
  }

  private List<String> names() {
    Long local = run.in().number(Mosixd.LOCAL, 1, LOCAL_NAMES.size());
    String name = run.in().text(Mosixd.NAME);
    if (local != null && name != null) {
      throw Failure.usage(
          "cannot combine --name with --local, which names the nodes automatically", null);
    }
    if (!named().isEmpty()) {
      return named();
    }
    if (local != null) {
      return LOCAL_NAMES.subList(0, Math.toIntExact(local));
    }
    if (name != null) {
      try {
        return List.of(NodeName.of(name).value());
      } catch (IllegalArgumentException malformed) {
        throw Failure.usage(malformed.getMessage(), null);
      }
    }
    List<String> recorded = nodes.all().stream().map(LocalNodeSettings.Recorded::name).toList();
    refuseToChangeRoles();
    return recorded.isEmpty() ? List.of(preset().name()) : recorded;
  }

  /**
   * Changing the role of all nodes at once could leave no node that queues jobs, or none that runs
   * them.
   */
  private void refuseToChangeRoles() {
    List<String> changed =
        nodes.all().stream()
            .filter(known -> known.isChangedBy(implied))
            .map(LocalNodeSettings.Recorded::name)
            .toList();
    if (!changed.isEmpty()) {
      throw Failure.refused(
          "refusing to change the role of " + String.join(", ", changed),
          "run '"
              + run.in().tool().name()
              + " start --name NAME' to change one node's role or to create a new node");
    }
  }

  /** Merges the command line's options into a node's saved options. */
  private void record(String name) {
    LocalNodeSettings.Recorded known = nodes.get(name);
    String host = run.in().text(Mosixd.HOST);
    List<String> seeds = run.in().all(Mosixd.SEED).stream().map(LocalNodeSettings::seed).toList();
    if (known != null) {
      LocalNodeSettings.Recorded now = placed(known, host).joining(seeds).with(words());
      nodes.put(now);
      tellOthers(known, now);
      return;
    }
    if (seeds.isEmpty() && !nodes.all().isEmpty()) {
      seeds = List.of(nodes.all().getFirst().address());
    }
    String address = host == null ? preset().host(LOOPBACK) : host;
    nodes.put(fresh(name, address, host != null, seeds, List.of()).with(words()));
  }

  /**
   * Determines a node's address and ports. An explicit address, given now or earlier, overrides the
   * current configuration.
   */
  private LocalNodeSettings.Recorded placed(LocalNodeSettings.Recorded known, String typed) {
    if (any(known.name()) != null) {
      return known.at(typed == null ? known.host() : typed, known.hostGiven() || typed != null);
    }
    boolean given = known.hostGiven() || typed != null;
    String host = typed != null ? typed : given ? known.host() : preset().host(LOOPBACK);
    LocalNodeSettings.Recorded placed = known.at(host, given);
    return nodes.all().size() > 1
        ? placed
        : placed.at(
            preset().port("port", known.port()), preset().port("http-port", known.httpPort()));
  }

  private void tellOthers(LocalNodeSettings.Recorded before, LocalNodeSettings.Recorded now) {
    for (LocalNodeSettings.Recorded other : nodes.all()) {
      nodes.put(other.withSeed(before.address(), now.address()));
    }
  }

  LocalNodeSettings.Recorded fresh(
      String name, String host, boolean given, List<String> seeds, List<String> more) {
    Set<Integer> taken = new TreeSet<>();
    nodes.all().forEach(node -> taken.addAll(List.of(node.port(), node.httpPort())));
    int port = Ports.free(preset().port("port", PORT), host, taken);
    taken.add(port);
    int httpPort = Ports.free(preset().port("http-port", HTTP_PORT), host, taken);
    return new LocalNodeSettings.Recorded(name, host, given, port, httpPort, seeds, more);
  }

  /** Assigns new ports if one of the node's ports cannot be bound. Returns whether it did. */
  private boolean movedFromTakenPorts(String name) {
    LocalNodeSettings.Recorded node = nodes.get(name);
    if (Ports.isFree(node.port(), node.host()) && Ports.isFree(node.httpPort(), node.host())) {
      return false;
    }
    LocalNodeSettings.Recorded moved =
        fresh(name, node.host(), node.hostGiven(), node.seeds(), node.more());
    nodes.put(moved);
    tellOthers(node, moved);
    nodes.write();
    return true;
  }

  int startAll(List<String> names, double usualPatience) {
    long deadline = System.nanoTime() + (long) (patience(usualPatience) * 1e9);
    List<Daemons.Started> started = new ArrayList<>();
    Set<String> before = new LinkedHashSet<>();
    for (String name : names) {
      RunNote starting = daemons.starting(name);
      if (daemons.running(name) != null) {
        before.add(name);
      } else if (starting != null) {
        ProcessHandle.of(starting.pid())
            .ifPresent(process -> started.add(new Daemons.Started(name, process)));
      } else {
        movedFromTakenPorts(name);
        started.add(begin(name));
      }
    }
    List<RunNote> notes = new ArrayList<>();
    for (Daemons.Started each : started) {
      notes.add(awaitReady(knowing(each), deadline, STARTS_MOST));
    }
    before.forEach(name -> notes.add(daemons.running(name)));
    notes.sort(java.util.Comparator.comparing(RunNote::name));
    print(notes, before, " is up: ");
    return 0;
  }

  Daemons.Started begin(String name) {
    begun.put(name, nodes.get(name));
    return daemons.start(nodes.get(name));
  }

  /** Restarts a daemon if one of its seeds has been given a different port since it was started. */
  private Daemons.Started knowing(Daemons.Started started) {
    LocalNodeSettings.Recorded asBegun = begun.get(started.name());
    if (asBegun == null || asBegun.equals(nodes.get(started.name()))) {
      return started;
    }
    started.process().destroy();
    started.process().onExit().join();
    return begin(started.name());
  }

  /**
   * Retries with new ports if another process took a port between the check and the daemon's bind.
   */
  RunNote awaitReady(Daemons.Started started, long deadline, int left) {
    try {
      return daemons.awaitReady(started, deadline);
    } catch (Failure failed) {
      boolean again = left > 1 && !started.process().isAlive();
      if (again && movedFromTakenPorts(started.name())) {
        return awaitReady(begin(started.name()), deadline, left - 1);
      }
      throw failed;
    }
  }

  void print(List<RunNote> notes, Set<String> before, String done) {
    switch (run.mode()) {
      case JSON -> {
        List<JsonValue> items = new ArrayList<>();
        notes.forEach(note -> items.add(json(note.name(), note)));
        run.json(new JsonValue.Members().put("items", items));
      }
      case QUIET -> notes.forEach(note -> run.out().println(note.name()));
      case TABLE, WIDE -> {
        for (RunNote note : notes) {
          String how = before.contains(note.name()) ? " is already up: " : done;
          run.out().println(note.name() + how + note.url());
        }
      }
    }
  }

  /** Returns the running node with this name, whether ready or not, or null. */
  RunNote any(String name) {
    RunNote ready = daemons.running(name);
    return ready != null ? ready : daemons.starting(name);
  }

  private static String state(RunNote note) {
    return note == null ? "down" : note.url().isEmpty() ? "starting" : "up";
  }

  private static JsonValue json(String name, RunNote note) {
    JsonValue.Members node = new JsonValue.Members().put("name", name).put("state", state(note));
    return note == null ? node : node.put("pid", note.pid()).put("url", note.url());
  }

  private int status() {
    Set<String> names = new LinkedHashSet<>();
    if (run.in().operands().isEmpty()) {
      nodes.all().forEach(node -> names.add(node.name()));
      run.keys().running().stream().filter(RunNote::alive).forEach(n -> names.add(n.name()));
    } else {
      names.addAll(run.in().operands());
    }
    for (String name : run.in().operands()) {
      if (nodes.get(name) == null && any(name) == null) {
        throw unknown(name);
      }
    }
    boolean allUp = !names.isEmpty();
    List<JsonValue> items = new ArrayList<>();
    Table table = new Table().column("NODE").column("STATE").number("PID").number("UP");
    table.column("URL");
    for (String name : names) {
      RunNote note = any(name);
      allUp &= state(note).equals("up");
      items.add(json(name, note));
      double up =
          note == null
              ? Double.NaN
              : (System.currentTimeMillis() - note.startedAtMillis()) / 1000.0;
      table.row(
          List.of(
              name,
              state(note),
              note == null ? "-" : Long.toString(note.pid()),
              Units.elapsed(up),
              note == null || note.url().isEmpty() ? "-" : note.url()));
    }
    switch (run.mode()) {
      case JSON -> run.json(new JsonValue.Members().put("items", items));
      case QUIET -> names.forEach(run.out()::println);
      case TABLE, WIDE -> {
        if (table.isEmpty()) {
          run.note("you have not started any nodes on this machine");
        } else {
          run.table(table);
        }
      }
    }
    return allUp ? 0 : Failure.REFUSED;
  }

  List<RunNote> runningOnes() {
    List<String> named = run.in().operands();
    List<RunNote> running = new ArrayList<>();
    for (String name : named) {
      RunNote note = any(name);
      if (note == null) {
        throw unknown(name);
      }
      running.add(note);
    }
    if (named.isEmpty()) {
      Set<String> names = new LinkedHashSet<>();
      nodes.all().forEach(node -> names.add(node.name()));
      run.keys().running().forEach(note -> names.add(note.name()));
      names.stream().map(this::any).filter(java.util.Objects::nonNull).forEach(running::add);
    }
    return running;
  }

  private Failure unknown(String name) {
    String hint =
        nodes.get(name) == null
            ? near(name, "run 'mosixd status' to list your nodes")
            : "run 'mosixd start " + name + "' to start the node";
    String what = "you have no running node named '" + name + "' on this machine";
    return new Failure(Failure.REFUSED, "not_found", what, hint);
  }

  private String near(String word, String otherwise) {
    String near =
        Nearest.to(word, nodes.all().stream().map(LocalNodeSettings.Recorded::name).toList());
    return near == null ? otherwise : "did you mean " + near + "?";
  }

  private int stop(List<RunNote> running) {
    long deadline = System.nanoTime() + (long) (patience(PATIENCE_TO_STOP_SECONDS) * 1e9);
    running.forEach(daemons::stop);
    List<String> left = new ArrayList<>();
    List<JsonValue> items = new ArrayList<>();
    for (RunNote note : running) {
      boolean ended = daemons.awaitEnd(note, deadline);
      if (!ended) {
        left.add(note.name());
      }
      items.add(json(note.name(), ended ? null : note));
      if (ended && run.mode().forPeople() && run.in().command().name().equals("stop")) {
        run.out().println(note.name() + " has stopped");
      }
    }
    if (!left.isEmpty()) {
      throw Failure.refused(
          "timed out waiting for " + String.join(", ", left) + " to drain and stop",
          "check again with 'mosixd status'; a node stops once its tasks have migrated,"
              + " checkpointed or exited");
    }
    if (run.in().command().name().equals("stop")) {
      switch (run.mode()) {
        case JSON -> run.json(new JsonValue.Members().put("items", items));
        case QUIET -> running.forEach(note -> run.out().println(note.name()));
        case TABLE, WIDE -> {}
      }
      if (running.isEmpty() && run.mode() != OutputFormat.JSON) {
        run.note("you have no running nodes on this machine");
      }
    }
    return 0;
  }

  double patience(double usual) {
    String typed = run.in().text(Mosixd.PATIENCE);
    return typed == null ? usual : Units.seconds("--patience", typed);
  }
}
