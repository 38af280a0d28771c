package dev.mosey.node.host.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Subnet;
import dev.mosey.protocol.job.NodeLayout;
import java.io.File;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Lets the programs of a multi-node task find its nodes at the addresses that the cluster uses. */
public record JobNetwork(
    NodeName self, SequencedMap<String, InetAddress> addresses, String ownInterface) {
  /** Open MPI rejects a list of interfaces to include together with one to exclude. */
  private static final Pattern INTERFACE_CHOICE = Pattern.compile("if_(in|ex)clude");

  private static final List<String> INTERFACE_VARIABLES =
      List.of(
          "OMPI_MCA_btl_tcp_if_include", "OMPI_MCA_oob_tcp_if_include", "PRTE_MCA_prte_if_include");

  /** The name prefixes of the interfaces of containers, virtual machines and VPNs. */
  private static final List<String> VIRTUAL_INTERFACES =
      List.of(
          ("lo docker br- virbr veth podman cni flannel lxc lxd incus"
                  + " vmnet vbox tun tap wg tailscale zt")
              .split(" "));

  private static final Duration MEMBERSHIP_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);
  private static final int PREFIX_LENGTH_MIN = 8;
  private static final int PREFIX_LENGTH_MAX = 24;

  /** Looks up the nodes' addresses, which may block. */
  public static JobNetwork resolve(
      NodeName self, NodeLayout layout, Function<NodeName, String> hosts) throws IOException {
    SequencedMap<String, InetAddress> addresses = new LinkedHashMap<>();
    long deadlineNanos = System.nanoTime() + MEMBERSHIP_TIMEOUT.toNanos();
    for (String name : layout.names()) {
      String host = hosts.apply(NodeName.of(name));
      // A node that has just rejoined gets orders before it knows the members.
      while (host == null && System.nanoTime() < deadlineNanos) {
        LockSupport.parkNanos(RETRY_DELAY.toNanos());
        host = hosts.apply(NodeName.of(name));
      }
      if (host == null) {
        throw new UnknownHostException("the address of " + name + " is not known yet");
      }
      addresses.put(name, InetAddress.getAllByName(host)[0]);
    }
    // Debian maps a machine's own name to 127.0.1.1.
    Optional<InetAddress> peer =
        addresses.values().stream().filter(address -> !address.isLoopbackAddress()).findFirst();
    if (peer.isPresent() && addresses.get(self.value()).isLoopbackAddress()) {
      try (DatagramSocket route = new DatagramSocket()) {
        route.connect(new InetSocketAddress(peer.get(), NodeAddress.PORT_USUAL));
        addresses.put(self.value(), route.getLocalAddress());
      }
    }
    NetworkInterface own = NetworkInterface.getByInetAddress(addresses.get(self.value()));
    return new JobNetwork(self, addresses, own == null ? "" : own.getName());
  }

  /** Writes the files that {@code mosd-view} mounts over the machine's. */
  public void writeFiles(Path directory, Path hosts) throws IOException {
    Files.writeString(
        Files.createDirectories(directory).resolve("hosts"),
        hostsFile(Files.exists(hosts) ? Files.readString(hosts, ISO_8859_1) : ""),
        ISO_8859_1);
    // Older versions of UCX use every interface that sysfs lists. A variable cannot name the right
    // one, because MPICH's mpirun copies the first node's variables to all nodes.
    File[] all = Objects.requireNonNullElse(new File("/sys/class/net").listFiles(), new File[0]);
    List<File> kept =
        Stream.of(all)
            .filter(entry ->
                ownInterface.isEmpty()
                    || entry.getName().equals(ownInterface)
                    || !new File(entry, "bridge").exists())
            .toList();
    if (kept.size() < all.length) {
      Path links = Files.createDirectory(directory.resolve("net"));
      for (File entry : kept) {
        Files.createSymbolicLink(links.resolve(entry.getName()), entry.getCanonicalFile().toPath());
      }
    }
  }

  /** Returns the machine's hosts file with the nodes' entries replaced. */
  String hostsFile(String original) {
    StringBuilder text = new StringBuilder();
    for (String line : original.lines().toList()) {
      List<String> words =
          Stream.of(line.replaceFirst("#.*", "").strip().split("\\s+"))
              .filter(word -> !addresses.containsKey(word.toLowerCase(Locale.ROOT)))
              .toList();
      text.append(words.size() > 1 ? String.join(" ", words) + "\n" : "");
    }
    // These come first, so that a reverse lookup gives a name that all nodes know.
    addresses
        .reversed()
        .forEach((name, address) -> text.insert(0, address.getHostAddress() + " " + name + "\n"));
    return text.toString();
  }

  /** True if a command or script tells Open MPI which interfaces to use. */
  public static boolean choosesInterfaces(String text) {
    return INTERFACE_CHOICE.matcher(text).find();
  }

  /**
   * Tells srun the first node's address. Also keeps Open MPI and NCCL from interfaces such as
   * docker0, which have the same address on all machines.
   */
  public void addTo(Map<String, String> environment, boolean commandChoosesInterfaces) {
    InetAddress first = addresses.firstEntry().getValue();
    environment.put("MOSEY_STEP_ADDRESS", first.getHostAddress());
    environment.replace("HOSTNAME", self.value());
    environment.putIfAbsent("NCCL_SOCKET_IFNAME", ncclInterfaces());
    if (Set.copyOf(addresses.values()).size() < addresses.size()) {
      // UCX would use shared memory between the nodes of one machine, which their user namespaces
      // forbid.
      environment.putIfAbsent("UCX_TLS", "self,tcp");
    }
    if (commandChoosesInterfaces
        || !(first instanceof Inet4Address)
        || environment.keySet().stream().anyMatch(JobNetwork::choosesInterfaces)) {
      return;
    }
    // Open MPI 5's launcher refuses to use only the loopback interface.
    List<String> variables =
        first.isLoopbackAddress() ? INTERFACE_VARIABLES.subList(0, 1) : INTERFACE_VARIABLES;
    IntStream.iterate(
            PREFIX_LENGTH_MAX, length -> length >= PREFIX_LENGTH_MIN, length -> length - 1)
        .mapToObj(length -> new Subnet(first.getHostAddress(), length))
        .filter(subnet ->
            addresses.values().stream().map(InetAddress::getHostAddress).allMatch(subnet::contains))
        .findFirst()
        .ifPresent(subnet -> variables.forEach(name -> environment.put(name, subnet.toString())));
  }

  /** Launchers copy the value to all nodes, so it cannot name this node's Ethernet interface. */
  private String ncclInterfaces() {
    return VIRTUAL_INTERFACES.stream()
        .filter(ownInterface::startsWith)
        .findFirst()
        .orElse("^" + String.join(",", VIRTUAL_INTERFACES));
  }
}
