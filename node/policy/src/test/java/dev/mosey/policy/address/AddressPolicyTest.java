package dev.mosey.policy.address;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.address.AddressPolicy.Evidence;
import dev.mosey.policy.address.AddressPolicy.Scope;
import dev.mosey.protocol.id.Subnet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AddressPolicyTest {
  private static final LocalAddress DOCKER = new LocalAddress("172.17.0.1", 16, "docker0");
  private static final LocalAddress WIRED = new LocalAddress("10.0.0.5", 24, "eth0");
  private static final LocalAddress WIFI = new LocalAddress("10.0.0.6", 24, "wlan0");
  private static final LocalAddress HOTEL = new LocalAddress("192.168.1.9", 24, "eth0");
  private static final LocalAddress VPN = new LocalAddress("10.8.0.2", 32, "wg0");
  private static final Scope ANY = new Scope.Any();
  private static final Scope NEAR_WIRED = new Scope.Near(WIRED.host());

  private static Evidence reachedFrom(LocalAddress... proven) {
    return new Evidence(
        true,
        List.of("10.1.0.1"),
        Stream.of(proven).map(LocalAddress::host).collect(Collectors.toSet()),
        HOTEL.host());
  }

  @Test
  void firstNodeUsesDefaultRouteAndNeverContainerBridge() {
    Evidence routed = new Evidence(false, List.of(), Set.of(), WIFI.host());
    Evidence unrouted = new Evidence(false, List.of(), Set.of(), null);
    assertThat(AddressPolicy.select(ANY, List.of(WIRED, WIFI), WIRED, routed)).contains(WIFI);
    assertThat(AddressPolicy.select(ANY, List.of(DOCKER, WIRED), null, unrouted)).contains(WIRED);
    assertThat(AddressPolicy.select(ANY, List.of(DOCKER), null, unrouted)).isEmpty();
  }

  @Test
  void keepsAddressUnlessOnlyAnotherReachesCluster() {
    List<LocalAddress> all = List.of(HOTEL, VPN, WIFI, WIRED);
    assertThat(AddressPolicy.select(ANY, all, WIRED, reachedFrom())).contains(WIRED);
    assertThat(AddressPolicy.select(ANY, all, WIRED, reachedFrom(VPN, WIRED))).contains(WIRED);
    assertThat(AddressPolicy.select(ANY, all, WIRED, reachedFrom(VPN))).contains(VPN);
  }

  @Test
  void usesAnotherNetworkOnlyIfClusterIsThere() {
    Evidence renumbered = new Evidence(true, List.of("192.168.1.1"), Set.of(), null);
    for (Scope scope : List.of(ANY, NEAR_WIRED)) {
      assertThat(AddressPolicy.select(scope, List.of(HOTEL), WIRED, reachedFrom())).isEmpty();
      assertThat(AddressPolicy.select(scope, List.of(HOTEL), WIRED, reachedFrom(HOTEL)))
          .contains(HOTEL);
      assertThat(AddressPolicy.select(scope, List.of(HOTEL), WIRED, renumbered)).contains(HOTEL);
    }
  }

  @Test
  void replacesConfiguredAddressInItsSubnetUntilItReturns() {
    assertThat(AddressPolicy.select(NEAR_WIRED, List.of(HOTEL, WIFI), null, reachedFrom()))
        .contains(WIFI);
    assertThat(AddressPolicy.select(NEAR_WIRED, List.of(WIFI, WIRED), WIFI, reachedFrom(WIFI)))
        .contains(WIRED);
  }

  @Test
  void restrictedNodeWaitsForItsNetwork() {
    for (Scope scope :
        List.of(new Scope.Near(VPN.host()), new Scope.Network(Subnet.parse("10.8.0.0/24")))) {
      assertThat(AddressPolicy.select(scope, List.of(WIRED), VPN, reachedFrom(WIRED))).isEmpty();
      assertThat(AddressPolicy.select(scope, List.of(WIRED, VPN), null, reachedFrom(WIRED)))
          .contains(VPN);
    }
  }
}
