package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.Op;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Launcher;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks whether this node can mount the files of other nodes, and export its own. */
final class MountProbe {
  private static final Duration TIMEOUT = TimeFactor.scale(Duration.ofSeconds(10));

  /** A failed probe is repeated after this time, so that a fix takes effect without a restart. */
  private static final long RETRY_NANOS = Duration.ofSeconds(10).toNanos();

  private static final Pattern GLIBC = Pattern.compile("glibc (\\d{1,4}\\.\\d{1,4}).*");
  private static final Account NOBODY =
      new Account("nobody", 65_534, 65_534, List.of(), Path.of("/"), "");

  private final boolean isEnabled;
  private final boolean runsAsUsers;
  private Exports.Platform platform;
  private ExportRules.MountCapability cachedCapability;
  private long probedNanos;
  private boolean canExport;

  MountProbe(boolean isEnabled, boolean runsAsUsers) {
    this.isEnabled = isEnabled;
    this.runsAsUsers = runsAsUsers;
  }

  /** Blocks for a few milliseconds the first time. */
  synchronized ExportRules.MountCapability capability() {
    if (cachedCapability == null
        || (cachedCapability.obstacle() != null && System.nanoTime() - probedNanos > RETRY_NANOS)) {
      cachedCapability =
          new ExportRules.MountCapability(Op.PROTOCOL_VERSION, platform(), findFailureReason());
      probedNanos = System.nanoTime();
    }
    return cachedCapability;
  }

  synchronized Exports.Platform platform() {
    if (platform == null) {
      platform = new Exports.Platform(System.getProperty("os.arch"), glibcVersion());
    }
    return platform;
  }

  private String findFailureReason() {
    if (!isEnabled) {
      return "mounting is disabled on that node; fix: set mosd.files.mount = on";
    }
    if (!HelperPrograms.areInstalled()) {
      return "the node's installation was built without mosd-view";
    }
    return runProbe("probe");
  }

  /** Returns why the kernel does not support a file server, or null. */
  synchronized String exportObstacle() {
    if (!canExport) {
      String obstacle = runProbe("probe-export");
      canExport = obstacle == null;
      return obstacle;
    }
    return null;
  }

  String runProbe(String mode, String... arguments) {
    try {
      List<String> probe = HelperPrograms.viewCommand(mode, List.of(arguments));
      return HelperPrograms.awaitFailureReason(
          HelperPrograms.launcher(runsAsUsers ? NOBODY : null, probe).start(), TIMEOUT);
    } catch (IOException e) {
      return "cannot start mosd-view: " + e.getMessage();
    }
  }

  private static String glibcVersion() {
    Launcher getconf = Launcher.inheriting(List.of("/usr/bin/getconf", "GNU_LIBC_VERSION"));
    try {
      Matcher matcher = GLIBC.matcher(getconf.run(TIMEOUT).text().strip());
      return matcher.matches() ? matcher.group(1) : null;
    } catch (IOException otherLibrary) {
      return null;
    }
  }
}
