package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.DataDirectory;
import dev.mosey.node.store.StoreSettings;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class PlacementGateTest {
  private static final StoreSettings.Space SPACE = new StoreSettings.Space(1 << 20, 0, 0, 0);

  @TempDir Path parent;
  private int begun;

  private DataDirectory open(String name) {
    return DataDirectory.open(parent.resolve(name), NodeName.of("alpha"), SPACE, new Random(1));
  }

  private PlacementGate gate(DataDirectory directory) {
    begun = 0;
    return new PlacementGate(directory, () -> begun++);
  }

  @BeforeEach
  void copyADirectoryThatWasInUse() throws IOException {
    open("original").close();
    Files.createDirectory(parent.resolve("copy"));
    Files.copy(parent.resolve("original/identity"), parent.resolve("copy/identity"));
  }

  @Test
  void whatWaitsIsPlacedAtOnceWhereTheDirectoryWasBefore() {
    try (DataDirectory original = open("original")) {
      PlacementGate gate = gate(original);
      assertThat(begun).isEqualTo(1);
      gate.membership(true);
      assertThat(begun).isEqualTo(1);
    }
  }

  @Test
  void aCopyPlacesNothingHoweverOftenItIsStartedAndRefused() {
    for (int start = 0; start < 3; start++) {
      try (DataDirectory copy = open("copy")) {
        gate(copy).membership(false);
        assertThat(begun).isZero();
      }
    }
  }

  @Test
  void whatWasMovedPlacesOnceItsNodeIsAMemberAndFromThenOnAtOnce() {
    try (DataDirectory moved = open("copy")) {
      PlacementGate gate = gate(moved);
      gate.membership(true);
      gate.membership(false);
      gate.membership(true);
      assertThat(begun).isEqualTo(1);
    }
    try (DataDirectory again = open("copy")) {
      gate(again);
      assertThat(begun).isEqualTo(1);
    }
  }

  @Test
  void aDirectoryOfAnOlderVersionIsWhereItBelongs() throws IOException {
    Path identity = parent.resolve("copy/identity");
    try (DataDirectory first = open("copy")) {
      String old = first.file("identity").readText().orElseThrow();
      first.file("identity").writeText(old.replaceAll("place=.*\n", ""));
    }
    assertThat(identity).content().doesNotContain("place=");
    try (DataDirectory opened = open("copy")) {
      gate(opened);
      assertThat(begun).isEqualTo(1);
    }
  }
}
