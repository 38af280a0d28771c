package dev.mosey.node.cluster.address;

import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.policy.address.AddressPolicy;
import dev.mosey.policy.address.LocalAddress;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Subnet;
import dev.mosey.protocol.job.Reason;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls this machine's addresses and reports the one that the node should use. After {@link
 * #start}, only its own thread may poll.
 */
public final class AddressMonitor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AddressMonitor.class);
  private static final long POLL_MILLIS = 1_000;
  private static final int POLLS_PER_SEARCH = 5;
  private static final Duration FIRST_LOOKUP_TIMEOUT = Duration.ofSeconds(5);

  private final NodeName name;
  private final NetworkSettings network;
  private final Peers peers;
  private final AddressFile file;
  private final HostResolver resolver = new HostResolver();
  private final PeerSearch search;
  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().name("address-monitor").daemon().factory());

  /** Null until an address has been selected under the current setting. */
  private LocalAddress selected;

  /** Null before the first poll. */
  private ListenAddress current;

  private List<LocalAddress> usable = List.of();
  private long isolatedPolls;

  /** The last IP address to which the configured name resolved, or null. */
  private String resolvedHost;

  /**
   * The monitor's view of the cluster.
   *
   * @param known returns the seeds and the remembered members
   * @param isConnected true while this node reaches a member at another address
   * @param hasClusterKey connects to an address and tests whether a node of this cluster is there
   */
  public record Peers(
      Supplier<List<PeerLocator.Peer>> known,
      BooleanSupplier isConnected,
      Predicate<NodeAddress> hasClusterKey,
      PeerLocator locator) {}

  /**
   * The result of a poll.
   *
   * @param problem why other nodes cannot reach the address, or null
   */
  public record Status(ListenAddress address, Reason problem) {}

  /** Loads the previous selection from the data directory, which the caller must have locked. */
  public AddressMonitor(NodeSettings settings, Peers peers) {
    this.name = settings.name();
    this.network = settings.network();
    this.peers = peers;
    this.file = new AddressFile(settings.data());
    this.search = new PeerSearch(peers, resolver);
    file.read()
        .ifPresent(entry -> {
          peers.locator().onOwnHost(entry.address().host());
          if (isAutomatic() || entry.setting().equals(network.host())) {
            selected = entry.address();
          }
        });
    if (!isAutomatic() && !isStatic()) {
      resolver.prefetch(configuredValue(), FIRST_LOOKUP_TIMEOUT);
    } else if (isAutomatic() && selected == null) {
      network.seeds().stream()
          .map(NodeAddress::host)
          .filter(host -> !host.equals(NodeAddress.AUTO))
          .findFirst()
          .ifPresent(host -> resolver.prefetch(host, FIRST_LOOKUP_TIMEOUT));
    }
  }

  /** Passes the status to the listener every second, unless the address cannot change. */
  public void start(Consumer<Status> listener) {
    if (isStatic()) {
      return;
    }
    ScheduledFuture<?> _ =
        timer.scheduleWithFixedDelay(
            () -> {
              try {
                listener.accept(poll());
              } catch (RuntimeException e) {
                LOG.error("event=address-poll-failed", e);
              }
            },
            POLL_MILLIS,
            POLL_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  /** Returns the current status. May block for a few seconds to contact peers. */
  public Status poll() {
    if (isStatic()) {
      return listenOn(network.host(), network.bindHost());
    }
    if (isPinned()) {
      return configuredOrOffline("mosd.bind-host");
    }
    String configuredHost = resolveConfigured().orElse(network.host());
    boolean hasChanged = readAddresses(configuredHost);
    boolean isBehindNat =
        network.bindsAllInterfaces()
            && !isAutomatic()
            && selected == null
            && usable.stream().noneMatch(address -> address.host().equals(configuredHost));
    if (isBehindNat) {
      return listenOn(network.host(), network.bindHost());
    }
    Optional<LocalAddress> selection = select(scope(configuredHost), hasChanged);
    if (selection.isEmpty()) {
      return configuredOrOffline("mosd.host");
    }
    if (!selection.get().equals(selected)) {
      selected = selection.get();
      file.write(new AddressFile.Entry(network.host(), selected));
      peers.locator().onOwnHost(selected.host());
    }
    // A configured name is advertised only while it resolves to the selected address.
    boolean isNameValid = selected.host().equals(configuredHost);
    return listenOn(
        isNameValid ? network.host() : selected.host(),
        network.isBindHostSet() ? network.bindHost() : selected.host());
  }

  /** True if the current setting has ever yielded an address, also in an earlier session. */
  public boolean hasEverSelected() {
    return selected != null;
  }

  /** Updates the usable addresses, and returns true if they have changed. */
  private boolean readAddresses(String configuredHost) {
    List<LocalAddress> previous = usable;
    try {
      usable = Interfaces.usableAddresses(configuredHost);
    } catch (IOException e) {
      // An interface disappeared while it was being read. The next poll tries again.
      LOG.debug("event=interfaces-unreadable", e);
    }
    return !usable.equals(previous);
  }

  private Optional<LocalAddress> select(AddressPolicy.Scope scope, boolean hasChanged) {

    Optional<LocalAddress> selection =
        AddressPolicy.select(scope, usable, selected, search.glance(usable));
    // Under load, peers still count as reachable long after the address has gone.
    isolatedPolls =
        selection.isPresent() && peers.isConnected().getAsBoolean() ? 0 : isolatedPolls + 1;
    String host = selection.map(LocalAddress::host).orElse(null);
    boolean isSearchDue =
        selection.isEmpty() && hasChanged
            || isolatedPolls > 0 && isolatedPolls % POLLS_PER_SEARCH == 0;
    return isSearchDue && !scope.equals(new AddressPolicy.Scope.Near(host))
        ? AddressPolicy.select(scope, usable, selected, search.search(usable, host))
        : selection;
  }

  private AddressPolicy.Scope scope(String configuredHost) {
    if (!isAutomatic()) {
      return new AddressPolicy.Scope.Near(configuredHost);
    }
    return configuredHost.equals(NodeAddress.AUTO)
        ? new AddressPolicy.Scope.Any()
        : new AddressPolicy.Scope.Network(Subnet.parse(configuredHost));
  }

  /**
   * Uses the configured address if it can be bound, as a link-local one can. Otherwise keeps the
   * current sockets, which work again when their address returns.
   */
  private Status configuredOrOffline(String setting) {
    String value = configuredValue();
    Optional<String> bindHost = resolveConfigured().filter(Interfaces::canBind);
    if (bindHost.isPresent()) {
      return listenOn(
          network.host(), network.bindsAllInterfaces() ? network.bindHost() : bindHost.get());
    }
    if (current == null) {
      String lastHost = selected == null ? ListenAddress.LOOPBACK : selected.host();
      current = ListenAddress.offline(isAutomatic() ? lastHost : network.host());
    }
    return new Status(
        current,
        value.equals(NodeAddress.AUTO)
            ? JoinReasons.noNetwork(name)
            : JoinReasons.addressGone(name, setting, value));
  }

  private String configuredValue() {
    return isPinned() ? network.bindHost() : network.host();
  }

  /** Keeps the last result, so that a DNS outage does not change the address. */
  private Optional<String> resolveConfigured() {
    if (!isAutomatic()) {
      resolver.resolve(configuredValue()).ifPresent(host -> resolvedHost = host);
    }
    return Optional.ofNullable(resolvedHost);
  }

  private Status listenOn(String host, String bindHost) {
    current = ListenAddress.of(host, bindHost);
    return new Status(current, /* problem= */ null);
  }

  private boolean isAutomatic() {
    return NodeAddress.isAutomatic(network.host());
  }

  private boolean isPinned() {
    return network.isBindHostSet() && !network.bindsAllInterfaces();
  }

  private boolean isStatic() {
    return NodeAddress.isLoopback(network.host()) || NodeAddress.isLoopback(network.bindHost());
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
