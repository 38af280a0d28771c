package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Action;
import dev.mosey.tools.mon.ViewState.Frame;
import dev.mosey.tools.mon.ViewState.Page;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Compares rendered screens with golden files. {@code -Dmosey.golden.write=true} creates missing
 * files.
 */
class ScreenTest {
  private static final Path FILES =
      Path.of(System.getProperty("mosey.root"), "tools/src/test/resources/dev/mosey/tools/mon");
  private static final Screen.Dress COLOURED = new Screen.Dress(true, false);
  private static final Screen.Dress PLAIN = new Screen.Dress(false, false);
  private static final ViewState FIRST = ViewState.first(BarMetric.ALL);

  private static void looksLike(String file, Screen screen) throws IOException {
    Path path = FILES.resolve(file + ".txt");
    if (Boolean.getBoolean("mosey.golden.write") && !Files.exists(path)) {
      Files.writeString(path, screen.text());
    }
    assertThat(screen.text()).isEqualTo(Files.readString(path));
  }

  private static Screen draw(ClusterSnapshot cluster, ViewState view, int width, int height) {
    return ScreenRenderer.screen(cluster, view, null, MonSamples.NOW, width, height);
  }

  @Test
  void threeNodesAndAllThatGoesOnFitOneScreen() throws IOException {
    looksLike("three-80x24", draw(MonSamples.three(), FIRST, 80, 24));
    looksLike("three-200x50", draw(MonSamples.three(), FIRST, 200, 50));
  }

  @Test
  void ofFiveHundredNodesAsManyAreShownAsThereIsRoomForAndTheChosenOneAmongThem()
      throws IOException {
    ClusterSnapshot fleet = MonSamples.fleet(500);
    looksLike("fleet-80x24", draw(fleet, FIRST, 80, 24));
    ViewState at250 = FIRST.with(new Frame(Page.NODES, null, "n250", 249));
    looksLike("fleet-at-250-200x50", draw(fleet, at250, 200, 50));
    ViewState last = FIRST.with(new Frame(Page.NODES, null, "n500", 499));
    assertThat(draw(fleet, last, 80, 24).text()).contains("\n> n500 ").contains("\n  n481 ");
  }

  @ParameterizedTest
  @EnumSource(BarMetric.class)
  void eachDisplayHasItsBars(BarMetric display) throws IOException {
    ViewState view = ViewState.first(display);
    String name = display.name().toLowerCase(java.util.Locale.ROOT);
    looksLike("display-" + name + "-80x8", draw(MonSamples.three(), view, 80, 8));
  }

  @Test
  void listsNodesAndProcessesHaveTheirPages() throws IOException {
    ClusterSnapshot three = MonSamples.three();
    looksLike("processes-80x12", draw(three, FIRST.to(Page.PROCESSES), 80, 12));
    looksLike("queue-80x12", draw(three, FIRST.to(Page.QUEUE), 80, 12));
    looksLike("moves-80x12", draw(three, FIRST.to(Page.MOVES), 80, 12));
    ViewState node = FIRST.into(new Frame(Page.NODE, "beta", null, 0));
    looksLike("node-80x24", draw(three, node, 80, 24));
    ViewState process = FIRST.into(new Frame(Page.PROCESS, "alpha.1", null, 0));
    looksLike("process-80x24", draw(three, process, 80, 24));
    looksLike("help-80x24", draw(three, FIRST.into(Frame.of(Page.HELP)), 80, 24));
  }

  @Test
  void whatIsGoneIsSaidOnItsPage() {
    ViewState process = FIRST.into(new Frame(Page.PROCESS, "alpha.99", null, 0));
    assertThat(draw(MonSamples.three(), process, 80, 24).text())
        .contains("alpha.99 is no longer listed; run 'mosq show alpha.99'");
    ViewState node = FIRST.into(new Frame(Page.NODE, "delta", null, 0));
    assertThat(draw(MonSamples.three(), node, 80, 24).text())
        .contains("delta is no longer in the cluster");
  }

  @Test
  void aNodeThatCannotBeAskedIsALineAndWhatWasKnownStays() {
    Screen screen =
        ScreenRenderer.screen(
            MonSamples.three(),
            FIRST,
            "no node could be reached",
            MonSamples.AT.plusSeconds(75),
            80,
            24);
    List<String> lines = screen.text().lines().toList();
    assertThat(lines.get(0)).endsWith("alpha 1m15s ago");
    assertThat(lines.get(1)).isEqualTo(" no node could be reached");
    assertThat(lines.get(3)).startsWith("> alpha ").endsWith("1m15s");
    assertThat(draw(ClusterSnapshot.UNKNOWN, FIRST, 80, 24).lines()).hasSize(24);
  }

  @Test
  void theBottomLineAsksAndTells() {
    ViewState asks = FIRST.with(Prompt.consent(new Action("expel", "beta", null)));
    assertThat(draw(MonSamples.three(), asks, 80, 24).text())
        .endsWith("\n migrate all processes off beta? [y/n]\n");
    ViewState told = FIRST.saying("beta gave 2 processes away");
    assertThat(draw(MonSamples.three(), told, 80, 24).text())
        .endsWith("\n beta gave 2 processes away\n");
  }

  @Test
  void whatIsSaidIsSaidWholeAlsoWhereItIsLongerThanALine() {
    ViewState told = FIRST.saying("one two ".repeat(18).strip());
    Screen screen = draw(MonSamples.three(), told, 40, 12);
    assertThat(screen.lines()).hasSize(12);
    assertThat(screen.text())
        .endsWith(
            """
             one two one two one two one two one two
             one two one two one two one two one two
             one two one two one two one two one two
             one two one two one two
            """);
    assertThat(draw(MonSamples.three(), told, 40, 3).lines()).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"80,24", "200,50", "20,5", "40,10", "81,3", "1,1"})
  void noLineIsWiderThanTheTerminalAndThereAreAsManyAsItHas(int width, int height) {
    for (ClusterSnapshot cluster :
        List.of(MonSamples.three(), MonSamples.fleet(500), ClusterSnapshot.UNKNOWN)) {
      for (Page page : Page.values()) {
        String subject = page == Page.NODE ? "alpha" : "alpha.1";
        ViewState view = FIRST.into(new Frame(page, subject, null, 0));
        Screen screen = draw(cluster, view, width, height);
        assertThat(screen.lines()).as("%s", page).hasSize(height);
        assertThat(screen.text().lines())
            .as("%s", page)
            .allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(width));
      }
    }
  }

  @Test
  void aSplitScreenHasAPanelForEachDisplayAsFarAsThereIsRoom() throws IOException {
    ViewState two = FIRST.with(FIRST.look().split());
    looksLike("split-80x24", draw(MonSamples.three(), two, 80, 24));
    ViewState three = two.with(two.look().split());
    looksLike("split-fleet-80x24", draw(MonSamples.fleet(500), three, 80, 24));
    String small = draw(MonSamples.fleet(500), three, 80, 10).text();
    assertThat(small.lines().filter(line -> line.startsWith("  NODE "))).hasSize(1);
  }

  @Test
  void whatIsFilteredAndOrderedIsSaidBesideTheLegend() throws IOException {
    ViewState some =
        FIRST.with(FIRST.top().filtered("N00")).with(FIRST.look().nextOrder(Page.NODES));
    looksLike("filtered-80x24", draw(MonSamples.fleet(500), some, 80, 24));
    ViewState none = FIRST.with(FIRST.top().filtered("delta")).with(Prompt.filter("delta"));
    assertThat(draw(MonSamples.three(), none, 80, 24).text())
        .contains("memory, slots                  /delta: 0 of 3\n")
        .contains("filter: delta_");
    Screen noted =
        ScreenRenderer.screen(MonSamples.three(), none, "x".repeat(90), MonSamples.NOW, 80, 24);
    assertThat(noted.lines().get(1).text()).endsWith("xx  /delta: 0 of 3");
  }

  @Test
  void textThatIsLongerThanTheScreenScrollsAndSaysWhereItIs() {
    ViewState help = FIRST.into(Frame.of(Page.HELP));
    List<String> top = draw(MonSamples.three(), help, 80, 12).text().lines().toList();
    assertThat(top.get(1)).startsWith(" keys").endsWith("lines 1-9 of 20");
    ViewState end = FIRST.into(Frame.of(Page.HELP).from(11));
    List<String> last = draw(MonSamples.three(), end, 80, 12).text().lines().toList();
    assertThat(last.get(1)).endsWith("lines 12-20 of 20");
    assertThat(last.get(10)).contains("q  quit");
    ViewState process = FIRST.into(new Frame(Page.PROCESS, "alpha.1", null, 5));
    assertThat(draw(MonSamples.three(), process, 80, 12).text())
        .contains("lines 6-14 of 14", "MOVED", "13 ms")
        .doesNotContain("  name ");
  }

  @Test
  void onASmallScreenTheChosenProcessOfANodeIsSeen() {
    ViewState first = FIRST.into(new Frame(Page.NODE, "beta", null, 0));
    assertThat(draw(MonSamples.three(), first, 80, 10).text()).contains("load + frozen");
    ViewState second = FIRST.into(new Frame(Page.NODE, "beta", "alpha.3.7", 1));
    assertThat(draw(MonSamples.three(), second, 80, 10).text()).contains("> alpha.3.7 frozen");
  }

  @Test
  void aFrozenProcessIsSeenInEveryBarHoweverSmallItsShare() {
    ClusterSnapshot three = MonSamples.three();
    List<JsonValue> nodes = new ArrayList<>(three.nodes());
    nodes.add(MonSamples.node("delta", 900, 1, 1, 100));
    ClusterSnapshot wide =
        new ClusterSnapshot(
            three.at(), "alpha", nodes, three.processes(), List.of(), List.of(), List.of());
    assertThat(draw(wide, FIRST, 80, 24).text()).contains("beta  blocked  [~         ]");
  }

  @Test
  void aFrameOfFiveHundredNodesAndFiveThousandProcessesIsDrawnBetweenTwoKeys() {
    ClusterSnapshot fleet = MonSamples.fleet(500);
    List<JsonValue> processes = new ArrayList<>();
    for (int i = 1; i <= 5000; i++) {
      String host = "n%03d".formatted(1 + i % 500);
      processes.add(MonSamples.process("n001." + i, i % 3 == 0 ? "frozen" : "running", host, 1));
    }
    ClusterSnapshot busy =
        new ClusterSnapshot(
            fleet.at(), "n001", fleet.nodes(), processes, List.of(), List.of(), List.of());
    ViewState nodes = FIRST.with(FIRST.look().split().split());
    ViewState list = FIRST.to(Page.PROCESSES).with(FIRST.look().nextOrder(Page.PROCESSES));
    ViewState some = list.with(list.top().filtered("crunch"));
    for (ViewState view : List.of(nodes, list, some)) {
      // Take the fastest run, because other processes may compete for the CPU.
      long best = Long.MAX_VALUE;
      for (int i = 0; i < 40; i++) {
        long begun = System.nanoTime();
        draw(busy, view, 200, 50);
        best = Math.min(best, System.nanoTime() - begun);
      }
      assertThat(best / 1_000_000).as("ms for %s", view.top().page()).isLessThan(100);
    }
  }

  @Test
  void whatIsPrintedOnceHasAllNodesAndNoBottomLine() throws IOException {
    looksLike("once-80", ScreenRenderer.once(MonSamples.three(), FIRST, MonSamples.NOW, 80, 24));
    assertThat(
            ScreenRenderer.once(MonSamples.fleet(500), FIRST, MonSamples.NOW, 80, 24)
                .text()
                .lines())
        .filteredOn(line -> line.startsWith("  n") || line.startsWith("> n"))
        .hasSize(500);
  }

  @Test
  void onlyWhatDiffersIsWrittenAgain() {
    Screen before = draw(MonSamples.three(), FIRST, 80, 24);
    assertThat(before.paint(before, COLOURED)).isEmpty();
    Screen after = draw(MonSamples.three(), FIRST.saying("done"), 80, 24);
    assertThat(after.paint(before, PLAIN)).isEqualTo("\033[24;1H\033[0m\033[1m done\033[0m\033[K");
    Screen longer = draw(MonSamples.three(), FIRST.saying("done well"), 80, 24);
    assertThat(longer.paint(after, PLAIN)).isEqualTo("\033[24;1H\033[0m\033[1m done well\033[0m");
    assertThat(after.paint(null, PLAIN)).startsWith("\033[2J").doesNotContain("\033[K");
  }

  @Test
  void coloursAreOfTheSixteenAndWithoutThemNoneAreSent() {
    Screen screen = draw(MonSamples.three(), FIRST, 80, 24);
    assertThat(screen.paint(null, COLOURED)).contains("\033[36m").doesNotContain("[38;");
    assertThat(screen.paint(null, PLAIN)).doesNotContainPattern("\033\\[(1;)?[34][0-9]");
  }

  @Test
  void nothingIsToldApartByRedAndGreen() {
    for (Style style : Style.values()) {
      assertThat(style.dress("x", true)).as("%s", style).doesNotContainPattern("[39][12]m");
    }
  }

  @Test
  void barsAreBlocksInAUtf8LocaleAndAllIsAsciiInOthers() {
    Screen screen = draw(MonSamples.three(), FIRST, 80, 24);
    String blocks = screen.paint(null, new Screen.Dress(false, true));
    assertThat(blocks).contains("[\u2588\u2592        ]").doesNotContain("##");
    Screen.Line line = new Screen.Writer(20).put("\u00fc\u65e5 # ~").done();
    assertThat(line.dressed(PLAIN)).isEqualTo("??? # ~");
    assertThat(line.dressed(new Screen.Dress(false, true))).isEqualTo("\u00fc\u65e5 # ~");
  }

  @Test
  void aCommandCannotMoveTheCursorAndWideLettersCountTwice() {
    Screen.Writer line = new Screen.Writer(6).put("a\033[2J\u65e5\u672c");
    assertThat(line.done().text()).isEqualTo("a?[2J");
    assertThat(new Screen.Writer(3).put("\u65e5\u672c").done().text()).isEqualTo("\u65e5");
  }

  @Test
  void whatHasEndedAndWhyTheQueueStandsAreShownAsOnTheWebPage() {
    ClusterSnapshot cluster =
        MonSamples.three()
            .and(
                List.of(MonSamples.process("alpha.9", "failed", "beta", 0)), "every slot is taken");
    assertThat(draw(cluster, FIRST.to(Page.QUEUE), 80, 12).text())
        .contains("\n every slot is taken");
    assertThat(draw(cluster, FIRST.to(Page.MOVES.next()), 80, 12).text())
        .containsPattern(
            "ENDED +STATE +AGO +HOST +RAN +TIME +COMMAND\\s+> alpha.9 +failed .* beta ");
    assertThat(
            draw(cluster, FIRST.into(new Frame(Page.PROCESS, "alpha.9", null, 0)), 80, 24).text())
        .contains("failed", "ran for");
  }
}
