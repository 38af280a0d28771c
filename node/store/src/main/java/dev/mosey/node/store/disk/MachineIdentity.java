package dev.mosey.node.store.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Distinguishes a renamed machine from a clone of its disk, which has the same machine ID.
 *
 * @param hardware the permanent MAC addresses of the built-in network devices; empty in a container
 */
public record MachineIdentity(String hostName, Set<String> hardware) {
  private static final String NET_ADDR_PERM = "0";

  /** Describes this machine. */
  public static MachineIdentity current() {
    return new MachineIdentity(hostNameNow(), hardwareIn(Path.of("/sys/class/net")));
  }

  /** Returns the kernel's host name. */
  public static String hostNameNow() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return "localhost";
    }
  }

  static Set<String> hardwareIn(Path interfaces) {
    try (Stream<Path> devices = Files.list(interfaces)) {
      return devices
          .flatMap(device -> permanentAddressOf(device).stream())
          .collect(Collectors.toSet());
    } catch (IOException noSysfs) {
      return Set.of();
    }
  }

  private static Optional<String> permanentAddressOf(Path device) {
    try {
      // Docks and adapters move between machines.
      boolean isBuiltIn = !device.resolve("device").toRealPath().toString().contains("/usb");
      return isBuiltIn
              && Files.readString(device.resolve("addr_assign_type")).strip().equals(NET_ADDR_PERM)
          ? Optional.of(Files.readString(device.resolve("address")).strip())
          : Optional.empty();
    } catch (IOException virtualInterface) {
      return Optional.empty();
    }
  }

  /** True if the hardware proves that these are two machines. */
  boolean differsFrom(MachineIdentity other) {
    return !hardware.isEmpty()
        && !other.hardware.isEmpty()
        && Collections.disjoint(hardware, other.hardware);
  }

  /** True if the hardware matches or, where it is unknown, the host name. */
  boolean matches(MachineIdentity other) {
    return !Collections.disjoint(hardware, other.hardware)
        || !differsFrom(other) && hostName.equals(other.hostName);
  }
}
