package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.chaos.HistoryChecker.Promise;
import dev.mosey.chaos.HistoryChecker.Recovery;
import dev.mosey.chaos.HistoryChecker.Said;
import dev.mosey.chaos.HistoryChecker.Verdict;
import dev.mosey.chaos.HistoryChecker.Wanted;
import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import dev.mosey.chaos.WitnessLog.Word;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HistoryCheckerTest {
  private static final String ID = "alpha.1";
  private static final Wanted WANTED = new Wanted(ID, Kind.RESTART, 2, Double.NaN, 0, null);
  private static final Said DONE = said(1);

  private final List<Line> lines = new ArrayList<>();
  private final Set<String> killed = new HashSet<>();
  private final List<ReadinessMonitor.Gap> away = new ArrayList<>();
  private double clock;

  private static Said said(int incarnation) {
    return new Said("done", 0, List.of("1 of 2 by " + incarnation, "2 of 2 by " + incarnation));
  }

  /**
   * Appends events of one attempt to the witness log. Each call counts steps from the beginning.
   */
  private HistoryCheckerTest wrote(int incarnation, Word... words) {
    int step = 0;
    for (Word word : words) {
      step += word == Word.STEP ? 1 : 0;
      lines.add(new Line(++clock, word, ID, incarnation, "beta", step));
    }
    return this;
  }

  private HistoryCheckerTest complete(int incarnation) {
    return wrote(incarnation, Word.START, Word.STEP, Word.STEP, Word.END);
  }

  private HistoryChecker.Facts facts(Wanted wanted, Map<String, Said> known) {
    return new HistoryChecker.Facts(List.of(wanted), known, lines, killed, away, 5);
  }

  private List<Promise> judged(Wanted wanted, Said said) {
    Map<String, Said> known = said == null ? Map.of() : Map.of(ID, said);
    return HistoryChecker.of(facts(wanted, known)).broken().stream()
        .map(HistoryChecker.Broken::promise)
        .distinct()
        .toList();
  }

  @Test
  void whatRanOnceAndIsDoneKeepsAllPromises() {
    assertThat(complete(1).judged(WANTED, DONE)).isEmpty();
  }

  @Test
  void whatBeganAgainAfterItsHostWasLostKeepsThemTooAndIsTimed() {
    wrote(1, Word.START, Word.STEP);
    clock += 4;
    complete(2);
    Verdict verdict = HistoryChecker.of(facts(WANTED, Map.of(ID, said(2))));
    assertThat(verdict.broken()).isEmpty();
    Recovery homeThere = new Recovery(ID, 2, 7, true);
    assertThat(verdict.recoveries()).containsExactly(homeThere);
    away.add(new ReadinessMonitor.Gap("beta", 2, 100));
    assertThat(HistoryChecker.of(facts(WANTED, Map.of(ID, said(2)))).recoveries())
        .containsExactly(homeThere);
    away.add(new ReadinessMonitor.Gap("alpha", 6.5, 8));
    assertThat(HistoryChecker.of(facts(WANTED, Map.of(ID, said(2)))).recoveries())
        .containsExactly(new Recovery(ID, 2, 7, false));
  }

  @Test
  void whatLeftByItselfWasNotLost() {
    wrote(1, Word.START, Word.STEP, Word.LEFT).complete(2);
    Verdict verdict = HistoryChecker.of(facts(WANTED, Map.of(ID, said(2))));
    assertThat(verdict.broken()).isEmpty();
    assertThat(verdict.recoveries()).isEmpty();
    assertThat(verdict.moved()).as("the task resumed on the same host").isZero();
  }

  @Test
  void whatHasSavedAndStaysAfterAllGoesOnAsTheSameIncarnationThere() {
    wrote(1, Word.START, Word.STEP, Word.LEFT);
    Line again = new Line(++clock, Word.START, ID, 1, "beta", 1);
    lines.add(again);
    wrote(1, Word.STEP, Word.STEP, Word.END);
    assertThat(judged(WANTED, DONE)).isEmpty();
    lines.replaceAll(line -> line.equals(again) ? new Line(4, Word.START, ID, 1, "beta", 0) : line);
    assertThat(judged(WANTED, DONE)).containsExactly(Promise.FELL_BACK);
    lines.removeIf(line -> line.word() == Word.LEFT);
    assertThat(judged(WANTED, DONE)).containsExactly(Promise.WENT_BACK);
  }

  @Test
  void whatSomebodyKilledMayHaveFailed() {
    wrote(1, Word.START, Word.STEP);
    Said failed = new Said("failed", null, List.of("1 of 2 by 1"));
    assertThat(judged(WANTED, failed)).containsExactly(Promise.WRONG_END);
    killed.add(ID);
    assertThat(judged(WANTED, failed)).isEmpty();
  }

  @Test
  void whatNobodyKnowsOrStillWaitsIsLost() {
    assertThat(judged(WANTED, null)).containsExactly(Promise.LOST);
    assertThat(judged(WANTED, new Said("waiting", null, List.of()))).containsExactly(Promise.LOST);
  }

  @Test
  void twoThatRunAtOnceAreSeenByTheLockAndByTheOrderOfTheirLines() {
    wrote(1, Word.START).wrote(2, Word.TWICE).complete(2);
    assertThat(judged(WANTED, said(2))).containsExactly(Promise.DOUBLED);
    lines.clear();
    wrote(1, Word.START).wrote(2, Word.START).wrote(1, Word.STEP);
    wrote(2, Word.STEP, Word.STEP, Word.END);
    assertThat(judged(WANTED, said(2))).containsExactly(Promise.DOUBLED);
  }

  @Test
  void anIncarnationThatWasThereBeforeIsSeen() {
    wrote(2, Word.START).complete(2);
    assertThat(judged(WANTED, said(2))).containsExactly(Promise.WENT_BACK);
  }

  @Test
  void whatIsDoneButWasNotIsSeen() {
    wrote(1, Word.START, Word.STEP, Word.STEP);
    assertThat(judged(WANTED, DONE)).containsExactly(Promise.NOT_DONE);
  }

  @Test
  void anEndThatNothingGaveCauseForIsSeen() {
    complete(1);
    assertThat(judged(WANTED, new Said("failed", null, List.of())))
        .containsExactly(Promise.WRONG_END);
    assertThat(judged(WANTED, new Said("cancelled", null, List.of())))
        .containsExactly(Promise.WRONG_END);
  }

  @Test
  void outputThatIsShortOrTwiceOrOutOfOrderIsSeen() {
    complete(1);
    for (List<String> kept :
        List.of(
            List.of("1 of 2 by 1"),
            List.of("1 of 2 by 1", "1 of 2 by 1", "2 of 2 by 1"),
            List.of("2 of 2 by 1", "1 of 2 by 1"),
            List.of("1 of 2 by 1", "2 of 2 by 2"))) {
      assertThat(judged(WANTED, new Said("done", 0, kept)))
          .as("%s", kept)
          .containsExactly(Promise.OUTPUT);
    }
  }

  @Test
  void outputThatAnAttemptLeftBehindThoughTheNextDidThatStepAgainIsSeen() {
    wrote(1, Word.START, Word.STEP).complete(2);
    Said both = new Said("done", 0, List.of("1 of 2 by 1", "2 of 2 by 2"));
    assertThat(judged(WANTED, both)).containsExactly(Promise.OUTPUT);
  }

  @Test
  void whatIsToRunOnceAtMostMayBeLostButNotBegunAgain() {
    Wanted once = new Wanted(ID, Kind.ONCE, 2, Double.NaN, 0, null);
    wrote(1, Word.START, Word.STEP);
    Said lost = new Said("lost", null, List.of("1 of 2 by 1"));
    assertThat(judged(once, lost)).isEmpty();
    assertThat(judged(WANTED, lost)).containsExactly(Promise.WRONG_END);
    complete(2);
    assertThat(judged(once, said(2))).containsExactly(Promise.BEGUN_AGAIN);
  }

  @Test
  void aProgramGoesOnAsTheSameIncarnationOnlyWhereItWas() {
    Wanted program = new Wanted(ID, Kind.JAVA, 2, Double.NaN, 0, null);
    wrote(1, Word.START, Word.STEP).complete(1);
    assertThat(judged(program, DONE)).isEmpty();
    lines.clear();
    wrote(1, Word.START, Word.STEP);
    lines.add(new Line(++clock, Word.START, ID, 1, "gamma", 1));
    wrote(1, Word.STEP, Word.STEP, Word.END);
    assertThat(judged(program, DONE)).containsExactly(Promise.WENT_BACK);
  }

  @Test
  void whatFailsByItselfHasFailedOnlyOnceItWasTriedAsOftenAsWasAskedFor() {
    Wanted failing = new Wanted(ID, Kind.FAILING, 2, Double.NaN, 0, null);
    Said failed = new Said("failed", WitnessLog.FAILURE, List.of());
    wrote(1, Word.START, Word.STEP, Word.STEP, Word.FAILED);
    assertThat(judged(failing, failed)).containsExactly(Promise.WRONG_END);
    wrote(2, Word.START, Word.STEP, Word.STEP, Word.FAILED);
    assertThat(judged(failing, failed)).isEmpty();
    assertThat(judged(failing, new Said("failed", 1, List.of())))
        .as("unexpected exit code")
        .containsExactly(Promise.WRONG_END);
    assertThat(judged(failing, said(2))).contains(Promise.NOT_DONE);
    assertThat(HistoryChecker.of(facts(failing, Map.of(ID, failed))).recoveries())
        .as("no host was lost")
        .isEmpty();
  }

  @Test
  void whatBeganBeforeAllThatItWaitsForHadEndedWellIsSeen() {
    Wanted waiting = new Wanted(ID, Kind.RESTART, 2, Double.NaN, 0, "beta.7");
    lines.add(new Line(0.5, Word.END, "beta.7.1", 1, "beta", 2));
    complete(1);
    Said other = new Said("done", 0, List.of());
    Map<String, Said> both = Map.of(ID, DONE, "beta.7.1", other, "beta.7.2", other);
    assertThat(HistoryChecker.of(facts(waiting, both)).broken()).isEmpty();
    lines.add(new Line(1.5, Word.END, "beta.7.2", 1, "beta", 2));
    assertThat(HistoryChecker.of(facts(waiting, both)).broken())
        .extracting(HistoryChecker.Broken::promise)
        .containsExactly(Promise.TOO_EARLY);
  }

  @Test
  void whatWaitsForOneThatHasNotEndedWellIsCancelledAndNeverBegins() {
    Wanted waiting = new Wanted(ID, Kind.RESTART, 2, Double.NaN, 0, "beta.7");
    Said cancelled = new Said("cancelled", null, List.of());
    lines.add(new Line(0.5, Word.END, "beta.7", 1, "beta", 2));
    Map<String, Said> failed = Map.of(ID, cancelled, "beta.7", new Said("failed", 3, List.of()));
    assertThat(HistoryChecker.of(facts(waiting, failed)).broken()).isEmpty();
    assertThat(HistoryChecker.of(facts(waiting, Map.of(ID, cancelled, "beta.7", DONE))).broken())
        .as("cancelled although the dependency succeeded")
        .extracting(HistoryChecker.Broken::promise)
        .containsExactly(Promise.WRONG_END);
    wrote(1, Word.START);
    assertThat(HistoryChecker.of(facts(waiting, failed)).broken())
        .extracting(HistoryChecker.Broken::promise)
        .containsExactly(Promise.TOO_EARLY);
  }

  @Test
  void whatWasCancelledAndIsDoneIsSeen() {
    complete(1);
    assertThat(judged(new Wanted(ID, Kind.RESTART, 2, 1.5, 1, null), DONE))
        .containsExactly(Promise.CANCEL);
    assertThat(judged(new Wanted(ID, Kind.RESTART, 2, Double.NaN, 3, null), DONE))
        .as("never acknowledged")
        .isEmpty();
    assertThat(
            judged(
                new Wanted(ID, Kind.RESTART, 2, 1.5, 1, null),
                new Said("cancelled", null, List.of())))
        .isEmpty();
  }

  @Test
  void whatWasCancelledAndRunsOnForLongerThanItsHostMayNotKnowIsSeen() {
    Wanted wanted = new Wanted(ID, Kind.RESTART, 2, 1.5, 1, null);
    Said cancelled = new Said("cancelled", null, List.of());
    complete(1);
    clock = 6;
    wrote(1, Word.STEP);
    assertThat(judged(wanted, cancelled)).containsExactly(Promise.CANCEL);
    assertThat(judged(new Wanted(ID, Kind.RESTART, 2, Double.NaN, 1, null), cancelled))
        .as("never acknowledged")
        .isEmpty();
    lines.replaceAll(line -> new Line(line.seconds(), line.word(), ID, 1, "alpha", line.step()));
    assertThat(judged(wanted, cancelled)).as("a task on its home has no lease").isEmpty();
  }

  @Test
  void whatWasCancelledAndIsGivenOutAgainIsSeen() {
    Said cancelled = new Said("cancelled", null, List.of());
    wrote(1, Word.START, Word.STEP).wrote(2, Word.START);
    assertThat(judged(new Wanted(ID, Kind.RESTART, 2, 1.5, 1, null), cancelled))
        .containsExactly(Promise.CANCEL);
    assertThat(judged(new Wanted(ID, Kind.RESTART, 2, 2.5, 1, null), cancelled))
        .as("the start order may have been in flight")
        .isEmpty();
  }
}
