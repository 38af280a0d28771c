package dev.mosey.node.config;

import dev.mosey.policy.platform.Firewall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.NullMarked;

/** Finds this machine's active firewall from files that any user can read. Blocks. */
@NullMarked
public final class Firewalls {
  private Firewalls() {}

  /** The root directory is {@code /} except in tests. */
  public static Firewall find(Path root) {
    if (isRunning(root, "firewalld") || Files.exists(root.resolve("run/firewalld.pid"))) {
      return Firewall.FIREWALLD;
    }
    if (isUfwEnabled(root)) {
      return Firewall.UFW;
    }
    return isRunning(root, "nftables") ? Firewall.NFTABLES : Firewall.UNKNOWN;
  }

  private static boolean isRunning(Path root, String service) {
    return Files.isSymbolicLink(
        root.resolve("run/systemd/units/invocation:" + service + ".service"));
  }

  private static boolean isUfwEnabled(Path root) {
    try {
      return Files.readAllLines(root.resolve("etc/ufw/ufw.conf")).contains("ENABLED=yes");
    } catch (IOException notInstalled) {
      return false;
    }
  }
}
