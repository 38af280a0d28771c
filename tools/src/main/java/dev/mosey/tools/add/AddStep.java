package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The minimal action that makes a remote machine a node of the cluster.
 *
 * @param action the instruction for {@code there.sh}
 * @param needsCopy whether Mosey must be copied to the machine first
 * @param node the name of the user's existing node on the machine, or null
 */
record AddStep(Action action, boolean needsCopy, String node) {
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

  private static final String GLIBC_MIN = "2.17";

  /** Free space required in addition to the installation, for the node's data. */
  private static final int SPARE_MB = 200;

  /**
   * Chooses the step for a machine.
   *
   * @throws Failure if the user must first fix a problem on the machine
   */
  static AddStep of(
      RemoteMachine remoteMachine, LocalMachine localMachine, SshDestination destination) {
    if (localMachine.isShared()) {
      checkCanRunService(remoteMachine, destination);
    }
    boolean hasClusterKey = remoteMachine.text("key").equals(localMachine.fingerprint());
    Optional<JsonValue> upNode = findNode(remoteMachine, "up");
    String name = upNode.map(node -> node.text(NodeKey.NAME, "")).orElse("");
    if (hasClusterKey && localMachine.upNodes().contains(name)) {
      return new AddStep(Action.STOP, /* needsCopy= */ false, name);
    }
    if (upNode.isPresent() && !localMachine.isShared()) {
      throw Failure.refused(
          "your node "
              + name
              + (hasClusterKey
                  ? " runs on that machine, but has not found this one"
                  : " on that machine belongs to another cluster"),
          "stop the node with '"
              + destination.command()
              + " mosixd stop', then add the machine again");
    }
    boolean needsCopy = isMissingOrOutdated(remoteMachine, localMachine.installation());
    if (needsCopy) {
      checkCanCopy(remoteMachine, localMachine.installation());
    }
    if (!hasClusterKey && !remoteMachine.text("key").isEmpty() && !localMachine.canReplaceKey()) {
      throw Failure.refused(
          "the machine has the key of another cluster", "use --replace to overwrite that key");
    }
    if (localMachine.isShared()) {
      return new AddStep(Action.SERVE, needsCopy, /* node= */ null);
    }
    Optional<JsonValue> startingNode = findNode(remoteMachine, "starting");
    return startingNode.isPresent() && hasClusterKey
        ? new AddStep(Action.START, needsCopy, startingNode.get().text("name"))
        : new AddStep(
            Action.JOIN,
            needsCopy,
            findNode(remoteMachine, "down")
                .map(downNode -> downNode.text(NodeKey.NAME))
                .orElse(null));
  }

  /**
   * Requires root and systemd. The key of a shared cluster allows impersonating any user, so only
   * root may receive it.
   */
  static void checkCanRunService(RemoteMachine remoteMachine, SshDestination destination) {
    if (!remoteMachine.text("user").equals("0")) {
      throw Failure.refused(
          "a node of a shared cluster runs as root, but this account has no passwordless sudo",
          "log in as root@"
              + destination.host()
              + " instead, or run the command on a terminal to enter the sudo password");
    }
    if (remoteMachine.text("systemd").isEmpty()) {
      throw Failure.refused(
          "cannot install the mosd service: the machine does not run systemd",
          "start mosd there as root, with MOSD_USERS_SHARED=on and the key from 'moskey invite'");
    }
  }

  private static Optional<JsonValue> findNode(RemoteMachine remoteMachine, String state) {
    List<JsonValue> nodes = remoteMachine.nodes();
    return nodes.stream().filter(node -> node.text(NodeKey.STATE, "").equals(state)).findFirst();
  }

  /** True if the machine has no working Mosey, or an older version than the local one. */
  private static boolean isMissingOrOutdated(
      RemoteMachine remoteMachine, Installation installation) {
    Matcher version = VERSION.matcher(RemoteMachine.firstLine(remoteMachine.text("version")));
    boolean isInstalled = remoteMachine.text("version").contains(" of Mosey ");
    return !isInstalled
        || installation != null
            && version.find()
            && isOlder(version.group(), installation.version());
  }

  /** Compares only the numeric components of the two versions. */
  static boolean isOlder(String version, String otherVersion) {
    Matcher matcher = VERSION.matcher(otherVersion);
    String[] parts = version.split("\\.");
    String[] otherParts = matcher.find() ? matcher.group().split("\\.") : new String[0];
    for (int i = 0; i < otherParts.length; i++) {
      long part = i < parts.length ? Long.parseLong(parts[i]) : 0;
      if (part != Long.parseLong(otherParts[i])) {
        return part < Long.parseLong(otherParts[i]);
      }
    }
    return false;
  }

  /** True if the machine has a later version than the installation. */
  static boolean isNewer(RemoteMachine remoteMachine, Installation installation) {
    Matcher version = VERSION.matcher(installation.version());
    return version.find() && isOlder(version.group(), remoteMachine.text("version"));
  }

  static void checkCanCopy(RemoteMachine remoteMachine, Installation installation) {
    boolean hasPackage = !remoteMachine.text("package").isEmpty();
    if (hasPackage && (installation == null || !installation.canBuildPackage())) {
      throw Failure.refused(
          "the machine's Mosey package is older than the local version",
          "upgrade the package on that machine");
    }
    if (installation == null) {
      throw Failure.refused(
          "cannot copy Mosey: this command is not running from an installation directory",
          "install Mosey on that machine");
    }
    if (!remoteMachine.text("system").equals(installation.platform())) {
      throw Failure.refused(
          "cannot copy Mosey: the local build is for "
              + installation.platform()
              + ", not "
              + remoteMachine.text("system"),
          "run deploy/package on a machine of that platform, and pass its archive with --archive");
    }
    if (remoteMachine.text("libc").isEmpty()) {
      throw Failure.refused(
          "Mosey requires glibc, but the machine has a different C library", /* hint= */ null);
    }
    Matcher libcVersion = VERSION.matcher(remoteMachine.text("libc"));
    if (libcVersion.find() && isOlder(libcVersion.group(), GLIBC_MIN)) {
      throw Failure.refused(
          "Mosey requires glibc "
              + GLIBC_MIN
              + " or later, but the machine has "
              + libcVersion.group(),
          /* hint= */ null);
    }
    if (!remoteMachine.text("old_libstdcxx").isEmpty()) {
      throw Failure.refused(
          "Mosey requires libstdc++ from GCC 6 or later", "upgrade that machine's distribution");
    }
    if (!installation.hasJava() && !remoteMachine.text("java").isEmpty()) {
      throw Failure.refused(
          "cannot run Mosey on that machine: "
              + RemoteMachine.firstLine(remoteMachine.text("java")),
          RemoteMachine.hint(remoteMachine.text("java")));
    }
    if (!remoteMachine.text("unwritable").isEmpty()) {
      throw Failure.refused(
          "cannot write to " + remoteMachine.text("unwritable"), "choose another --install-dir");
    }
    // dpkg needs space for both the package file and its contents.
    long requiredMb = (hasPackage ? 2 : 1) * installation.sizeMb() + SPARE_MB;
    if (remoteMachine.megabytes("free_kb") < requiredMb) {
      throw Failure.refused(
          "not enough disk space: %s has %d MB free, but Mosey needs %d MB"
              .formatted(
                  remoteMachine.text("disk"), remoteMachine.megabytes("free_kb"), requiredMb),
          "free up space on that machine");
    }
  }
}
