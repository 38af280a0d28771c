package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Machines with their own network interfaces, host names and installations. They are connected only
 * to each other, by the bridges {@code lab} and {@code vpn}, and resolve names from one hosts file.
 */
final class NetworkLab implements AutoCloseable {
  private final Map<String, Machine> machines = new LinkedHashMap<>();
  private final VirtualNetwork network = new VirtualNetwork();
  private final Installation hub = new Installation();
  private final Path hostsFile = hub.folder().resolve("hosts");

  /** Namespaces that last as long as the process that holds them. */
  private static final class Machine {
    final Installation mosey = new Installation();
    final Process holder;

    Machine(List<String> networkPrefix) {
      mosey
          .environment()
          .keySet()
          .removeAll(List.of("MOSD_PORT", "MOSD_HTTP_PORT", "MOSD_CLUSTER_STABLE_AFTER"));
      try {
        ProcessBuilder builder =
            new ProcessBuilder("unshare", "-u", "-m", "sh", "-c", "echo; exec cat");
        builder.command().addAll(0, networkPrefix);
        holder = builder.start();
        assertThat(holder.getInputStream().read()).as("the namespaces exist").isEqualTo('\n');
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    Installation.CommandResult run(String script) {
      return mosey.run(
          "nsenter",
          "-t",
          "" + holder.pid(),
          "-n",
          "-u",
          "-m",
          "sh",
          "-ec",
          "cd " + mosey.folder() + "; " + script);
    }

    void close() {
      mosey.close();
      holder.destroy();
    }
  }

  NetworkLab() {

    publishNames("");
  }

  /** Adds a machine whose first interface is a container bridge, as on many desktops. */
  void add(String name, String address) {
    network.addUnplugged(name);
    machines.put(name, new Machine(network.commandPrefixWithHardware(name)));
    on(name, "hostname " + name + "; mount --bind " + hostsFile + " /etc/hosts");
    on(name, "ip link add docker0 up type bridge; ip addr add 172.17.0.1/16 dev docker0");
    plug(name, "eth0", "lab", address);
  }

  void plug(String name, String device, String bridge, String address) {
    network.plug(name, device, bridge, address);
  }

  void renumber(String name, String address) {
    on(name, "ip addr flush dev eth0 scope global; ip addr add " + address + " dev eth0");
  }

  void publishNames(String lines) {
    hub.run("sh", "-c", "printf '127.0.0.1 localhost\\n%s\\n' >%s".formatted(lines, hostsFile))
        .ok();
  }

  Installation.CommandResult run(String name, String script) {
    return machines.get(name).run(script);
  }

  /** Runs a script that must succeed, and returns its output. */
  String on(String name, String script) {
    return run(name, script).ok().line();
  }

  /** Repeats a script until its output or error output matches the regular expression. */
  void await(String name, String script, String regex) {
    long startNanos = System.nanoTime();
    machines
        .get(name)
        .mosey
        .await(
            regex,
            () -> run(name, "exec 2>&1; " + script).out(),
            Pattern.compile(regex).asPredicate());
    System.out.printf("%5.1f s: %s on %s%n", (System.nanoTime() - startNanos) / 1e9, regex, name);
  }

  @Override
  public void close() {
    machines.values().forEach(Machine::close);
    hub.close();
    network.close();
  }
}
