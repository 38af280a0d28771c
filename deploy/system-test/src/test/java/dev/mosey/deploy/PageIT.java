package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.chromium.ChromiumNetworkConditions;

/** Tests the web page's views and actions, and compares them with the command-line tools. */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class PageIT extends WebPageTestSupport {
  @Test
  void showsTaskOnHostAndFollowsMigration() {
    String id = submit("--move", "restart", "--name", "<b>hare</b>", "--", "sleep", "100");
    String source = awaitHost(id);
    awaitText(nodeSelector(source) + " .guest", "<b>hare</b>");
    mosey.run("migrate", id, "out").ok();
    String target = awaitHost(id);
    assertThat(target).isNotEqualTo(source);
    awaitText(nodeSelector(target) + " .guest", "<b>hare</b>");
    assertThat(text(nodeSelector(source))).doesNotContain("hare");
    awaitText(".moves", id + " " + source + " → " + target);
    navigateTo("node/" + target);
    awaitText(rowSelector(id) + " .migrations", "1");
    navigateTo("");
    awaitText(".nodes", "hare");
    mosey.run("mosq", "cancel", id).ok();
    mosey.await(
        "the task to disappear", () -> text(".nodes"), content -> !content.contains("hare"));
  }

  @Test
  void showsPendingReasonAndExitCode() {
    submit("--hold", "--name", "tortoise", "--", "true");
    awaitText(".jobs", "tortoise");
    awaitText(".jobs", "held until released");
    String id = submit("--name", "broken", "--", "sh", "-c", "exit 3");
    awaitText(rowSelector(id) + " .badge", "failed");
    awaitText(rowSelector(id), "exit 3");
  }

  @Test
  void holdsReleasesAndReprioritizesPendingJob() {
    occupyAllSlots();
    String id = submit("--name", "patient", "--", "true");
    navigateTo("job/" + id);
    press("Hold");
    awaitText(".job .badge", "held");
    press("Release");
    awaitText(".job .badge", "waiting");
    press("Priority");
    type("dialog input", Keys.chord(Keys.CONTROL, "a"), "7");
    press("Set priority");
    mosey.await(
        "the new priority",
        () -> mosey.json("mosq", "show", id).path("priority").asInt(),
        priority -> priority == 7);
    navigateTo("queue");
    awaitText("tbody tr:first-child", "patient");
    awaitText("tbody tr:first-child", "next in the queue");
    assertThat(text("tbody tr:nth-child(2)")).contains("1 job ahead in the queue");
  }

  @Test
  void timelineShowsRetries() {
    String id = submit("--retries", "1", "--", "sh", "-c", "exit 3");
    navigateTo("job/" + id);
    awaitText(".timeline", "requeued");
    awaitText(".timeline", "restarted on ");
    awaitText(".timeline", "failed");
  }

  @Test
  void timelineKeepsAttemptBeforeManualRetry() {
    String id = submit("--", "sh", "-c", "echo attempt $MOSEY_INCARNATION; exit 3");
    navigateTo("job/" + id);
    awaitText(".stdout", "attempt 1");
    press("Retry");
    awaitText(".stdout", "attempt 2");
    awaitText(".timeline", "restarted on ");
    assertThat(browser.findElements(By.cssSelector(".spans .running"))).hasSize(2);
  }

  @Test
  void offersRetryOnlyIfDependencyCanStillSucceed() {
    String first = submit("--hold", "--name", "chain", "--", "sleep", "100");
    String second = submit("--after", first, "--name", "chain", "--", "true");
    mosey.run("mosq", "cancel", first).ok();
    navigateTo("job/" + second);
    awaitText(".status", "did not succeed");
    assertThat(text(".actions button")).isEmpty();
    awaitText(".actions", "its dependency " + first);

    navigateTo("ended?q=chain");
    type(rowSelector(second) + " input", Keys.SPACE);
    awaitText(".bulk", "its dependency " + first);
    type(rowSelector(first) + " input", Keys.SPACE);
    awaitActions("Retry (2)");

    navigateTo("job/" + second);
    awaitText(".job .actions", "its dependency " + first);
    mosey.run("mosq", "retry", first).ok();
    awaitActions("Retry");
  }

  @Test
  void frozenJobShowsHowToResumeIt() {
    String script = "trap 'exit 85' TERM; echo ready; sleep 100 & wait";
    String id = submit("--move", "checkpoint", "--", "sh", "-c", script);
    navigateTo("job/" + id);
    awaitText(".stream", "ready");
    press("Freeze");
    awaitText(".status", "frozen manually");
    assertThat(text(".status")).doesNotContain("ID");
    type("summary", Keys.ENTER);
    awaitText(".why", "'migrate " + id + " continue'");
  }

  @Test
  void searchesAndSortsLists() {
    submit("--name", "ape", "--", "sleep", "100");
    submit("--name", "zebra", "--", "sleep", "100");
    navigateTo("processes");
    awaitText("tbody", "ape");
    awaitText("tbody", "zebra");
    press("Name");
    awaitText("tbody tr:first-child", "ape");
    press("Name");
    awaitText("tbody tr:first-child", "zebra");
    browser.findElement(By.id("find")).sendKeys("APE");
    awaitText(".list [role=status]", "1 of ");
    assertThat(text("tbody")).contains("ape").doesNotContain("zebra");
  }

  @Test
  void keepsFormInputWhenSubmitIsRejected() {
    press("Submit");
    type("dialog textarea", "echo much");
    browser.findElement(By.cssSelector(".fields [title^=FIRST]")).sendKeys("5-1");
    awaitText(".same", "--array 5-1");
    browser.findElement(By.cssSelector("dialog [type=submit]")).sendKeys(Keys.ENTER);
    awaitText("dialog [role=alert]", "FIRST <= LAST");
    assertThat(text("dialog [role=alert]")).doesNotContain("--help", "openapi");
    assertThat(browser.findElement(By.cssSelector("dialog textarea")).getDomProperty("value"))
        .isEqualTo("echo much");
    press("Close");
    mosey.await(
        "the dialog to close", () -> browser.findElements(By.cssSelector("dialog")), List::isEmpty);
  }

  @Test
  void showsEstimatedStartOnlyIfJobCanRun() {
    occupyAllSlots();
    submit("--name", "later", "--", "true");
    awaitText(".jobs", "later");
    awaitText(".jobs", "starts in about");
    String id = submit("--need", "gpu=1", "--", "true");
    awaitText(rowSelector(id) + " .bad", "GPU");
    assertThat(text(rowSelector(id))).doesNotContain("starts in");
    navigateTo("job/" + id);
    awaitText(".status", "No node can run this job");
    assertThat(text(".status")).contains("GPU").doesNotContain("starts in");
  }

  @Test
  void reportsLostConnectionAndCatchesUpAfterReconnect() {
    ChromiumNetworkConditions offline = new ChromiumNetworkConditions();
    offline.setOffline(true);
    String host;
    try {
      browser.setNetworkConditions(offline);
      awaitText("[role=alert]", "is unreachable");
      press("Submit");
      type("dialog textarea", "true");
      type("dialog [type=submit]", Keys.ENTER);
      awaitText("dialog [role=alert]", "node unreachable");
      press("Close");
      host = awaitHost(submit("--name", "meanwhile", "--", "sleep", "100"));
    } finally {
      browser.deleteNetworkConditions();
    }
    awaitText(".link", "live");
    awaitText(nodeSelector(host), "meanwhile");
    assertThat(text("[role=alert]")).isEmpty();
  }

  @Test
  void showsColouredOutputOfRunningJob() {
    String id =
        submit(
            "--",
            "sh",
            "-c",
            "printf '\\033[31mred\\033[0m <i>one\\ntwo\\n'; echo no >&2; sleep 100");
    navigateTo("job/" + id);
    awaitText(".stdout", "red <i>one\ntwo");
    awaitText(".stderr", "no");
    awaitText(".timeline", "started on " + awaitHost(id));
    assertThat(browser.findElement(By.cssSelector(".stdout span[style]")).getText())
        .isEqualTo("red");
    awaitText(".job", "running");
    assertThat(text(".job"))
        .containsSubsequence("running", "Log", "Details", "Timeline")
        .doesNotContain("lease");
    browser.findElement(By.id("search")).sendKeys("ONE");
    awaitText(".stdout mark", "one");
    assertThat(text(".stdout .text")).doesNotContain("two");
  }

  /** A one-pixel image. */
  private static final String PNG =
      "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAA"
          + "DUlEQVR4nGNgYGD4DwABBAEAX+XDSwAAAABJRU5ErkJggg==";

  @Test
  void showsLatestImageWhileRunningAndFilesAfterExit() {
    String writeFiles = "echo " + PNG + " | base64 -d >'<b>1.png'; echo half >2.png; ";
    String id = submit("--out", "*.png", "--", "sh", "-c", writeFiles + "sleep 100");
    navigateTo("job/" + id);
    awaitText(".files figure", "<b>1.png");
    awaitText(".files ul", "2.png");
    awaitText("[aria-label='Resource usage']", "Memory");
    String finishedId = submit("--out", "*.png", "--", "sh", "-c", writeFiles);
    mosey.run("mosq", "wait", finishedId).ok();
    navigateTo("job/" + finishedId);
    awaitText(".files figure", "<b>1.png");
    Object text =
        browser.executeAsyncScript(
            """
            const [id, done] = arguments;
            import(location.origin + "/page/api.js").then(({ file }) => file(id, "2.png"))
              .then((blob) => blob.text()).then(done);
            """,
            finishedId);
    assertThat(text).isEqualTo("half\n");
  }

  @Test
  void parsesEscapeSequencesSplitAcrossChunks() {
    Object lines =
        browser.executeAsyncScript(
            """
            const [pieces, done] = arguments;
            import(location.origin + "/page/ansi.js").then(({ Lines }) => {
              const lines = new Lines(), letters = new TextEncoder();
              pieces.forEach((piece) => lines.add(letters.encode(piece)));
              done(lines.all.map((line) => line.parts.map(({ text, look }) =>
                text + [...look.flags, look.ink || ""].join("/")).join("+")).join("\\n"));
            });
            """,
            List.of(
                "a\033[3",
                "1;1mred\033[0m\n",
                "10%\r20%\r",
                "30%\r",
                "\n\033]0;title\007b\033[2K"));
    assertThat(lines).isEqualTo("a+redbold/var(--ansi-1)\n30%\nb");
  }

  @Test
  void arraySummaryLinksToFailedTask() {
    String id = submit("--array", "1-40", "--", "sh", "-c", "[ $MOSEY_TASK != 7 ] || exit 9");
    navigateTo("job/" + id);
    awaitText(".elements", "39 done");
    awaitText(".errors", id + ".7");
    browser.findElement(By.cssSelector(".errors a")).sendKeys(Keys.ENTER);
    awaitText(".timeline", "exit 9");
    navigateTo("job/" + id);
    press("Retry failed tasks");
    awaitText(".said", id + ": requeued 1 ");
  }

  @Test
  void controlsJobLifecycleByKeyboard() {
    press("Submit");
    type("dialog textarea", "echo \"it's\" here; sleep 100");
    awaitText(".same", "mosq submit -- sh -c 'echo \"it'\\''s\" here; sleep 100'");
    browser.findElement(By.cssSelector("dialog [type=submit]")).sendKeys(Keys.ENTER);
    awaitText(".stdout", "it's here");
    String id = mosey.json("mosq", "show", "last").path("id").asText();
    press("Cancel");
    awaitText("dialog", "will be killed and lose all progress");
    type("dialog button", Keys.ESCAPE);
    mosey.await("the job to keep running", () -> mosey.state(id), "running"::equals);
    press("Freeze");
    press("Resume");
    awaitText(".said", "resume");
    press("Cancel");
    press("Yes, cancel");
    awaitText(".job .badge", "cancelled");
    assertThat(mosey.state(id)).isEqualTo("cancelled");

    String heldId = submit("--hold", "--move", "restart", "--", "sleep", "100");
    navigateTo("job/" + heldId);
    press("Release");
    String source = awaitHost(heldId);
    Stream.of("alpha", "beta", "gamma")
        .filter(node -> !node.equals(source))
        .forEach(node -> awaitCapacity(heldId, node));
    press("Migrate");
    type("dialog [type=radio]", Keys.SPACE);
    awaitText("dialog .forecast", "The task ");
    press("Start migration");
    awaitText(".said", heldId + " migrated");
    assertThat(awaitHost(heldId)).isNotEqualTo(source);
  }

  @Test
  void blocksDrainsAndReopensNode() {
    navigateTo("node/gamma");
    awaitText(".meters", "slots");
    try {
      press("Block");
      awaitText(".said", "gamma is blocked and accepts no new tasks");
      awaitText(".badge", "blocked");
      press("Drain");
      awaitText("dialog", "accept no new tasks");
      press("Drain node");
      awaitText(".badge", "draining");
      press("Reopen");
      awaitText(".said", "gamma accepts new tasks");
      awaitText(".badge", "open");
      awaitText(".log", "Daemon log");
      assertThat(browser.findElement(By.cssSelector(".log .text")).getDomProperty("textContent"))
          .contains("event=");
    } finally {
      mosey.run("mosctl", "undrain", "gamma");
    }
  }

  @Test
  void draggingTaskShowsEstimateAndAsksBeforeMigrating() {
    String id = submit("--move", "restart", "--name", "dragged", "--", "sleep", "100");
    String source = awaitHost(id);
    awaitText(nodeSelector(source) + " [draggable=true]", "dragged");
    String target = source.equals("beta") ? "gamma" : "beta";
    awaitCapacity(id, target);
    drag("dragstart", nodeSelector(source) + " [href$='" + id + "']");
    mosey.await(
        "the migration estimate",
        () -> text(nodeSelector(target) + " .hint"),
        hint -> !hint.isEmpty());
    drag("dragover", nodeSelector(target));
    awaitText(nodeSelector(target) + " .hint", "The task ");
    drag("drop", nodeSelector(target));
    press("Start migration");
    awaitText(nodeSelector(target) + " .guest", "dragged");
  }

  @Test
  void runningArrayShowsFailuresAndConsistentCounts() {
    String script = "[ {} != 1 ] || { echo '<b>no input' >&2; exit 9; }; sleep 100";
    String id = submit("--array", "1-9%2", "--", "sh", "-c", script);
    awaitText(rowSelector(id), "2 running, 6 waiting");
    awaitText(".summary", "2 running\n6 waiting");
    assertThat(text(rowSelector(id) + " .failures")).isEqualTo("1");
    assertThat(text(rowSelector(id) + " .progress")).isEqualTo("1/9");
    navigateTo("jobs?state=failed&mine=true");
    awaitText(".list " + rowSelector(id), "running");
    navigateTo("job/" + id);
    awaitText(".errors", "<b>no input");
    assertThat(text(".errors")).contains("exit 9");
    awaitActions("Hold", "Priority", "Retry failed tasks", "Cancel");
    press("Hold");
    awaitText(".elements", "6 held");
    assertThat(text(".summary")).contains("2 running\n0 waiting\n6 held");
    press("Retry failed tasks");
    awaitActions("Release", "Priority", "Cancel");
  }

  @Test
  void bulkActionAffectsOnlyShownSelection() {
    String first = submit("--hold", "--name", "bulk one", "--", "true");
    String second = submit("--after", first, "--name", "bulk two", "--", "true");
    String hidden = submit("--hold", "--name", "spared", "--", "true");
    navigateTo("job/" + second);
    awaitText(".facts [href='#/job/" + first + "']", first);
    navigateTo("queue");
    awaitText(".list tbody", "spared");
    type("thead input", Keys.SPACE);
    awaitActions("Hold (1)", "Release (2)", "Priority (3)", "Cancel (3)");
    type("#find", "bulk");
    press("Cancel (2)");
    awaitText("dialog", "2 waiting tasks will not run");
    press("Yes, cancel");
    awaitText(".jobs", "No matching jobs");
    assertThat(Stream.of(first, second, hidden).map(mosey::state))
        .containsExactly("cancelled", "cancelled", "held");
  }

  @Test
  void submitsSameJobAsCommandLine() {
    press("Submit");
    type("dialog textarea", "echo frame {} ${HOME:+home} ${LANG:+lang}");
    type("[name=array]", "1-2");
    type("[name=minutes]", "1.05");
    type("[name=move]", "restart");
    awaitText(".same", "--array 1-2 --time-limit 63s --move restart");
    type("dialog [type=submit]", Keys.ENTER);
    awaitText(".elements", "2 done");
    assertThat(text(".facts")).contains("1 min 3 s", "restart");
    navigateTo("job/" + text(".job > .title > .quiet") + ".2");
    awaitText(".stdout", "frame 2 home lang");
  }

  @Test
  void downloadsWholeLog(@TempDir Path directory) {
    browser.executeCdpCommand(
        "Browser.setDownloadBehavior",
        Map.of("behavior", "allow", "downloadPath", directory.toString()));
    String id = submit("--", "seq", "-f", "%0999g", "300");
    mosey.run("mosq", "wait", id).ok();
    navigateTo("job/" + id);
    awaitText(".stdout .title", "not shown");
    press("Download");
    Path file = directory.resolve(id + ".stdout.txt");
    mosey.await("the download", () -> file.toFile().length(), length -> length > 0);
    assertThat(file).hasContent(mosey.run("mosq", "logs", id).out());
  }

  /**
   * Waits for free capacity on the node. The page requests a migration estimate only once, and the
   * previous test may have left the node full.
   */
  private static void awaitCapacity(String id, String node) {
    mosey.await(
        node + " to have capacity for " + id,
        () -> mosey.json("mosq", "why", id, node).at("/nodes/0"),
        candidate -> candidate.path("could").asBoolean());
  }

  /** Dispatches a synthetic drag event, because headless Chromium does not support dragging. */
  private static void drag(String event, String selector) {
    browser.executeScript(
        "document.querySelector(arguments[1]).dispatchEvent(new DragEvent(arguments[0],"
            + " {bubbles: true, cancelable: true, dataTransfer: new DataTransfer()}))",
        event,
        selector);
  }
}
