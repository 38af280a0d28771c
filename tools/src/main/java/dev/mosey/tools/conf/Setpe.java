package dev.mosey.tools.conf;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.service.Configuration;
import dev.mosey.tools.service.LocalNodeSettings;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** {@code setpe}: shows and sets the seeds that the user's nodes contact to join a cluster. */
public final class Setpe {
  private static final Option READ =
      Option.flag("-r, --read", "Print the seed list (the default action).");
  private static final Option WRITE =
      Option.flag("-w, -W, --write", "Replace the seed list with the given seeds.");
  private static final Option FILE =
      Option.value(
              "-f, --file",
              "FILE",
              "Read the seeds from FILE (- for stdin), which has one seed per line or is a"
                  + " mosix.map.")
          .of(Values.FILE);
  private static final Option PORT =
      Option.value(
          "--port", "PORT", "Use this port for hosts in FILE that have no port (default: 17355).");
  private static final Option OFF =
      Option.flag("--off", "Clear the seed list. MOSIX's spelling -off also works.");
  private static final String MOSIX_OFF = "-off";
  private static final String KEY = "mosd.seed";
  private static final long DEFAULT_PORT = NodeAddress.PORT_USUAL;
  private static final long PORT_MAX = 65_535;

  private Setpe() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("setpe", "Show or set the seeds used to join a cluster")
        .details(
            "A seed is the address of a node that your nodes contact to join its cluster. setpe"
                + " stores the list as mosd.seed in mosd.conf in the key directory, or in the file"
                + " named by MOSD_CONFIG. Nodes read the file at startup, so a running node uses"
                + " the new list after its next restart. Other settings in the file are kept. The"
                + " file is validated as by mos_checkconf and replaced atomically.",
            "A node remembers the cluster members it has seen, so it needs seeds only at its first"
                + " start or when all those members are gone. 'mosixd start --seed' and MOSD_SEED"
                + " override the list.",
            "Each line of a mosix.map has the form FIRST-HOST COUNT [FLAGS] and stands for COUNT"
                + " hosts with consecutive addresses. The older form NUMBER IP COUNT is also"
                + " accepted, but node numbers are ignored. -W is the same as -w.")
        .options(READ, WRITE, FILE, PORT, OFF)
        .operands(Operand.any("HOST:PORT", Values.ANY, "A seed address; requires -w."))
        .takesWithDash(MOSIX_OFF::equals)
        .exits("0:success", "1:request refused; nothing was changed", "2:usage error")
        .examples(
            "setpe",
            "setpe -w 10.0.0.5:17355 10.0.0.6:17355",
            "setpe -w -f /etc/mosix/mosix.map",
            "setpe -off")
        .does(Setpe::run);
  }

  private static int run(CommandContext context) {
    context.reportIgnored("this command uses the configuration file on this machine", Common.NODE);
    List<String> operands = context.arguments().operands();
    boolean shouldClear = context.arguments().has(OFF) || operands.contains(MOSIX_OFF);
    boolean isWrite = context.arguments().has(WRITE) || context.arguments().has(FILE);
    Long port = context.arguments().number(PORT, 1, PORT_MAX);
    if (shouldClear
        && (isWrite
            || context.arguments().has(READ)
            || operands.stream().anyMatch(operand -> !operand.equals(MOSIX_OFF)))) {
      throw Failure.usage(
          "cannot combine -off with -r, -w, -f or seeds",
          "run 'setpe -off' alone to clear the list, or 'setpe -w HOST:PORT' to replace the list");
    }
    if (isWrite && context.arguments().has(READ)) {
      throw Failure.usage(
          "cannot combine -r with -w or -f",
          "use -r to print the seed list, or -w to replace the list");
    }
    if (!isWrite && !shouldClear && !operands.isEmpty()) {
      throw Failure.usage(
          "unexpected argument '" + operands.getFirst() + "'",
          "run 'setpe -w " + operands.getFirst() + "' to set the seed");
    }
    if (port != null && !context.arguments().has(FILE)) {
      throw Failure.usage(
          "--port requires --file", "on the command line, write each seed as HOST:PORT");
    }
    if (shouldClear) {
      return writeSeeds(context, List.of());
    }
    return isWrite ? writeSeeds(context, collectSeeds(context, operands, port)) : show(context);
  }

  private static List<String> collectSeeds(
      CommandContext context, List<String> operands, Long port) {
    Set<String> seeds = new LinkedHashSet<>();
    operands.forEach(operand -> seeds.add(LocalNodeSettings.parseSeed(operand)));
    String file = context.arguments().text(FILE);
    if (file != null) {
      SeedFile seedFile =
          new SeedFile(
              file.equals("-") ? "stdin" : file,
              (int) (port == null ? DEFAULT_PORT : port),
              InetAddress::getByName);
      seedFile.read(new FileArgument(context.caller(), file).readLines());
      Configuration.throwAll(context, seedFile.errors());
      seedFile.notes().forEach(context::printNote);
      seeds.addAll(seedFile.seeds());
    }
    if (seeds.isEmpty()) {
      throw Failure.usage(
          "no seeds given",
          "run 'setpe -w HOST:PORT...' or 'setpe -w -f FILE'; to clear the list, run 'setpe -off'");
    }
    return new ArrayList<>(seeds);
  }

  private static int show(CommandContext context) {
    Configuration configuration = Configuration.read(context, /* file= */ null, List.of(KEY));
    print(context, configuration, new JsonValue.Members());
    return 0;
  }

  private static int writeSeeds(CommandContext context, List<String> seeds) {
    Configuration configuration =
        Configuration.update(context, /* file= */ null, Map.of(KEY, seeds));
    List<String> runningNodes = new ArrayList<>();
    context.keys().runningNodes().stream()
        .filter(RunNote::alive)
        .forEach(runningNode -> runningNodes.add(runningNode.name()));
    print(
        context,
        configuration,
        new JsonValue.Members()
            .put("changed", configuration.wasChanged())
            .put("running", runningNodes));
    if (!runningNodes.isEmpty() && context.format().isHumanReadable()) {
      context.printNote(
          "run '"
              + configuration.restartCommand()
              + "' to apply the new list to "
              + String.join(", ", runningNodes));
    }
    List<String> nodesWithSeeds = new ArrayList<>();
    LocalNodeSettings.load(context.caller()).all().stream()
        .filter(node -> !node.seeds().isEmpty())
        .forEach(node -> nodesWithSeeds.add(node.name()));
    if (!nodesWithSeeds.isEmpty() && context.format().isHumanReadable()) {
      context.printNote(
          "seeds recorded by 'mosixd start' override this list for "
              + String.join(", ", nodesWithSeeds));
    }
    return 0;
  }

  private static void print(
      CommandContext context, Configuration configuration, JsonValue.Members extraFields) {
    List<String> seeds = configuration.texts(KEY);
    switch (context.format()) {
      case JSON -> {
        JsonValue.Members json =
            new JsonValue.Members().put("file", configuration.file()).put("seeds", seeds);
        extraFields.entries().forEach(json::put);
        context.printJson(json);
      }
      case QUIET -> seeds.forEach(context.out()::println);
      case TABLE, WIDE -> {
        seeds.forEach(context.out()::println);
        context.printNote(
            seeds.isEmpty()
                ? "no seeds are set: the first node creates a cluster, and the others join through"
                    + " members they already know"
                : seeds.size()
                    + (seeds.size() == 1 ? " seed" : " seeds")
                    + " in "
                    + configuration.file());
        if (configuration.overridingVariable(KEY) != null) {
          context.printNote(
              configuration.overridingVariable(KEY) + " is set and overrides this list");
        }
      }
    }
  }
}
