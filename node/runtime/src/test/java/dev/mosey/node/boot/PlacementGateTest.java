package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.StoreSettings;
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
  private int placementStarts;

  private DataDirectory open(String name) {
    return DataDirectory.open(parent.resolve(name), NodeName.of("alpha"), SPACE, new Random(1));
  }

  private PlacementGate gate(DataDirectory directory) {
    placementStarts = 0;
    return new PlacementGate(directory, () -> placementStarts++);
  }

  @BeforeEach
  void copyUsedDataDirectory() throws IOException {
    open("original").close();
    Files.createDirectory(parent.resolve("copy"));
    Files.copy(parent.resolve("original/identity"), parent.resolve("copy/identity"));
  }

  @Test
  void opensImmediatelyForUnmovedDirectory() {
    try (DataDirectory original = open("original")) {
      PlacementGate gate = gate(original);
      assertThat(placementStarts).isEqualTo(1);
      gate.onMembershipChanged(true);
      assertThat(placementStarts).isEqualTo(1);
    }
  }

  @Test
  void staysClosedForCopyThatNeverJoins() {
    for (int start = 0; start < 3; start++) {
      try (DataDirectory copy = open("copy")) {
        gate(copy).onMembershipChanged(false);
        assertThat(placementStarts).isZero();
      }
    }
  }

  @Test
  void movedDirectoryWaitsForMembershipOnlyOnce() {
    try (DataDirectory moved = open("copy")) {
      PlacementGate gate = gate(moved);
      gate.onMembershipChanged(true);
      gate.onMembershipChanged(false);
      gate.onMembershipChanged(true);
      assertThat(placementStarts).isEqualTo(1);
    }
    try (DataDirectory reopened = open("copy")) {
      gate(reopened);
      assertThat(placementStarts).isEqualTo(1);
    }
  }

  @Test
  void treatsDirectoryOfOlderVersionAsUnmoved() throws IOException {
    Path identity = parent.resolve("copy/identity");
    try (DataDirectory first = open("copy")) {
      String identityText = first.file("identity").readText().orElseThrow();
      first.file("identity").writeText(identityText.replaceAll("place=.*\n", ""));
    }
    assertThat(identity).content().doesNotContain("place=");
    try (DataDirectory reopened = open("copy")) {
      gate(reopened);
      assertThat(placementStarts).isEqualTo(1);
    }
  }
}
