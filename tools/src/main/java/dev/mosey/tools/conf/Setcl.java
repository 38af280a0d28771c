package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.service.Configuration;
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
  private static final long PRIORITY_MAX = 65_534;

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

  private static int run(CommandContext context) {
    List<String> names = new ArrayList<>(context.arguments().operands());
    boolean shouldRemove = context.arguments().has(OFF);
    shouldRemove |= names.remove(MOSIX_OFF);
    List<String> files = context.arguments().all(FILE);
    JsonValue.Members settings = parseSettings(context);
    if (names.size() > 1) {
      throw Failure.usage(
          "unexpected argument '" + names.get(1) + "'", "configure one cluster at a time");
    }
    names.forEach(Setcl::validateName);
    if (names.isEmpty() && (shouldRemove || !settings.entries().isEmpty() && files.isEmpty())) {
      throw Failure.usage("no cluster name given", "run 'setcl' to list the clusters");
    }
    if (shouldRemove && !(settings.entries().isEmpty() && files.isEmpty())) {
      throw Failure.usage("cannot combine -off with other settings or with -f", null);
    }
    if (shouldRemove) {
      print(context, send(context, Request.json("DELETE", "/partners/" + names.getFirst(), null)));
      return 0;
    }
    if (!files.isEmpty()) {
      return importFiles(context, names, files, settings);
    }
    if (names.isEmpty()) {
      print(context, send(context, Request.get("/partners")));
      return 0;
    }
    if (settings.entries().isEmpty()) {
      throw Failure.usage(
          "no settings given for cluster " + names.getFirst(),
          "add settings such as --nodes LIST or --priority N, or run 'setcl' alone to list the"
              + " clusters");
    }
    print(context, putPartner(context, names.getFirst(), settings));
    return 0;
  }

  /**
   * Validates a cluster name and returns it.
   *
   * @throws Failure if the name is invalid
   */
  public static String validateName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw Failure.usage(
          "invalid cluster name '" + name + "'",
          "use up to 63 lower-case letters, digits, - and _, starting with a letter or digit");
    }
    return name;
  }

  private static JsonValue.Members parseSettings(CommandContext context) {
    if (context.arguments().has(GO) && context.arguments().has(NO_GO)
        || context.arguments().has(COME) && context.arguments().has(NO_COME)) {
      throw Failure.usage("cannot combine --go with --no-go, or --come with --no-come", null);
    }
    Long priority = context.arguments().number(PRIORITY, 1, PRIORITY_MAX);
    return new JsonValue.Members()
        .put("nodes", context.arguments().text(NODES))
        .put("priority", priority)
        .put("may_go", parseToggle(context, GO, NO_GO))
        .put("may_come", parseToggle(context, COME, NO_COME));
  }

  private static Boolean parseToggle(
      CommandContext context, Option enableOption, Option disableOption) {
    return context.arguments().has(enableOption)
        ? Boolean.TRUE
        : context.arguments().has(disableOption) ? Boolean.FALSE : null;
  }

  /** Validates all files before sending any request. */
  private static int importFiles(
      CommandContext context, List<String> names, List<String> files, JsonValue.Members settings) {
    if (!settings.entries().isEmpty()) {
      throw Failure.usage(
          "cannot combine -f with other settings",
          "load the file first, then run setcl again with the other settings");
    }
    if (!names.isEmpty() && files.size() > 1) {
      throw Failure.usage(
          "cannot combine a cluster name with several files",
          "omit the name: each cluster is named after its file");
    }
    Map<String, PartnerFile> filesByCluster = new LinkedHashMap<>();
    List<Failure> errors = new ArrayList<>();
    for (String file : files) {
      String baseName = file.replaceFirst("/+$", "").replaceFirst(".*/", "");
      String name = names.isEmpty() ? baseName.toLowerCase(Locale.ROOT) : names.getFirst();
      if (!NAME.matcher(name).matches()) {
        throw Failure.usage(
            "file name '" + name + "' is not a valid cluster name",
            "run 'setcl NAME -f FILE' to choose a name");
      }
      PartnerFile partnerFile =
          new PartnerFile(baseName).read(new FileArgument(context.caller(), file).readLines());
      errors.addAll(partnerFile.errors());
      filesByCluster.put(name, partnerFile);
    }
    Configuration.throwAll(context, errors);
    JsonValue response = null;
    for (Map.Entry<String, PartnerFile> entry : filesByCluster.entrySet()) {
      response = putPartner(context, entry.getKey(), entry.getValue().toRequestBody());
      entry.getValue().notes().forEach(context::printNote);
    }
    print(context, response);
    return 0;
  }

  private static JsonValue putPartner(
      CommandContext context, String name, JsonValue.Members settings) {
    return send(context, Request.json("PUT", "/partners/" + name, settings));
  }

  private static JsonValue send(CommandContext context, Request request) {
    return context.client().execute(request).json();
  }

  /** Prints a page of clusters. */
  public static void print(CommandContext context, JsonValue page) {
    if (context.format() == OutputFormat.JSON) {
      context.printJson(page);
      return;
    }
    List<JsonValue> clusters = page.get("items").items();
    if (context.format() == OutputFormat.QUIET) {
      clusters.forEach(cluster -> context.out().println(cluster.text("name")));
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
    for (JsonValue cluster : clusters) {
      boolean isLocal = cluster.isTrue("own");
      List<String> cells = new ArrayList<>();
      cells.add(cluster.text("name") + (isLocal ? " *" : ""));
      String nodes = cluster.text("nodes", "");
      cells.add(nodes.isEmpty() ? "all others" : nodes);
      cells.add(isLocal ? "-" : cluster.text("priority", "-"));
      for (String field : List.of("may_go", "may_come", "goes", "comes")) {
        cells.add(isLocal ? "-" : cluster.isTrue(field) ? "yes" : "no");
      }
      cells.add(isLocal ? "-" : cluster.text("their_priority", "-"));
      table.row(cells);
    }
    context.printTable(table);
    if (clusters.size() == 1) {
      context.printNote(
          "no partner clusters are defined; run 'setcl NAME --nodes LIST' to define one");
    }
  }
}
