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
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.add.AddCommand;
import dev.mosey.tools.client.Request;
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
  private static final Option REPLACE =
      Option.flag("--replace", "Overwrite an existing key from another cluster.");
  private static final Option NO_START =
      Option.flag("--no-start", "Save the key without starting a node.");
  private static final Option PATIENCE =
      Option.value(
          "--patience", "D", "Wait this long for the cluster to admit the node (default: 150s).");
  private static final Option TOKEN =
      Option.flag("--token", "Print only the token for the HTTP API.");
  private static final Option DAYS =
      Option.value("--days", "N", "Make the token valid for N days, 1 to 366 (default: 30).");
  private static final Option FORCE =
      Option.flag("--force", "Rotate the key even if some nodes are unreachable.");
  private static final long DAYS_USUAL = 30;
  private static final double PATIENCE_SECONDS = 150;
  private static final Duration ROTATION = Duration.ofSeconds(60);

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
                            + " or does not respond within --patience, these changes are undone.")
                    .options(NAME, HOST, REPLACE, NO_START, PATIENCE)
                    .examples("moskey join mosey1-...", "moskey join < invitation")
                    .does(Moskey::join),
                AddCommand.command(),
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

  private static int invite(CommandContext run) {
    KeyMaterial key = run.keys().material();
    List<String> seeds =
        run.in().has(SEED)
            ? run.in().all(SEED).stream().map(LocalNodeSettings::seed).toList()
            : JoinCommands.seeds(run, run.in().text(HOST));
    String line = new InvitationLine(key, seeds).line();
    switch (run.mode()) {
      case JSON ->
          run.json(
              new JsonValue.Members()
                  .put("invitation", line)
                  .put("command", "moskey join " + line)
                  .put("seeds", seeds)
                  .put("fingerprint", key.fingerprint()));
      case QUIET -> run.out().println(line);
      case TABLE, WIDE -> run.out().println("moskey join " + line);
    }
    if (run.caller().terminal().out()) {
      run.note(
          "paste this line on the other machine, and keep it secret: anyone who has it can join");
    }
    return 0;
  }

  private static int join(CommandContext run) {
    String pasted = String.join("", run.in().operands());
    if (pasted.isEmpty()) {
      pasted = String.join("\n", new FileArgument(run.caller(), "-").lines());
    }
    InvitationLine invitation;
    try {
      invitation = InvitationLine.parse(pasted.replaceFirst("^\\s*moskey\\s+join\\s+", ""));
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), null);
    }
    Optional<KeyMaterial> before = keep(run, invitation.key());
    if (!run.in().has(NO_START) && !invitation.seeds().isEmpty()) {
      boolean joined = false;
      try {
        String host = run.in().has(HOST) ? run.in().text(HOST) : ownAddress(invitation.seeds());
        String typed = run.in().text(PATIENCE);
        double patience = typed == null ? PATIENCE_SECONDS : Units.seconds("--patience", typed);
        JoinCommands.join(run, run.in().text(NAME), host, invitation.seeds(), patience);
        joined = true;
      } finally {
        if (!joined) {
          takeBack(run, before);
        }
      }
    } else if (!run.mode().forPeople()) {
      print(run, invitation);
    }
    if (run.mode().forPeople()) {
      run.out()
          .println(
              "saved cluster key "
                  + invitation.key().fingerprint()
                  + " in "
                  + run.keys().directory().path());
    }
    return 0;
  }

  /** Restores the previous key after a failed join, or deletes the key if there was none. */
  private static void takeBack(CommandContext run, Optional<KeyMaterial> before) {
    try {
      KeyDirectory keys = run.keys().directory();
      if (before.isPresent()) {
        keys.write(before.get());
      } else {
        keys.delete();
      }
    } catch (IOException stays) {
      run.note(
          "cannot remove the invitation's key after the failed join: " + FileTrouble.why(stays));
    }
  }

  private static void print(CommandContext run, InvitationLine invitation) {
    switch (run.mode()) {
      case JSON ->
          run.json(
              new JsonValue.Members()
                  .put("fingerprint", invitation.key().fingerprint())
                  .put("seeds", invitation.seeds()));
      case QUIET -> run.out().println(invitation.key().fingerprint());
      case TABLE, WIDE -> {}
    }
  }

  /** Saves the key and returns the previous one. */
  private static Optional<KeyMaterial> keep(CommandContext run, KeyMaterial key) {
    try {
      Optional<KeyMaterial> present = run.keys().directory().read();
      if (present.isPresent() && present.get().equals(key)) {
        return present;
      }
      if (present.isPresent() && !run.in().has(REPLACE)) {
        throw Failure.refused(
            "a key for another cluster already exists in " + run.keys().directory().path(),
            "stop the nodes that use that key, then add --replace to overwrite it");
      }
      run.keys().directory().write(key);
      return present;
    } catch (IOException failed) {
      throw Failure.refused(FileTrouble.why(failed), null);
    }
  }

  /** Returns this machine's address on the route to the first seed. */
  private static String ownAddress(List<String> seeds) {
    NodeAddress seed = NodeAddress.parse(seeds.getFirst());
    try {
      return JoinCommands.text(
          JoinCommands.towards(
              new InetSocketAddress(InetAddress.getByName(seed.host()), seed.port())));
    } catch (IOException | java.io.UncheckedIOException unreachable) {
      throw Failure.refused(
          "cannot reach " + seed.host() + ": " + unreachable.getMessage(),
          "give this machine's address with --host ADDR");
    }
  }

  private static int rotate(CommandContext run) {
    JsonValue wish = new JsonValue.Members().put("force", run.in().has(FORCE));
    Request request = Request.send("POST", "/key/rotate", wish).patient(ROTATION);
    JsonValue done = run.client().ask(request).json();
    String fingerprint = done.text("fingerprint");
    int nodes = done.texts("nodes").size();
    switch (run.mode()) {
      case JSON -> run.json(done);
      case QUIET -> run.out().println(fingerprint);
      case TABLE, WIDE ->
          run.out()
              .println(
                  "the cluster key is now "
                      + fingerprint
                      + (nodes == 1 ? " on 1 node" : " on " + nodes + " nodes")
                      + "; earlier invitations are no longer valid");
    }
    List<String> old = new ArrayList<>(done.texts("away"));
    if (hasAnother(run, fingerprint)) {
      old.add(run.keys().directory().path().toString());
    }
    old.forEach(
        who ->
            run.note(
                who
                    + " still has the old key; on that machine, run 'moskey join --replace' with a"
                    + " new invitation from 'moskey invite'"));
    return 0;
  }

  /**
   * True if the caller still has a different key, which happens when no node uses the caller's key
   * directory.
   */
  private static boolean hasAnother(CommandContext run, String fingerprint) {
    try {
      return run.keys()
          .directory()
          .read()
          .filter(key -> !key.fingerprint().equals(fingerprint))
          .isPresent();
    } catch (IOException damaged) {
      return false;
    }
  }

  private static int token(CommandContext run) {
    Pass pass =
        run.keys()
            .pass(Duration.ofDays(days(run.in().text(DAYS))))
            .orElseThrow(
                () ->
                    Failure.refused(
                        "cannot issue a personal token: no multi-user node is running on this"
                            + " machine",
                        "for a single-user cluster, run 'moskey show --token'"));
    if (run.mode() == OutputFormat.JSON) {
      run.json(
          new JsonValue.Members()
              .put("token", pass.token())
              .put("user", pass.user())
              .put("administrator", pass.administrator())
              .put("valid_until", Instant.ofEpochSecond(pass.until())));
    } else {
      run.out().println(pass.token());
    }
    return 0;
  }

  private static long days(String typed) {
    if (typed == null) {
      return DAYS_USUAL;
    }
    if (!typed.matches("\\d{1,3}")
        || Long.parseLong(typed) < 1
        || Long.parseLong(typed) > Pass.LONGEST.toDays()) {
      throw Failure.usage(
          "invalid value '" + typed + "' for --days: expected 1 to " + Pass.LONGEST.toDays(), null);
    }
    return Long.parseLong(typed);
  }

  private static int show(CommandContext run) {
    if (run.in().has(TOKEN)) {
      String token = run.keys().token();
      if (token == null) {
        run.keys().material();
      }
      if (run.mode() == OutputFormat.JSON) {
        run.json(new JsonValue.Members().put("token", token));
      } else {
        run.out().println(token);
      }
      return 0;
    }
    KeyMaterial key = run.keys().material();
    String path = run.keys().inUse().path().toString();
    String until = key.x509().getNotAfter().toInstant().toString();
    switch (run.mode()) {
      case JSON ->
          run.json(
              new JsonValue.Members()
                  .put("fingerprint", key.fingerprint())
                  .put("directory", path)
                  .put("valid_until", until));
      case QUIET -> run.out().println(key.fingerprint());
      case TABLE, WIDE -> {
        run.out().println("key          " + key.fingerprint());
        run.out().println("directory    " + path);
        run.out().println("valid until  " + run.local(until));
      }
    }
    return 0;
  }
}
