package dev.mosey.tools.conf;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.json.JsonValue;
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
  private static final long PORT_USUAL = NodeAddress.PORT_USUAL;
  private static final long PORT_MOST = 65_535;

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

  private static int run(CommandContext run) {
    List<String> typed = run.in().operands();
    boolean off = run.in().has(OFF) || typed.contains(MOSIX_OFF);
    boolean writes = run.in().has(WRITE) || run.in().has(FILE);
    Long port = run.in().number(PORT, 1, PORT_MOST);
    if (off
        && (writes || run.in().has(READ) || typed.stream().anyMatch(w -> !w.equals(MOSIX_OFF)))) {
      throw Failure.usage(
          "cannot combine -off with -r, -w, -f or seeds",
          "run 'setpe -off' alone to clear the list, or 'setpe -w HOST:PORT' to replace the list");
    }
    if (writes && run.in().has(READ)) {
      throw Failure.usage(
          "cannot combine -r with -w or -f",
          "use -r to print the seed list, or -w to replace the list");
    }
    if (!writes && !off && !typed.isEmpty()) {
      throw Failure.usage(
          "unexpected argument '" + typed.getFirst() + "'",
          "run 'setpe -w " + typed.getFirst() + "' to set the seed");
    }
    if (port != null && !run.in().has(FILE)) {
      throw Failure.usage(
          "--port requires --file", "on the command line, write each seed as HOST:PORT");
    }
    if (off) {
      return set(run, List.of());
    }
    return writes ? set(run, wanted(run, typed, port)) : show(run);
  }

  private static List<String> wanted(CommandContext run, List<String> typed, Long port) {
    Set<String> seeds = new LinkedHashSet<>();
    typed.forEach(word -> seeds.add(LocalNodeSettings.seed(word)));
    String file = run.in().text(FILE);
    if (file != null) {
      SeedFile read =
          new SeedFile(
              file.equals("-") ? "stdin" : file,
              (int) (port == null ? PORT_USUAL : port),
              InetAddress::getByName);
      read.read(new FileArgument(run.caller(), file).lines());
      Configuration.throwAll(run, read.faults());
      read.notes().forEach(run::note);
      seeds.addAll(read.seeds());
    }
    if (seeds.isEmpty()) {
      throw Failure.usage(
          "no seeds given",
          "run 'setpe -w HOST:PORT...' or 'setpe -w -f FILE'; to clear the list, run 'setpe -off'");
    }
    return new ArrayList<>(seeds);
  }

  private static int show(CommandContext run) {
    Configuration read = Configuration.read(run, null, List.of(KEY));
    print(run, read, new JsonValue.Members());
    return 0;
  }

  private static int set(CommandContext run, List<String> seeds) {
    Configuration written = Configuration.change(run, null, Map.of(KEY, seeds));
    List<String> running = new ArrayList<>();
    run.keys().running().stream().filter(RunNote::alive).forEach(n -> running.add(n.name()));
    print(
        run,
        written,
        new JsonValue.Members().put("changed", written.changed()).put("running", running));
    if (!running.isEmpty() && run.mode().forPeople()) {
      run.note("run 'mosixd restart' to apply the new list to " + String.join(", ", running));
    }
    List<String> own = new ArrayList<>();
    LocalNodeSettings.of(run.caller()).all().stream()
        .filter(node -> !node.seeds().isEmpty())
        .forEach(node -> own.add(node.name()));
    if (!own.isEmpty() && run.mode().forPeople()) {
      run.note("seeds recorded by 'mosixd start' override this list for " + String.join(", ", own));
    }
    return 0;
  }

  private static void print(CommandContext run, Configuration read, JsonValue.Members more) {
    List<String> seeds = read.texts(KEY);
    switch (run.mode()) {
      case JSON -> {
        JsonValue.Members all =
            new JsonValue.Members().put("file", read.file()).put("seeds", seeds);
        more.all().forEach(all::put);
        run.json(all);
      }
      case QUIET -> seeds.forEach(run.out()::println);
      case TABLE, WIDE -> {
        seeds.forEach(run.out()::println);
        run.note(
            seeds.isEmpty()
                ? "no seeds are set: the first node creates a cluster, and the others join through"
                    + " members they already know"
                : seeds.size() + (seeds.size() == 1 ? " seed" : " seeds") + " in " + read.file());
        if (read.variable(KEY) != null) {
          run.note(read.variable(KEY) + " is set and overrides this list");
        }
      }
    }
  }
}
