package dev.mosey.node.store.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FormerNameTest {
  private static final NodeName PC1 = NodeName.of("pc1");
  private static final MachineIdentity ORIGINAL = new MachineIdentity("pc1", Set.of("a"));
  private static final MachineIdentity RENAMED = new MachineIdentity("box", Set.of("a", "b"));
  private static final MachineIdentity CLONE = new MachineIdentity("box", Set.of("c"));

  @TempDir Path state;

  private DataDirectory open(String name) {
    return DataDirectory.open(
        state.resolve(name), NodeName.of(name), new StoreSettings.Space(0, 0, 0, 0), new Random(1));
  }

  private Optional<NodeName> nameOn(MachineIdentity machine) {
    return FormerName.beside(state.resolve(machine.hostName()), machine);
  }

  @Test
  void renamedMachineKeepsNameButCloneDoesNot() {
    try (DataDirectory directory = open("pc1")) {
      directory.recordMachine(ORIGINAL, true);
      assertThat(nameOn(RENAMED)).as("while the node runs").isEmpty();
    }
    assertThat(nameOn(RENAMED)).contains(PC1);
    assertThat(FormerName.inDirectory(state.resolve("pc1"), RENAMED)).contains(PC1);
    assertThat(nameOn(CLONE)).isEmpty();
  }

  @Test
  void findsDirectoryOfOlderVersionUnlessNewNameHasOne() {
    open("pc1").close();
    assertThat(nameOn(RENAMED)).contains(PC1);
    open("box").close();
    assertThat(nameOn(RENAMED)).isEmpty();
  }

  @Test
  void ignoresExplicitlyNamedNodesAndOtherMachinesDirectories() throws IOException {
    try (DataDirectory directory = open("fast")) {
      directory.recordMachine(ORIGINAL, false);
    }
    open("alpha").close();
    Files.createFile(state.resolve("alpha.started"));
    try (DataDirectory directory = open("pc1")) {
      directory.file("identity").writeText(directory.identity().withLocation("other").toText());
    }
    assertThat(nameOn(RENAMED)).isEmpty();
  }

  @Test
  void cloneCountsAsRelocatedUntilAdmitted() {
    try (DataDirectory directory = open("pc1")) {
      directory.recordMachine(ORIGINAL, true);
      directory.recordMachine(RENAMED, true);
      assertThat(directory.isRelocated()).isFalse();
      directory.recordMachine(CLONE, true);
      assertThat(directory.isRelocated()).isTrue();
      directory.confirmLocation();
      directory.recordMachine(CLONE, true);
      assertThat(directory.isRelocated()).isFalse();
    }
  }

  @Test
  void hardwareOmitsVirtualRandomizedAndUsbDevices() throws IOException {
    for (String name : List.of("eth0", "wlan0", "usb0", "docker0")) {
      Path device = Files.createDirectory(state.resolve(name));
      Files.writeString(device.resolve("address"), name + "\n");
      Files.writeString(device.resolve("addr_assign_type"), name.equals("wlan0") ? "3\n" : "0\n");
      Files.createDirectory(device.resolve(name.equals("docker0") ? "bridge" : "device"));
    }
    assertThat(MachineIdentity.hardwareIn(state)).containsExactly("eth0");
  }
}
