package dev.mosey.policy.platform;

import dev.mosey.protocol.job.Resources;
import java.util.Locale;
import java.util.stream.Stream;

/** The firewall of a machine, for advice on how to open a port there. */
public enum Firewall {
  UFW,
  FIREWALLD,
  NFTABLES,
  /** None was found, or the machine has not said. */
  UNKNOWN;

  /** Returns the hidden resource by which a node publishes its firewall. */
  public String resource() {
    return "node:firewall:" + name().toLowerCase(Locale.ROOT);
  }

  /** Returns the firewall of a node that publishes these resources. */
  public static Firewall of(Resources published) {
    return Stream.of(values())
        .filter(firewall -> published.get(firewall.resource()) > 0)
        .findFirst()
        .orElse(UNKNOWN);
  }

  /** Returns the commands that open a TCP port, in quotes. */
  public String openPort(String port) {
    return switch (this) {
      case UFW -> "'sudo ufw allow " + port + "/tcp'";
      case FIREWALLD ->
          "'sudo firewall-cmd --permanent --add-port="
              + port
              + "/tcp && sudo firewall-cmd --reload'";
      case NFTABLES ->
          "the rule 'tcp dport " + port + " accept' in the input chain of /etc/nftables.conf";
      case UNKNOWN ->
          UFW.openPort(port) + " or firewall-cmd; nodes cannot reach each other through NAT";
    };
  }

  /** Returns the commands that open all ports to another machine, in quotes. */
  public String trustAddress() {
    return switch (this) {
      case UFW, UNKNOWN -> "'sudo ufw allow from ADDRESS'";
      case FIREWALLD ->
          "'sudo firewall-cmd --permanent --zone=trusted --add-source=ADDRESS && sudo firewall-cmd"
              + " --reload'";
      case NFTABLES ->
          "the rule 'ip saddr ADDRESS accept' in the input chain of /etc/nftables.conf";
    };
  }
}
