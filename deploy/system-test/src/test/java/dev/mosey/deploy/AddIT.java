package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.VirtualNetwork;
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
@ResourceLock(Installation.USERS_LOCK)
@Order(1) // Starts first because this is one of the slowest classes.
class AddIT {
  private static final int UID = 61_355;
  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  private final Installation mosey = new Installation();
  private final Map<String, Process> machines = new TreeMap<>();
  private final List<Process> servers = new ArrayList<>();
  private VirtualNetwork network;

  @BeforeEach
  void createNetwork() throws IOException {
    boolean hasPrerequisites =
        mosey.run("id", "-u").line().equals("0")
            && Stream.of("sshd", "nft", "fish")
                .allMatch(name -> mosey.run("sh", "-c", "command -v " + name).status() == 0);
    assumeTrue(hasPrerequisites, "needs root, sshd, nft and fish");
    // Use the default settings on every machine, to prove that the documented ports are sufficient.
    mosey.environment().keySet().removeIf(name -> name.startsWith("MOSD_"));
    network = new VirtualNetwork();
    createDirectory(".");
    mosey.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path("key")).ok();
    Path sshWrapper = Files.createDirectories(mosey.folder().resolve("bin")).resolve("ssh");
    Files.writeString(
        sshWrapper, "#!/bin/sh\nexec /usr/bin/ssh -F " + path("config") + " \"$@\"\n");
    mosey.run("chmod", "755", sshWrapper.toString()).ok();
    mosey
        .environment()
        .merge(
            "PATH",
            sshWrapper.getParent().toString(),
            (path, wrapperDirectory) -> wrapperDirectory + ":" + path);
    createMachine("pc0", 10, "22, 17355");
  }

  @AfterEach
  void destroyNetwork() {
    mosey.close();
    servers.forEach(Process::destroyForcibly);
    machines.values().forEach(Process::destroyForcibly);
    if (network != null) {
      network.close();
    }
  }

  private String path(String name) {
    return mosey.folder().resolve(name).toString();
  }

  /** Creates a directory that non-root users can traverse. */
  private void createDirectory(String name) {
    mosey.run("mkdir", "-p", path(name)).ok();
    mosey.run("chmod", "755", path(name)).ok();
  }

  private void createNamespaces(String name) throws IOException {
    ProcessBuilder holder =
        new ProcessBuilder(
            "unshare", "-u", "-m", "sh", "-c", "hostname " + name + "; exec sleep 1h");
    holder.environment().putAll(mosey.environment());
    network.addUnplugged(name);
    holder.command().addAll(0, network.commandPrefix(name));
    machines.put(name, holder.start());
    mosey.await(name, () -> runOn(name, "hostname").line(), name::equals);
  }

  /** Runs a command line on a machine. */
  private CommandResult runOn(String machine, String line) {
    return runOn(machine, line.split(" "));
  }

  private CommandResult runOn(String machine, String... command) {
    String pid = Long.toString(machines.get(machine).pid());
    Stream<String> nsenter =
        Stream.of("nsenter", "-t", pid, "-n", "-u", "-m", "--wd=" + mosey.folder());
    return mosey.run(
        TIMEOUT, Stream.concat(nsenter, Arrays.stream(command)).toArray(String[]::new));
  }

  private void createMachine(String name, int number, String ports) throws IOException {
    createNamespaces(name);
    network.plug(name, "eth0", "lab", "198.18.5." + number + "/24");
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
    runOn(name, "nft", "-f", rules.toString()).ok();
  }

  /** Creates a machine that runs sshd and accepts ann's key. */
  private void createSshMachine(String name, int number, String ports) throws IOException {
    createMachine(name, number, ports);
    createDirectory(name);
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
    runOn(name, "mount", "-t", "tmpfs", "none", "/run").ok();
    runOn(name, "mkdir", "-p", "/run/sshd").ok();
    // The node must not get into this machine's crontabs.
    runOn(name, "mount", "-t", "tmpfs", "none", "/var/spool").ok();
    runOn(name, "mount", "--bind", path(name + ".passwd"), "/etc/passwd").ok();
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
        () -> runOn(name, "sh", "-c", "cat /proc/net/tcp"),
        result -> result.out().contains(":0016 "));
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
  void addsMachinesWhenFirstNodeListensOnLoopbackOnly() throws IOException {
    createSshMachine("pc1", 11, "22, 17355");
    createSshMachine("pc2", 12, "22");
    runOn("pc0", "mosixd start").ok();
    CommandResult result = runOn("pc0", "moskey add ann@pc1 ann@pc2 ann@pc3");
    assertThat(result.status()).as("%s", result).isEqualTo(1);
    assertThat(result.out().lines().sorted())
        .satisfiesExactly(
            pc1Line -> assertThat(pc1Line).startsWith("pc1  joined: "),
            pc2Line ->
                assertThat(pc2Line).matches("pc2  failed: .*:17355.* open the port on pc2.*"),
            pc3Line -> assertThat(pc3Line).startsWith("pc3  failed: cannot resolve the host name"));
    assertThat(result.err())
        .contains("listens on loopback only; restarting to listen on 198.18.5.10")
        .contains("tune --set move=live")
        .doesNotContain("mosctl forget");
    assertThat(nodeNames()).containsExactlyInAnyOrder("pc0", "pc1");
    runOn("pc0", "mosq submit --wait --on pc1 -- id -u").ok();
    assertThat(runOn("pc0", "mosq logs last").line()).isEqualTo(Integer.toString(UID));

    runOn("pc2", "nft insert rule inet filter input tcp dport 17355 accept").ok();
    CommandResult retry = runOn("pc0", "moskey add ann@pc1 ann@pc2").ok();
    assertThat(retry.out()).contains("pc1  already a node: ", "pc2  joined: ");
    assertThat(nodeNames()).containsExactlyInAnyOrder("pc0", "pc1", "pc2");
  }

  private List<String> nodeNames() throws IOException {
    CommandResult result = runOn("pc0", "mosctl status -o json");
    JsonNode items = Json.MAPPER.readTree(result.ok().out()).path("items");
    List<String> names = new ArrayList<>();
    items.forEach(node -> names.add(node.path("name").asText()));
    return names;
  }
}
