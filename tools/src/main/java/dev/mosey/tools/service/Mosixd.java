package dev.mosey.tools.service;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import java.util.List;

/** {@code mosixd}: starts, stops and lists the user's nodes on this machine. */
public final class Mosixd {
  static final Option LOCAL =
      Option.value(
          "--local",
          "N",
          "Start a trial cluster of N nodes on this machine, named alpha, beta, gamma, ... They"
              + " divide its memory, and alpha gets its GPUs. If you already have a node here, they"
              + " join its cluster.");
  static final Option FRESH =
      Option.flag("--fresh", "Delete the nodes' data and saved options before starting.");
  static final Option NAME =
      Option.value("--name", "NAME", "Set the node name (default: the short host name).");
  static final Option HOST =
      Option.value(
          "--host",
          "ADDR",
          "Set the address at which other machines reach the node (default: 127.0.0.1).");
  static final Option SEED =
      Option.value("--seed", "HOST:PORT", "Join the cluster through the node at this address.")
          .many();
  static final Option SLOTS =
      Option.value("--slots", "N", "Run at most N tasks at once (default: one per core).");
  static final Option DATA =
      Option.value(
              "--data",
              "DIR",
              "Keep the node's data in this local directory, e.g. if your home is on NFS.")
          .of(Values.DIRECTORY);
  static final Option AUTOSTART =
      Option.flag("--autostart", "Also start all your nodes whenever this machine boots.");
  static final Option NO_AUTOSTART =
      Option.flag("--no-autostart", "Also stop starting your nodes when this machine boots.");
  static final Option TIMEOUT =
      Option.value(
          "--patience, --timeout",
          "D",
          "Wait up to D for the nodes (default: 60s to start, 90s to stop, 150s to restart).");

  private static final Operand NODES =
      Operand.any("NODE", Values.NODE, "One of your nodes on this machine (default: all).");

  private Mosixd() {}

  /** Returns {@code qmd}, which starts a node that queues jobs but runs none. */
  public static Command<CommandContext> qmdCommand() {
    return roleCommand(
        "qmd",
        "home",
        "Start a node that queues jobs but runs none",
        "MOSIX had a single queue manager per cluster. In Mosey, every node with the home role"
            + " keeps its own part of the queue. A stable node that runs no tasks is a good place"
            + " to submit jobs.");
  }

  /** Returns {@code remoted}, which starts a node that only runs guests. */
  public static Command<CommandContext> remotedCommand() {
    return roleCommand(
        "remoted",
        "host",
        "Start a node that runs jobs but queues none",
        "A job submitted to this node is stored on another node, whose name appears in the job ID."
            + " This suits a laptop that comes and goes: the laptop runs tasks, but no queue"
            + " becomes unavailable when it leaves.");
  }

  private static Command<CommandContext> roleCommand(
      String name, String role, String summary, String details) {
    return CommandContext.command(name, summary)
        .verbs(
            List.of(
                CommandContext.command("start", summary)
                    .details(
                        details,
                        "This command is equivalent to 'mosixd start -- --role "
                            + role
                            + "', and the role is saved. Manage the node with 'mosixd status',"
                            + " 'mosixd stop' and 'mosixd restart'. If you already have nodes with"
                            + " a different role, use --name to select one of them or to create a"
                            + " new node.")
                    .operands(
                        Operand.any("OPTION", Values.ANY, "An option to pass to mosd, after --."))
                    .options(FRESH, NAME, HOST, SEED, SLOTS, DATA, TIMEOUT)
                    .examples(name + " start", name + " start --seed 10.0.0.5:17355")
                    .does(context -> ServiceCommands.startWithRole(context, role))))
        .examples(name + " start", "mosixd status");
  }

  public static Command<CommandContext> command() {
    return CommandContext.command("mosixd", "Start, stop and list your nodes on this machine")
        .details(
            "As root, mosixd controls the system service mosd if it is installed, unless root has"
                + " created personal nodes, as with 'mosixd start --name NAME'.")
        .verbs(
            List.of(
                CommandContext.command("start", "Start your nodes and wait until they are ready")
                    .details(
                        "Nodes that are already running are left unchanged. Each node's options are"
                            + " saved, and the next start brings the node back with the same"
                            + " options and jobs. The node logs to"
                            + " ${XDG_STATE_HOME:-~/.local/state}/mosey/NAME.log.",
                        "Arguments after -- are passed to mosd unchanged; see 'mosd --help'. Giving"
                            + " an option again replaces its saved value and keeps the other saved"
                            + " options. An empty value, as in --label=, removes a saved option.")
                    .operands(
                        Operand.any(
                            "NODE",
                            Values.NODE,
                            "One of your nodes on this machine (default: all). Options for mosd may"
                                + " follow after --."))
                    .options(LOCAL, FRESH, NAME, HOST, SEED, SLOTS, DATA, AUTOSTART, TIMEOUT)
                    .examples(
                        "mosixd start",
                        "mosixd start --autostart",
                        "mosixd start --local 3",
                        "mosixd start beta",
                        "mosixd start --host 10.0.0.5 -- --label fast")
                    .does(SystemServiceCommands::start),
                CommandContext.command("status", "Show which of your nodes are running")
                    .operands(NODES)
                    .exits(
                        "0:all listed nodes are up",
                        "1:a node is not up, or no node has been started",
                        "2:usage error")
                    .examples("mosixd status")
                    .does(SystemServiceCommands::status),
                CommandContext.command("stop", "Drain and stop your nodes")
                    .details(
                        "Running tasks are migrated, checkpointed or terminated before the daemon"
                            + " exits.")
                    .operands(NODES)
                    .options(NO_AUTOSTART, TIMEOUT)
                    .examples("mosixd stop", "mosixd stop gamma")
                    .does(SystemServiceCommands::stop),
                CommandContext.command("restart", "Restart your nodes; running commands continue")
                    .operands(NODES)
                    .options(TIMEOUT)
                    .examples("mosixd restart beta")
                    .does(SystemServiceCommands::restart),
                DiscardCommand.command()))
        .examples("mosixd start --local 3", "mosixd status", "mosixd stop");
  }
}
