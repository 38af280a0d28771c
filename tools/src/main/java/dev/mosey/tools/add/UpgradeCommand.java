package dev.mosey.tools.add;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.add.ChangeReport.State;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** {@code moskey upgrade}: installs this version on the cluster's machines, one at a time. */
public final class UpgradeCommand {
  private static final Option USER =
      Option.value("-l, --login", "USER", "Log in as USER where no user is given.");
  private static final Option DRY_RUN =
      Option.flag("-n, --dry-run", "Log in and check each machine, but change nothing.");
  private static final Option TIMEOUT =
      Option.value(
          "--patience, --timeout", "D", "Wait up to D for each node to rejoin (default: 150s).");
  private static final double DEFAULT_TIMEOUT_SECONDS = 150;

  private final CommandContext context;
  private final Installations installations;
  private final double timeoutSeconds;
  private final ManagedCluster cluster;
  private final ChangeReport report;
  private final Set<String> visitedNodes = new LinkedHashSet<>();

  private UpgradeCommand(CommandContext context, Installations installations) {
    this.installations = installations;
    this.context = context;
    this.timeoutSeconds =
        Objects.requireNonNullElse(context.seconds(TIMEOUT), DEFAULT_TIMEOUT_SECONDS);
    this.cluster = new ManagedCluster(context);
    this.report = new ChangeReport(context);
    if (installations.local() == null) {
      throw Failure.refused(
          "this command is not running from an installation directory", /* hint= */ null);
    }
  }

  public static Command<CommandContext> command() {
    return CommandContext.command("upgrade", "Upgrade the cluster to this version over ssh")
        .operands(
            Operand.any(
                "HOST",
                Values.ANY,
                "A node or ssh destination, [USER@]HOST[:PORT] (default: all nodes)."))
        .details(
            "Copies this installation to one machine at a time, checks the node's settings,"
                + " replaces the daemon and waits until the node has rejoined. Jobs keep running."
                + " Use sudo if the nodes are system services; a Debian package is upgraded through"
                + " dpkg.",
            "The upgrade stops at the first failure, and skips unreachable nodes. Run the command"
                + " again to upgrade the remaining machines.")
        .options(USER, Installations.ARCHIVE, DRY_RUN, TIMEOUT)
        .exits(
            "0:all machines have this version",
            "1:a machine failed or was skipped",
            "2:usage error")
        .examples("moskey upgrade", "moskey upgrade ann@pc1")
        .does(context -> {
          List<SshDestination> machines =
              context.arguments().operands().stream()
                  .map(host -> destination(context, host))
                  .toList();
          try (Installations installations = new Installations(context)) {
            return new UpgradeCommand(context, installations).run(machines);
          }
        });
  }

  private static SshDestination destination(CommandContext context, String host) {
    String user = context.arguments().text(USER);
    return SshDestination.parse(user == null || host.contains("@") ? host : user + "@" + host);
  }

  private int run(List<SshDestination> machines) {
    machines.forEach(this::tryUpgrade);
    if (machines.isEmpty()) {
      Map<String, JsonValue> nodes = cluster.nodes();
      // This machine comes first, so that a bad version fails where the administrator is.
      for (String name :
          nodes.keySet().stream()
              .sorted(Comparator.comparing(node -> !cluster.isLocal(node)))
              .toList()) {
        if (visitedNodes.contains(name)) {
          continue;
        }
        if (ManagedCluster.isUp(nodes.get(name))) {
          tryUpgrade(destination(context, name));
        } else {
          report.add(name, State.SKIPPED, "skipped: the node is unreachable");
        }
      }
    }
    return report.finish();
  }

  private void tryUpgrade(SshDestination destination) {
    if (report.hasFailure() && !context.arguments().has(DRY_RUN)) {
      report.add(destination.host(), State.SKIPPED, "skipped: an earlier machine failed");
      return;
    }
    try (SshLogin login = cluster.login(destination)) {
      upgrade(destination.host(), login, cluster.inspect(login, destination));
    } catch (Failure failure) {
      report.addFailure(destination.host(), failure);
    }
  }

  private void upgrade(String host, SshLogin login, RemoteMachine machine) {
    visitedNodes.addAll(machine.nodeNames());
    Installation installation = installations.forMachine(machine);
    if (AddStep.isNewer(machine, installation)) {
      throw Failure.refused(
          "the machine has a newer version than " + installation.version(),
          "run 'moskey upgrade' there");
    }
    boolean needsCopy = !machine.text("build").equals(installation.build());
    if (needsCopy) {
      AddStep.checkCanCopy(machine, installation);
    } else if (machine.text("stale").isEmpty()) {
      login.stop();
      report.add(host, State.CURRENT, "up to date");
      return;
    }
    if (context.arguments().has(DRY_RUN)) {
      login.stop();
      report.add(host, State.PLANNED, "would be upgraded to " + installation.version());
      return;
    }
    Map<String, JsonValue> nodesBefore = cluster.nodes();
    login.execute(
        SshLogin.Instructions.of(
            "upgrade", needsCopy ? installation : null, "--patience", timeoutSeconds + "s"),
        timeoutSeconds,
        new CopyProgress(context, host));
    for (String name : machine.nodeNames()) {
      if (ManagedCluster.isUp(nodesBefore.get(name))
          && !cluster.awaitState(name, /* shouldBeUp= */ true, timeoutSeconds)) {
        throw Failure.refused(name + " has not rejoined the cluster", "check the node's log");
      }
    }
    report.add(host, State.UPGRADED, "upgraded to " + installation.version());
  }
}
