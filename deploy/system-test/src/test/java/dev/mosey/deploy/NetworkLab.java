package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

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
  private final Machine hub = new Machine();
  private final Path hostsFile = hub.mosey.folder().resolve("hosts");

  /** Namespaces that last as long as the process that holds them. */
  private static final class Machine {
    final Installation mosey = new Installation();
    final Process holder;

    Machine() {
      mosey
          .environment()
          .keySet()
          .removeAll(List.of("MOSD_PORT", "MOSD_HTTP_PORT", "MOSD_CLUSTER_STABLE_AFTER"));
      try {
        holder =
            new ProcessBuilder("unshare", "-n", "-u", "-m", "sh", "-c", "echo; exec cat").start();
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
    hub.run("ip link add lab up type bridge; ip link add vpn up type bridge").ok();
    publishNames("");
  }

  /** Adds a machine whose first interface is a container bridge, as on many desktops. */
  void add(String name, String address) {
    machines.put(name, new Machine());
    on(name, "hostname " + name + "; ip link set lo up; mount --bind " + hostsFile + " /etc/hosts");
    on(name, "ip link add docker0 up type bridge; ip addr add 172.17.0.1/16 dev docker0");
    plug(name, "eth0", "lab", address);
  }

  void plug(String name, String device, String bridge, String address) {
    hub.run(
            "ip link add %s up master %s type veth peer name %s netns %d"
                .formatted(name + device, bridge, device, machines.get(name).holder.pid()))
        .ok();
    on(name, "ip link set %s up; ip addr add %s dev %s".formatted(device, address, device));
  }

  void renumber(String name, String address) {
    on(name, "ip addr flush dev eth0 scope global; ip addr add " + address + " dev eth0");
  }

  void publishNames(String lines) {
    hub.run("printf '127.0.0.1 localhost\\n%s\\n' >%s".formatted(lines, hostsFile)).ok();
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
  }
}
