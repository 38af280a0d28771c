package dev.mosey.node.kernel;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Reads a machine's batteries and chargers from sysfs. Blocks.
 *
 * @param root {@code /} except in tests
 */
@NullMarked
public record PowerSupplies(Path root) {
  /** True for a laptop. The battery of a mouse does not count. */
  public boolean hasBattery() {
    return supplies().anyMatch(supply -> read(supply, "type").equals("Battery"));
  }

  /** True if the machine has a battery, and no charger is connected. */
  public boolean isOnBattery() {
    return hasBattery()
        && supplies()
            .noneMatch(supply ->
                !read(supply, "type").equals("Battery") && read(supply, "online").matches("[12]"));
  }

  private Stream<File> supplies() {
    File[] supplies = root.resolve("sys/class/power_supply").toFile().listFiles();
    return Stream.ofNullable(supplies)
        .flatMap(Stream::of)
        .filter(supply -> !read(supply, "scope").equals("Device"));
  }

  private static String read(File supply, String attribute) {
    try {
      return Files.readString(supply.toPath().resolve(attribute)).strip();
    } catch (IOException missing) {
      return "";
    }
  }
}
