package dev.mosey.policy.address;

import dev.mosey.protocol.id.Subnet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Selects a node's address (ADR 40). A node keeps an address that works, and listens on another
 * network only when there is evidence that its cluster is there.
 */
public final class AddressPolicy {
  private AddressPolicy() {}

  /** The addresses that {@code mosd.host} permits. */
  public sealed interface Scope {
    /** Every address. */
    record Any() implements Scope {}

    /** The addresses in one network. */
    record Network(Subnet subnet) implements Scope {}

    /** One address or, while the machine lacks it, another in its subnet or on its interface. */
    record Near(String host) implements Scope {}
  }

  /**
   * The evidence of where the other nodes are.
   *
   * @param hasPeers true if the node has seeds or remembers members
   * @param peerHosts the IP addresses at which they may be
   * @param provenHosts the local addresses from which a node with the cluster key was just reached;
   *     empty if none was tried
   * @param routeHost the source address of the route to the seeds or of the default route, or null
   */
  public record Evidence(
      boolean hasPeers, List<String> peerHosts, Set<String> provenHosts, String routeHost) {}

  /**
   * Returns the address to use, or empty if the node must wait for one.
   *
   * @param available the machine's usable addresses, in order of preference
   * @param last the previous selection, or null
   */
  public static Optional<LocalAddress> select(
      Scope scope, List<LocalAddress> available, LocalAddress last, Evidence evidence) {
    Predicate<LocalAddress> isCurrent =
        address -> last != null && address.host().equals(last.host());
    Predicate<LocalAddress> isProven = address -> evidence.provenHosts().contains(address.host());
    boolean isUnsettled = last == null || scope instanceof Scope.Any && !evidence.hasPeers();
    List<Predicate<LocalAddress>> preferences =
        List.of(
            address -> scope.equals(new Scope.Near(address.host())),
            isCurrent.and(isProven),
            isProven,
            address -> isUnsettled && address.host().equals(evidence.routeHost()),
            isCurrent,
            address -> last != null && address.sharesSubnetWith(last),
            address -> !address.isGuestBridge() && isPlausible(scope, address, evidence));
    return preferences.stream()
        .flatMap(preference -> available.stream().filter(preference))
        .filter(address -> isPermitted(scope, address, last))
        .findFirst();
  }

  private static boolean isPermitted(Scope scope, LocalAddress address, LocalAddress last) {
    return switch (scope) {
      case Scope.Any any -> true;
      case Scope.Network network -> network.subnet().contains(address.host());
      case Scope.Near near ->
          last == null
              ? address.subnet().contains(near.host())
              : address.host().equals(near.host())
                  || address.sharesSubnetWith(last)
                  || address.sharesInterfaceAndFamilyWith(last);
    };
  }

  private static boolean isPlausible(Scope scope, LocalAddress address, Evidence evidence) {
    return evidence.peerHosts().stream().anyMatch(address.subnet()::contains)
        || switch (scope) {
          case Scope.Any any -> !evidence.hasPeers();
          case Scope.Network network -> true;
          case Scope.Near near -> address.subnet().contains(near.host());
        };
  }
}
