package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import java.util.ArrayList;
import java.util.List;

/** {@code mosctl}: shows the status of nodes and administers them. */
public final class Mosctl {
  static final Option DEADLINE =
      Option.value(
          "--deadline",
          "D",
          "Allow this long for processes to leave the node (default: 60s; expel waits 10s for a"
              + " free node).");
  static final Option YES = Option.flag("-y, --yes", "Do not ask for confirmation.");

  private static final Operand NODES =
      Operand.any(
          "NODE",
          Values.NODE,
          "Node names (default: the node you are connected to, with no failover to another node).");

  static final Option REASON =
      Option.value("--reason", "TEXT", "Show all users this reason until the node is reopened.");

  private static final Operand CLUSTERS =
      Operand.any("CLUSTER", Values.ANY, "Partner clusters (default: all).");

  private Mosctl() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("mosctl", "Show node status and administer nodes")
        .details(
            "A job's home node is the node where it was submitted. A guest is a process that runs"
                + " on a node other than its home.",
            "For MOSIX users: logmap and nologmap are not supported, because membership changes are"
                + " always logged. Instead of gridguests, limit the number of guests with 'mosd"
                + " --slots' and set the priority of each partner cluster with 'mosctl cngpri'.")
        .verbs(subcommands())
        .examples("mosctl status", "mosctl drain gamma --deadline 5m", "mosctl noblock beta")
        .exits(
            "0:success",
            "1:request refused or not found, or some processes or jobs remain",
            "2:usage error",
            "3:no node is reachable");
  }

  private static List<Command<CommandContext>> subcommands() {
    List<Command<CommandContext>> subcommands = new ArrayList<>();
    subcommands.add(
        CommandContext.command("status", "Show node state, load, memory and task counts")
            .operands(Operand.any("NODE", Values.NODE, "Nodes to show (default: all)."))
            .examples("mosctl status", "mosctl status beta -o wide")
            .does(NodeSubcommands::status));
    subcommands.add(DoctorCommand.command());
    subcommands.addAll(nodeControlCommands());
    subcommands.addAll(recoveryCommands());
    subcommands.add(
        CommandContext.command("forget", "Declare a lost node permanently dead")
            .details(
                "Tasks that ran on the node restart elsewhere immediately, without waiting for"
                    + " their leases to expire. If the node is in fact still running, those tasks"
                    + " may run twice.")
            .operands(Operand.some("NODE", Values.NODE, "Nodes to remove from the cluster."))
            .options(YES)
            .examples("mosctl forget gamma")
            .does(NodeSubcommands::forget));
    subcommands.add(
        CommandContext.command("wake", "Wake a node's machine with Wake-on-LAN")
            .details(
                "The node must have mosd.power.wake-on-lan = on, and a reachable node must be on"
                    + " its subnet. The command does not wait for the node to rejoin.")
            .operands(Operand.some("NODE", Values.NODE, "Nodes to wake."))
            .examples("mosctl wake pc3")
            .does(NodeSubcommands::wake));
    subcommands.add(
        CommandContext.command("setspeed", "Set a node's relative CPU speed")
            .operands(
                Operand.one(
                    "SPEED",
                    Values.ANY,
                    "Speed relative to the standard core, 0.01 to 100, e.g. 1.5."),
                NODES)
            .examples("mosctl setspeed 1.5 beta")
            .does(NodeSubcommands::setSpeed));
    subcommands.addAll(queryCommands());
    subcommands.addAll(homeCommands());
    subcommands.addAll(partnerCommands());
    return subcommands;
  }

  private static List<Command<CommandContext>> nodeControlCommands() {
    return List.of(
        nodeAction("stay", "Disable automatic migration off a node"),
        nodeAction("nostay", "Re-enable automatic migration (undo stay)"),
        nodeAction("lstay", "Keep a node's own jobs from migrating away")
            .details(
                "The load balancer no longer migrates processes that were submitted on the node and"
                    + " are running there. It may still migrate guests, which were submitted on"
                    + " other nodes."),
        nodeAction("nolstay", "Let a node's own jobs migrate (undo lstay)"),
        nodeAction("block", "Stop a node from accepting new work")
            .details(
                "Running processes continue. No new task starts on the node, even if it was"
                    + " submitted there.")
            .options(REASON),
        nodeAction("noblock", "Let a node accept new work (undo block)")
            .details(
                "Also clears any temporary exclusion of the node that was caused by repeated task"
                    + " failures."),
        nodeAction("expel", "Migrate running processes off a node")
            .details(
                "Waits for the migrations and lists the guests that remain. Jobs submitted on the"
                    + " node also migrate if they can, but may stay. Unlike drain, this does not"
                    + " stop the node from accepting new work.")
            .options(DEADLINE),
        nodeAction("drain", "Block a node and move its work elsewhere")
            .details(
                "Stops the node from accepting new work, migrates or checkpoints its running"
                    + " processes, and waits for them to leave. Lists the processes that remain at"
                    + " the deadline.")
            .options(DEADLINE, REASON)
            .examples("mosctl drain gamma", "mosctl drain gamma --deadline 10m"),
        nodeAction("undrain", "Return a drained node to service"),
        nodeAction("shutdown", "Drain a node and stop its daemon")
            .details(
                "Processes that cannot migrate or be checkpointed receive SIGTERM immediately. To"
                    + " let them finish, run 'mosctl drain' first.")
            .options(DEADLINE),
        nodeAction("restart", "Restart a node's daemon; commands keep running")
            .examples("mosctl restart beta"));
  }

  private static List<Command<CommandContext>> recoveryCommands() {
    return List.of(
        CommandContext.command("backup", "Back up a running node's job data")
            .details(
                "Copies the node's job records, stored files (blobs) and job output. DIRECTORY is a"
                    + " path on that node's machine and must not exist yet. To restore the backup,"
                    + " use 'mosd --restore-from'.")
            .operands(
                Operand.one("DIRECTORY", Values.DIRECTORY, "Directory to create for the backup."),
                Operand.maybe(
                    "NODE",
                    Values.NODE,
                    "Node to back up (default: the node you are connected to)."))
            .examples("mosctl backup /backups/monday", "mosctl backup /backups/beta beta")
            .does(NodeSubcommands::backup),
        CommandContext.command("adopt", "Take over a lost node's jobs from its disk")
            .details(
                "Attach the lost node's disk to the machine of NODE first. NODE then starts a"
                    + " second daemon under the lost node's name. That daemon manages the lost"
                    + " node's queue and history, runs no tasks itself, and stops when NODE stops."
                    + " Never adopt a copy of a data directory while the original node may still be"
                    + " running.")
            .operands(
                Operand.one(
                    "DIR",
                    Values.DIRECTORY,
                    "The lost node's data directory, as a path on the machine of NODE."),
                NODES)
            .examples("mosctl adopt /mnt/disk/mosey/alpha beta")
            .does(NodeSubcommands::adopt));
  }

  private static List<Command<CommandContext>> homeCommands() {
    return List.of(
        CommandContext.command("bring", "Migrate a node's own jobs back to it")
            .details(
                "Migrates back the running processes that were submitted on the node but run"
                    + " elsewhere, and waits for them. Lists any that cannot migrate (--move never)"
                    + " or do not fit on the node.")
            .operands(NODES)
            .examples("mosctl bring beta")
            .does(HomeSubcommands::bring),
        CommandContext.command("isolate", "Make a node run only its own jobs")
            .details(
                "Migrates guests away and brings the node's own processes back. Until 'mosctl"
                    + " rejoin', the node accepts no guests, and jobs submitted on it, including"
                    + " pending ones, run only there. The node remains a cluster member and still"
                    + " answers requests about its jobs. To isolate a whole cluster, run 'setcl"
                    + " CLUSTER --no-go --no-come'.")
            .operands(NODES)
            .examples("mosctl isolate beta")
            .does(HomeSubcommands::isolate),
        nodeAction("rejoin", "Let a node share work again (undo isolate)"),
        CommandContext.command("retire", "Shut down a node once its jobs have finished")
            .details(
                "Drains the node, waits for its own jobs and the return of their results, and stops"
                    + " its daemon. Jobs that remain at the deadline are listed, and the node stays"
                    + " up but drained. Run the command again to wait longer.")
            .operands(NODES)
            .options(DEADLINE)
            .examples("mosctl retire gamma --deadline 2h")
            .does(HomeSubcommands::retire));
  }

  private static List<Command<CommandContext>> partnerCommands() {
    return List.of(
        CommandContext.command("opengrid", "Accept jobs from partner clusters")
            .details("Applies to the whole cluster of the node you are connected to.")
            .operands(CLUSTERS)
            .examples("mosctl opengrid")
            .does(context -> HomeSubcommands.setPartnerAccess(context, /* isAllowed= */ true)),
        CommandContext.command("closegrid", "Stop accepting jobs from partner clusters")
            .operands(CLUSTERS)
            .examples("mosctl closegrid", "mosctl closegrid bio")
            .does(context -> HomeSubcommands.setPartnerAccess(context, /* isAllowed= */ false)),
        CommandContext.command("cngpri", "Set the priority of a partner cluster's jobs")
            .operands(
                Operand.one("CLUSTER", Values.ANY, "Partner cluster."),
                Operand.one(
                    "PRIORITY",
                    Values.ANY,
                    "Priority from 1 (highest) to 65534 (lowest), as for 'setcl -p'."))
            .examples("mosctl cngpri bio 45")
            .does(HomeSubcommands::setPartnerPriority));
  }

  private static List<Command<CommandContext>> queryCommands() {
    return List.of(
        CommandContext.command("getload", "Print a node's load (1.0 = all cores busy)")
            .operands(NODES)
            .examples("mosctl getload beta")
            .does(context -> NodeSubcommands.printField(context, "load")),
        CommandContext.command("getspeed", "Print a node's relative CPU speed")
            .details("The standard core has speed 1.0.")
            .operands(NODES)
            .examples("mosctl getspeed beta")
            .does(context -> NodeSubcommands.printField(context, "speed")),
        CommandContext.command("localstatus", "Show the status of the connected node")
            .operands(NODES)
            .examples("mosctl localstatus")
            .does(NodeSubcommands::localStatus),
        CommandContext.command("rstatus", "Print a node's raw status, one field per line")
            .operands(NODES)
            .examples("mosctl rstatus beta")
            .does(HomeSubcommands::printRawStatus),
        CommandContext.command("whois", "Look up node names, addresses and HTTP URLs")
            .operands(
                Operand.any("WHO", Values.NODE, "Node names or addresses (default: all nodes)."))
            .examples("mosctl whois", "mosctl whois 10.0.0.5")
            .does(NodeSubcommands::whoIs),
        SystemsCommand.command(),
        AuditCommand.command());
  }

  private static Command<CommandContext> nodeAction(String name, String summary) {
    return CommandContext.command(name, summary)
        .operands(NODES)
        .examples("mosctl " + name + " beta")
        .does(NodeSubcommands::runNodeAction);
  }
}
