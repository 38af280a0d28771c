package dev.mosey.policy.address;

import dev.mosey.protocol.id.Subnet;
import java.util.regex.Pattern;

/** An IP address of one of this machine's network interfaces. */
public record LocalAddress(String host, int prefixLength, String interfaceName) {
  private static final Pattern GUEST_BRIDGE =
      Pattern.compile(
          "(docker|virbr|lxcbr|lxdbr|incusbr|podman|cni|vboxnet|vmnet).*|br-[0-9a-f]{12}");

  /** Returns the directly connected network. */
  public Subnet subnet() {
    return new Subnet(host, prefixLength);
  }

  boolean sharesSubnetWith(LocalAddress other) {
    return prefixLength == other.prefixLength && subnet().contains(other.host);
  }

  boolean sharesInterfaceAndFamilyWith(LocalAddress other) {
    return interfaceName.equals(other.interfaceName)
        && host.contains(":") == other.host.contains(":");
  }

  /** True if the interface leads only to this machine's containers or virtual machines. */
  boolean isGuestBridge() {
    return GUEST_BRIDGE.matcher(interfaceName).matches();
  }
}
