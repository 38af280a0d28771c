package dev.mosey.node.power;

import dev.mosey.protocol.wire.WakeTarget;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HexFormat;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** Finds the network card through which this machine can be woken, and wakes others. Blocks. */
@NullMarked
public final class WakeOnLan {
  /** The discard port. The card inspects only the payload. */
  private static final int PORT = 9;

  private static final int MAC_BYTES = 6;
  private static final int MAC_REPEATS = 16;
  private static final int PACKETS = 3;
  private static final HexFormat MAC_FORMAT = HexFormat.ofDelimiter(":");

  private WakeOnLan() {}

  /** Describes the card with this node's address, unless it has no IPv4 subnet. */
  public static Optional<WakeTarget> findTarget(String host, long memoryMb) throws IOException {
    NetworkInterface card = NetworkInterface.getByInetAddress(InetAddress.getByName(host));
    byte[] mac = card == null ? null : card.getHardwareAddress();
    if (card == null || mac == null || mac.length != MAC_BYTES) {
      return Optional.empty();
    }
    return broadcastAddresses(card)
        .findFirst()
        .map(broadcast ->
            new WakeTarget(
                MAC_FORMAT.formatHex(mac),
                broadcast.getHostAddress(),
                memoryMb,
                /* asleep= */ false));
  }

  /** Broadcasts the magic packet. Returns false if this machine is not on the target's subnet. */
  public static boolean send(WakeTarget target) throws IOException {
    Optional<InetAddress> subnet =
        NetworkInterface.networkInterfaces()
            .flatMap(WakeOnLan::broadcastAddresses)
            .filter(address -> address.getHostAddress().equals(target.broadcast()))
            .findFirst();
    if (subnet.isEmpty()) {
      return false;
    }
    byte[] payload =
        MAC_FORMAT.parseHex(
            "ff:".repeat(MAC_BYTES)
                + String.join(":", Collections.nCopies(MAC_REPEATS, target.mac())));
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.setBroadcast(true);
      for (int i = 0; i < PACKETS; i++) {
        socket.send(new DatagramPacket(payload, payload.length, subnet.get(), PORT));
      }
    }
    return true;
  }

  /** Computes the addresses, because an interface need not have them configured. */
  private static Stream<InetAddress> broadcastAddresses(NetworkInterface card) {
    return card.getInterfaceAddresses().stream()
        .filter(address ->
            address.getAddress() instanceof Inet4Address
                && !address.getAddress().isLoopbackAddress()
                && address.getNetworkPrefixLength() < Integer.SIZE - 1)
        .map(address ->
            ByteBuffer.wrap(address.getAddress().getAddress()).getInt()
                | (-1 >>> address.getNetworkPrefixLength()))
        .map(bits -> Inet4Address.ofPosixLiteral(Integer.toUnsignedString(bits)));
  }
}
