package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.Said;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Tests {@code moskey add} with a real ssh and sshd. Each machine is a network namespace on a
 * private bridge, with a firewall that admits only ssh and the one documented port. A namespace
 * disappears with the process that holds it. The user ann has an account on each remote machine,
 * with fish as the login shell.
 */
@ResourceLock(Installation.USERS)
@Order(1) // Starts first because this is one of the slowest classes.
class AddIT {
  private static final int UID = 61_355;
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  private final Installation mosey = new Installation();
  private final Map<String, Process> machines = new TreeMap<>();
  private final List<Process> servers = new ArrayList<>();

  @BeforeEach
  void connect() throws IOException {
    boolean possible =
        mosey.run("id", "-u").line().equals("0")
            && Stream.of("sshd", "nft", "fish")
                .allMatch(name -> mosey.run("sh", "-c", "command -v " + name).status() == 0);
    assumeTrue(
        possible || System.getenv("MOSEY_NO_SKIP") != null, "needs root, sshd, nft and fish");
    // Use the default settings on every machine, to prove that the documented ports are sufficient.
    mosey.environment().keySet().removeIf(name -> name.startsWith("MOSD_"));
    hold("switch");
    on("switch", "ip link add lab type bridge").ok();
    on("switch", "ip link set lab up").ok();
    folder(".");
    mosey.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path("key")).ok();
    Path program = Files.createDirectories(mosey.folder().resolve("bin")).resolve("ssh");
    Files.writeString(program, "#!/bin/sh\nexec /usr/bin/ssh -F " + path("config") + " \"$@\"\n");
    mosey.run("chmod", "755", program.toString()).ok();
    mosey
        .environment()
        .merge("PATH", program.getParent().toString(), (path, ours) -> ours + ":" + path);
    machine("pc0", 10, "22, 17355");
  }

  @AfterEach
  void disconnect() {
    mosey.close();
    servers.forEach(Process::destroyForcibly);
    machines.values().forEach(Process::destroyForcibly);
  }

  private String path(String name) {
    return mosey.folder().resolve(name).toString();
  }

  /** Creates a directory that non-root users can traverse. */
  private void folder(String name) {
    mosey.run("mkdir", "-p", path(name)).ok();
    mosey.run("chmod", "755", path(name)).ok();
  }

  private void hold(String name) throws IOException {
    ProcessBuilder holder =
        new ProcessBuilder(
            "unshare", "-n", "-u", "-m", "sh", "-c", "hostname " + name + "; exec sleep 1h");
    holder.environment().putAll(mosey.environment());
    machines.put(name, holder.start());
    String own = mosey.run("readlink", "/proc/self/ns/net").line();
    String held = "/proc/" + machines.get(name).pid() + "/ns/net";
    mosey.await(
        "a network for " + name,
        () -> mosey.run("readlink", held).line(),
        net -> !net.isEmpty() && !net.equals(own));
    mosey.await(name, () -> on(name, "hostname").line(), name::equals);
  }

  /** Runs a command line on a machine. */
  private Said on(String machine, String line) {
    return on(machine, line.split(" "));
  }

  private Said on(String machine, String... words) {
    String pid = Long.toString(machines.get(machine).pid());
    Stream<String> enter =
        Stream.of("nsenter", "-t", pid, "-n", "-u", "-m", "--wd=" + mosey.folder());
    return mosey.run(PATIENCE, Stream.concat(enter, Arrays.stream(words)).toArray(String[]::new));
  }

  private void machine(String name, int number, String ports) throws IOException {
    hold(name);
    String pid = Long.toString(machines.get(name).pid());
    on("switch", "ip link add " + name + " type veth peer name eth0 netns " + pid).ok();
    on("switch", "ip link set " + name + " master lab up").ok();
    on(name, "ip link set lo up").ok();
    on(name, "ip addr add 198.18.5." + number + "/24 dev eth0").ok();
    on(name, "ip link set eth0 up").ok();
    Path rules = mosey.folder().resolve(name + ".nft");
    Files.writeString(
        rules,
        """
        table inet filter {
          chain input {
            type filter hook input priority 0; policy drop;
            iif lo accept
            ct state established,related accept
            meta l4proto { icmp, icmpv6 } accept
            tcp dport { %s } accept
          }
        }
        """
            .formatted(ports));
    on(name, "nft", "-f", rules.toString()).ok();
  }

  /** Creates a machine that runs sshd and accepts ann's key. */
  private void served(String name, int number, String ports) throws IOException {
    machine(name, number, ports);
    folder(name);
    String home = path(name);
    mosey.run("chown", UID + ":" + UID, home).ok();
    mosey.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path(name + ".host")).ok();
    Files.writeString(
        mosey.folder().resolve(name + ".passwd"),
        Files.readString(Path.of("/etc/passwd"))
            + "ann:x:%d:%d::%s:%s\n"
                .formatted(UID, UID, home, mosey.run("sh", "-c", "command -v fish").line()));
    Files.writeString(
        mosey.folder().resolve(name + ".sshd"),
        """
        ListenAddress 198.18.5.%d:22
        HostKey %s
        AuthorizedKeysFile %s
        StrictModes no
        PidFile none
        PasswordAuthentication no
        """
            .formatted(number, path(name + ".host"), path("key.pub")));
    on(name, "mount", "-t", "tmpfs", "none", "/run").ok();
    on(name, "mkdir", "-p", "/run/sshd").ok();
    on(name, "mount", "--bind", path(name + ".passwd"), "/etc/passwd").ok();
    String hostKey = Files.readString(mosey.folder().resolve(name + ".host.pub"));
    append("known", name + " " + hostKey);
    append(
        "config",
        """
        Host %1$s
        HostName 198.18.5.%2$d
        HostKeyAlias %1$s
        UserKnownHostsFile %3$s
        IdentityFile %4$s
        """
            .formatted(name, number, path("known"), path("key")));
    ProcessBuilder server =
        new ProcessBuilder(
                "nsenter",
                "-t",
                Long.toString(machines.get(name).pid()),
                "-n",
                "-u",
                "-m",
                mosey.run("sh", "-c", "command -v sshd").line(),
                "-D",
                "-e",
                "-f",
                path(name + ".sshd"))
            .redirectErrorStream(true)
            .redirectOutput(mosey.folder().resolve(name + ".log").toFile());
    server.environment().putAll(mosey.environment());
    servers.add(server.start());
    mosey.await(
        "sshd on " + name,
        () -> on(name, "sh", "-c", "cat /proc/net/tcp"),
        said -> said.out().contains(":0016 "));
  }

  private void append(String file, String text) throws IOException {
    Path path = mosey.folder().resolve(file);
    Files.writeString(path, (Files.exists(path) ? Files.readString(path) : "") + text);
  }

  /**
   * Needs a longer timeout: three nodes start without JVM caches, and detecting a blocked port
   * takes time.
   */
  @Test
  @Timeout(value = 6, unit = TimeUnit.MINUTES)
  void machinesBecomeNodesWhereTheFirstOneListenedToItselfOnly() throws IOException {
    served("pc1", 11, "22, 17355");
    served("pc2", 12, "22");
    on("pc0", "mosixd start").ok();
    Said said = on("pc0", "moskey add ann@pc1 ann@pc2 ann@pc3");
    assertThat(said.status()).as("%s", said).isEqualTo(1);
    assertThat(said.out().lines().sorted())
        .satisfiesExactly(
            open -> assertThat(open).startsWith("pc1  joined: "),
            two -> assertThat(two).matches("pc2  failed: .*:17355.* open the port on pc2.*"),
            none -> assertThat(none).startsWith("pc3  failed: cannot resolve the host name"));
    assertThat(said.err())
        .contains("listens on loopback only; restarting to listen on 198.18.5.10");
    assertThat(nodes()).containsExactlyInAnyOrder("pc0", "pc1");
    on("pc0", "mosq submit --wait --on pc1 -- id -u").ok();
    assertThat(on("pc0", "mosq logs last").line()).isEqualTo(Integer.toString(UID));

    on("pc2", "nft insert rule inet filter input tcp dport 17355 accept").ok();
    Said again = on("pc0", "moskey add ann@pc1 ann@pc2").ok();
    assertThat(again.out()).contains("pc1  already a node: ", "pc2  joined: ");
    assertThat(nodes()).containsExactlyInAnyOrder("pc0", "pc1", "pc2");
  }

  private List<String> nodes() throws IOException {
    Said said = on("pc0", "mosctl status -o json");
    JsonNode items = Json.MAPPER.readTree(said.ok().out()).path("items");
    List<String> up = new ArrayList<>();
    items.forEach(node -> up.add(node.path("name").asText()));
    return up;
  }
}
