package dev.mosey.policy.key;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.key.KeyRing.Step;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Keys are integers in this test, and a larger key is newer. */
class KeyRingTest {
  private static final int NODE_COUNT = 4;
  private static final List<Step> STEPS = List.of(Step.values());

  private static KeyRing<Integer> ring(int activeKey, Integer... acceptedKeys) {
    return new KeyRing<>(activeKey, new TreeSet<>(List.of(acceptedKeys)));
  }

  @Test
  void rotationAcceptsNewKeyThenActivatesThenRetiresOldKey() {
    KeyRing<Integer> twoKeyRing = ring(1).apply(Step.ACCEPT, 2);
    assertThat(twoKeyRing).isEqualTo(ring(1, 1, 2));
    assertThat(twoKeyRing.apply(Step.SHOW, 2)).isEqualTo(ring(2, 1, 2));
    assertThat(twoKeyRing.apply(Step.SHOW, 2).apply(Step.KEEP, 2)).isEqualTo(ring(2));
    assertThat(ring(1).apply(Step.KEEP, 2))
        .as("a node that missed the earlier steps")
        .isEqualTo(ring(2));
  }

  @Test
  void neverRevertsToOlderKey() {
    assertThat(ring(2, 1, 2).apply(Step.SHOW, 1)).isEqualTo(ring(2, 1, 2));
    assertThat(ring(3, 1, 2, 3).apply(Step.KEEP, 2)).isEqualTo(ring(3, 2, 3));
    assertThatThrownBy(() -> ring(2).apply(Step.ACCEPT, 1))
        .hasMessage("a newer cluster key is already in use");
  }

  @Test
  void resumesInterruptedRotationWithSameKey() {
    assertThat(KeyRing.pendingRotationKey(List.of(Set.of(1), Set.of(1)))).isEmpty();
    assertThat(KeyRing.pendingRotationKey(List.of(Set.of(1), Set.of(1, 2)))).contains(2);
    assertThat(KeyRing.pendingRotationKey(List.of(Set.of(2), Set.of(1, 2)))).contains(2);
  }

  /**
   * Drives a key rotation. Nodes apply a step in any order, but all of them before the next step.
   */
  private static final class Rotation {
    final int key;
    final List<Integer> pendingNodes = new ArrayList<>();
    int step = -1;

    Rotation(int key) {
      this.key = key;
    }
  }

  /** Rotations run concurrently, are abandoned midway, or complete an abandoned rotation. */
  @Property(seed = "1")
  void nodesAlwaysAcceptAllActiveKeys(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    List<KeyRing<Integer>> nodes = new ArrayList<>();
    for (int i = 0; i < NODE_COUNT; i++) {
      nodes.add(ring(0));
    }
    Set<Integer> generatedKeys = new HashSet<>(Set.of(0));
    List<Rotation> rotations = new ArrayList<>();
    for (int event = 0; event < 200; event++) {
      if (rotations.isEmpty() || random.nextInt(20) == 0) {
        rotations.add(new Rotation(chooseKey(nodes, generatedKeys, random)));
      }
      Rotation rotation = rotations.get(random.nextInt(rotations.size()));
      if (random.nextInt(40) == 0 || !advance(rotation, nodes, random)) {
        rotations.remove(rotation);
      }
      assertMutualTrust(nodes);
    }
    Rotation finalRotation = new Rotation(chooseKey(nodes, generatedKeys, random));
    while (advance(finalRotation, nodes, random)) {
      assertMutualTrust(nodes);
    }
    assertThat(nodes).containsOnly(ring(finalRotation.key));
  }

  private static int chooseKey(
      List<KeyRing<Integer>> nodes, Set<Integer> generatedKeys, SplittableRandom random) {
    Optional<Integer> pendingKey =
        KeyRing.pendingRotationKey(
            nodes.stream().<NavigableSet<Integer>>map(KeyRing::acceptedKeys).toList());
    if (pendingKey.isPresent()) {
      return pendingKey.get();
    }
    // With clock skew, the new key may be older than a key generated concurrently on another node.
    int key = nodes.getFirst().presentedKey() + 1 + random.nextInt(3);
    while (!generatedKeys.add(key)) {
      key++;
    }
    return key;
  }

  /**
   * Applies the current step to one node. Returns false if the rotation is complete or was
   * rejected.
   */
  private static boolean advance(
      Rotation rotation, List<KeyRing<Integer>> nodes, SplittableRandom random) {
    if (rotation.pendingNodes.isEmpty()) {
      rotation.step++;
      rotation.pendingNodes.addAll(Arrays.asList(0, 1, 2, 3));
    }
    if (rotation.step == STEPS.size()) {
      return false;
    }
    int node = rotation.pendingNodes.remove(random.nextInt(rotation.pendingNodes.size()));
    try {
      nodes.set(node, nodes.get(node).apply(STEPS.get(rotation.step), rotation.key));
      return true;
    } catch (IllegalStateException newerKeyInUse) {
      return false;
    }
  }

  private static void assertMutualTrust(List<KeyRing<Integer>> nodes) {
    for (KeyRing<Integer> sender : nodes) {
      for (KeyRing<Integer> receiver : nodes) {
        assertThat(receiver.acceptedKeys()).contains(sender.presentedKey());
      }
    }
  }
}
