package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobViews;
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
  void listsPartlyRunningArrayAsPendingAndRunning() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec(ArraySpec.parse("1-6%2"), "true"));
      ConditionWait.until(
          () -> Map.of("running", 2L, "waiting", 4L).equals(home.find(job).get().tasks()));

      assertThat(list(home, State.WAITING, State.HELD))
          .singleElement()
          .returns("alpha.1", JobView::id)
          .returns("running", JobView::state)
          .returns(Map.of("running", 2L, "waiting", 4L), JobView::tasks);
      assertThat(list(home, State.HELD)).isEmpty();
      assertThat(home.read(view -> view.queue(Set.of())).loads())
          .as("other nodes learn the active users even without user limits")
          .containsOnlyKeys("ann");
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
  void reportsWhyTaskCannotMigrate(String specJson, String expectedReason) {
    JobSpec job = Json.parse(specJson.getBytes(StandardCharsets.UTF_8), JobSpec.class);
    assertThat(JobViews.migrationBlocker(job)).isEqualTo(expectedReason);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void paginationListsEachEntryOnce(boolean newestFirst, boolean expandArrays) {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      List<String> expectedIds = new ArrayList<>();
      for (int i = 1; i <= 5; i++) {
        boolean isArray = i % 2 == 0;
        JobId job = home.submit(isArray ? spec(ArraySpec.parse("1-3"), "true") : spec("true"));
        List<String> rowIds =
            isArray && expandArrays
                ? List.of(job + ".1", job + ".2", job + ".3")
                : List.of(job.toString());
        expectedIds.addAll(newestFirst ? 0 : expectedIds.size(), rowIds);
      }
      List<String> listedIds = new ArrayList<>();
      String cursor = null;
      do {
        HomeQuery query =
            new HomeQuery(Set.of(), null, expandArrays, false, newestFirst, null, null, 2, cursor);
        Page<JobView> page = home.read(view -> view.list(query));
        page.items().forEach(item -> listedIds.add(item.id()));
        cursor = page.next();
      } while (cursor != null);
      assertThat(listedIds).isEqualTo(expectedIds);
    }
  }

  @Test
  void reportsDisabledMigrationOnlyForRunningJob() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      ObjectNode specJson = Json.MAPPER.valueToTree(spec("true"));
      JobId job = home.submit(Json.parse(Json.bytes(specJson.put("move", "never")), JobSpec.class));
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));
      assertThat(home.find(job).get().cantMove()).isNull();
      home.placeOn(beta.id());
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      assertThat(home.find(job).get().cantMove()).isEqualTo("never");
    }
  }

  @Test
  void reportsAttachedJobAsUnmovableWhilePending() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      ObjectNode specJson = Json.MAPPER.valueToTree(spec("true"));
      specJson.put("move", "never").putObject("attached").put("now", true);
      JobId job = home.submit(Json.parse(Json.bytes(specJson), JobSpec.class));
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));
      assertThat(home.find(job).get().cantMove()).isEqualTo("attached");
    }
  }

  @Test
  void newestJobSkipsJobsStartedBesideAnotherJob() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      JobId job = home.submit(spec("true"));
      ObjectNode specJson = Json.MAPPER.valueToTree(spec("true"));
      specJson.put("move", "never").putObject("attached").put("now", true).put("beside", "alpha.1");
      home.submit(Json.parse(Json.bytes(specJson), JobSpec.class));
      assertThat(home.read(HomeView::newestJob)).contains(job);
    }
  }

  @Test
  void requeuedJobHasNoHost() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      assertThat(home.find(job).get().host()).isEqualTo("beta");

      home.placeOn(null);
      ProcessId processId = job.process(ProcessId.SINGLE);
      beta.setState(processId, new GuestState.Left(null, OutputEnds.NONE, "drained"));
      beta.report();
      ConditionWait.until(() -> home.stateOf(job).equals("waiting"));

      assertThat(home.find(job).get())
          .returns(null, JobView::host)
          .returns(null, JobView::started)
          .returns(1, JobView::restarts);
    }
  }

  @Test
  void predictsEffectOfHostLoss() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      HostId self = new HostId(TestHome.ALPHA, home.store.directory().identity().session());
      FakeHost localHost = home.addHost("alpha", self.session(), false);
      home.awaitOpen();
      home.stopClock();
      home.placeOn(beta.id());
      JobId remoteJob = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(remoteJob).equals("running"));
      home.placeOn(localHost.id());
      JobId localJob = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(localJob).equals("running"));

      HomeView.HostLossImpact loss =
          home.read(view -> view.hostLossImpact(remoteJob.number(), -1)).get();
      assertThat(loss.atHome()).isFalse();
      assertThat(loss.restarts()).isTrue();
      assertThat(loss.recoverySeconds()).as("remaining lease plus 3 s").isBetween(4.0, 14.0);
      assertThat(home.find(remoteJob).get().recoverySeconds()).isEqualTo(13.0);
      assertThat(home.find(localJob).get().recoverySeconds()).isNull();
      loss = home.read(view -> view.hostLossImpact(localJob.number(), -1)).get();
      assertThat(loss)
          .isEqualTo(new HomeView.HostLossImpact("alpha", true, true, false, 0, false, null));
      boolean isUnknown = home.read(view -> view.hostLossImpact(99, -1)).isEmpty();
      assertThat(isUnknown).isTrue();
    }
  }
}
