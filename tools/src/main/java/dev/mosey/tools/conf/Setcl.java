package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/** {@code setcl}: shows and configures partner clusters and their sharing rules. */
public final class Setcl {
  private static final Option NODES =
      Option.value(
          "--nodes",
          "LIST",
          "Set the cluster's nodes, as names and ranges, e.g. bio1..bio38,gpu. This applies to the"
              + " whole pool.");
  private static final Option PRIORITY =
      Option.value(
          "-p, --priority",
          "N",
          "Set the priority of the partner's jobs on our nodes, from 1 (highest) to 65534 (default:"
              + " 50). Our own jobs always come first.");
  private static final Option GO =
      Option.flag("--go", "Allow our jobs to run on the partner's nodes.");
  private static final Option NO_GO =
      Option.flag("--no-go", "Keep our jobs off the partner's nodes.");
  private static final Option COME =
      Option.flag("--come", "Allow the partner's jobs to run on our nodes.");
  private static final Option NO_COME =
      Option.flag("--no-come", "Keep the partner's jobs off our nodes.");
  private static final Option OFF =
      Option.flag(
          "--off", "Remove the settings for this cluster. MOSIX's spelling -off also works.");
  private static final Option FILE =
      Option.value(
              "-f, --file",
              "FILE",
              "Read the settings from a file in MOSIX's partners format. CLUSTER defaults to the"
                  + " file name.")
          .of(Values.FILE)
          .many();
  private static final String MOSIX_OFF = "-off";
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9_-]{0,62}");
  private static final long PRIORITY_MOST = 65_534;

  private Setcl() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("setcl", "Show or configure partner clusters")
        .details(
            "A partner cluster is a named subset of the pool's nodes. Nodes that are not assigned"
                + " to a cluster belong to the cluster 'main'. setcl sets the rules that our"
                + " cluster applies to a partner, where \"our\" cluster is that of the node it"
                + " connects to (see --node). Changes reach all nodes within seconds and survive"
                + " restarts. Clusters with no rules for each other share their nodes freely.",
            "Jobs run on a partner's nodes only if both clusters allow it. When a node has no free"
                + " slot and a job from its own cluster or from a higher-priority partner is"
                + " pending, jobs of lower-priority partners are preempted at once. They lose no"
                + " work: they migrate to another node, or stay frozen on their home node until a"
                + " slot is free. Jobs that cannot be checkpointed (--move never or restart) run to"
                + " completion.",
            "Partner rules are not a security boundary: anyone with the cluster key can change"
                + " them.")
        .operands(
            Operand.any(
                "CLUSTER",
                Values.ANY,
                "The partner cluster's name: lower-case letters, digits, - and _."))
        .options(NODES, PRIORITY, GO, NO_GO, COME, NO_COME, OFF, FILE)
        .takesWithDash(MOSIX_OFF::equals)
        .exits("0:success", "1:request refused; nothing was changed", "2:usage error")
        .examples(
            "setcl",
            "setcl bio --nodes bio1..bio38 --priority 45",
            "setcl bio --no-come",
            "setcl -f /etc/mosix/partners/bio",
            "setcl bio -off")
        .does(Setcl::run);
  }

  private static int run(CommandContext run) {
    List<String> names = new ArrayList<>(run.in().operands());
    boolean off = run.in().has(OFF);
    off |= names.remove(MOSIX_OFF);
    List<String> files = run.in().all(FILE);
    JsonValue.Members typed = typed(run);
    if (names.size() > 1) {
      throw Failure.usage(
          "unexpected argument '" + names.get(1) + "'", "configure one cluster at a time");
    }
    names.forEach(Setcl::name);
    if (names.isEmpty() && (off || !typed.all().isEmpty() && files.isEmpty())) {
      throw Failure.usage("no cluster name given", "run 'setcl' to list the clusters");
    }
    if (off && !(typed.all().isEmpty() && files.isEmpty())) {
      throw Failure.usage("cannot combine -off with other settings or with -f", null);
    }
    if (off) {
      print(run, answer(run, Request.send("DELETE", "/partners/" + names.getFirst(), null)));
      return 0;
    }
    if (!files.isEmpty()) {
      return read(run, names, files, typed);
    }
    if (names.isEmpty()) {
      print(run, answer(run, Request.get("/partners")));
      return 0;
    }
    if (typed.all().isEmpty()) {
      throw Failure.usage(
          "no settings given for cluster " + names.getFirst(),
          "add settings such as --nodes LIST or --priority N, or run 'setcl' alone to list the"
              + " clusters");
    }
    print(run, put(run, names.getFirst(), typed));
    return 0;
  }

  /**
   * Validates a cluster name and returns it.
   *
   * @throws Failure if the name is invalid
   */
  public static String name(String typed) {
    if (!NAME.matcher(typed).matches()) {
      throw Failure.usage(
          "invalid cluster name '" + typed + "'",
          "use up to 63 lower-case letters, digits, - and _, starting with a letter or digit");
    }
    return typed;
  }

  private static JsonValue.Members typed(CommandContext run) {
    if (run.in().has(GO) && run.in().has(NO_GO) || run.in().has(COME) && run.in().has(NO_COME)) {
      throw Failure.usage("cannot combine --go with --no-go, or --come with --no-come", null);
    }
    Long priority = run.in().number(PRIORITY, 1, PRIORITY_MOST);
    return new JsonValue.Members()
        .put("nodes", run.in().text(NODES))
        .put("priority", priority)
        .put("may_go", wish(run, GO, NO_GO))
        .put("may_come", wish(run, COME, NO_COME));
  }

  private static Boolean wish(CommandContext run, Option yes, Option no) {
    return run.in().has(yes) ? Boolean.TRUE : run.in().has(no) ? Boolean.FALSE : null;
  }

  /** Validates all files before sending any request. */
  private static int read(
      CommandContext run, List<String> names, List<String> files, JsonValue.Members typed) {
    if (!typed.all().isEmpty()) {
      throw Failure.usage(
          "cannot combine -f with other settings",
          "load the file first, then run setcl again with the other settings");
    }
    if (!names.isEmpty() && files.size() > 1) {
      throw Failure.usage(
          "cannot combine a cluster name with several files",
          "omit the name: each cluster is named after its file");
    }
    Map<String, PartnerFile> wishes = new LinkedHashMap<>();
    List<Failure> faults = new ArrayList<>();
    for (String file : files) {
      String last = file.replaceFirst("/+$", "").replaceFirst(".*/", "");
      String name = names.isEmpty() ? last.toLowerCase(Locale.ROOT) : names.getFirst();
      if (!NAME.matcher(name).matches()) {
        throw Failure.usage(
            "file name '" + name + "' is not a valid cluster name",
            "run 'setcl NAME -f FILE' to choose a name");
      }
      PartnerFile read = new PartnerFile(last).read(new FileArgument(run.caller(), file).lines());
      faults.addAll(read.faults());
      wishes.put(name, read);
    }
    Configuration.throwAll(run, faults);
    JsonValue shown = null;
    for (Map.Entry<String, PartnerFile> wish : wishes.entrySet()) {
      shown = put(run, wish.getKey(), wish.getValue().wish());
      wish.getValue().notes().forEach(run::note);
    }
    print(run, shown);
    return 0;
  }

  private static JsonValue put(CommandContext run, String name, JsonValue.Members wish) {
    return answer(run, Request.send("PUT", "/partners/" + name, wish));
  }

  private static JsonValue answer(CommandContext run, Request request) {
    return run.client().ask(request).json();
  }

  /** Prints a page of clusters. */
  public static void print(CommandContext run, JsonValue page) {
    if (run.mode() == OutputFormat.JSON) {
      run.json(page);
      return;
    }
    List<JsonValue> all = page.get("items").items();
    if (run.mode() == OutputFormat.QUIET) {
      all.forEach(each -> run.out().println(each.text("name")));
      return;
    }
    Table table =
        new Table()
            .column("CLUSTER")
            .column("NODES")
            .column("PRIORITY")
            .column("MAY-GO")
            .column("MAY-COME")
            .column("GOES")
            .column("COMES")
            .column("THEIR-PRIORITY");
    for (JsonValue each : all) {
      boolean own = each.isTrue("own");
      List<String> cells = new ArrayList<>();
      cells.add(each.text("name") + (own ? " *" : ""));
      String nodes = each.text("nodes", "");
      cells.add(nodes.isEmpty() ? "all others" : nodes);
      cells.add(own ? "-" : each.text("priority", "-"));
      for (String field : List.of("may_go", "may_come", "goes", "comes")) {
        cells.add(own ? "-" : each.isTrue(field) ? "yes" : "no");
      }
      cells.add(own ? "-" : each.text("their_priority", "-"));
      table.row(cells);
    }
    run.table(table);
    if (all.size() == 1) {
      run.note("no partner clusters are defined; run 'setcl NAME --nodes LIST' to define one");
    }
  }
}
