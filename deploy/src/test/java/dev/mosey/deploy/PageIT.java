package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.chromium.ChromiumNetworkConditions;

/** Tests the web page's views and actions, and compares them with the command-line tools. */
@ResourceLock(Installation.SHARED)
class PageIT extends OpenPage {
  @Test
  void aProcessIsSeenOnItsNodeAndGoesWhereItMoves() {
    String id = submit("--move", "restart", "--name", "<b>hare</b>", "--", "sleep", "100");
    String before = host(id);
    sees(node(before) + " .guest", "<b>hare</b>");
    mosey.run("migrate", id, "out").ok();
    String after = host(id);
    assertThat(after).isNotEqualTo(before);
    sees(node(after) + " .guest", "<b>hare</b>");
    assertThat(text(node(before))).doesNotContain("hare");
    sees(".moves", id + " " + before + " → " + after);
    mosey.run("mosq", "cancel", id).ok();
    mosey.await("the task to disappear", () -> text(".nodes"), seen -> !seen.contains("hare"));
  }

  @Test
  void whatWaitsSaysWhyAndWhatFailedSaysHow() {
    submit("--hold", "--name", "tortoise", "--", "true");
    sees(".queue", "tortoise");
    sees(".queue", "held until released");
    submit("--name", "broken", "--", "sh", "-c", "exit 3");
    sees(".ended", "failed: exit 3");
  }

  @Test
  void whatWaitsIsHeldReleasedAndPutInOrder() {
    takeAllSlots();
    String id = submit("--name", "patient", "--", "true");
    open("job/" + id);
    press("Hold");
    sees(".job .badge", "held");
    press("Release");
    sees(".job .badge", "waiting");
    press("Priority");
    type("dialog input", Keys.chord(Keys.CONTROL, "a"), "7");
    press("Set priority");
    mosey.await(
        "the new priority",
        () -> mosey.json("mosq", "show", id).path("priority").asInt(),
        priority -> priority == 7);
    open("queue");
    sees("tbody tr:first-child", "patient");
    sees("tbody tr:first-child", "next in the queue");
    assertThat(text("tbody tr:nth-child(2)")).contains("1 job ahead in the queue");
  }

  @Test
  void theTimelineHasWhatWasRunAgain() {
    String id = submit("--retries", "1", "--", "sh", "-c", "exit 3");
    open("job/" + id);
    sees(".timeline", "requeued");
    sees(".timeline", "restarted on ");
    sees(".timeline", "failed");
  }

  @Test
  void listsAreSearchedAndPutInOrder() {
    submit("--name", "ape", "--", "sleep", "100");
    submit("--name", "zebra", "--", "sleep", "100");
    open("processes");
    sees("tbody", "ape");
    sees("tbody", "zebra");
    press("Command");
    sees("tbody tr:first-child", "ape");
    press("Command");
    sees("tbody tr:first-child", "zebra");
    browser.findElement(By.id("find")).sendKeys("APE");
    sees(".list [role=status]", "1 of ");
    assertThat(text("tbody")).contains("ape").doesNotContain("zebra");
  }

  @Test
  void whatWasTypedIsKeptWhenItIsRefused() {
    press("Submit");
    type("dialog textarea", "echo much");
    browser.findElement(By.cssSelector(".fields [title^=FIRST]")).sendKeys("5-1");
    sees(".same", "--array 5-1");
    browser.findElement(By.cssSelector("dialog [type=submit]")).sendKeys(Keys.ENTER);
    sees("dialog [role=alert]", "FIRST <= LAST");
    assertThat(browser.findElement(By.cssSelector("dialog textarea")).getDomProperty("value"))
        .isEqualTo("echo much");
    press("Close");
    mosey.await(
        "the dialog to close", () -> browser.findElements(By.cssSelector("dialog")), List::isEmpty);
  }

  @Test
  void whatFindsNoRoomSaysWhenItWillProbablyStart() {
    takeAllSlots();
    submit("--name", "later", "--", "true");
    sees(".queue", "later");
    sees(".queue", "starts in about");
  }

  @Test
  void aLostConnectionIsSaidAndWhatHappenedMeanwhileIsShown() {
    ChromiumNetworkConditions none = new ChromiumNetworkConditions();
    none.setOffline(true);
    String host;
    try {
      browser.setNetworkConditions(none);
      sees("[role=alert]", "is unreachable");
      host = host(submit("--name", "meanwhile", "--", "sleep", "100"));
    } finally {
      browser.deleteNetworkConditions();
    }
    sees(".link", "live");
    sees(node(host), "meanwhile");
    assertThat(text("[role=alert]")).isEmpty();
  }

  @Test
  void aJobIsShownWithItsOutputInColourWhileItRuns() {
    String id =
        submit(
            "--",
            "sh",
            "-c",
            "printf '\\033[31mred\\033[0m <i>one\\ntwo\\n'; echo no >&2; sleep 100");
    open("job/" + id);
    sees(".stdout", "red <i>one\ntwo");
    sees(".stderr", "no");
    sees(".timeline", "started on " + host(id));
    assertThat(browser.findElement(By.cssSelector(".stdout span[style]")).getText())
        .isEqualTo("red");
    browser.findElement(By.id("search")).sendKeys("ONE");
    sees(".stdout mark", "one");
    assertThat(text(".stdout .text")).doesNotContain("two");
  }

  /** A one-pixel image. */
  private static final String PNG =
      "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAA"
          + "DUlEQVR4nGNgYGD4DwABBAEAX+XDSwAAAABJRU5ErkJggg==";

  @Test
  void theLastImageOfAJobIsSeenWhileItRunsAndItsFilesAreThereAfterwards() {
    String writes = "echo " + PNG + " | base64 -d >'<b>1.png'; echo half >2.png; ";
    String id = submit("--out", "*.png", "--", "sh", "-c", writes + "sleep 100");
    open("job/" + id);
    sees(".files figure", "<b>1.png");
    sees(".files ul", "2.png");
    sees("[aria-label='Resource usage']", "Memory");
    String ended = submit("--out", "*.png", "--", "sh", "-c", writes);
    mosey.run("mosq", "wait", ended).ok();
    open("job/" + ended);
    sees(".files figure", "<b>1.png");
    Object text =
        browser.executeAsyncScript(
            """
            const [id, done] = arguments;
            import(location.origin + "/page/api.js").then(({ file }) => file(id, "2.png"))
              .then((blob) => blob.text()).then(done);
            """,
            ended);
    assertThat(text).isEqualTo("half\n");
  }

  @Test
  void whatIsWrittenInPiecesIsReadAsATerminalReadsIt() {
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
  void theElementsOfAnArrayAreOneLookAndLeadToWhatWentWrong() {
    String id = submit("--array", "1-40", "--", "sh", "-c", "[ $MOSEY_TASK != 7 ] || exit 9");
    open("job/" + id);
    sees(".elements", "39 done");
    sees(".elements .bad", "7");
    browser.findElement(By.cssSelector(".elements .bad a")).sendKeys(Keys.ENTER);
    sees(".timeline", "exit 9");
    open("job/" + id);
    press("Retry failed tasks");
    sees(".said", id + " is ");
  }

  @Test
  void aJobIsSubmittedHeldReleasedMovedFrozenAndCancelledByKeyboard() {
    press("Submit");
    type("dialog textarea", "echo \"it's\" here; sleep 100");
    sees(".same", "mosq submit -- sh -c 'echo \"it'\\''s\" here; sleep 100'");
    browser.findElement(By.cssSelector("dialog [type=submit]")).sendKeys(Keys.ENTER);
    sees(".stdout", "it's here");
    String id = mosey.json("mosq", "show", "last").path("id").asText();
    press("Cancel");
    sees("dialog", "will be killed and lose all progress");
    type("dialog button", Keys.ESCAPE);
    mosey.await("the job to keep running", () -> mosey.state(id), "running"::equals);
    press("Freeze");
    press("Resume");
    sees(".said", "resume");
    press("Cancel");
    press("Yes, cancel");
    sees(".job .badge", "cancelled");
    assertThat(mosey.state(id)).isEqualTo("cancelled");

    String held = submit("--hold", "--move", "restart", "--", "sleep", "100");
    open("job/" + held);
    press("Release");
    String before = host(held);
    Stream.of("alpha", "beta", "gamma")
        .filter(node -> !node.equals(before))
        .forEach(node -> awaitRoom(held, node));
    press("Migrate");
    type("dialog [type=radio]", Keys.SPACE);
    sees("dialog .forecast", "The task ");
    press("Start migration");
    sees(".said", held + " migrated");
    assertThat(host(held)).isNotEqualTo(before);
  }

  @Test
  void aNodeIsBlockedDrainedAndOpenedAgain() {
    open("node/gamma");
    try {
      press("Block");
      sees(".said", "gamma is blocked and accepts no new tasks");
      sees(".badge", "blocked");
      press("Drain");
      sees("dialog", "accept no new tasks");
      press("Drain node");
      sees(".badge", "draining");
      press("Reopen");
      sees(".said", "gamma accepts new tasks");
      sees(".badge", "open");
    } finally {
      mosey.run("mosctl", "undrain", "gamma");
    }
  }

  @Test
  void whoDragsAProcessToANodeIsToldWhatItBringsAndAskedBeforeItMoves() {
    String id = submit("--move", "restart", "--name", "dragged", "--", "sleep", "100");
    String before = host(id);
    sees(node(before), "dragged");
    String after = before.equals("beta") ? "gamma" : "beta";
    awaitRoom(id, after);
    drag("dragstart", node(before) + " [href$='" + id + "']");
    mosey.await("the migration estimate", () -> text(node(after) + " .hint"), s -> !s.isEmpty());
    drag("dragover", node(after));
    sees(node(after) + " .hint", "The task ");
    drag("drop", node(after));
    press("Start migration");
    sees(node(after) + " .guest", "dragged");
  }

  /**
   * Waits for free capacity on the node. The page requests a migration estimate only once, and the
   * previous test may have left the node full.
   */
  private static void awaitRoom(String id, String node) {
    mosey.await(
        node + " to have capacity for " + id,
        () -> mosey.json("mosq", "why", id, node).at("/nodes/0"),
        there -> there.path("could").asBoolean());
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
