package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.client.Request;
import dev.mosey.tools.mon.MonitorKeys.Step;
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
  private final ClusterSnapshot cluster = MonSamples.three();
  private final ClusterSnapshot fleet = MonSamples.fleet(500);

  private Step press(ClusterSnapshot on, String keys) {
    Step step = new Step(ViewState.first(BarMetric.ALL), null, false);
    for (String key : keys.split(",")) {
      assertThat(step.quits()).as("before %s", key).isFalse();
      step = MonitorKeys.press(step.view(), key, on, 24);
    }
    return step;
  }

  private ViewState after(String keys) {
    return press(cluster, keys).view();
  }

  private String chosen(ClusterSnapshot on, String keys) {
    ViewState view = press(on, keys).view();
    return view.rows(on).get(view.top().at(view.rows(on)));
  }

  @Test
  void arrowsAndPagesChooseARowAndStopAtTheEnds() {
    assertThat(chosen(cluster, "up")).isEqualTo("alpha");
    assertThat(chosen(cluster, "down")).isEqualTo("beta");
    assertThat(chosen(cluster, "down,down,down,down")).isEqualTo("gamma");
    assertThat(chosen(fleet, "pagedown")).isEqualTo("n020");
    assertThat(chosen(fleet, "pagedown,pageup")).isEqualTo("n001");
    assertThat(chosen(fleet, "end")).isEqualTo("n500");
    assertThat(chosen(fleet, "end,k,j,home")).isEqualTo("n001");
  }

  @Test
  void theChosenRowStaysChosenWhenOthersComeAndGo() {
    ViewState view = press(fleet, "pagedown").view();
    ClusterSnapshot fewer =
        new ClusterSnapshot(
            fleet.at(),
            "n001",
            fleet.nodes().subList(10, 400),
            List.of(),
            List.of(),
            List.of(),
            List.of());
    assertThat(view.rows(fewer).get(view.top().at(view.rows(fewer)))).isEqualTo("n020");
    ClusterSnapshot without =
        new ClusterSnapshot(
            fleet.at(),
            "n001",
            fleet.nodes().subList(0, 5),
            List.of(),
            List.of(),
            List.of(),
            List.of());
    assertThat(view.rows(without).get(view.top().at(view.rows(without)))).isEqualTo("n005");
  }

  @Test
  void tabAndNumbersGoThroughTheLists() {
    assertThat(after("tab").top().page()).isEqualTo(Page.PROCESSES);
    assertThat(after("tab,tab").top().page()).isEqualTo(Page.QUEUE);
    assertThat(after("tab,tab,tab").top().page()).isEqualTo(Page.MOVES);
    assertThat(after("tab,tab,tab,tab").top().page()).isEqualTo(Page.ENDED);
    assertThat(after("5,tab").top().page()).isEqualTo(Page.NODES);
    assertThat(after("4").top().page()).isEqualTo(Page.MOVES);
  }

  @Test
  void lettersAreMosixsAndAgainShowTheVariants() {
    assertThat(after("l").display()).isEqualTo(BarMetric.BOTH);
    assertThat(after("l,l").display()).isEqualTo(BarMetric.LOAD);
    assertThat(after("l,l,l").display()).isEqualTo(BarMetric.FROZEN);
    assertThat(after("l,l,l,l").display()).isEqualTo(BarMetric.BOTH);
    assertThat(after("m,m").display()).isEqualTo(BarMetric.SWAP);
    assertThat(after("u").display()).isEqualTo(BarMetric.SLOTS);
    assertThat(after("s").display()).isEqualTo(BarMetric.SPEED);
    assertThat(after("s,a").display()).isEqualTo(BarMetric.ALL);
  }

  @Test
  void textScrollsAndStopsAtItsEnds() {
    ViewState view = ViewState.first(BarMetric.ALL).into(ViewState.Frame.of(Page.HELP));
    for (int i = 0; i < 30; i++) {
      view = MonitorKeys.press(view, "down", cluster, 12).view();
    }
    assertThat(view.top().index()).isEqualTo(11);
    assertThat(MonitorKeys.press(view, "up", cluster, 12).view().top().index()).isEqualTo(10);
    assertThat(MonitorKeys.press(view, "pageup", cluster, 12).view().top().index()).isEqualTo(4);
    assertThat(MonitorKeys.press(view, "home", cluster, 12).view().top().index()).isZero();
    assertThat(MonitorKeys.press(view, "end", cluster, 22).view().top().index()).isEqualTo(1);
    ViewState process =
        view.to(Page.PROCESSES).into(new ViewState.Frame(Page.PROCESS, "alpha.1", null, 0));
    assertThat(MonitorKeys.press(process, "end", cluster, 12).view().top().index()).isEqualTo(5);
    assertThat(MonitorKeys.press(process, "end", cluster, 24).view().top().index()).isZero();
  }

  @Test
  void aTextFiltersRowsWhileItIsTypedAndEscapeShowsAllAgain() {
    assertThat(press(fleet, "/,0,4,2").view().rows(fleet)).containsExactly("n042");
    ViewState kept = press(fleet, "/,N,4,9,enter").view();
    assertThat(kept.prompt()).isNull();
    assertThat(kept.rows(fleet)).hasSize(10).startsWith("n490");
    assertThat(press(fleet, "/,4,9,enter,escape").view().rows(fleet)).hasSize(500);
    assertThat(press(fleet, "/,4,9,escape").view().rows(fleet)).hasSize(500);
    assertThat(press(fleet, "/,4,x,backspace,9").view().rows(fleet)).hasSize(15);
    assertThat(after("2,/,f,r,o,z").rows(cluster)).containsExactly("alpha.3.7");
    assertThat(after("2,/,b,e,t,a,enter").rows(cluster)).containsExactly("alpha.1", "alpha.3.7");
    assertThat(press(cluster, "2,/,7,enter,F,y").action().subject()).isEqualTo("alpha.3.7");
    assertThat(after("/,z,z,z").rows(cluster)).isEmpty();
    assertThat(after("h,/").message()).startsWith("this page has no rows to search");
    assertThat(after("/,q").prompt().typed()).isEqualTo("q");
  }

  @Test
  void aNameLeadsToItsRowAndWhatLeadsNowhereIsNotTaken() {
    assertThat(chosen(fleet, "g,n,3,7,7,enter")).isEqualTo("n377");
    assertThat(chosen(fleet, "g,3,7,7")).isEqualTo("n377");
    assertThat(chosen(fleet, "g,n,3,x,7,7,enter,down")).isEqualTo("n378");
    assertThat(chosen(cluster, "g,G,enter")).isEqualTo("gamma");
    assertThat(press(fleet, "g,n,9,9").view().prompt().typed()).isEqualTo("n");
    assertThat(chosen(cluster, "2,g,a,l,p,h,a,.,3,enter")).isEqualTo("alpha.3.7");
  }

  @Test
  void processesAndNodesHaveOrdersThatGoRound() {
    assertThat(chosen(fleet, "home")).isEqualTo("n001");
    assertThat(after("o").look().nodes()).isEqualTo(SortOrder.LOAD);
    assertThat(press(fleet, "o").view().rows(fleet)).startsWith("n006", "n013").endsWith("n497");
    assertThat(press(fleet, "o,O").view().rows(fleet)).endsWith("n496");
    assertThat(after("o,o,o,o,o,o").look().nodes()).isEqualTo(SortOrder.GIVEN);
    assertThat(after("2,O").rows(cluster)).containsExactly("alpha.3.7", "alpha.2", "alpha.1");
    assertThat(after("2,o,o,o,o,o").rows(cluster))
        .containsExactly("alpha.2", "alpha.1", "alpha.3.7");
    assertThat(after("2,o,o,o,o").rows(cluster)).startsWith("alpha.1");
    assertThat(after("2,o,o,1,2").look().processes()).isEqualTo(SortOrder.MEMORY);
    assertThat(after("3,o").message()).isEqualTo("this page cannot be sorted");
  }

  @Test
  void whatIsNotKnownComesLastInAnOrder() {
    assertThat(after("o").rows(cluster)).containsExactly("alpha", "beta", "gamma");
    assertThat(after("o,o").rows(cluster)).containsExactly("beta", "alpha", "gamma");
  }

  @Test
  void aScreenIsSplitAsFarAsItIsTallAndLettersChangeTheLastPanel() {
    assertThat(after("z").look().panels()).containsExactly(BarMetric.ALL, BarMetric.BOTH);
    assertThat(after("z,m").look().panels()).containsExactly(BarMetric.ALL, BarMetric.MEMORY);
    assertThat(after("z,z").look().panels()).hasSize(3);
    assertThat(after("z,z,z").message()).startsWith("cannot fit another panel");
    assertThat(after("z,e,e").look().panels()).containsExactly(BarMetric.ALL);
    ViewState small = MonitorKeys.press(ViewState.first(BarMetric.ALL), "z", cluster, 12).view();
    assertThat(small.look().panels()).hasSize(1);
    assertThat(after("2,z").message())
        .isEqualTo("only the node list can be split; press 1 to open it");
  }

  @Test
  void nodesThatDoNotAnswerCanBeHidden() {
    assertThat(after("d").rows(cluster)).containsExactly("alpha", "beta");
    assertThat(after("d,d").rows(cluster)).hasSize(3);
  }

  @Test
  void enterGoesIntoANodeAndThenAProcessAndEscapeComesBack() {
    ViewState node = after("down,enter");
    assertThat(node.top().page()).isEqualTo(Page.NODE);
    assertThat(node.top().subject()).isEqualTo("beta");
    ViewState process = after("down,enter,down,enter");
    assertThat(process.top().page()).isEqualTo(Page.PROCESS);
    assertThat(process.top().subject()).isEqualTo("alpha.3.7");
    ViewState back = after("down,enter,down,enter,escape,escape,escape");
    assertThat(back.top().page()).isEqualTo(Page.NODES);
    assertThat(back.top().selected()).isEqualTo("beta");
    assertThat(after("4,enter").top().subject()).isEqualTo("alpha.1");
    assertThat(after("h").top().page()).isEqualTo(Page.HELP);
    assertThat(after("h,h").top().page()).isEqualTo(Page.NODES);
  }

  @Test
  void onlyYesDoesWhatWasAsked() {
    assertThat(press(cluster, "down,B").view().prompt().line()).isEqualTo("block beta? [y/n]");
    assertThat(press(cluster, "down,B,y").action()).isEqualTo(new Action("block", "beta", null));
    for (String other : List.of("n", "escape", "enter", "q", "Y", "B")) {
      Step step = press(cluster, "down,B," + other);
      assertThat(step.action()).as(other).isNull();
      assertThat(step.quits()).as(other).isFalse();
      assertThat(step.view().message()).as(other).isEqualTo("nothing was done");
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
  void migratingAsksWhereToAndThenWhether() {
    ViewState asks = after("2,M,b,e,x,backspace,t,a,!,B");
    assertThat(asks.prompt().line())
        .isEqualTo(
            "migrate alpha.1 to (node name, 'home', or 'out' for the best other node): beta_");
    assertThat(after("2,M,enter").prompt().asks()).isEqualTo(Prompt.Asks.TARGET);
    ViewState sure = after("2,M,o,u,t,enter");
    assertThat(sure.prompt().line()).isEqualTo("migrate alpha.1 to the best other node? [y/n]");
    assertThat(press(cluster, "2,M,o,u,t,enter,y").action())
        .isEqualTo(new Action("migrate", "alpha.1", "out"));
    assertThat(after("2,M,o,escape").message()).isEqualTo("nothing was done");
  }

  @Test
  void whatNeedsARowSaysSoWithoutOne() {
    assertThat(after("M").message()).startsWith("select a process first");
    assertThat(after("2,E").message()).startsWith("select a node first");
    assertThat(after("2,E,down").message()).isNull();
    Step nothing = press(ClusterSnapshot.UNKNOWN, "down,enter,E");
    assertThat(nothing.view().prompt()).isNull();
  }

  @Test
  void actionsAreWhatTheOtherToolsAsk() {
    Request block = ActionRunner.request(new Action("block", "beta", null));
    assertThat(block.target()).isEqualTo("/mosey/v1/nodes/beta/block");
    Request migrate = ActionRunner.request(new Action("migrate", "alpha.1", "out"));
    assertThat(migrate.target()).isEqualTo("/mosey/v1/processes/alpha.1/migrate");
    assertThat(new String(migrate.body(), StandardCharsets.UTF_8))
        .isEqualTo("{\"target\":\"out\",\"wait\":true}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"q", "Q", "ctrl-c", "h,q", "2,enter,q", "2,M,ctrl-c"})
  void theseQuit(String keys) {
    assertThat(press(cluster, keys).quits()).isTrue();
  }

  private static List<String> decoded(int... sent) throws IOException {
    int[] at = {0};
    KeyReader reader =
        new KeyReader(millis -> at[0] < sent.length ? sent[at[0]++] : millis > 0 ? -2 : -1);
    List<String> keys = new ArrayList<>();
    for (String key = reader.next(); key != null; key = reader.next()) {
      keys.add(key);
    }
    return keys;
  }

  @Test
  void whatATerminalSendsBecomesKeys() throws IOException {
    assertThat(decoded('q', 27, '[', 'A', 27, 'O', 'B', 27, '[', '5', '~', 13, 9, 127, 3))
        .isEqualTo(
            Arrays.asList("q", "up", "down", "pageup", "enter", "tab", "backspace", "ctrl-c"));
    assertThat(decoded(27)).containsExactly("escape");
    assertThat(decoded(27, 27)).containsExactly("escape", "escape");
    assertThat(decoded(27, '1', 27, -2, 'j')).containsExactly("escape", "1", "escape", "j");
    assertThat(decoded(27, '[', '1', ';', '5', 'C', 'x')).containsExactly("none", "x");
    assertThat(decoded(27, '[')).containsExactly("none");
  }
}
