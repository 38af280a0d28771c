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
  private static final Path GOLDEN_DIRECTORY =
      Path.of(System.getProperty("mosey.root"), "tools/src/test/resources/dev/mosey/tools/mon");
  private static final Screen.Capabilities COLOURED = new Screen.Capabilities(true, false);
  private static final Screen.Capabilities PLAIN = new Screen.Capabilities(false, false);
  private static final ViewState INITIAL_VIEW = ViewState.initial(BarMetric.ALL);

  private static void assertMatchesGolden(String file, Screen screen) throws IOException {
    Path path = GOLDEN_DIRECTORY.resolve(file + ".txt");
    if (Boolean.getBoolean("mosey.golden.write") && !Files.exists(path)) {
      Files.writeString(path, screen.text());
    }
    assertThat(screen.text()).isEqualTo(Files.readString(path));
  }

  private static Screen draw(ClusterSnapshot cluster, ViewState view, int width, int height) {
    return ScreenRenderer.render(cluster, view, null, MonSamples.NOW, width, height);
  }

  @Test
  void rendersThreeNodeOverview() throws IOException {
    assertMatchesGolden("three-80x24", draw(MonSamples.threeNodes(), INITIAL_VIEW, 80, 24));
    assertMatchesGolden("three-200x50", draw(MonSamples.threeNodes(), INITIAL_VIEW, 200, 50));
  }

  @Test
  void keepsSelectedNodeVisibleInLargeCluster() throws IOException {
    ClusterSnapshot fleet = MonSamples.fleet(500);
    assertMatchesGolden("fleet-80x24", draw(fleet, INITIAL_VIEW, 80, 24));
    ViewState middleView = INITIAL_VIEW.with(new Frame(Page.NODES, null, "n250", 249));
    assertMatchesGolden("fleet-at-250-200x50", draw(fleet, middleView, 200, 50));
    ViewState endView = INITIAL_VIEW.with(new Frame(Page.NODES, null, "n500", 499));
    assertThat(draw(fleet, endView, 80, 24).text()).contains("\n> n500 ").contains("\n  n481 ");
  }

  @ParameterizedTest
  @EnumSource(BarMetric.class)
  void rendersBarsForEachMetric(BarMetric metric) throws IOException {
    ViewState view = ViewState.initial(metric);
    String name = metric.name().toLowerCase(java.util.Locale.ROOT);
    assertMatchesGolden("display-" + name + "-80x8", draw(MonSamples.threeNodes(), view, 80, 8));
  }

  @Test
  void rendersListAndDetailPages() throws IOException {
    ClusterSnapshot cluster = MonSamples.threeNodes();
    assertMatchesGolden(
        "processes-80x12", draw(cluster, INITIAL_VIEW.switchTo(Page.TASKS), 80, 12));
    assertMatchesGolden("queue-80x12", draw(cluster, INITIAL_VIEW.switchTo(Page.QUEUE), 80, 12));
    assertMatchesGolden(
        "moves-80x12", draw(cluster, INITIAL_VIEW.switchTo(Page.MIGRATIONS), 80, 12));
    ViewState nodeView = INITIAL_VIEW.push(Frame.of(Page.NODE, "beta"));
    assertMatchesGolden("node-80x24", draw(cluster, nodeView, 80, 24));
    ViewState taskView = INITIAL_VIEW.push(Frame.of(Page.TASK, "alpha.1"));
    assertMatchesGolden("process-80x24", draw(cluster, taskView, 80, 24));
    assertMatchesGolden(
        "help-80x24", draw(cluster, INITIAL_VIEW.push(Frame.of(Page.HELP)), 80, 24));
  }

  @Test
  void detailPageReportsMissingNodeOrTask() {
    ViewState taskView = INITIAL_VIEW.push(Frame.of(Page.TASK, "alpha.99"));
    assertThat(draw(MonSamples.threeNodes(), taskView, 80, 24).text())
        .contains("alpha.99 is no longer listed; run 'mosq show alpha.99'");
    ViewState nodeView = INITIAL_VIEW.push(Frame.of(Page.NODE, "delta"));
    assertThat(draw(MonSamples.threeNodes(), nodeView, 80, 24).text())
        .contains("delta is no longer in the cluster");
  }

  @Test
  void showsErrorAndLastSnapshotWhenNodeIsUnreachable() {
    Screen screen =
        ScreenRenderer.render(
            MonSamples.threeNodes(),
            INITIAL_VIEW,
            "no node could be reached",
            MonSamples.SNAPSHOT_TIME.plusSeconds(75),
            80,
            24);
    List<String> lines = screen.text().lines().toList();
    assertThat(lines.get(0)).endsWith("alpha 1m15s ago");
    assertThat(lines.get(1)).isEqualTo(" no node could be reached");
    assertThat(lines.get(3)).startsWith("> alpha ").endsWith("1m15s");
    assertThat(draw(ClusterSnapshot.UNKNOWN, INITIAL_VIEW, 80, 24).lines()).hasSize(24);
  }

  @Test
  void bottomLineShowsPromptsAndMessages() {
    ViewState promptView =
        INITIAL_VIEW.with(Prompt.confirmation(new Action("expel", "beta", null)));
    assertThat(draw(MonSamples.threeNodes(), promptView, 80, 24).text())
        .endsWith("\n migrate all processes off beta? [y/n]\n");
    ViewState messageView = INITIAL_VIEW.withMessage("beta gave 2 processes away");
    assertThat(draw(MonSamples.threeNodes(), messageView, 80, 24).text())
        .endsWith("\n beta gave 2 processes away\n");
  }

  @Test
  void wrapsLongMessage() {
    ViewState messageView = INITIAL_VIEW.withMessage("one two ".repeat(18).strip());
    Screen screen = draw(MonSamples.threeNodes(), messageView, 40, 12);
    assertThat(screen.lines()).hasSize(12);
    assertThat(screen.text())
        .endsWith(
            """
             one two one two one two one two one two
             one two one two one two one two one two
             one two one two one two one two one two
             one two one two one two
            """);
    assertThat(draw(MonSamples.threeNodes(), messageView, 40, 3).lines()).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"80,24", "200,50", "20,5", "40,10", "81,3", "1,1"})
  void everyPageFitsTerminalSize(int width, int height) {
    for (ClusterSnapshot cluster :
        List.of(MonSamples.threeNodes(), MonSamples.fleet(500), ClusterSnapshot.UNKNOWN)) {
      for (Page page : Page.values()) {
        String subject = page == Page.NODE ? "alpha" : "alpha.1";
        ViewState view = INITIAL_VIEW.push(Frame.of(page, subject));
        Screen screen = draw(cluster, view, width, height);
        assertThat(screen.lines()).as("%s", page).hasSize(height);
        assertThat(screen.text().lines())
            .as("%s", page)
            .allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(width));
      }
    }
  }

  @Test
  void splitScreenShowsAsManyPanelsAsFit() throws IOException {
    ViewState twoPanels = INITIAL_VIEW.with(INITIAL_VIEW.options().withNewPanel());
    assertMatchesGolden("split-80x24", draw(MonSamples.threeNodes(), twoPanels, 80, 24));
    ViewState threePanels = twoPanels.with(twoPanels.options().withNewPanel());
    assertMatchesGolden("split-fleet-80x24", draw(MonSamples.fleet(500), threePanels, 80, 24));
    String smallScreen = draw(MonSamples.fleet(500), threePanels, 80, 10).text();
    assertThat(smallScreen.lines().filter(line -> line.startsWith("  NODE "))).hasSize(1);
  }

  @Test
  void showsFilterAndSortOrderBesideLegend() throws IOException {
    ViewState filteredView =
        INITIAL_VIEW
            .with(INITIAL_VIEW.currentFrame().withFilter("N00"))
            .with(INITIAL_VIEW.options().withNextOrder(Page.NODES));
    assertMatchesGolden("filtered-80x24", draw(MonSamples.fleet(500), filteredView, 80, 24));
    ViewState noMatchView =
        INITIAL_VIEW
            .with(INITIAL_VIEW.currentFrame().withFilter("delta"))
            .with(Prompt.filter("delta"));
    assertThat(draw(MonSamples.threeNodes(), noMatchView, 80, 24).text())
        .contains("memory, slots                  /delta: 0 of 3\n")
        .contains("filter: delta_");
    Screen screenWithNote =
        ScreenRenderer.render(
            MonSamples.threeNodes(), noMatchView, "x".repeat(90), MonSamples.NOW, 80, 24);
    assertThat(screenWithNote.lines().get(1).text()).endsWith("xx  /delta: 0 of 3");
  }

  @Test
  void scrollsLongTextAndShowsPosition() {
    ViewState help = INITIAL_VIEW.push(Frame.of(Page.HELP));
    List<String> firstPage = draw(MonSamples.threeNodes(), help, 80, 12).text().lines().toList();
    assertThat(firstPage.get(1)).startsWith(" keys").endsWith("lines 1-9 of 20");
    ViewState endView = INITIAL_VIEW.push(Frame.of(Page.HELP).scrollTo(11));
    List<String> lastPage = draw(MonSamples.threeNodes(), endView, 80, 12).text().lines().toList();
    assertThat(lastPage.get(1)).endsWith("lines 12-20 of 20");
    assertThat(lastPage.get(10)).contains("q  quit");
    ViewState taskView = INITIAL_VIEW.push(new Frame(Page.TASK, "alpha.1", null, 5));
    assertThat(draw(MonSamples.threeNodes(), taskView, 80, 12).text())
        .contains("lines 6-14 of 14", "MOVED", "13 ms")
        .doesNotContain("  name ");
  }

  @Test
  void keepsSelectedTaskVisibleOnSmallScreen() {
    ViewState firstSelected = INITIAL_VIEW.push(Frame.of(Page.NODE, "beta"));
    assertThat(draw(MonSamples.threeNodes(), firstSelected, 80, 10).text())
        .contains("load + frozen");
    ViewState secondSelected = INITIAL_VIEW.push(new Frame(Page.NODE, "beta", "alpha.3.7", 1));
    assertThat(draw(MonSamples.threeNodes(), secondSelected, 80, 10).text())
        .contains("> alpha.3.7 frozen");
  }

  @Test
  void barShowsFrozenTaskAtAnyScale() {
    ClusterSnapshot cluster = MonSamples.threeNodes();
    List<JsonValue> nodes = new ArrayList<>(cluster.nodes());
    nodes.add(MonSamples.node("delta", 900, 1, 1, 100));
    ClusterSnapshot overloadedCluster =
        new ClusterSnapshot(
            cluster.fetchedAt(), "alpha", nodes, cluster.tasks(), List.of(), List.of(), List.of());
    assertThat(draw(overloadedCluster, INITIAL_VIEW, 80, 24).text())
        .contains("beta  blocked  [~         ]");
  }

  @Test
  void onceShowsAllNodesWithoutBottomLine() throws IOException {
    assertMatchesGolden(
        "once-80",
        ScreenRenderer.renderOnce(MonSamples.threeNodes(), INITIAL_VIEW, MonSamples.NOW, 80, 24));
    assertThat(
            ScreenRenderer.renderOnce(MonSamples.fleet(500), INITIAL_VIEW, MonSamples.NOW, 80, 24)
                .text()
                .lines())
        .filteredOn(line -> line.startsWith("  n") || line.startsWith("> n"))
        .hasSize(500);
  }

  @Test
  void repaintsOnlyChangedLines() {
    Screen before = draw(MonSamples.threeNodes(), INITIAL_VIEW, 80, 24);
    assertThat(before.paint(before, COLOURED)).isEmpty();
    Screen after = draw(MonSamples.threeNodes(), INITIAL_VIEW.withMessage("done"), 80, 24);
    assertThat(after.paint(before, PLAIN)).isEqualTo("\033[24;1H\033[0m\033[1m done\033[0m\033[K");
    Screen longer = draw(MonSamples.threeNodes(), INITIAL_VIEW.withMessage("done well"), 80, 24);
    assertThat(longer.paint(after, PLAIN)).isEqualTo("\033[24;1H\033[0m\033[1m done well\033[0m");
    assertThat(after.paint(null, PLAIN)).startsWith("\033[2J").doesNotContain("\033[K");
  }

  @Test
  void usesBasicAnsiColoursOnlyWhenEnabled() {
    Screen screen = draw(MonSamples.threeNodes(), INITIAL_VIEW, 80, 24);
    assertThat(screen.paint(null, COLOURED)).contains("\033[36m").doesNotContain("[38;");
    assertThat(screen.paint(null, PLAIN)).doesNotContainPattern("\033\\[(1;)?[34][0-9]");
  }

  @Test
  void stylesAvoidRedAndGreen() {
    for (Style style : Style.values()) {
      assertThat(style.apply("x", true)).as("%s", style).doesNotContainPattern("[39][12]m");
    }
  }

  @Test
  void usesBlockCharactersOnlyInUtf8Locale() {
    Screen screen = draw(MonSamples.threeNodes(), INITIAL_VIEW, 80, 24);
    String blocks = screen.paint(null, new Screen.Capabilities(false, true));
    assertThat(blocks).contains("[\u2588\u2592        ]").doesNotContain("##");
    Screen.Line line = new Screen.LineBuilder(20).put("\u00fc\u65e5 # ~").build();
    assertThat(line.toAnsi(PLAIN)).isEqualTo("??? # ~");
    assertThat(line.toAnsi(new Screen.Capabilities(false, true))).isEqualTo("\u00fc\u65e5 # ~");
  }

  @Test
  void replacesControlCharactersAndCountsWideCharactersTwice() {
    Screen.LineBuilder line = new Screen.LineBuilder(6).put("a\033[2J\u65e5\u672c");
    assertThat(line.build().text()).isEqualTo("a?[2J");
    assertThat(new Screen.LineBuilder(3).put("\u65e5\u672c").build().text()).isEqualTo("\u65e5");
  }

  @Test
  void showsFinishedJobsAndQueueStallReason() {
    ClusterSnapshot cluster =
        MonSamples.threeNodes()
            .withHistoryAndReason(
                List.of(MonSamples.task("alpha.9", "failed", "beta", 0)), "every slot is taken");
    assertThat(draw(cluster, INITIAL_VIEW.switchTo(Page.QUEUE), 80, 12).text())
        .contains("\n every slot is taken");
    assertThat(draw(cluster, INITIAL_VIEW.switchTo(Page.MIGRATIONS.next()), 80, 12).text())
        .containsPattern(
            "ENDED +STATE +AGO +HOST +RAN +TIME +COMMAND\\s+> alpha.9 +failed .* beta ");
    assertThat(draw(cluster, INITIAL_VIEW.push(Frame.of(Page.TASK, "alpha.9")), 80, 24).text())
        .contains("failed", "ran for");
  }

  @Test
  void narrowScreenKeepsNamesWholeAndTitleReadable() {
    String task = "{'id':'a.1','host':'workstation-12','name':'protein-folding-replica-17'}";
    assertThat(
            new ListRenderer(MonSamples.NOW, 80)
                .renderTasks(MonSamples.list(task), -1, 2)
                .getLast()
                .text())
        .contains("workstation-12", "protein-folding-replica-17");
    Screen screen =
        ScreenRenderer.renderOnce(
            MonSamples.threeNodes(), ViewState.initial(BarMetric.ALL), MonSamples.NOW, 60, 24);
    assertThat(screen.lines().getFirst().text()).endsWith("3 waiting");
  }
}
