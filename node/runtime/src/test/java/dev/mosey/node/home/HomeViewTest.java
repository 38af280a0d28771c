package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HomeViewTest {
  @TempDir Path directory;

  private static List<JobView> list(TestHome home, State... states) {
    HomeQuery query =
        new HomeQuery(Set.of(states), null, false, false, false, null, null, 10, null);
    return home.read(view -> view.list(query)).items();
  }

  @Test
  void listsTheWaitingPartOfAnArrayThatIsPartlyRunning() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      home.placeAt(beta.id());
      JobId job = home.submit(spec(ArraySpec.parse("1-6%2"), "true"));
      ConditionWait.until(
          () -> Map.of("running", 2L, "waiting", 4L).equals(home.find(job).get().tasks()));

      assertThat(list(home, State.WAITING, State.HELD))
          .singleElement()
          .returns("alpha.1", JobView::id)
          .returns("running", JobView::state)
          .returns(Map.of("running", 2L, "waiting", 4L), JobView::tasks);
      assertThat(list(home, State.HELD)).isEmpty();
      assertThat(list(home, State.RUNNING)).hasSize(1);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {"move":"never"}                              | never
          {"move":"never","lock":true}                  | never
          {"move":"never","attached":{"now":true}}      | attached
          {"move":"checkpoint","lock":true}             | locked
          {"move":"checkpoint"}                         |
          {"move":"restart"}                            |
          """)
  void whatKeepsAProcessWhereItRunsIsSaidInOneWord(String spec, String word) {
    JobSpec job = Json.parse(spec.getBytes(StandardCharsets.UTF_8), JobSpec.class);
    assertThat(JobViews.cantMove(job)).isEqualTo(word);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void aListInPagesHasEachOnce(boolean newest, boolean elements) {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      List<String> all = new ArrayList<>();
      for (int i = 1; i <= 5; i++) {
        boolean isArray = i % 2 == 0;
        JobId job = home.submit(isArray ? spec(ArraySpec.parse("1-3"), "true") : spec("true"));
        List<String> shown =
            isArray && elements
                ? List.of(job + ".1", job + ".2", job + ".3")
                : List.of(job.toString());
        all.addAll(newest ? 0 : all.size(), shown);
      }
      List<String> listed = new ArrayList<>();
      String after = null;
      do {
        HomeQuery query =
            new HomeQuery(Set.of(), null, elements, false, newest, null, null, 2, after);
        Page<JobView> page = home.read(view -> view.list(query));
        page.items().forEach(item -> listed.add(item.id()));
        after = page.next();
      } while (after != null);
      assertThat(listed).isEqualTo(all);
    }
  }

  @Test
  void onlyWhatRunsIsSaidToBeUnableToMove() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      ObjectNode never = Json.MAPPER.valueToTree(spec("true"));
      JobId job = home.submit(Json.parse(Json.bytes(never.put("move", "never")), JobSpec.class));
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));
      assertThat(home.find(job).get().cantMove()).isNull();
      home.placeAt(beta.id());
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      assertThat(home.find(job).get().cantMove()).isEqualTo("never");
    }
  }

  @Test
  void whatIsAttachedIsSaidToBeAlsoBeforeItRuns() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      ObjectNode attached = Json.MAPPER.valueToTree(spec("true"));
      attached.put("move", "never").putObject("attached").put("now", true);
      JobId job = home.submit(Json.parse(Json.bytes(attached), JobSpec.class));
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));
      assertThat(home.find(job).get().cantMove()).isEqualTo("attached");
    }
  }

  @Test
  void theLastJobIsNoneThatLooksAfterAnother() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      JobId job = home.submit(spec("true"));
      ObjectNode beside = Json.MAPPER.valueToTree(spec("true"));
      beside.put("move", "never").putObject("attached").put("now", true).put("beside", "alpha.1");
      home.submit(Json.parse(Json.bytes(beside), JobSpec.class));
      assertThat(home.read(HomeView::newest)).contains(job);
    }
  }

  @Test
  void whatWaitsAgainHasNoHost() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      home.placeAt(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      assertThat(home.find(job).get().host()).isEqualTo("beta");

      home.placeAt(null);
      ProcessId process = job.process(ProcessId.SINGLE);
      beta.set(process, new GuestState.Left(null, OutputEnds.NONE, "drained"));
      beta.report();
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));

      assertThat(home.find(job).get())
          .returns(null, JobView::host)
          .returns(null, JobView::started)
          .returns(1, JobView::restarts);
    }
  }

  @Test
  void knowsWhatTheLossOfAHostWouldDo() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      HostId self = new HostId(TestHome.ALPHA, home.store.directory().identity().session());
      FakeHost own = home.host("alpha", self.session(), false);
      home.awaitOpen();
      home.placeAt(beta.id());
      JobId guest = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(guest).equals("running"));
      home.placeAt(own.id());
      JobId atHome = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(atHome).equals("running"));

      HomeView.Loss loss = home.read(view -> view.loss(guest.number(), -1)).get();
      assertThat(loss.atHome()).isFalse();
      assertThat(loss.restarts()).isTrue();
      assertThat(loss.seconds()).as("remaining lease plus 3 s").isBetween(4.0, 14.0);
      assertThat(home.find(guest).get().recoverySeconds()).isEqualTo(13.0);
      assertThat(home.find(atHome).get().recoverySeconds()).isNull();
      loss = home.read(view -> view.loss(atHome.number(), -1)).get();
      assertThat(loss).isEqualTo(new HomeView.Loss(true, true, false, 0));
      boolean unknown = home.read(view -> view.loss(99, -1)).isEmpty();
      assertThat(unknown).isTrue();
    }
  }
}
