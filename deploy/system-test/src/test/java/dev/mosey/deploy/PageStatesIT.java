package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.Point;
import org.openqa.selenium.WindowType;

/**
 * Tests the web page with fixed API responses, for states that take long to reach on real nodes.
 */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class PageStatesIT extends WebPageTestSupport {
  private final FakeCluster cluster = new FakeCluster(3, 0);

  @Override
  @BeforeEach
  void openPage() {
    Map<String, Object> pinned =
        job(1, "running", Map.of("host", "n0", "move", "never", "resources", Map.of("cores", 4)));
    Map<String, Object> movable =
        job(2, "running", Map.of("host", "n1", "user", "bob", "exclusive", true));
    Map<String, Object> frozen = job(3, "frozen", Map.of("frozen", "hand"));
    Map<String, Object> yielded = job(4, "frozen", Map.of("frozen", "owner", "host", "n2"));
    Map<String, Object> prefetched = job(5, "starting", Map.of("host", "n0"));
    Object active = Map.of("items", List.of(pinned, movable, frozen, yielded, prefetched));
    cluster.respond("jobs", active);
    cluster.respond("processes", active);
    cluster.respond(
        "history",
        Map.of(
            "items",
            List.of(
                job(6, "failed", Map.of("cant_move", "attached")),
                job(
                    7,
                    "cancelled",
                    Map.of("array", "1-2", "tasks", Map.of("done", 1, "cancelled", 1))))));
    browser.get(cluster.pageUrl());
    awaitText(".link", "live");
    awaitText(".jobs", "n0.7");
  }

  @AfterEach
  void closeCluster() {
    browser.get("about:blank");
    cluster.close();
  }

  private static Map<String, Object> job(int number, String state, Map<String, Object> fields) {
    Map<String, Object> job = FakeCluster.job(number, state, Instant.now().toString());
    job.putAll(fields);
    return job;
  }

  private static void awaitRows(String ids) {
    mosey.await("the rows " + ids, () -> text(".list td.id").replace('\n', ' '), ids::equals);
  }

  @Test
  void overviewShowsStatesAndSlots() {
    awaitText(".summary", "2 running\n1 starting\n0 waiting\n2 suspended");
    awaitText(nodeSelector("n0"), "4 of 32");
    awaitText(nodeSelector("n1"), "32 of 32");
    assertThat(text(rowSelector("n0.3") + " .badge")).isEqualTo("suspended");
    assertThat(text(".guest[draggable=true]")).isEqualTo("simulation 2");
    assertThat(
            browser.findElements(By.cssSelector(".guest.running")).stream()
                .map(task -> task.getCssValue("color"))
                .distinct())
        .hasSize(1);
  }

  @Test
  void showsTheProgressOfAMigration() {
    String progress = "migrating to n1: round 2, 3 of 40 MiB copied";
    Object job = job(8, "running", Map.of("host", "n0", "cause", "migrating", "reason", progress));
    cluster.respond("jobs", Map.of("items", List.of(job)));
    cluster.publish(Map.of("event", "job-submitted", "job", "n0.8"));
    awaitText(rowSelector("n0.8"), progress);
  }

  @Test
  void tabsStayInPlaceWhenCountsChange() {
    Point before = browser.findElement(By.linkText("Jobs")).getLocation();
    cluster.respond(
        "jobs",
        Map.of(
            "items",
            List.of(
                job(
                    8,
                    "waiting",
                    Map.of("array", "1-1000000", "tasks", Map.of("waiting", 1_000_000))))));
    cluster.publish(Map.of("event", "job-submitted", "job", "n0.8"));
    awaitText(".summary", "1,000,000 waiting");
    assertThat(browser.findElement(By.linkText("Jobs")).getLocation()).isEqualTo(before);
  }

  @Test
  void filtersJobsAndOpensReleasedLinks() {
    navigateTo("machine/n1");
    awaitRows("n0.2");
    navigateTo("queue");
    awaitRows("n0.3 n0.4");
    navigateTo("ended");
    awaitRows("n0.6 n0.7");
    press("Failed");
    awaitRows("n0.6");
    navigateTo("processes");
    awaitRows("n0.1 n0.2 n0.5");
    press("Mine");
    awaitRows("n0.1 n0.5");
    browser.navigate().refresh();
    awaitRows("n0.1 n0.5");
  }

  @Test
  void offersOnlyPossibleActions() {
    navigateTo("jobs");
    assertActions("n0.1", "Freeze", "Cancel");
    assertActions("n0.2", "Migrate", "Freeze", "Cancel");
    assertActions("n0.3", "Resume", "Cancel");
    assertActions("n0.4", "Cancel");
    assertActions("n0.6");
    assertActions("n0.7", "Retry all tasks");
  }

  private static void assertActions(String id, String... names) {
    type(rowSelector(id) + " input", Keys.SPACE);
    awaitText(".bulk", "1 selected");
    awaitActions(names);
    press("Clear");
  }

  @Test
  void bulkActionContinuesAfterRefusalAndReportsIt() {
    cluster.respond("processes/n0.2/migrate", Map.of("id", "n0.2"));
    navigateTo("jobs");
    type("thead input", Keys.SPACE);
    press("Freeze (2)");
    awaitText(".said .bad", "Suspended n0.2\nn0.1: request failed");
    cluster.respond(
        "jobs/n0.7/retry",
        Map.of(
            "changed",
            2,
            "state",
            "cancelled",
            "cause",
            "dependency_failed",
            "message",
            "cancelled again"));
    press("Retry all tasks (1)");
    press("Yes, retry");
    awaitText(".said .bad", "n0.7: cancelled again");
  }

  private static void failBulkAction() {
    navigateTo("jobs");
    type("thead input", Keys.SPACE);
    press("Freeze (2)");
    awaitText(".said .bad", "request failed");
  }

  @Test
  void errorCoversNoControlsOnPhoneAndClosesOnNavigation() {
    setViewport(375, 667);
    failBulkAction();
    String findCovered =
        """
        scrollTo(0, 0);
        const message = document.querySelector(".said p").getBoundingClientRect();
        return [".top", ".bulk"].filter((selector) => {
          const { top, bottom } = document.querySelector(selector).getBoundingClientRect();
          return top < message.bottom && bottom > message.top;
        }).join();
        """;
    assertThat(browser.executeScript(findCovered)).isEqualTo("");
    browser.findElement(By.linkText("Overview")).click();
    awaitText(".nodes", "n0");
    assertThat(text(".said")).isEmpty();
  }

  @Test
  void errorExpires() {
    browser.executeScript(
        """
        const set = setTimeout, clear = clearTimeout;
        window.timers = new Map();
        window.setTimeout = (callback, millis) => {
          const id = set(callback, millis);
          if (millis > 10000) { timers.set(id, callback); }
          return id;
        };
        window.clearTimeout = (id) => { timers.delete(id); clear(id); };
        """);
    failBulkAction();
    browser.executeScript("[...timers.values()].forEach((callback) => callback())");
    mosey.await("the error to expire", () -> text(".said"), String::isEmpty);
  }

  @Test
  void failedAndHeldDifferInHue() {
    cluster.respond("jobs", Map.of("items", List.of(job(8, "held", Map.of()))));
    awaitText(rowSelector("n0.8"), "held");
    String hueDifference =
        """
        const [failed, held] = [".badge.failed", ".badge.held"].map((selector) => {
          const badge = document.querySelector(selector);
          badge.style.outlineColor = "oklch(from " + getComputedStyle(badge).color + " l c h)";
          return parseFloat(getComputedStyle(badge).outlineColor.split(" ")[2]);
        });
        return Math.round(180 - Math.abs(180 - Math.abs(failed - held)));
        """;
    for (String scheme : List.of("light", "dark")) {
      setColourScheme(scheme);
      assertThat((Long) browser.executeScript(hueDifference)).as(scheme).isGreaterThan(60);
    }
  }

  @Test
  void offersOnlyCancelWhileHomeIsUnreachable() {
    String script =
        """
        const [homeState, done] = arguments;
        import(location.origin + "/page/actions.js").then(({ ActionButtons }) => ActionButtons({
          steer: { store: { nodes: [{ name: "n1", state: homeState }] } },
          jobs: [
            { id: "n1.1", home: "n1", state: "running", cause: "home_unreachable" },
            { id: "n1.2", home: "n1", state: "cancelled", cause: "cancelled_on_host" }],
        }).props.children.flat().filter(Boolean).map(({ key }) => key).join()).then(done);
        """;
    assertThat(browser.executeAsyncScript(script, "away")).isEqualTo("Cancel");
    assertThat(browser.executeAsyncScript(script, "up")).isEqualTo("Freeze,Retry,Cancel");
  }

  @Test
  void readsHistoryOnlyAfterJobFinishes() {
    browser.executeAsyncScript(
        """
        const done = arguments[0];
        import(location.origin + "/page/listing.js").then(async ({ Listing }) => {
          const listing = new Listing();
          listing.limit = 77;
          await listing.read();
          await listing.read();
          listing.onTaskEnded("n0.1");
          await listing.read();
          listing.onTaskEnded("n0.99");
          await listing.read();
        }).then(done);
        """);
    assertThat(cluster.countRequests("history.*limit=77"))
        .as("at first, and for the job that is no longer active")
        .isEqualTo(2);
  }

  @Test
  void requestsOlderJobsByNameAndOnDemand() {
    List<?> jobs = IntStream.range(100, 200).mapToObj(i -> job(i, "done", Map.of())).toList();
    cluster.respond("history", Map.of("items", jobs, "next", "older"));
    navigateTo("ended?q=a%26b");
    press("Show more");
    mosey.await(
        "the second page",
        () -> cluster.countRequests("history.name=a%26b&.*after=older"),
        count -> count > 0);
  }

  @Test
  void newTabSharesLoginAndLogout() {
    String firstTab = browser.getWindowHandle();
    browser.switchTo().newWindow(WindowType.TAB);
    try {
      browser.get(pageUrl.replaceAll("#.*", ""));
      awaitText(".login", "Log in"); // Another port of the same machine gets no token.
      browser.get(cluster.pageUrl().replaceAll("#.*", "#/jobs"));
      awaitText(".jobs", "n0.7");
      assertThat(browser.executeScript("return localStorage.length")).isEqualTo(0L);
      assertThat(browser.manage().getCookies()).isEmpty();
      press("Log out");
      awaitText(".login", "Log in");
    } finally {
      browser.close();
      browser.switchTo().window(firstTab);
    }
    awaitText(".login", "Log in");
  }

  @Test
  void onlyFinishedTasksFillTheProgressBar() {
    Object array =
        job(8, "running", Map.of("array", "1-4", "tasks", Map.of("done", 1, "running", 3)));
    cluster.respond("jobs", Map.of("items", List.of(array)));
    cluster.publish(Map.of("event", "job-submitted", "job", "n0.8"));
    awaitText(rowSelector("n0.8"), "1/4");
    assertThat(browser.findElements(By.cssSelector(rowSelector("n0.8") + " .bar span")))
        .extracting(part -> part.getDomAttribute("class") + " " + part.getCssValue("flex-grow"))
        .containsExactly("done 1", "waiting 3");
  }

  @Test
  void timelineShowsFailedMigrations() {
    String start = Instant.now().minusSeconds(60).toString();
    cluster.respond(
        "jobs/n0.8", job(8, "running", Map.of("host", "n0", "submitted", start, "started", start)));
    cluster.respond("jobs/n0.8/why", Map.of("summary", "running"));
    cluster.publish(failedMigration("n1"));
    navigateTo("job/n0.8");
    awaitText(".timeline", "did not migrate to n1");
    cluster.publish(failedMigration("n2"));
    awaitText(".timeline", "did not migrate to n2");
    assertThat(text(".timeline")).contains("a socket is open").containsOnlyOnce("to n1");
    assertThat(text(".timeline .spans .running")).isEqualTo("n0");
  }

  private static Map<String, Object> failedMigration(String target) {
    return Map.of(
        "event",
        "move",
        "job",
        "n0.8",
        "from",
        "n0",
        "to",
        target,
        "at",
        Instant.now().toString(),
        "state",
        "a socket is open");
  }

  @ParameterizedTest
  @CsvSource({
    "running, unfinished, results return as tasks finish",
    "done, pending, the results return when n1 is reachable",
    "done, blocked, the results cannot return",
    "done, returned, the results have returned",
    "done, discarded, the results were discarded"
  })
  void showsTheStateOfACopy(String state, String results, String text) {
    Map<String, String> options = Map.of("copied_from", "n1", "results", results);
    cluster.respond("jobs/n0.8", job(8, state, Map.of("options", options)));
    cluster.respond("jobs/n0.8/why", Map.of("summary", state));
    navigateTo("job/n0.8");
    awaitText(".facts", "n0 has the files of n1; " + text);
  }

  @Test
  void actionShowsTheNodesWarning() {
    cluster.respond("jobs/n0.8/retry", job(8, "waiting", Map.of("warning", "n2 is too old")));
    cluster.respond("history", Map.of("items", List.of(job(8, "failed", Map.of()))));
    browser.navigate().refresh();
    navigateTo("jobs");
    awaitText(".jobs", "n0.8");
    type(rowSelector("n0.8") + " input", Keys.SPACE);
    press("Retry");
    awaitText("body", "n2 is too old");
  }
}
