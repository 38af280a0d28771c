package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The minimal action that makes a remote machine a node of the cluster.
 *
 * @param action the instruction for {@code there.sh}
 * @param copies whether Mosey must be copied to the machine first
 * @param node the name of the user's existing node on the machine, or null
 */
record AddStep(Action action, boolean copies, String node) {
  /** The instructions that {@code there.sh} accepts, which are sent in lower case. */
  enum Action {
    /** Does nothing, because the machine is already in the cluster. */
    STOP,
    /** Waits for a node that has been started but is not up yet. */
    START,
    /** Joins the cluster with the invitation. */
    JOIN,
    /** Configures the machine's system service with the invitation, and starts the service. */
    SERVE
  }

  private static final Pattern VERSION = Pattern.compile("\\d+(\\.\\d+)*");

  /** Free space required in addition to the installation, for the node's data. */
  private static final int SPARE_MB = 200;

  /**
   * Chooses the step for a machine.
   *
   * @throws Failure if the user must first fix a problem on the machine
   */
  static AddStep of(RemoteMachine there, LocalMachine here, SshDestination to) {
    if (here.shared()) {
      refuseWhatCantServe(there, to);
    }
    boolean ours = there.text("key").equals(here.fingerprint());
    Optional<JsonValue> up = node(there, "up");
    String name = up.map(node -> node.text("name", "")).orElse("");
    if (ours && here.up().contains(name)) {
      return new AddStep(Action.STOP, false, name);
    }
    if (up.isPresent() && !here.shared()) {
      throw Failure.refused(
          "your node " + name + " on that machine belongs to another cluster",
          "stop the node with '" + to.command() + " mosixd stop', then add the machine again");
    }
    boolean copies = lacks(there, here.installation());
    if (copies) {
      refuseWhatCantBeCopied(there, here.installation());
    }
    if (!ours && !there.text("key").isEmpty() && !here.replaces()) {
      throw Failure.refused(
          "the machine has the key of another cluster", "use --replace to overwrite that key");
    }
    if (here.shared()) {
      return new AddStep(Action.SERVE, copies, null);
    }
    Optional<JsonValue> starting = node(there, "starting");
    return starting.isPresent() && ours
        ? new AddStep(Action.START, copies, starting.get().text("name"))
        : new AddStep(
            Action.JOIN, copies, node(there, "down").map(n -> n.text("name")).orElse(null));
  }

  /**
   * Requires root and systemd. The key of a shared cluster allows impersonating any user, so only
   * root may receive it.
   */
  private static void refuseWhatCantServe(RemoteMachine there, SshDestination to) {
    if (!there.text("user").equals("0")) {
      throw Failure.refused(
          "a node of a shared cluster runs as root, but this account has no passwordless sudo",
          "add root@" + to.host() + " instead, or use an account that has passwordless sudo");
    }
    if (there.text("systemd").isEmpty()) {
      throw Failure.refused(
          "cannot install the mosd service: the machine does not run systemd",
          "start mosd there as root, with MOSD_USERS_SHARED=on and the key from 'moskey invite'");
    }
  }

  private static Optional<JsonValue> node(RemoteMachine there, String state) {
    List<JsonValue> nodes = there.nodes();
    return nodes.stream().filter(node -> node.text("state", "").equals(state)).findFirst();
  }

  /** True if the machine has no working Mosey, or an older version than the local one. */
  private static boolean lacks(RemoteMachine there, Installation here) {
    Matcher version = VERSION.matcher(RemoteMachine.firstLine(there.text("version")));
    boolean runs = there.text("version").contains(" of Mosey ");
    return !runs || here != null && version.find() && isOlder(version.group(), here.version());
  }

  /** Compares only the numeric components of the two versions. */
  static boolean isOlder(String one, String other) {
    Matcher numbers = VERSION.matcher(other);
    String[] mine = one.split("\\.");
    String[] others = numbers.find() ? numbers.group().split("\\.") : new String[0];
    for (int i = 0; i < others.length; i++) {
      long own = i < mine.length ? Long.parseLong(mine[i]) : 0;
      if (own != Long.parseLong(others[i])) {
        return own < Long.parseLong(others[i]);
      }
    }
    return false;
  }

  private static void refuseWhatCantBeCopied(RemoteMachine there, Installation here) {
    if (!there.text("package").isEmpty()) {
      throw Failure.refused(
          "the machine's Mosey package is older than the local version",
          "upgrade the package on that machine");
    }
    if (here == null) {
      throw Failure.refused(
          "cannot copy Mosey: this command is not running from an installation directory",
          "install Mosey on that machine");
    }
    if (!there.text("system").equals(here.system())) {
      throw Failure.refused(
          "cannot copy Mosey: the local build is for "
              + here.system()
              + ", not "
              + there.text("system"),
          "install a Mosey package for that platform on the machine");
    }
    if (there.text("libc").isEmpty()) {
      throw Failure.refused(
          "Mosey requires glibc, but the machine has a different C library", null);
    }
    if (!here.hasJava() && !there.text("java").isEmpty()) {
      throw Failure.refused(
          "cannot run Mosey on that machine: " + RemoteMachine.firstLine(there.text("java")),
          RemoteMachine.hint(there.text("java")));
    }
    long needed = here.megabytes() + SPARE_MB;
    if (there.megabytes("free_kb") < needed) {
      throw Failure.refused(
          "not enough disk space: %s has %d MB free, but Mosey needs %d MB"
              .formatted(there.text("disk"), there.megabytes("free_kb"), needed),
          "free up space on that machine");
    }
  }
}
