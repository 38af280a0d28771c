package dev.mosey.tools.node;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.add.AddCommand;
import dev.mosey.tools.add.RemoveCommand;
import dev.mosey.tools.add.UpgradeCommand;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.service.JoinCommands;
import dev.mosey.tools.service.LocalNodeSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** {@code moskey}: manages the cluster key, which grants membership in the cluster. */
public final class Moskey {
  private static final Option SEED =
      Option.value(
              "--seed",
              "HOST:PORT",
              "Put this node address in the invitation (default: the addresses that the nodes"
                  + " report).")
          .many();
  private static final Option HOST =
      Option.value(
          "--host",
          "ADDR",
          "Set the address at which other machines reach this one (default: detected"
              + " automatically).");
  private static final Option NAME =
      Option.value(
          "--name", "NAME", "Set the name of the new node (default: this machine's name).");
  private static final Option DATA =
      Option.value(
              "--data",
              "DIR",
              "Keep the node's data in this local directory, e.g. if your home is on NFS.")
          .of(Values.DIRECTORY);
  private static final Option REPLACE =
      Option.flag("--replace", "Overwrite an existing key from another cluster.");
  private static final Option NO_START =
      Option.flag("--no-start", "Save the key without starting a node.");
  private static final Option TIMEOUT =
      Option.value(
          "--patience, --timeout",
          "D",
          "Wait this long for the cluster to admit the node (default: 150s).");
  private static final Option TOKEN =
      Option.flag("--token", "Print only the token for the HTTP API.");
  private static final Option DAYS =
      Option.value("--days", "N", "Make the token valid for N days, 1 to 366 (default: 30).");
  private static final Option FORCE =
      Option.flag("--force", "Rotate the key even if some nodes are unreachable.");
  private static final long DEFAULT_TOKEN_DAYS = 30;
  private static final double DEFAULT_TIMEOUT_SECONDS = 150;
  private static final Duration ROTATION_TIMEOUT = Duration.ofSeconds(60);

  private Moskey() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("moskey", "Manage the cluster key and add machines")
        .verbs(
            List.of(
                CommandContext.command("invite", "Print an invitation for another machine to join")
                    .details(
                        "Prints a command to paste on the other machine. Keep it secret: anyone who"
                            + " has it can join the cluster. Passing it through a pipe keeps it out"
                            + " of process lists and shell history.",
                        "Nodes that listen only on localhost are first reconfigured to accept"
                            + " remote connections; their jobs keep running. The new machine must"
                            + " be able to reach the port of each node (17355 for the first), and"
                            + " the nodes must be able to reach its port.")
                    .options(SEED, HOST)
                    .examples("moskey invite", "moskey invite -o quiet | ssh other moskey join")
                    .does(Moskey::invite),
                CommandContext.command("join", "Join a cluster using an invitation")
                    .operands(
                        Operand.any(
                            "LINE",
                            Values.ANY,
                            "Invitation printed by 'moskey invite' (default: read from stdin)."))
                    .details(
                        "Saves the cluster key and starts a node. If the cluster refuses the node"
                            + " or does not respond within --timeout, these changes are undone.")
                    .options(NAME, HOST, DATA, REPLACE, NO_START, TIMEOUT)
                    .examples("moskey join mosey1-...", "moskey join < invitation")
                    .does(Moskey::join),
                AddCommand.command(),
                UpgradeCommand.command(),
                RemoveCommand.command(),
                CommandContext.command("show", "Show the key's fingerprint, location and expiry")
                    .options(TOKEN)
                    .examples(
                        "moskey show",
                        "curl -H \"Authorization: Bearer $(moskey show --token)\" ...")
                    .does(Moskey::show),
                CommandContext.command("token", "Print a personal token for remote access")
                    .details(
                        "Works only on a machine that runs a multi-user node. The node identifies"
                            + " you by your login, so you do not need a key.",
                        "Anyone who has the token can act as you until it expires. On another"
                            + " machine, set MOSEY_TOKEN to the token and MOSEY_NODE to the address"
                            + " of a node. The web page also asks for this token.")
                    .options(DAYS)
                    .examples("moskey token --days 7")
                    .does(Moskey::token),
                CommandContext.command("rotate", "Replace the cluster key on all running nodes")
                    .details(
                        "Use this if the key has leaked. The old key stops working moments later,"
                            + " and so do all earlier invitations. Every known node must be up. If"
                            + " the rotation is interrupted, run the command again to finish it.",
                        "With --force, unreachable nodes are skipped and keep the old key. To"
                            + " readmit such a node, stop it and run 'moskey join --replace' on its"
                            + " machine with a new invitation from 'moskey invite'.")
                    .options(FORCE)
                    .examples("moskey rotate")
                    .does(Moskey::rotate)))
        .examples("moskey invite", "moskey join mosey1-...");
  }

  private static int invite(CommandContext context) {
    if (context.arguments().has(SEED)) {
      context.reportIgnored("--seed sets the addresses in the invitation", HOST);
    } else {
      // Creating the client selects the key of the cluster that supplies the seeds.
      context.client();
    }
    context.keys().selectService();
    KeyMaterial key = context.keys().material();
    List<String> seeds =
        context.arguments().has(SEED)
            ? context.arguments().all(SEED).stream().map(LocalNodeSettings::parseSeed).toList()
            : JoinCommands.prepareSeeds(context, context.arguments().text(HOST));
    String line = new InvitationLine(key, seeds).line();
    switch (context.format()) {
      case JSON ->
          context.printJson(
              new JsonValue.Members()
                  .put("invitation", line)
                  .put("command", "moskey join " + line)
                  .put("seeds", seeds)
                  .put("fingerprint", key.fingerprint()));
      case QUIET -> context.out().println(line);
      case TABLE, WIDE -> context.out().println("moskey join " + line);
    }
    if (context.caller().terminal().out()) {
      context.printNote(
          "paste this line on the other machine, and keep it secret: anyone who has it can join");
    }
    return 0;
  }

  private static int join(CommandContext context) {
    String invitationText = String.join("", context.arguments().operands());
    if (invitationText.isEmpty()) {
      invitationText = String.join("\n", new FileArgument(context.caller(), "-").readLines());
    }
    InvitationLine invitation;
    try {
      invitation = InvitationLine.parse(invitationText.replaceFirst("^\\s*moskey\\s+join\\s+", ""));
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), /* hint= */ null);
    }
    Optional<KeyMaterial> previousKey = saveKey(context, invitation.key());
    if (!context.arguments().has(NO_START) && !invitation.seeds().isEmpty()) {
      boolean hasJoined = false;
      try {
        String host =
            context.arguments().has(HOST)
                ? context.arguments().text(HOST)
                : localAddress(invitation.seeds());
        String timeoutText = context.arguments().text(TIMEOUT);
        double timeoutSeconds =
            timeoutText == null
                ? DEFAULT_TIMEOUT_SECONDS
                : Units.parseSeconds("--timeout", timeoutText);
        JoinCommands.join(
            context,
            context.arguments().text(NAME),
            host,
            invitation.seeds(),
            timeoutSeconds,
            context.arguments().has(DATA)
                ? List.of(
                    "--data",
                    context.caller().resolveFile(context.arguments().text(DATA)).toString())
                : List.of());
        hasJoined = true;
      } finally {
        if (!hasJoined) {
          restoreKey(context, previousKey);
        }
      }
    } else {
      context.reportIgnored("no node is started", NAME, HOST, DATA, TIMEOUT);
      print(context, invitation);
    }
    if (context.format().isHumanReadable()) {
      context
          .out()
          .println(
              "saved cluster key "
                  + invitation.key().fingerprint()
                  + " in "
                  + context.keys().directory().path());
    }
    return 0;
  }

  /** Restores the previous key after a failed join, or deletes the key if there was none. */
  private static void restoreKey(CommandContext context, Optional<KeyMaterial> previousKey) {
    try {
      KeyDirectory keys = context.keys().directory();
      if (previousKey.isPresent()) {
        keys.write(previousKey.get());
      } else {
        keys.delete();
      }
    } catch (IOException e) {
      context.printNote(
          "cannot remove the invitation's key after the failed join: " + FileTrouble.why(e));
    }
  }

  private static void print(CommandContext context, InvitationLine invitation) {
    switch (context.format()) {
      case JSON ->
          context.printJson(
              new JsonValue.Members()
                  .put("fingerprint", invitation.key().fingerprint())
                  .put("seeds", invitation.seeds()));
      case QUIET -> context.out().println(invitation.key().fingerprint());
      case TABLE, WIDE -> {}
    }
  }

  /** Saves the key and returns the previous one. */
  private static Optional<KeyMaterial> saveKey(CommandContext context, KeyMaterial key) {
    try {
      Optional<KeyMaterial> existingKey = context.keys().directory().read();
      if (existingKey.isPresent() && existingKey.get().equals(key)) {
        return existingKey;
      }
      if (existingKey.isPresent() && !context.arguments().has(REPLACE)) {
        throw Failure.refused(
            "a key for another cluster already exists in " + context.keys().directory().path(),
            "stop the nodes that use that key, then add --replace to overwrite it");
      }
      context.keys().directory().write(key);
      return existingKey;
    } catch (IOException e) {
      throw Failure.refused(FileTrouble.why(e), /* hint= */ null);
    }
  }

  /** Returns {@code auto}, unless the route to the first seed is over loopback. */
  private static String localAddress(List<String> seeds) {
    NodeAddress seed = NodeAddress.parse(seeds.getFirst());
    try {
      InetAddress address =
          JoinCommands.sourceAddressFor(
              new InetSocketAddress(InetAddress.getByName(seed.host()), seed.port()));
      return address.isLoopbackAddress() ? JoinCommands.formatAddress(address) : "auto";
    } catch (IOException | java.io.UncheckedIOException e) {
      throw Failure.refused(
          "cannot reach " + seed.host() + ": " + e.getMessage(),
          "give this machine's address with --host ADDR");
    }
  }

  private static int rotate(CommandContext context) {
    JsonValue body = new JsonValue.Members().put("force", context.arguments().has(FORCE));
    Request request = Request.json("POST", "/key/rotate", body).withExtraTimeout(ROTATION_TIMEOUT);
    JsonValue response = context.client().execute(request).json();
    String fingerprint = response.text("fingerprint");
    int nodeCount = response.texts("nodes").size();
    switch (context.format()) {
      case JSON -> context.printJson(response);
      case QUIET -> context.out().println(fingerprint);
      case TABLE, WIDE ->
          context
              .out()
              .println(
                  "the cluster key is now "
                      + fingerprint
                      + (nodeCount == 1 ? " on 1 node" : " on " + nodeCount + " nodes")
                      + "; earlier invitations are no longer valid");
    }
    List<String> staleKeyHolders = new ArrayList<>(response.texts("away"));
    if (hasDifferentKey(context, fingerprint)) {
      staleKeyHolders.add(context.keys().directory().path().toString());
    }
    staleKeyHolders.forEach(holder ->
        context.printNote(
            holder
                + " still has the old key; on that machine, run 'moskey join --replace' with a"
                + " new invitation from 'moskey invite'"));
    return 0;
  }

  /**
   * True if the caller still has a different key, which happens when no node uses the caller's key
   * directory.
   */
  private static boolean hasDifferentKey(CommandContext context, String fingerprint) {
    try {
      return context
          .keys()
          .directory()
          .read()
          .filter(key -> !key.fingerprint().equals(fingerprint))
          .isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  private static int token(CommandContext context) {
    Pass credential =
        context
            .keys()
            .login(Duration.ofDays(parseDays(context.arguments().text(DAYS))))
            .orElseThrow(() ->
                Failure.refused(
                    "cannot issue a personal token: no multi-user node is running on this"
                        + " machine",
                    "for a single-user cluster, run 'moskey show --token'"));
    if (context.format() == OutputFormat.JSON) {
      context.printJson(
          new JsonValue.Members()
              .put("token", credential.token())
              .put("user", credential.user())
              .put("administrator", credential.administrator())
              .put("valid_until", Instant.ofEpochSecond(credential.until())));
    } else {
      context.out().println(credential.token());
    }
    return 0;
  }

  private static long parseDays(String text) {
    if (text == null) {
      return DEFAULT_TOKEN_DAYS;
    }
    if (!text.matches("\\d{1,3}")
        || Long.parseLong(text) < 1
        || Long.parseLong(text) > Pass.LONGEST.toDays()) {
      throw Failure.usage(
          "invalid value '" + text + "' for --days: expected 1 to " + Pass.LONGEST.toDays(),
          /* hint= */ null);
    }
    return Long.parseLong(text);
  }

  private static int show(CommandContext context) {
    if (context.arguments().has(TOKEN)) {
      String token = context.keys().token();
      if (token == null && context.keys().selectService()) {
        token = context.keys().token();
      }
      if (token == null) {
        context.keys().material();
      }
      if (context.format() == OutputFormat.JSON) {
        context.printJson(new JsonValue.Members().put("token", token));
      } else {
        context.out().println(token);
      }
      return 0;
    }
    context.keys().selectService();
    KeyMaterial key = context.keys().material();
    String path = context.keys().effectiveDirectory().path().toString();
    String validUntil = key.x509().getNotAfter().toInstant().toString();
    switch (context.format()) {
      case JSON ->
          context.printJson(
              new JsonValue.Members()
                  .put("fingerprint", key.fingerprint())
                  .put("directory", path)
                  .put("valid_until", validUntil));
      case QUIET -> context.out().println(key.fingerprint());
      case TABLE, WIDE -> {
        context.out().println("key          " + key.fingerprint());
        context.out().println("directory    " + path);
        context.out().println("valid until  " + context.localizeTimes(validUntil));
      }
    }
    return 0;
  }
}
