package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.chaos.FaultPlan.Kind;
import dev.mosey.chaos.FaultPlan.Needs;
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
  private static final Set<Needs> ALL = EnumSet.allOf(Needs.class);
  private static final List<String> NODES = List.of("a", "b", "c", "d", "e");

  private static List<FaultPlan.Step> steps(FaultPlan plan, int count) {
    return IntStream.range(0, count).mapToObj(i -> plan.next()).toList();
  }

  @Test
  void theSameSeedIsTheSamePlan() {
    assertThat(steps(FaultPlan.lanes(7, NODES, ALL, 10).getFirst(), 50))
        .isEqualTo(steps(FaultPlan.lanes(7, NODES, ALL, 10).getFirst(), 50))
        .isNotEqualTo(steps(FaultPlan.lanes(8, NODES, ALL, 10).getFirst(), 50));
  }

  @Test
  void theLanesDivideTheKindsBetweenThemBeforeOneIsThereAgain() {
    for (long seed = 1; seed < 9; seed++) {
      List<Kind> seen = new ArrayList<>();
      for (FaultPlan plan : FaultPlan.lanes(seed, NODES, ALL, 10)) {
        steps(plan, plan.kinds()).forEach(step -> seen.add(step.kind()));
      }
      assertThat(seen).contains(Kind.HALT_AT).containsOnlyOnceElementsOf(oneLane());
      assertThat(seen).hasSize(Kind.values().length + 1);
    }
  }

  private static Set<Kind> oneLane() {
    return EnumSet.complementOf(EnumSet.of(Kind.HALT_AT));
  }

  @Test
  void oneRunOnEachStoreHaltsBeforeEachStepOfTheProtocol() {
    Set<Needs> ownDisks = EnumSet.complementOf(EnumSet.of(Needs.DATABASE));
    for (long seed = 1; seed < 9; seed++) {
      Set<String> steps = new TreeSet<>();
      for (Set<Needs> there : List.of(ownDisks, ALL)) {
        for (FaultPlan plan : FaultPlan.lanes(seed, NODES, there, 10)) {
          steps(plan, plan.kinds()).stream()
              .map(FaultPlan.Step::fault)
              .filter(Fault.HaltAt.class::isInstance)
              .forEach(halt -> steps.addAll(((Fault.HaltAt) halt).steps()));
        }
      }
      assertThat(steps).containsExactlyInAnyOrderElementsOf(FaultPlan.STEPS);
    }
  }

  @Test
  void whatTheMachineDoesNotAllowIsLeftOut() {
    for (FaultPlan plan : FaultPlan.lanes(3, NODES, EnumSet.of(Needs.NOTHING), 10)) {
      assertThat(steps(plan, 50))
          .extracting(FaultPlan.Step::kind)
          .isNotEmpty()
          .doesNotContain(
              Kind.CUT, Kind.CUT_ONE_WAY, Kind.FULL_DISK, Kind.STALLED_DISK, Kind.CRASH_DATABASE);
    }
  }

  @Test
  void withShortLeasesFaultsAreShorterAndStillOutlastThem() {
    List<Long> millis =
        steps(FaultPlan.lanes(3, NODES, ALL, 2).getFirst(), 400).stream()
            .map(FaultPlan.Step::fault)
            .filter(Fault.KillDaemon.class::isInstance)
            .map(kill -> ((Fault.KillDaemon) kill).downMillis())
            .toList();
    assertThat(millis).allMatch(down -> down < 4_500).anyMatch(down -> down > 3_000);
  }

  @Test
  void aCutIsBetweenSomeAndOthers() {
    FaultPlan.lanes(3, NODES, ALL, 10).stream()
        .flatMap(plan -> steps(plan, 200).stream())
        .map(FaultPlan.Step::fault)
        .filter(Fault.Cut.class::isInstance)
        .forEach(cut -> assertThat(((Fault.Cut) cut).from()).hasSizeBetween(1, 4));
  }

  @Test
  void whatIsWrongOnTheCommandLineIsSaid() {
    assertThat(options("--seed", "5", "--minutes", "0.5"))
        .satisfies(options -> assertThat(options.seed()).isEqualTo(5))
        .satisfies(options -> assertThat(options.minutes()).isEqualTo(0.5));
    assertThatThrownBy(() -> options("--minutes", "soon"))
        .hasMessage("--minutes takes a number from 0.1 to 10000.0, not 'soon'");
    assertThatThrownBy(() -> options("--without", "luck"))
        .hasMessage("invalid value 'luck' for --without: expected one of leases, sync, cut-back");
  }

  private static ChaosOptions options(String... words) {
    return ChaosOptions.of(Path.of("/d"), Parser.parse(ChaosOptions.COMMAND, List.of(words)));
  }
}
