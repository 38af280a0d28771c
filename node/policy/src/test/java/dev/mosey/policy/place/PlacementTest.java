package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static dev.mosey.policy.place.PlacementFixtures.GAMMA;
import static dev.mosey.policy.place.PlacementFixtures.capacity;
import static dev.mosey.policy.place.PlacementFixtures.head;
import static dev.mosey.policy.place.PlacementFixtures.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.place.Placement.Matches;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PlacementTest {
  private static final BalancePolicy POLICY = new ThresholdPolicy(Tunes.DEFAULTS);

  private static Matches match(List<QueueHead> heads, OfferedCapacity... capacities) {
    return match(heads, 1, capacities);
  }

  private static Matches match(List<QueueHead> heads, long seed, OfferedCapacity... capacities) {
    return Placement.match(
        POLICY, ALPHA, heads, List.of(capacities), 3, new SplittableRandom(seed));
  }

  private static Map<String, Integer> tasksPerNode(Matches matches) {
    return matches.assignments().stream()
        .collect(
            Collectors.toMap(
                assignment -> assignment.host().node().value(), Assignment::size, Integer::sum));
  }

  @Test
  void placesTaskOnNodeWithEarliestFinish() {
    assertThat(
            tasksPerNode(
                match(List.of(head(1, 1)), capacity("alpha", 2, 4), capacity("beta", 0.5, 4))))
        .containsExactly(Map.entry("beta", 1));
    OfferedCapacity fastNode = capacity("gamma", 0.5, 2, 4, Resources.of(4, 1_000));
    assertThat(tasksPerNode(match(List.of(head(1, 1)), capacity("beta", 0, 4), fastNode)))
        .as("twice as fast and only half busy")
        .containsExactly(Map.entry("gamma", 1));
  }

  @Test
  void breaksTiesByHomeThenRandomly() {
    for (long seed = 0; seed < 20; seed++) {
      assertThat(
              tasksPerNode(
                  match(
                      List.of(head(1, 1)), seed, capacity("alpha", 0, 4), capacity("beta", 0, 4))))
          .containsKey("alpha");
    }
    Set<String> chosenNodes = new HashSet<>();
    for (long seed = 0; seed < 20; seed++) {
      chosenNodes.addAll(
          tasksPerNode(
                  match(
                      List.of(head(1, 1)),
                      seed,
                      capacity("beta", 1, 4),
                      capacity("gamma", 1.01, 4)))
              .keySet());
    }
    assertThat(chosenNodes).containsExactlyInAnyOrder("beta", "gamma");
  }

  @Test
  void spreadsArrayInProportionToCapacity() {
    Matches matches =
        match(
            List.of(head(1, 12)),
            capacity("alpha", 0, 8),
            capacity("beta", 0, 4),
            capacity("gamma", 0, 4));
    assertThat(tasksPerNode(matches)).isEqualTo(Map.of("alpha", 6, "beta", 3, "gamma", 3));
    assertThat(matches.assignments())
        .hasSize(3)
        .allMatch(assignment -> assignment.tasks().size() == 1);
    assertThat(matches.blockedHeads()).isEmpty();
  }

  /** Returns a freshly probed host with eight cores, on which at most one task runs. */
  private static OfferedCapacity probedHost(String name, int reservedCores, int busyCores) {
    int running = Math.min(1, reservedCores);
    Resources free = Resources.of(8 - reservedCores, 10_000);
    NodeState state =
        new NodeState(
            new HostId(NodeName.of(name), 7),
            busyCores / 8.0,
            1,
            8,
            8,
            running,
            free,
            16_000,
            16_000,
            true,
            0,
            60_000);
    return new OfferedCapacity(state, 8 - running, free, 0);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "multi-core task takes the fuller host, 1, 2, 1, 1, 1",
    "single-core task joins a multi-core task, 1, 1, 4, 4, 1",
    "single-core tasks alone are spread, 1, 1, 1, 1, 0",
    "task without a core request is spread, 1, 0, 4, 4, 0",
    "external load outweighs packing, 1, 2, 4, 8, 0",
    "array fills the fuller host first, 4, 2, 2, 2, 3",
    "array fills only idle cores, 4, 2, 2, 6, 1",
    "array that exceeds the idle cores is spread, 6, 2, 2, 6, 3",
  })
  void packsTasksThatReserveCores(
      String name, int tasks, int cores, int reservedOnBeta, int busyOnBeta, int expectedOnBeta) {
    Matches matches =
        match(
            List.of(head(1, tasks, Resources.of(cores, 0))),
            probedHost("alpha", 0, 0),
            probedHost("beta", reservedOnBeta, busyOnBeta));
    assertThat(tasksPerNode(matches).getOrDefault("beta", 0)).as(name).isEqualTo(expectedOnBeta);
    assertThat(matches.blockedHeads()).isEmpty();
  }

  @Test
  void spreadsThreeTasksOverThreeIdleNodes() {
    assertThat(
            tasksPerNode(
                match(
                    List.of(head(1, 3)),
                    capacity("alpha", 0, 8),
                    capacity("beta", 0, 8),
                    capacity("gamma", 0, 8))))
        .isEqualTo(Map.of("alpha", 1, "beta", 1, "gamma", 1));
  }

  @Test
  void fillsAllCapacityAndLeavesRestPending() {
    Matches matches = match(List.of(head(1, 100)), capacity("alpha", 0, 8), capacity("beta", 0, 4));
    assertThat(tasksPerNode(matches)).isEqualTo(Map.of("alpha", 8, "beta", 4));
    assertThat(matches.blockedHeads()).extracting(head -> head.id().number()).containsExactly(1L);
  }

  @Test
  void respectsConcurrencyLimit() {
    QueueHead head = head(1, 100);
    QueueHead limitedHead =
        new QueueHead(head.id(), head.spec(), head.tasks(), 2, 50, 0, 0, Set.of());
    assertThat(match(List.of(limitedHead), capacity("beta", 0, 8)).assignments())
        .extracting(Assignment::tasks)
        .containsExactly(List.of(new Run(0, 1)));
  }

  private static QueueHead headThatFailedOn(NodeName... nodes) {
    QueueHead head = head(1, 1);
    return new QueueHead(
        head.id(), head.spec(), head.tasks(), 1, 50, 0, 0, Set.of(), Set.of(nodes), null);
  }

  @Test
  void failedTaskWaitsForOtherNodeIfOneExists() {
    OfferedCapacity idleNode = capacity("beta", 0, 8);
    assertThat(
            tasksPerNode(match(List.of(headThatFailedOn(BETA)), idleNode, capacity("gamma", 5, 1))))
        .isEqualTo(Map.of("gamma", 1));
    assertThat(
            match(List.of(headThatFailedOn(BETA)), idleNode, capacity("gamma", 5, 0)).assignments())
        .as("gamma is only temporarily full")
        .isEmpty();
    assertThat(tasksPerNode(match(List.of(headThatFailedOn(BETA)), idleNode)))
        .as("no other node exists")
        .isEqualTo(Map.of("beta", 1));
    NodeName gamma = NodeName.of("gamma");
    assertThat(
            tasksPerNode(
                match(List.of(headThatFailedOn(BETA, gamma)), idleNode, capacity("gamma", 5, 1))))
        .as("the task failed on every node")
        .isEqualTo(Map.of("beta", 1));
  }

  @Test
  void failedTaskDoesNotWaitForNodeThatIsTooSmall() {
    OfferedCapacity smallNode = capacity("gamma", 0, 1, 8, Resources.of(8, 50));
    assertThat(
            tasksPerNode(match(List.of(headThatFailedOn(BETA)), capacity("beta", 0, 8), smallNode)))
        .isEqualTo(Map.of("beta", 1));
  }

  @Test
  void immediateStartIgnoresCapacityAndPicksBestAllowedNode() {
    QueueHead head = head(1, 1, Resources.of(2, 50_000));
    QueueHead immediateHead =
        new QueueHead(head.id(), head.spec(), head.tasks(), 1, 0, -3, 0, Set.of());
    assertThat(
            tasksPerNode(
                match(List.of(immediateHead), capacity("alpha", 5, 0), capacity("beta", 2, 0))))
        .isEqualTo(Map.of("beta", 1));
    assertThat(
            tasksPerNode(
                match(
                    List.of(
                        new QueueHead(
                            head.id(), head.spec(), head.tasks(), 1, 0, -3, 0, Set.of(BETA))),
                    capacity("alpha", 5, 0),
                    capacity("beta", 2, 0))))
        .isEqualTo(Map.of("alpha", 1));
    QueueHead urgentHead =
        new QueueHead(head.id(), head.spec(), head.tasks(), 1, 0, 0, 0, Set.of());
    assertThat(match(List.of(urgentHead), capacity("alpha", 5, 0)).assignments())
        .as("priority 0 alone still needs capacity")
        .isEmpty();
    QueueHead arrayHead = head(2, 10);
    QueueHead immediateArrayHead =
        new QueueHead(arrayHead.id(), arrayHead.spec(), arrayHead.tasks(), 10, 0, -1, 0, Set.of());
    assertThat(
            tasksPerNode(
                match(
                    List.of(immediateArrayHead), capacity("alpha", 5, 0), capacity("beta", 2, 1))))
        .isEqualTo(Map.of("alpha", 5, "beta", 5));
  }

  @Test
  void respectsNodeConstraints() {
    QueueHead onlyGamma =
        head(1, spec(Resources.NONE, List.of(GAMMA), List.of()), Set.of(), Run.of(0));
    QueueHead notAlpha =
        head(2, spec(Resources.NONE, List.of(), List.of(ALPHA)), Set.of(), Run.of(0));
    QueueHead avoidsAlphaAndGamma =
        head(3, spec(Resources.NONE, List.of(), List.of()), Set.of(ALPHA, GAMMA), Run.of(0));
    Matches matches =
        match(
            List.of(onlyGamma, notAlpha, avoidsAlphaAndGamma),
            capacity("alpha", 0, 8),
            capacity("beta", 0, 8),
            capacity("gamma", 0, 8));
    assertThat(matches.assignments())
        .extracting(assignment -> assignment.job() + " " + assignment.host().node())
        .hasSize(3)
        .contains("1 gamma", "3 beta")
        .doesNotContain("2 alpha");
  }

  @Test
  void countsResourcesAsWellAsSlots() {
    QueueHead largeHead = head(1, 4, Resources.of(Map.of("memory_mb", 400.0, "gpu", 1.0)));
    OfferedCapacity capacity =
        capacity("beta", 0, 1, 8, Resources.of(Map.of("memory_mb", 1_500.0, "gpu", 2.0)));
    assertThat(tasksPerNode(match(List.of(largeHead), capacity))).isEqualTo(Map.of("beta", 2));
    assertThat(match(List.of(largeHead), capacity("beta", 0, 8)).assignments())
        .as("no gpu")
        .isEmpty();
  }

  @Test
  void skipsOversizedJobWithBoundedLookahead() {
    List<QueueHead> heads = new ArrayList<>();
    heads.add(head(1, 1, Resources.of(64, 1)));
    for (int job = 2; job <= 9; job++) {
      heads.add(head(job, 1));
    }
    Matches matches = match(heads, capacity("beta", 0, 8));
    assertThat(matches.assignments()).extracting(Assignment::job).containsExactly(2L, 3L, 4L);
    assertThat(matches.blockedHeads()).extracting(head -> head.id().number()).containsExactly(1L);
  }

  @Test
  void memoryUsedByOtherProcessesIsNotFree() {
    QueueHead largeHead = head(1, 4, Resources.of(1, 3_000));
    OfferedCapacity capacity = capacity("beta", 0, 8);
    assertThat(capacity.free().memoryMb()).isEqualTo(10_000);
    assertThat(capacity.state().memoryFreeMb()).isEqualTo(8_000);
    assertThat(tasksPerNode(match(List.of(largeHead), capacity))).isEqualTo(Map.of("beta", 2));
    assertThat(BestNodes.choose(POLICY, List.of(capacity.state()), Resources.of(1, 9_000), 1))
        .isEmpty();
  }

  @Test
  void choosesBestNodesGreedily() {
    List<NodeState> nodes =
        List.of(capacity("alpha", 0.5, 8).state(), capacity("beta", 0, 2).state());
    assertThat(BestNodes.choose(POLICY, nodes, Resources.NONE, 3))
        .extracting(BestNodes.Choice::node)
        .containsExactly(BETA, BETA, ALPHA);
    assertThat(BestNodes.choose(POLICY, nodes, Resources.of(99, 1), 1)).isEmpty();
    assertThat(BestNodes.choose(POLICY, nodes, Resources.NONE, 1).getFirst().why())
        .isEqualTo(
            "load 0.00, 0.13 with the task; speed 1.00; 2 of 8 slots free; 8000 MiB free;"
                + " reported 1.0 s ago");
  }

  @Property(seed = "1", tries = 500)
  void neverOvercommitsOrPlacesTaskTwice(
      @ForAll @Size(max = 12) List<@IntRange(min = 1, max = 40) Integer> jobSizes,
      @ForAll @Size(max = 8) List<@IntRange(min = 0, max = 8) Integer> slots,
      @ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    List<QueueHead> heads =
        IntStream.range(0, jobSizes.size())
            .mapToObj(i ->
                head(
                    i + 1,
                    jobSizes.get(i),
                    Resources.of(random.nextInt(1, 4), random.nextInt(300))))
            .toList();
    List<OfferedCapacity> capacities =
        IntStream.range(0, slots.size())
            .mapToObj(i -> capacity("n" + i, random.nextInt(4), slots.get(i)))
            .toList();
    Matches matches = Placement.match(POLICY, ALPHA, heads, capacities, 100, random);
    Map<NodeName, Resources> usedResources = new HashMap<>();
    Map<NodeName, Integer> usedSlots = new HashMap<>();
    Set<String> tasks = new HashSet<>();
    for (Assignment assignment : matches.assignments()) {
      Resources request = heads.get((int) assignment.job() - 1).spec().resources();
      for (Run range : assignment.tasks()) {
        for (int position = range.from(); position <= range.to(); position++) {
          assertThat(tasks.add(assignment.job() + "." + position)).isTrue();
          assertThat(position).isLessThan(jobSizes.get((int) assignment.job() - 1));
          usedResources.merge(assignment.host().node(), request, Resources::plus);
          usedSlots.merge(assignment.host().node(), 1, Integer::sum);
        }
      }
    }
    for (OfferedCapacity capacity : capacities) {
      NodeName name = capacity.state().name();
      assertThat(usedSlots.getOrDefault(name, 0)).isLessThanOrEqualTo(capacity.slots());
      assertThat(usedResources.getOrDefault(name, Resources.NONE).fits(capacity.free())).isTrue();
    }
    // No blocked job would still fit on any node.
    for (QueueHead head : matches.blockedHeads()) {
      for (OfferedCapacity capacity : capacities) {
        NodeName name = capacity.state().name();
        Resources remaining =
            capacity.free().minus(usedResources.getOrDefault(name, Resources.NONE));
        boolean fits =
            usedSlots.getOrDefault(name, 0) < capacity.slots()
                && head.spec().resources().fits(remaining);
        assertThat(fits).as("%s on %s", head.id(), name).isFalse();
      }
    }
  }

  private static final Resources ONE_CORE = Resources.of(1, 0);

  private static OfferedCapacity withPrefetch(String name, int slots, int prefetchSlots) {
    OfferedCapacity capacity = capacity(name, 0, slots);
    return new OfferedCapacity(capacity.state(), slots, capacity.free(), prefetchSlots);
  }

  @Test
  void prefersFreeSlotsOverPrefetch() {
    Matches matches =
        match(
            List.of(head(1, 3, ONE_CORE)),
            withPrefetch("alpha", 0, 10),
            withPrefetch("beta", 3, 0));
    assertThat(tasksPerNode(matches)).containsExactly(Map.entry("beta", 3));
  }

  @Test
  void spreadsExcessTasksOverPrefetchQueues() {
    Matches matches =
        match(
            List.of(head(1, 9, ONE_CORE)), withPrefetch("alpha", 1, 4), withPrefetch("beta", 0, 2));
    assertThat(tasksPerNode(matches)).containsOnly(Map.entry("alpha", 5), Map.entry("beta", 2));
    assertThat(matches.blockedHeads()).hasSize(1);
    List<Integer> positions =
        matches.assignments().stream()
            .flatMap(assignment -> assignment.tasks().stream())
            .flatMap(range -> IntStream.rangeClosed(range.from(), range.to()).boxed())
            .toList();
    assertThat(positions).as("each task is placed once").doesNotHaveDuplicates().hasSize(7);
  }

  @Test
  void doesNotPrefetchTaskWithLargeMemoryRequest() {
    Resources large = Resources.of(1, 2_000);
    assertThat(match(List.of(head(1, 2, large)), withPrefetch("alpha", 0, 10)).assignments())
        .isEmpty();
  }

  @Test
  void prefetchesLabelledTasksOnlyToHostsWithLabel() {
    Matches matches =
        match(
            List.of(head(1, 9, Resources.of(1, 0).withLabels(List.of("live"), 1))),
            withPrefetch("alpha", 0, 10),
            withLabel(withPrefetch("beta", 0, 4), "live"));
    assertThat(tasksPerNode(matches)).containsOnly(Map.entry("beta", 4));
  }

  private static OfferedCapacity withLabel(OfferedCapacity capacity, String label) {
    Resources resources = Resources.NONE.withLabels(List.of(label), Resources.PLENTY);
    return new OfferedCapacity(
        capacity.state().withTotalResources(resources),
        capacity.slots(),
        capacity.free(),
        capacity.prefetchSlots());
  }

  private static QueueHead headWithLabel(
      String label, int tasks, Set<NodeName> failedNodes, long rank) {
    QueueHead head = head(1, tasks, Resources.of(1, 100).withLabels(List.of(label), 1));
    return new QueueHead(
        head.id(), head.spec(), head.tasks(), tasks, 0, rank, 0, Set.of(), failedNodes, null);
  }

  private static OfferedCapacity withCompatibility(
      OfferedCapacity capacity, MachineCompatibility compatibility) {
    Resources resources = Resources.of(compatibility.toResources());
    return new OfferedCapacity(
        capacity.state().withTotalResources(resources),
        capacity.slots(),
        capacity.free(),
        capacity.prefetchSlots());
  }

  private static QueueHead headRequiring(
      MachineCompatibility compatibility, NodeName... failedNodes) {
    QueueHead head = head(1, 1);
    return new QueueHead(
        head.id(),
        head.spec(),
        head.tasks(),
        1,
        50,
        0,
        0,
        Set.of(),
        Set.of(failedNodes),
        compatibility);
  }

  @Test
  void placesCheckpointedTaskOnlyOnCompatibleNodes() {
    MachineCompatibility compatibility = new MachineCompatibility(7, "debian-glibc-2.36", "abc", 0);
    OfferedCapacity olderCpuNode =
        withCompatibility(
            capacity("alpha", 0, 8),
            new MachineCompatibility(3, compatibility.library(), "abc", 0));
    OfferedCapacity otherLibcNode =
        withCompatibility(
            capacity("beta", 0, 8), new MachineCompatibility(7, "debian-glibc-2.41", "abc", 0));
    OfferedCapacity compatibleNode = withCompatibility(capacity("gamma", 5, 1), compatibility);
    assertThat(
            tasksPerNode(
                match(
                    List.of(headRequiring(compatibility)),
                    olderCpuNode,
                    otherLibcNode,
                    compatibleNode)))
        .isEqualTo(Map.of("gamma", 1));
    assertThat(
            match(List.of(headRequiring(compatibility)), olderCpuNode, otherLibcNode).assignments())
        .isEmpty();
    assertThat(
            tasksPerNode(
                match(
                    List.of(headRequiring(compatibility, GAMMA)),
                    olderCpuNode,
                    otherLibcNode,
                    compatibleNode)))
        .as("the task failed on the only compatible node")
        .isEqualTo(Map.of("gamma", 1));
    assertThat(
            tasksPerNode(
                match(
                    List.of(headRequiring(compatibility)),
                    olderCpuNode,
                    otherLibcNode,
                    capacity("delta", 9, 1))))
        .as("a node of unknown compatibility is tried")
        .isEqualTo(Map.of("delta", 1));
  }

  @Test
  void reservesOnlyOnCompatibleNodes() {
    MachineCompatibility compatibility = new MachineCompatibility(7, "debian-glibc-2.36", "abc", 0);
    OfferedCapacity olderCpuNode =
        withCompatibility(
            capacity("alpha", 0, 3),
            new MachineCompatibility(3, compatibility.library(), "abc", 0));
    OfferedCapacity compatibleNode = withCompatibility(capacity("gamma", 5, 1), compatibility);
    QueueHead small = headRequiring(compatibility);
    QueueHead large =
        new QueueHead(
            small.id(),
            spec(Resources.of(4, 100), List.of(), List.of()),
            small.tasks(),
            1,
            50,
            0,
            0,
            Set.of(),
            Set.of(),
            compatibility);
    assertThat(
            new ReservationRequests()
                .nextRequest(ALPHA, List.of(large), List.of(olderCpuNode, compatibleNode)))
        .map(PlacementFixtures::onlyHost)
        .contains(GAMMA);
  }

  @Test
  void respectsLabelsEvenForImmediateStart() {
    OfferedCapacity idleNode = capacity("alpha", 0, 8);
    OfferedCapacity busyNode = withLabel(capacity("beta", 5, 4), "ssd");
    assertThat(
            tasksPerNode(match(List.of(headWithLabel("ssd", 9, Set.of(), 0)), idleNode, busyNode)))
        .isEqualTo(Map.of("beta", 4));
    assertThat(
            tasksPerNode(match(List.of(headWithLabel("ssd", 9, Set.of(), -3)), idleNode, busyNode)))
        .as("immediate start")
        .isEqualTo(Map.of("beta", 9));
    assertThat(
            match(List.of(headWithLabel("gpu", 1, Set.of(), -3)), idleNode, busyNode).assignments())
        .isEmpty();
  }

  @Test
  void failedTaskDoesNotWaitForNodeWithoutLabel() {
    QueueHead failedHead = headWithLabel("ssd", 1, Set.of(BETA), 0);
    assertThat(
            tasksPerNode(
                match(
                    List.of(failedHead),
                    capacity("alpha", 0, 8),
                    withLabel(capacity("beta", 5, 4), "ssd"))))
        .isEqualTo(Map.of("beta", 1));
  }

  @Test
  void roundRobinRotatesWithinAnArray() {
    BalancePolicy policy =
        BalancePolicy.of(Tunes.DEFAULTS.with(Map.of("policy", "round-robin"), ALPHA));
    List<OfferedCapacity> nodes =
        List.of(capacity("alpha", 0, 4), capacity("beta", 0, 4), capacity("gamma", 0, 4));
    Set<String> hosts = new HashSet<>();
    for (int position = 0; position < 3; position++) {
      QueueHead next = head(1, head(1, 1).spec(), Set.of(), new Run(position, position));
      hosts.addAll(
          tasksPerNode(
                  Placement.match(policy, ALPHA, List.of(next), nodes, 3, new SplittableRandom(1)))
              .keySet());
    }
    assertThat(hosts).hasSize(3);
  }

  @Test
  void doesNotPrefetchArrayWithFailureLimit() {
    JobSpec spec =
        head(1, 9, ONE_CORE).spec().toBuilder().options(JobOptions.NONE.withFailuresMax(3)).build();
    Matches matches =
        match(List.of(head(1, spec, Set.of(), new Run(0, 8))), withPrefetch("alpha", 1, 4));
    assertThat(tasksPerNode(matches)).containsOnly(Map.entry("alpha", 1));
  }
}
