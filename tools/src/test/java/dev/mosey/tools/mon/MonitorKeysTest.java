package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.client.Request;
import dev.mosey.tools.mon.MonitorKeys.KeyResult;
import dev.mosey.tools.mon.ViewState.Action;
import dev.mosey.tools.mon.ViewState.Page;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MonitorKeysTest {
  private final ClusterSnapshot cluster = MonSamples.threeNodes();
  private final ClusterSnapshot fleet = MonSamples.fleet(500);

  private KeyResult press(ClusterSnapshot snapshot, String keys) {
    KeyResult result = new KeyResult(ViewState.initial(BarMetric.ALL), null, false);
    for (String key : keys.split(",")) {
      assertThat(result.shouldQuit()).as("before %s", key).isFalse();
      result = MonitorKeys.press(result.view(), key, snapshot, 24);
    }
    return result;
  }

  private ViewState viewAfter(String keys) {
    return press(cluster, keys).view();
  }

  private String selectedRow(ClusterSnapshot snapshot, String keys) {
    ViewState view = press(snapshot, keys).view();
    return view.rowIds(snapshot).get(view.currentFrame().selectedIndex(view.rowIds(snapshot)));
  }

  @Test
  void navigationKeysMoveSelectionWithinBounds() {
    assertThat(selectedRow(cluster, "up")).isEqualTo("alpha");
    assertThat(selectedRow(cluster, "down")).isEqualTo("beta");
    assertThat(selectedRow(cluster, "down,down,down,down")).isEqualTo("gamma");
    assertThat(selectedRow(fleet, "pagedown")).isEqualTo("n020");
    assertThat(selectedRow(fleet, "pagedown,pageup")).isEqualTo("n001");
    assertThat(selectedRow(fleet, "end")).isEqualTo("n500");
    assertThat(selectedRow(fleet, "end,k,j,home")).isEqualTo("n001");
  }

  @Test
  void selectionFollowsRowWhenListChanges() {
    ViewState view = press(fleet, "pagedown").view();
    ClusterSnapshot smallerCluster =
        new ClusterSnapshot(
            fleet.fetchedAt(),
            "n001",
            fleet.nodes().subList(10, 400),
            List.of(),
            List.of(),
            List.of(),
            List.of());
    assertThat(
            view.rowIds(smallerCluster)
                .get(view.currentFrame().selectedIndex(view.rowIds(smallerCluster))))
        .isEqualTo("n020");
    ClusterSnapshot withoutSelectedNode =
        new ClusterSnapshot(
            fleet.fetchedAt(),
            "n001",
            fleet.nodes().subList(0, 5),
            List.of(),
            List.of(),
            List.of(),
            List.of());
    assertThat(
            view.rowIds(withoutSelectedNode)
                .get(view.currentFrame().selectedIndex(view.rowIds(withoutSelectedNode))))
        .isEqualTo("n005");
  }

  @Test
  void tabAndDigitsSwitchPages() {
    assertThat(viewAfter("tab").currentFrame().page()).isEqualTo(Page.TASKS);
    assertThat(viewAfter("tab,tab").currentFrame().page()).isEqualTo(Page.QUEUE);
    assertThat(viewAfter("tab,tab,tab").currentFrame().page()).isEqualTo(Page.MIGRATIONS);
    assertThat(viewAfter("tab,tab,tab,tab").currentFrame().page()).isEqualTo(Page.FINISHED);
    assertThat(viewAfter("5,tab").currentFrame().page()).isEqualTo(Page.NODES);
    assertThat(viewAfter("4").currentFrame().page()).isEqualTo(Page.MIGRATIONS);
  }

  @Test
  void mosixKeysSelectAndCycleMetrics() {
    assertThat(viewAfter("l").metric()).isEqualTo(BarMetric.BOTH);
    assertThat(viewAfter("l,l").metric()).isEqualTo(BarMetric.LOAD);
    assertThat(viewAfter("l,l,l").metric()).isEqualTo(BarMetric.FROZEN);
    assertThat(viewAfter("l,l,l,l").metric()).isEqualTo(BarMetric.BOTH);
    assertThat(viewAfter("m,m").metric()).isEqualTo(BarMetric.SWAP);
    assertThat(viewAfter("u").metric()).isEqualTo(BarMetric.SLOTS);
    assertThat(viewAfter("s").metric()).isEqualTo(BarMetric.SPEED);
    assertThat(viewAfter("s,a").metric()).isEqualTo(BarMetric.ALL);
  }

  @Test
  void textScrollsWithinBounds() {
    ViewState view = ViewState.initial(BarMetric.ALL).push(ViewState.Frame.of(Page.HELP));
    for (int i = 0; i < 30; i++) {
      view = MonitorKeys.press(view, "down", cluster, 12).view();
    }
    assertThat(view.currentFrame().index()).isEqualTo(11);
    assertThat(MonitorKeys.press(view, "up", cluster, 12).view().currentFrame().index())
        .isEqualTo(10);
    assertThat(MonitorKeys.press(view, "pageup", cluster, 12).view().currentFrame().index())
        .isEqualTo(4);
    assertThat(MonitorKeys.press(view, "home", cluster, 12).view().currentFrame().index()).isZero();
    assertThat(MonitorKeys.press(view, "end", cluster, 22).view().currentFrame().index())
        .isEqualTo(1);
    ViewState taskView = view.switchTo(Page.TASKS).push(ViewState.Frame.of(Page.TASK, "alpha.1"));
    assertThat(MonitorKeys.press(taskView, "end", cluster, 12).view().currentFrame().index())
        .isEqualTo(5);
    assertThat(MonitorKeys.press(taskView, "end", cluster, 24).view().currentFrame().index())
        .isZero();
  }

  @Test
  void filtersIncrementallyAndEscapeClearsFilter() {
    assertThat(press(fleet, "/,0,4,2").view().rowIds(fleet)).containsExactly("n042");
    ViewState filteredView = press(fleet, "/,N,4,9,enter").view();
    assertThat(filteredView.prompt()).isNull();
    assertThat(filteredView.rowIds(fleet)).hasSize(10).startsWith("n490");
    assertThat(press(fleet, "/,4,9,enter,escape").view().rowIds(fleet)).hasSize(500);
    assertThat(press(fleet, "/,4,9,escape").view().rowIds(fleet)).hasSize(500);
    assertThat(press(fleet, "/,4,x,backspace,9").view().rowIds(fleet)).hasSize(15);
    assertThat(viewAfter("2,/,f,r,o,z").rowIds(cluster)).containsExactly("alpha.3.7");
    assertThat(viewAfter("2,/,b,e,t,a,enter").rowIds(cluster))
        .containsExactly("alpha.1", "alpha.3.7");
    assertThat(press(cluster, "2,/,7,enter,F,y").action().subject()).isEqualTo("alpha.3.7");
    assertThat(viewAfter("/,z,z,z").rowIds(cluster)).isEmpty();
    assertThat(viewAfter("h,/").message()).startsWith("this page has no rows to search");
    assertThat(viewAfter("/,q").prompt().input()).isEqualTo("q");
  }

  @Test
  void goToSelectsRowAndIgnoresNonMatchingKeys() {
    assertThat(selectedRow(fleet, "g,n,3,7,7,enter")).isEqualTo("n377");
    assertThat(selectedRow(fleet, "g,3,7,7")).isEqualTo("n377");
    assertThat(selectedRow(fleet, "g,n,3,x,7,7,enter,down")).isEqualTo("n378");
    assertThat(selectedRow(cluster, "g,G,enter")).isEqualTo("gamma");
    assertThat(press(fleet, "g,n,9,9").view().prompt().input()).isEqualTo("n");
    assertThat(selectedRow(cluster, "2,g,a,l,p,h,a,.,3,enter")).isEqualTo("alpha.3.7");
  }

  @Test
  void cyclesThroughSortOrders() {
    assertThat(selectedRow(fleet, "home")).isEqualTo("n001");
    assertThat(viewAfter("o").options().nodeOrder()).isEqualTo(SortOrder.LOAD);
    assertThat(press(fleet, "o").view().rowIds(fleet)).startsWith("n006", "n013").endsWith("n497");
    assertThat(press(fleet, "o,O").view().rowIds(fleet)).endsWith("n496");
    assertThat(viewAfter("o,o,o,o,o,o").options().nodeOrder()).isEqualTo(SortOrder.DEFAULT);
    assertThat(viewAfter("2,O").rowIds(cluster)).containsExactly("alpha.3.7", "alpha.2", "alpha.1");
    assertThat(viewAfter("2,o,o,o,o,o").rowIds(cluster))
        .containsExactly("alpha.2", "alpha.1", "alpha.3.7");
    assertThat(viewAfter("2,o,o,o,o").rowIds(cluster)).startsWith("alpha.1");
    assertThat(viewAfter("2,o,o,1,2").options().taskOrder()).isEqualTo(SortOrder.MEMORY);
    assertThat(viewAfter("3,o").message()).isEqualTo("this page cannot be sorted");
  }

  @Test
  void sortsUnknownValuesLast() {
    assertThat(viewAfter("o").rowIds(cluster)).containsExactly("alpha", "beta", "gamma");
    assertThat(viewAfter("o,o").rowIds(cluster)).containsExactly("beta", "alpha", "gamma");
  }

  @Test
  void splitsScreenUpToHeightAndKeysChangeLastPanel() {
    assertThat(viewAfter("z").options().panels()).containsExactly(BarMetric.ALL, BarMetric.BOTH);
    assertThat(viewAfter("z,m").options().panels())
        .containsExactly(BarMetric.ALL, BarMetric.MEMORY);
    assertThat(viewAfter("z,z").options().panels()).hasSize(3);
    assertThat(viewAfter("z,z,z").message()).startsWith("cannot fit another panel");
    assertThat(viewAfter("z,e,e").options().panels()).containsExactly(BarMetric.ALL);
    ViewState smallView =
        MonitorKeys.press(ViewState.initial(BarMetric.ALL), "z", cluster, 12).view();
    assertThat(smallView.options().panels()).hasSize(1);
    assertThat(viewAfter("2,z").message())
        .isEqualTo("only the node list can be split; press 1 to open it");
  }

  @Test
  void togglesUnreachableNodes() {
    assertThat(viewAfter("d").rowIds(cluster)).containsExactly("alpha", "beta");
    assertThat(viewAfter("d,d").rowIds(cluster)).hasSize(3);
  }

  @Test
  void enterOpensDetailsAndEscapeGoesBack() {
    ViewState nodeView = viewAfter("down,enter");
    assertThat(nodeView.currentFrame().page()).isEqualTo(Page.NODE);
    assertThat(nodeView.currentFrame().subject()).isEqualTo("beta");
    ViewState taskView = viewAfter("down,enter,down,enter");
    assertThat(taskView.currentFrame().page()).isEqualTo(Page.TASK);
    assertThat(taskView.currentFrame().subject()).isEqualTo("alpha.3.7");
    ViewState listView = viewAfter("down,enter,down,enter,escape,escape,escape");
    assertThat(listView.currentFrame().page()).isEqualTo(Page.NODES);
    assertThat(listView.currentFrame().selectedId()).isEqualTo("beta");
    assertThat(viewAfter("4,enter").currentFrame().subject()).isEqualTo("alpha.1");
    assertThat(viewAfter("h").currentFrame().page()).isEqualTo(Page.HELP);
    assertThat(viewAfter("h,h").currentFrame().page()).isEqualTo(Page.NODES);
  }

  @Test
  void actionsRequireConfirmation() {
    assertThat(press(cluster, "down,B").view().prompt().line()).isEqualTo("block beta? [y/n]");
    assertThat(press(cluster, "down,B,y").action()).isEqualTo(new Action("block", "beta", null));
    for (String key : List.of("n", "escape", "enter", "q", "Y", "B")) {
      KeyResult result = press(cluster, "down,B," + key);
      assertThat(result.action()).as(key).isNull();
      assertThat(result.shouldQuit()).as(key).isFalse();
      assertThat(result.view().message()).as(key).isEqualTo("nothing was done");
    }
    assertThat(press(cluster, "E,y").action()).isEqualTo(new Action("expel", "alpha", null));
    assertThat(press(cluster, "enter,N,y").action())
        .isEqualTo(new Action("noblock", "alpha", null));
    assertThat(press(cluster, "2,F,y").action())
        .isEqualTo(new Action("freeze", "alpha.1", "freeze"));
    assertThat(press(cluster, "2,down,enter,C,y").action())
        .isEqualTo(new Action("continue", "alpha.2", "continue"));
  }

  @Test
  void migratePromptsForTargetThenConfirmation() {
    ViewState targetPrompt = viewAfter("2,M,b,e,x,backspace,t,a,!,B");
    assertThat(targetPrompt.prompt().line())
        .isEqualTo(
            "migrate alpha.1 to (node name, 'home', or 'out' for the best other node): beta_");
    assertThat(viewAfter("2,M,enter").prompt().kind()).isEqualTo(Prompt.Kind.TARGET);
    ViewState confirmPrompt = viewAfter("2,M,o,u,t,enter");
    assertThat(confirmPrompt.prompt().line())
        .isEqualTo("migrate alpha.1 to the best other node? [y/n]");
    assertThat(press(cluster, "2,M,o,u,t,enter,y").action())
        .isEqualTo(new Action("migrate", "alpha.1", "out"));
    assertThat(viewAfter("2,M,o,escape").message()).isEqualTo("nothing was done");
  }

  @Test
  void actionsRequireSelectedRow() {
    assertThat(viewAfter("M").message()).startsWith("select a process first");
    assertThat(viewAfter("2,E").message()).startsWith("select a node first");
    assertThat(viewAfter("2,E,down").message()).isNull();
    KeyResult result = press(ClusterSnapshot.UNKNOWN, "down,enter,E");
    assertThat(result.view().prompt()).isNull();
  }

  @Test
  void mapsActionsToApiRequests() {
    Request block = ActionRunner.toRequest(new Action("block", "beta", null));
    assertThat(block.target()).isEqualTo("/mosey/v1/nodes/beta/block");
    Request migrate = ActionRunner.toRequest(new Action("migrate", "alpha.1", "out"));
    assertThat(migrate.target()).isEqualTo("/mosey/v1/processes/alpha.1/migrate");
    assertThat(new String(migrate.body(), StandardCharsets.UTF_8))
        .isEqualTo("{\"target\":\"out\",\"wait\":true}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"q", "Q", "ctrl-c", "h,q", "2,enter,q", "2,M,ctrl-c"})
  void quitKeysExit(String keys) {
    assertThat(press(cluster, keys).shouldQuit()).isTrue();
  }

  private static List<String> decodeKeys(int... input) throws IOException {
    int[] position = {0};
    KeyReader reader =
        new KeyReader(
            millis -> position[0] < input.length ? input[position[0]++] : millis > 0 ? -2 : -1);
    List<String> keys = new ArrayList<>();
    for (String key = reader.next(); key != null; key = reader.next()) {
      keys.add(key);
    }
    return keys;
  }

  @Test
  void decodesTerminalEscapeSequences() throws IOException {
    assertThat(decodeKeys('q', 27, '[', 'A', 27, 'O', 'B', 27, '[', '5', '~', 13, 9, 127, 3))
        .isEqualTo(
            Arrays.asList("q", "up", "down", "pageup", "enter", "tab", "backspace", "ctrl-c"));
    assertThat(decodeKeys(27)).containsExactly("escape");
    assertThat(decodeKeys(27, 27)).containsExactly("escape", "escape");
    assertThat(decodeKeys(27, '1', 27, -2, 'j')).containsExactly("escape", "1", "escape", "j");
    assertThat(decodeKeys(27, '[', '1', ';', '5', 'C', 'x')).containsExactly("none", "x");
    assertThat(decodeKeys(27, '[')).containsExactly("none");
  }

  @Test
  void cancelsRunningOrPendingJobAfterConfirmation() {
    assertThat(press(cluster, "2,X,n").action()).isNull();
    assertThat(press(cluster, "2,X,y").action()).isEqualTo(Action.cancel("alpha.1"));
    assertThat(ActionRunner.toRequest(press(cluster, "3,X,y").action()).target())
        .isEqualTo("/mosey/v1/jobs/alpha.4/cancel");
  }

  @Test
  void logPageFollowsTheEndUntilScrolled() {
    ViewState empty = viewAfter("2,L");
    List<String> lines = LogTail.toLines("first\n" + "x\n".repeat(50) + "1%\r\033[1m99%\n", 80);
    ViewState log = empty.withLog(empty.currentFrame(), lines);
    assertThat(render(log)).contains("stdout of alpha.1", "\n99%\n").doesNotContain("first");
    assertThat(render(MonitorKeys.press(log, "home", cluster, 24).view())).contains("first");
    assertThat(render(viewAfter("2,L,L").withLog(empty.currentFrame(), lines)))
        .contains("stderr of alpha.1")
        .doesNotContain("99%");
  }

  private String render(ViewState view) {
    return ScreenRenderer.render(cluster, view, null, MonSamples.NOW, 80, 24).text();
  }
}
