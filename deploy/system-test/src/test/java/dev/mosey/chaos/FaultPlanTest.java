package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.chaos.FaultPlan.Kind;
import dev.mosey.chaos.FaultPlan.Requirement;
import dev.mosey.protocol.option.Parser;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FaultPlanTest {
  private static final Set<Requirement> ALL_CAPABILITIES = EnumSet.allOf(Requirement.class);
  private static final List<String> NODES = List.of("a", "b", "c", "d", "e");

  private static List<FaultPlan.Step> steps(FaultPlan plan, int count) {
    return IntStream.range(0, count).mapToObj(i -> plan.next()).toList();
  }

  @Test
  void sameSeedProducesSamePlan() {
    assertThat(steps(FaultPlan.createLanes(7, NODES, ALL_CAPABILITIES, 10).getFirst(), 50))
        .isEqualTo(steps(FaultPlan.createLanes(7, NODES, ALL_CAPABILITIES, 10).getFirst(), 50))
        .isNotEqualTo(steps(FaultPlan.createLanes(8, NODES, ALL_CAPABILITIES, 10).getFirst(), 50));
  }

  @Test
  void lanesCoverEveryFaultKindBeforeRepeating() {
    for (long seed = 1; seed < 9; seed++) {
      List<Kind> kinds = new ArrayList<>();
      for (FaultPlan plan : FaultPlan.createLanes(seed, NODES, ALL_CAPABILITIES, 10)) {
        steps(plan, plan.firstRoundSize()).forEach(step -> kinds.add(step.kind()));
      }
      assertThat(kinds).contains(Kind.HALT_AT).containsOnlyOnceElementsOf(singleLaneKinds());
      assertThat(kinds).hasSize(Kind.values().length + 1);
    }
  }

  private static Set<Kind> singleLaneKinds() {
    return EnumSet.complementOf(EnumSet.of(Kind.HALT_AT));
  }

  @Test
  void oneRunPerStoreHaltsBeforeEveryProtocolStep() {
    Set<Requirement> withoutDatabase = EnumSet.complementOf(EnumSet.of(Requirement.DATABASE));
    for (long seed = 1; seed < 9; seed++) {
      Set<String> steps = new TreeSet<>();
      for (Set<Requirement> capabilities : List.of(withoutDatabase, ALL_CAPABILITIES)) {
        for (FaultPlan plan : FaultPlan.createLanes(seed, NODES, capabilities, 10)) {
          steps(plan, plan.firstRoundSize()).stream()
              .map(FaultPlan.Step::fault)
              .filter(Fault.HaltAt.class::isInstance)
              .forEach(halt -> steps.addAll(((Fault.HaltAt) halt).steps()));
        }
      }
      assertThat(steps).containsExactlyInAnyOrderElementsOf(FaultPlan.HALT_STEPS);
    }
  }

  @Test
  void omitsFaultsThatMachineDoesNotSupport() {
    for (FaultPlan plan : FaultPlan.createLanes(3, NODES, EnumSet.of(Requirement.NOTHING), 10)) {
      assertThat(steps(plan, 50))
          .extracting(FaultPlan.Step::kind)
          .isNotEmpty()
          .doesNotContain(
              Kind.CUT, Kind.CUT_ONE_WAY, Kind.FULL_DISK, Kind.STALLED_DISK, Kind.CRASH_DATABASE);
    }
  }

  @Test
  void downtimeScalesWithShortLeaseAndCanExceedLease() {
    List<Long> downtimesMillis =
        steps(FaultPlan.createLanes(3, NODES, ALL_CAPABILITIES, 2).getFirst(), 400).stream()
            .filter(step -> step.kind() == Kind.KILL_DAEMON)
            .map(FaultPlan.Step::fault)
            .map(kill -> ((Fault.KillDaemon) kill).downMillis())
            .toList();
    assertThat(downtimesMillis)
        .allMatch(downMillis -> downMillis < 4_500)
        .anyMatch(downMillis -> downMillis > 3_000);
  }

  @Test
  void partitionHasNodesOnBothSides() {
    FaultPlan.createLanes(3, NODES, ALL_CAPABILITIES, 10).stream()
        .flatMap(plan -> steps(plan, 200).stream())
        .map(FaultPlan.Step::fault)
        .filter(Fault.Partition.class::isInstance)
        .forEach(
            partition -> assertThat(((Fault.Partition) partition).from()).hasSizeBetween(1, 4));
  }

  @Test
  void parsesOptionsAndReportsInvalidValues() {
    assertThat(options("--seed", "5", "--minutes", "0.5"))
        .satisfies(options -> assertThat(options.seed()).isEqualTo(5))
        .satisfies(options -> assertThat(options.minutes()).isEqualTo(0.5));
    assertThatThrownBy(() -> options("--minutes", "soon"))
        .hasMessage("--minutes takes a number from 0.1 to 10000.0, not 'soon'");
    assertThatThrownBy(() -> options("--without", "luck"))
        .hasMessage("invalid value 'luck' for --without: expected one of leases, sync, cut-back");
  }

  private static ChaosOptions options(String... arguments) {
    return ChaosOptions.of(Path.of("/d"), Parser.parse(ChaosOptions.COMMAND, List.of(arguments)));
  }
}
