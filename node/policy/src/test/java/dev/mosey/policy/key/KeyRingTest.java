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
  private static final int NODES = 4;
  private static final List<Step> STEPS = List.of(Step.values());

  private static KeyRing<Integer> ring(int shown, Integer... accepted) {
    return new KeyRing<>(shown, new TreeSet<>(List.of(accepted)));
  }

  @Test
  void aKeyIsAcceptedThenShownThenAlone() {
    KeyRing<Integer> both = ring(1).after(Step.ACCEPT, 2);
    assertThat(both).isEqualTo(ring(1, 1, 2));
    assertThat(both.after(Step.SHOW, 2)).isEqualTo(ring(2, 1, 2));
    assertThat(both.after(Step.SHOW, 2).after(Step.KEEP, 2)).isEqualTo(ring(2));
    assertThat(ring(1).after(Step.KEEP, 2))
        .as("a node that missed the earlier steps")
        .isEqualTo(ring(2));
  }

  @Test
  void aNodeNeverGoesBackToAnOlderKey() {
    assertThat(ring(2, 1, 2).after(Step.SHOW, 1)).isEqualTo(ring(2, 1, 2));
    assertThat(ring(3, 1, 2, 3).after(Step.KEEP, 2)).isEqualTo(ring(3, 2, 3));
    assertThatThrownBy(() -> ring(2).after(Step.ACCEPT, 1))
        .hasMessage("a newer cluster key is already in use");
  }

  @Test
  void whatWasBegunIsFinishedWithTheSameKey() {
    assertThat(KeyRing.begun(List.of(Set.of(1), Set.of(1)))).isEmpty();
    assertThat(KeyRing.begun(List.of(Set.of(1), Set.of(1, 2)))).contains(2);
    assertThat(KeyRing.begun(List.of(Set.of(2), Set.of(1, 2)))).contains(2);
  }

  /**
   * Drives a key rotation. Nodes apply a step in any order, but all of them before the next step.
   */
  private static final class Driver {
    final int key;
    final List<Integer> left = new ArrayList<>();
    int step = -1;

    Driver(int key) {
      this.key = key;
    }
  }

  /** Rotations run concurrently, are abandoned midway, or complete an abandoned rotation. */
  @Property(seed = "1")
  void everyNodeAcceptsWhatAnyOtherShowsAtEveryMoment(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    List<KeyRing<Integer>> nodes = new ArrayList<>();
    for (int i = 0; i < NODES; i++) {
      nodes.add(ring(0));
    }
    Set<Integer> made = new HashSet<>(Set.of(0));
    List<Driver> drivers = new ArrayList<>();
    for (int event = 0; event < 200; event++) {
      if (drivers.isEmpty() || random.nextInt(20) == 0) {
        drivers.add(new Driver(key(nodes, made, random)));
      }
      Driver driver = drivers.get(random.nextInt(drivers.size()));
      if (random.nextInt(40) == 0 || !goesOn(driver, nodes, random)) {
        drivers.remove(driver);
      }
      check(nodes);
    }
    Driver last = new Driver(key(nodes, made, random));
    while (goesOn(last, nodes, random)) {
      check(nodes);
    }
    assertThat(nodes).containsOnly(ring(last.key));
  }

  private static int key(List<KeyRing<Integer>> nodes, Set<Integer> made, SplittableRandom random) {
    Optional<Integer> begun =
        KeyRing.begun(nodes.stream().<NavigableSet<Integer>>map(KeyRing::accepted).toList());
    if (begun.isPresent()) {
      return begun.get();
    }
    // With clock skew, the new key may be older than a key generated concurrently on another node.
    int key = nodes.getFirst().shown() + 1 + random.nextInt(3);
    while (!made.add(key)) {
      key++;
    }
    return key;
  }

  /**
   * Applies the current step to one node. Returns false if the rotation is complete or was
   * rejected.
   */
  private static boolean goesOn(
      Driver driver, List<KeyRing<Integer>> nodes, SplittableRandom random) {
    if (driver.left.isEmpty()) {
      driver.step++;
      driver.left.addAll(Arrays.asList(0, 1, 2, 3));
    }
    if (driver.step == STEPS.size()) {
      return false;
    }
    int node = driver.left.remove(random.nextInt(driver.left.size()));
    try {
      nodes.set(node, nodes.get(node).after(STEPS.get(driver.step), driver.key));
      return true;
    } catch (IllegalStateException laterKeyIsShown) {
      return false;
    }
  }

  private static void check(List<KeyRing<Integer>> nodes) {
    for (KeyRing<Integer> one : nodes) {
      for (KeyRing<Integer> other : nodes) {
        assertThat(other.accepted()).contains(one.shown());
      }
    }
  }
}
